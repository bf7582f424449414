"""The graph of Alembic's revisions. See "Working with Branches" in Alembic's documentation."""

from collections.abc import Collection, Iterable
from graphlib import CycleError, TopologicalSorter
from typing import NamedTuple

from service_precheck.core.errors import InvalidInput, UsageError, invalid


class Revision(NamedTuple):
    """One file. `earlier` contains the ids or the labels of the revisions that must precede it.

    label_error: why the gate cannot read the `labels`, or None.
    is_nested: True in a subfolder of a folder with revisions. By default, Alembic ignores it.
    """

    name: str
    folder: str
    earlier: tuple[str, ...]
    labels: tuple[str, ...] = ()
    label_error: InvalidInput | None = None
    is_nested: bool = False


class Revisions:
    """The revisions in an application's files. Raises UsageError.

    folders: the folder of each revision.
    """

    def __init__(self, revisions: Collection[Revision]) -> None:
        labelled = {label: revision.name for revision in revisions for label in revision.labels}
        self.folders = {revision.name: revision.folder for revision in revisions}
        self._parents: dict[str, set[str]] = {}
        for revision in revisions:
            parents = self._parents.setdefault(revision.name, set())
            parents.update(labelled.get(name, name) for name in revision.earlier)
        self._check_labels(revisions)
        try:
            TopologicalSorter(self._parents).prepare()
        except CycleError as error:
            name = error.args[1][0]
            raise invalid(
                f"the revision {name} precedes itself", "correct its down_revision"
            ) from None
        self._outermost = {revision.name for revision in revisions if not revision.is_nested}

    def _check_labels(self, revisions: Collection[Revision]) -> None:
        """Raise UsageError if a file may refer to a label that the gate cannot read."""
        errors = [revision.label_error for revision in revisions if revision.label_error]
        if errors and any(map(self.unknown, self._parents.values())):
            raise UsageError(errors[0])

    def required(self, current: Iterable[str]) -> set[str]:
        """Return the revisions that Alembic loads. Only the database shows if nested ones count."""
        if any(name in self._parents and name not in self._outermost for name in current):
            return set(self._parents)
        return set(self._outermost)

    def applied(self, current: Iterable[str]) -> set[str]:
        """Return the revisions that are `current`, or precede a current one."""
        applied: set[str] = set()
        unvisited = list(current)
        while unvisited:
            name = unvisited.pop()
            if name in self._parents and name not in applied:
                applied.add(name)
                unvisited += self._parents[name]
        return applied

    def children(self, current: Collection[str]) -> set[str]:
        """Return the revisions that directly follow one of the `current` ones."""
        return {name for name, parents in self._parents.items() if not parents.isdisjoint(current)}

    def unknown(self, current: Iterable[str]) -> list[str]:
        """Return those of the `current` revisions that have no file."""
        return [name for name in current if name not in self._parents]

    def heads(self, names: set[str]) -> list[str]:
        """Return those of some revisions that no other one of them follows."""
        return sorted(names.difference(*(self._parents[name] for name in names)))
