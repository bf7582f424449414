"""The rules for the members of groups. The functions raise UsageError."""

from collections.abc import Iterable

from service_precheck.core.errors import invalid
from service_precheck.net.addresses import one_spelling
from service_precheck.targets.common_options import COMMON, OUTERMOST, SUCCESSES
from service_precheck.targets.groups import Group, GroupKind, Node
from service_precheck.targets.options.readiness import ABSENT
from service_precheck.targets.options.security import PASSWORD_ENV, PASSWORD_FILE, USER
from service_precheck.targets.target import Target


def negated(target: Target, text: str) -> Target:
    """Return a target that must be gone, with the flag that `not(...)` implies for its scheme."""
    scheme, flag = target.scheme, target.scheme.not_implies
    for option in target.given_options:
        if not option.negatable:
            raise invalid(f"#{option.name}= does not work in not()", "remove not()", part=text)
    objects = {option.name for option in scheme.objects}
    count = len({(name, repr(value)) for name, value in target.given if name in objects})
    if count > 1:
        message = (
            f"the target names {count} objects, so not() would be ready as soon as one is gone"
        )
        advice = "write one target for each object, and put them in not(any(A, B))"
        raise invalid(message, advice, part=text)
    if target[SUCCESSES] > 1:
        message = "#successes has no effect in not(), which is ready once its target is gone"
        raise invalid(message, "remove #successes", part=text)
    if not flag or target[flag]:
        return target
    target = target.with_option(flag, True)
    if errors := scheme.errors(target):
        problem = f"not() implies #{flag.name}, but {errors[0].problem}"
        raise invalid(problem, "remove not(), or remove the other options", part=text)
    return target


def check_group(group: Group, text: str) -> None:
    """Reject a group whose members do not fit its kind. `text` starts with the group."""
    count = len(group.members)
    for name in (option.name for option in OUTERMOST):
        if any(name in dict(member.given) for member in group.members):
            message = f"a member of a group cannot have #{name}"
            raise invalid(message, "write it after the outermost group", part=f"#{name}")
    if not 1 <= group.need <= count:
        message = f"{group.need} is out of range for a group of {count}"
        raise invalid(message, f"use a number from 1 to {count}", part=text)
    if group.kind == GroupKind.NOT:
        _check_not(group.members, text)
    if group.kind in (GroupKind.QUORUM, GroupKind.ATLEAST) and (twice := repeated(group.members)):
        message = f"{group.kind}() contains member {twice} twice, so it would count twice"
        advice = "name each server once, and put several of its databases in one all(...)"
        raise invalid(message, advice, part=text)


def _check_not(members: tuple[Node, ...], text: str) -> None:
    member, *others = members
    if others:
        advice = "write not(any(A, B)) if all of them must be gone"
        raise invalid(f"not() takes one member, not {len(members)}", advice, part=text)
    if isinstance(member, Group) and member.kind == GroupKind.NOT:
        raise invalid(
            "not(not(TARGET)) means the same as TARGET", "write only the target", part=text
        )
    if can_be_gone(member):
        return
    if isinstance(member, Group):
        reason, advice = (
            "for some members, the gate cannot detect that they are gone",
            "put not() around each of the other members",
        )
    elif member.gone:
        reason, advice = "#absent already means that the object is gone", "remove not() or #absent"
    else:
        reason = f"{member.scheme.name}:// cannot detect that its target is gone"
        advice = "use exec:// with a command that fails when it is gone"
    raise invalid(f"not() can never be ready here: {reason}", advice, part=text)


def repeated(members: Iterable[Node]) -> int | None:
    """Return the number, from 1, of the first member that checks the same as an earlier one."""
    known = set()
    for number, subject in enumerate(map(_what_it_checks, members), 1):
        if subject in known:
            return number
        known.add(subject)
    return None


def _what_it_checks(node: Node) -> object:
    """Return a value that is equal for members that check the same, in any spelling."""
    if not isinstance(node, Target):
        return node.kind, node.need, frozenset(map(_what_it_checks, node.members))
    if node.unusable:
        # Nobody knows what it would check.
        return object()
    ignored = [option.name for option in COMMON]
    user, path = node.user, node.path
    if node.scheme.databases:
        # Only the server counts, and each of its databases may have its own credentials.
        user = path = ""
        ignored += (USER.name, PASSWORD_FILE.name, PASSWORD_ENV.name)
    # The values of another package's options may not be hashable, but their texts are.
    given = [(name, repr(value)) for name, value in node.given if name not in ignored]
    # The order matters only for the values of a repeated option.
    given.sort(key=lambda pair: pair[0])
    hosts = node.hosts or ((node.host, None),)
    where = frozenset((one_spelling(host), port) for host, port in hosts)
    return node.scheme.name, where, user, path, node.query, *given


def can_be_gone(node: Node) -> bool:
    """Return True if verdicts can ever prove that a target or a group is gone."""
    if isinstance(node, Target):
        return bool(node.gone) and not node.is_set(ABSENT)
    if node.kind == GroupKind.NOT:
        return True
    staying = [member for member in node.members if not can_be_gone(member)]
    return len(staying) < node.need
