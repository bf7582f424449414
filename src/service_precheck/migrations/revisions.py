"""Compare Alembic's table, which has only the newest revision of each branch, with the files."""

from service_precheck.core.secrets import printable
from service_precheck.targets.spelling import quoted

from .advice import WHO_MIGRATES
from .pending import Pending, behind, first_of, ignoring, urgent
from .revision_graph import Revisions


def check_revisions(
    subject: str, current: list[str], revisions: Revisions, *, trusts_unknown: bool
) -> str | Pending:
    """Describe the database if it has all revisions, or return the missing. Raises NotReady."""
    required, applied = revisions.required(current), revisions.applied(current)
    missing = required - applied
    if not missing:
        return f"has Alembic's revision {first_of(revisions.heads(required))}"
    unknown = revisions.unknown(current)
    # A revision's row disappears when its child runs. So this is certain, whatever else is unknown.
    is_behind = not missing.isdisjoint(revisions.children(current))
    if is_behind or not unknown:
        heads = revisions.heads(missing)
        _reject_other_histories(subject, current, revisions, heads)
        return Pending(behind(subject, " and ".join(current), heads))
    if trusts_unknown:
        return f"has Alembic's revision {first_of(unknown)}, which has no file and counts as newer"
    seen = f"{subject} is at {first_of(unknown)}, which is not in the migration files"
    hint = (
        "if this revision is newer than the files, write #on-unknown-revision=ready. The gate then "
        "no longer notices a database that is on another branch, or behind a squashed history"
    )
    raise urgent(seen, hint)


def _reject_other_histories(
    subject: str, current: list[str], revisions: Revisions, heads: list[str]
) -> None:
    """Raise NotReady if a missing head is in another folder, and follows no current revision.

    Some applications have one folder for each kind of database, each with its own history.
    """
    used = {revisions.folders[name] for name in current if name in revisions.folders}
    foreign = [
        head
        for head in heads
        if revisions.folders[head] not in used and revisions.applied([head]).isdisjoint(current)
    ]
    if not used or not foreign:
        return
    needed = " and ".join(f"{head} in {revisions.folders[head]}" for head in heads)
    seen = behind(subject, " and ".join(current), [needed])
    if len(used) == 1:
        change = f"write #migration-dir={printable(quoted(used.pop()), 200)}"
    else:
        other = revisions.folders[foreign[0]].rpartition("/")[2]
        change = f"add {ignoring([f'{other}/'])}"
    hint = f"{WHO_MIGRATES}; if that folder is for another database, {change}"
    raise urgent(seen, hint)
