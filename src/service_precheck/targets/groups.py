"""Groups of targets, such as `any(a, b)`."""

import re
from collections.abc import Callable, Iterator
from enum import StrEnum, auto
from typing import Final, cast

from service_precheck.core.file_settings import NO_FILES, FileSettings
from service_precheck.core.immutable import Immutable
from service_precheck.core.text import escaped

from .common_options import NAME, ON_TIMEOUT, OUTERMOST, TIMEOUT
from .option import Given, Option
from .spelling import quoted
from .target import Target

# This target stands for the servers in the application's settings.
AUTO = "auto"
GROUP_OPTIONS = (NAME, TIMEOUT, ON_TIMEOUT, *OUTERMOST)
_OPTIONS = {option.name: option for option in GROUP_OPTIONS}
GROUP_OPTION_NAMES = _OPTIONS.keys()


class GroupKind(StrEnum):
    """The word before a group's parentheses."""

    ALL = auto()
    ANY = auto()
    QUORUM = auto()
    ATLEAST = auto()
    NOT = auto()


GROUP_START = re.compile(rf"({'|'.join(GroupKind)})\(")


class Group(Immutable):
    """Several targets or groups, of which at least `need` must be ready.

    The member of a `not` group must be gone. `given` contains the group's options. The group of
    all targets may have `notes` for the start of the log, which describe what `auto` has found.
    Before that, it has the settings in the `files` of `auto#file=`. If the group only tries several
    `products` at one host, it has one for each member, and the output shows it as one server.
    """

    def __init__(
        self,
        kind: GroupKind,
        need: int,
        members: tuple[Node, ...],
        given: Given = (),
        notes: tuple[str, ...] = (),
        files: FileSettings = NO_FILES,
        products: tuple[str, ...] = (),
    ) -> None:
        self.kind: Final = kind
        self.need: Final = need
        self.members: Final = members
        self.given: Final = given
        self.notes: Final = notes
        self.files: Final = files
        self.products: Final = products

    @property
    def has_auto(self) -> bool:
        """True if `auto` is among the members."""
        return any(map(is_auto, self.members))

    def __getitem__[T](self, option: Option[T]) -> T:
        """Return the value of an option, or its default."""
        return cast("T", dict(self.given).get(option.name, _OPTIONS[option.name].default))

    @property
    def name(self) -> str:
        """The display name: the `name` option, or else the names of the members.

        One server with several `products` has the name `[USER@]HOST[:PORT]/[DATABASE]`.
        """
        if label := self[NAME]:
            return escaped(label)
        if not self.products:
            return self.with_member_names()
        first, *others = leaves(self)
        has_one_port = all(other.port == first.port for other in others)
        return first.short_name(with_port=has_one_port)

    def with_member_names(self) -> str:
        """Return the group with the display names of its members, and without options."""
        return self._spell([node.name for node in self.members])

    def __str__(self) -> str:
        """Return the group with its options, with its secrets masked."""
        return self._spell([str(member) for member in self.members]) + self._spell_options()

    def spelled(self) -> str:
        """Return the group as text, with the secrets of its members."""
        members = [
            as_member(member.spelled()) if isinstance(member, Target) else member.spelled()
            for member in self.members
        ]
        return self._spell(members) + self._spell_options()

    def _spell(self, members: list[str]) -> str:
        need = [str(self.need)] if self.kind == GroupKind.ATLEAST else []
        return f"{self.kind}({', '.join(need + members)})"

    def _spell_options(self) -> str:
        spelled = ""
        for name, value in self.given:
            spelled += f"#{name}"
            if value is not True:
                text = _OPTIONS[name].kind.write(value)
                spelled += "=" + quoted(text, b",) ")
        return spelled


Node = Target | Group


def is_auto(node: Node) -> bool:
    """Return True for the target `auto`, with any options."""
    return isinstance(node, Target) and node.scheme.name == AUTO


def may_start_without(node: Node) -> bool:
    """Return True if a target or a group has `#on-timeout=start`."""
    return node[ON_TIMEOUT] == "start"


def as_member(text: str) -> str:
    """Return the text of a target as it must be written in a group.

    There, `%2C` means `,` and `%29` means `)`. So a literal `%2C` becomes `%252C`.
    """
    return re.sub("%(?=(?:25)*2[Cc9])", "%25", text).replace(",", "%2C").replace(")", "%29")


def from_member(text: str) -> str:
    """Return the text of a group's member as it would be written outside a group."""
    text = re.sub("%2[Cc]", ",", text).replace("%29", ")")
    return re.sub("%25(?=(?:25)*2[Cc9])", "%", text)


def leaves(node: Node) -> Iterator[Target]:
    """Yield the targets in a tree from left to right."""
    if isinstance(node, Target):
        yield node
    else:
        for member in node.members:
            yield from leaves(member)


def settings_used(root: Group) -> Iterator[tuple[str, str]]:
    """Yield a name and a note for each `env(NAME)` that uses other variables, too."""
    names: dict[str, str] = {}
    for node in root.members:
        for target in leaves(node):
            if target.settings[1:] and not target.found_in:
                name = node.name if isinstance(node, Group) and node.products else target.name
                names.setdefault(f"uses {', '.join(target.settings)}", name)
    return ((name, note) for note, name in names.items())


def skippable_leaves(node: Node) -> Iterator[Target]:
    """Yield the targets that have `#on-timeout=start`, or are in a group that has it."""
    if may_start_without(node):
        yield from leaves(node)
    elif isinstance(node, Group):
        for member in node.members:
            yield from skippable_leaves(member)


def map_leaves(node: Node, change: Callable[[Target], Target]) -> Node:
    """Return a copy of a tree, with `change(target)` in place of each target."""
    if isinstance(node, Target):
        return change(node)
    return node.replace(members=tuple(map_leaves(member, change) for member in node.members))
