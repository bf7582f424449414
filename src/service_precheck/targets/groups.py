"""Groups of targets, and the code that `grammar` and `group_reader` share."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from service_precheck.core.frozen import Frozen
from service_precheck.core.text import escaped

from .masking import Finding
from .target import NAME, ON_LOST, OPTIONAL, TIMEOUT, Scheme, Target, quoted

GROUPS = ("all", "any", "quorum", "atleast", "not")
GROUP_OPTIONS = (NAME, TIMEOUT, OPTIONAL, ON_LOST)
_ROWS = {option.name: option for option in GROUP_OPTIONS}
# The most mistakes to report. More would not help the operator.
MOST_MISTAKES = 100
# The most characters in the text of one target or group.
LONGEST = 65_536
# The usual reason for a line break at the end of a value.
ECHO_ADDS_LINE_BREAK = "`echo | base64` adds a line break to a Secret, so use `printf %s`"


class Group(Frozen):
    """Several targets or groups, of which at least `need` must be ready. The member of a `not` group must be gone.

    `given` contains the group's options and their values.
    """

    __slots__ = ("given", "kind", "members", "need")
    kind: str
    need: int
    members: tuple[Node, ...]
    given: tuple[tuple[str, object], ...]

    def __init__(
        self,
        kind: str,
        need: int,
        members: tuple[Node, ...],
        given: tuple[tuple[str, object], ...] = (),
    ) -> None:
        self._set(kind=kind, need=need, members=members, given=given)

    def option(self, name: str) -> object:
        """Return the value of an option, or its default."""
        return dict(self.given).get(name, _ROWS[name].default)

    @property
    def name(self) -> str:
        """The display name: the `name` option, or else the names of the members."""
        label = self.option("name")
        return escaped(str(label)) if label else self._spell([one.name for one in self.members])

    def __str__(self) -> str:
        """Return the group with its options, with its secrets masked."""
        return self._spell([str(member) for member in self.members]) + self._spell_options()

    def spelled(self) -> str:
        """Return the group as text that can be parsed again. It contains the secrets."""
        members = [
            as_member(member.spelled()) if isinstance(member, Target) else member.spelled()
            for member in self.members
        ]
        return self._spell(members) + self._spell_options()

    def _spell(self, members: list[str]) -> str:
        need = [str(self.need)] if self.kind == "atleast" else []
        return f"{self.kind}({', '.join(need + members)})"

    def _spell_options(self) -> str:
        return "".join(
            f"#{name}"
            if value is True
            else f"#{name}={quoted(_ROWS[name].kind.write(value), b',) ')}"
            for name, value in self.given
        )


Node = Target | Group

# Inside a group, a member contains `%2C` for `,` and `%29` for `)`. So it contains `%252C` for a literal
# `%2C`.
_ESCAPED = {"2C": ",", "29": ")"}


def as_member(text: str) -> str:
    """Return the text of a target as it must be written in a group."""
    spelled = ""
    for before, escape in _escapes(text):
        spelled += before.replace(",", "%2C").replace(")", "%29") + (escape and f"%25{escape[1:]}")
    return spelled


def from_member(text: str) -> str:
    """Return the text of a group's member as it would be written outside a group."""
    own = ""
    for before, escape in _escapes(text):
        own += before + (
            _ESCAPED[escape[1:].upper()] if len(escape) == 3 else escape and f"%{escape[3:]}"
        )
    return own


def _escapes(text: str) -> Iterator[tuple[str, str]]:
    """Yield the text before each `%2C` and `%29`, and the escape itself.

    Escapes such as `%252C` and `%25252C` are included. The text after the last escape comes with an empty
    escape.
    """
    done = at = 0
    while (at := text.find("%", at)) >= 0:
        code = at + 1
        while text.startswith("25", code):
            code += 2
        if text[code : code + 2].upper() in _ESCAPED:
            yield text[done:at], text[at : code + 2]
            done = code + 2
        at = code
    yield text[done:], ""


def leaves(node: Node) -> Iterator[Target]:
    """Yield the targets in a tree from left to right."""
    if isinstance(node, Target):
        yield node
    else:
        for member in node.members:
            yield from leaves(member)


class Findings:
    """Collects the mistakes in a text. They may still contain secrets, which `masking` removes later.

    `schemes` contains the schemes found in the text so far. Their tables show which options are secrets.
    `harmless` contains unknown options whose values are certainly not secrets, as `name=value`. `unread`
    contains the options of the current target whose values could not be read. `notes` contains sentences for the
    log about the next target. `environment` contains the variables in which the targets find passwords, or is None if
    nothing will be probed.
    """

    __slots__ = ("environment", "found", "harmless", "notes", "schemes", "unread")

    def __init__(self, environment: Mapping[str, str] | None = None) -> None:
        self.environment = environment
        self.found: list[Finding] = []
        self.schemes: dict[str, Scheme] = {}
        self.harmless: set[str] = set()
        self.notes: list[str] = []
        self.unread: set[str] = set()

    def add(
        self,
        given: str,
        wrong: str,
        right: str,
        whole: str = "",
        of: str = "",
        *,
        is_unset: bool = False,
    ) -> None:
        """Add a mistake: the text in question, what is wrong with it, and what to write instead.

        `whole` is better advice than `right`, because it repeats the whole target without the mistake. Users
        see `whole` only if the original target contains no secret. `of` is the text of that target (default:
        `given`). `is_unset` is as in `Mistake`.
        """
        if len(self.found) <= MOST_MISTAKES:
            from .masking import Finding, harmless_names

            harmless = harmless_names(self.schemes.values()) | self.harmless
            self.found.append(
                Finding(given, wrong, right, whole, of or given, harmless, is_unset=is_unset)
            )
