"""Decide whether the commit in a source contains ours. This only reads the local clone.

A later commit may arrive before the tool has fetched ours, whose hash then never appears. The later
one counts in two cases:

1. The clone shows that it contains ours.
2. The clone does not know it. But we have seen the source in our history, and `origin/BRANCH`
   contains ours. So only a forced push can have dropped ours.
"""

import re
from collections.abc import Hashable
from typing import NamedTuple

from service_precheck.core.errors import invalid

from . import git

_HASH = re.compile(r"[0-9a-f]{7,64}")


class Tip(NamedTuple):
    """The commit that a tool has last fetched from a branch. `source` identifies the repository."""

    source: Hashable
    branch: str
    hash: str


class Commit:
    """The commit to wait for. `later` is the last one that has counted in its place, or ""."""

    def __init__(self, text: str) -> None:
        """Take a hash, or a name such as HEAD. Raises UsageError."""
        resolved = git.query("rev-parse", "--verify", "--end-of-options", f"{text}^{{commit}}")
        self.hash = resolved or text.lower()
        if not _HASH.fullmatch(self.hash):
            if git.query("rev-parse", "--git-dir") is None:
                problem = "--revision is not a hash, and Git finds no clone in this folder"
                raise invalid(problem, "write the hash, or check that git status works")
            advice = "write HEAD, or at least 7 digits of a hash"
            raise invalid("--revision is not a commit in this clone", advice)
        self.later = ""
        # Even a clone of depth 1 knows the hashes of the parents.
        header = (git.query("cat-file", "commit", self.hash) or "").partition("\n\n")[0]
        self.parents = re.findall(r"^parent (\w+)$", header, re.MULTILINE)
        # The time at which it was made, or 0 if the clone does not have it.
        self.time = int(
            git.query("log", "-1", "--no-show-signature", "--format=%ct", self.hash) or 0
        )
        self._seen_in_our_history: set[Hashable] = set()
        # The commit before our push, as far as we know.
        self._base = f"{self.hash}^"

    def __str__(self) -> str:
        return self.hash[:7]

    def has_reached(self, tip: Tip) -> bool:
        """Return True if a source has this commit, or a later one that counts in its place."""
        if not _HASH.fullmatch(tip.hash):
            return False
        if self._is(tip.hash) or self.descends_from(tip.hash):
            self._seen_in_our_history.add(tip.source)
            if not self._is(tip.hash):
                self._base = tip.hash
            return self._is(tip.hash)
        if git.is_known(tip.hash):
            is_later = git.is_ancestor(self.hash, tip.hash) and not _is_dropped(tip)
        else:
            is_later = tip.source in self._seen_in_our_history and self._is_pushed(tip.branch)
        if is_later:
            self.later = tip.hash
        return is_later

    def is_contained_in(self, other: str) -> bool:
        """Return True if a commit that a tool has applied contains this one."""
        if not _HASH.fullmatch(other):
            return False
        return self._is(other) or other == self.later or git.is_ancestor(self.hash, other)

    def descends_from(self, other: str) -> bool:
        """Return True if the clone shows that another commit is in this one's history."""
        return other in self.parents or (
            bool(_HASH.fullmatch(other)) and git.is_ancestor(other, self.hash)
        )

    def explain_absence(self, tip: Tip, fetch: str) -> tuple[str, str]:
        """Return the words and the advice for a source without it. `fetch` is a command."""
        poll = poll_advice(fetch)
        if not _HASH.fullmatch(tip.hash):
            return f"has not fetched {self} yet", poll
        words = f"has {tip.branch or 'its source'} at {tip.hash[:7]}, not at {self}"
        if not self.time:
            return words, f"{poll}; if that commit is newer, retry in a clone after git fetch"
        if git.is_known(_remote(tip.branch)) and not self._is_pushed(tip.branch):
            return words, f"check that you have pushed {self} to {tip.branch}; {poll}"
        if not git.is_known(tip.hash) and tip.hash not in self.parents:
            return words, f"if that commit is newer, run git fetch; otherwise, {poll}"
        return words, poll

    def changes(self, *paths: str) -> bool | None:
        """Return True if our push changes some paths, or None if the clone cannot show that."""
        names = ("diff-tree", "-r", "--name-only", self._base, self.hash)
        changed = git.query(*names, "--", *_patterns(paths))
        return None if changed is None else bool(changed)

    def has_changed_since(self, time: float, *paths: str) -> bool:
        """Return True if a commit in its history has changed some paths after a time."""
        # The first commit of a shallow clone seems to add all files.
        options = ("-1", "--min-parents=1", f"--since=@{time:.0f}")
        return bool(git.query("rev-list", *options, self.hash, "--", *_patterns(paths)))

    def _is(self, other: str) -> bool:
        return other.startswith(self.hash) or self.hash.startswith(other)

    def _is_pushed(self, branch: str) -> bool:
        return git.is_ancestor(self.hash, _remote(branch))


def _patterns(paths: tuple[str, ...]) -> list[str]:
    return [f":(top,literal){path}" for path in paths]


def poll_advice(fetch: str) -> str:
    """Return the advice with a tool's command for fetching."""
    return f"it waits for the next poll; to fetch now, run {fetch}"


def _is_dropped(tip: Tip) -> bool:
    """Return True if our own forced push has removed a commit from its branch, as in a rollback."""
    remote = _remote(tip.branch)
    last_change = git.query("reflog", "-1", "--format=%gs", remote, "--")
    return last_change == "update by push" and not git.is_ancestor(tip.hash, remote)


def _remote(branch: str) -> str:
    return f"refs/remotes/origin/{branch.removeprefix('refs/heads/')}"
