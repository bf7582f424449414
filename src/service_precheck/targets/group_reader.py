"""Read groups: `any(TARGET, all(TARGET, TARGET)#name=web)`.

The gate loads this module only for a text with a parenthesis. `grammar` reads the targets in the groups.
"""

from __future__ import annotations

from collections.abc import Callable

from service_precheck.core.errors import split_advice, suggestion
from service_precheck.net.addresses import one_spelling

from .groups import GROUPS, Findings, Group, Node, from_member
from .target import COMMON, ON_LOST, OPTIONAL, Target

DEEPEST = 32


class _Unreadable(Exception):
    """Raised when the rest of the text cannot be read. The findings contain the reason."""


class GroupReader:
    """Reads a text that may be a group with other groups and targets in it.

    `read_target` reads the text of one member, and `read_options` the options of a group. Its last
    argument is True if a target in the group must be gone.
    """

    __slots__ = (
        "_at",
        "_findings",
        "_is_cut",
        "_negated",
        "_negated_at",
        "_read_options",
        "_read_target",
        "_text",
    )

    def __init__(
        self,
        text: str,
        findings: Findings,
        read_target: Callable[[str], Node | None],
        read_options: Callable[[list[str], str, bool], tuple[tuple[str, object], ...]],
    ) -> None:
        self._text = text
        self._at = 0
        # True inside an odd number of `not` groups, where targets must be gone.
        self._negated = False
        # The end of the last target that must be gone.
        self._negated_at = 0
        # True if a member has an open `(` and ends at a `)`, which probably belongs to it.
        self._is_cut = False
        self._findings = findings
        self._read_target = read_target
        self._read_options = read_options

    def read(self) -> Node | None:
        """Return the tree of the text, or None if it cannot be read. The findings contain all mistakes."""
        try:
            node = self._node(0)
            if self._at < len(self._text) and not self._findings.found:
                self._check_parenthesis()
                wrong = f"{self._text[self._at :]!r} follows the end of the group"
                raise self._stop(wrong, "remove it", self._text[: self._at])
        except _Unreadable:
            return None
        return node

    def _stop(self, wrong: str, right: str, corrected: str = "") -> _Unreadable:
        """Add a mistake after which the rest cannot be read, and return the exception to raise."""
        self._findings.add(self._text, wrong, right, corrected and suggestion(corrected))
        return _Unreadable()

    def _node(self, depth: int) -> Node | None:
        """Read the target or group that starts at the current position."""
        text = self._text
        self._skip_spaces()
        kind = next((kind for kind in GROUPS if text.startswith(f"{kind}(", self._at)), "")
        if kind and depth < DEEPEST:
            return self._group(kind, depth)
        if kind:
            raise self._stop(
                f"the groups are nested more than {DEEPEST} levels deep", "use fewer levels"
            )
        own = self._until_end(depth)
        if not own:
            wrong = "a member of the group is missing"
            self._findings.add(text, wrong, "add one, or remove the comma")
            return None
        self._check_password(own)
        member = from_member(own) if depth else own
        self._is_cut |= text.startswith(")", self._at) and member.count("(") > member.count(")")
        node = self._read_target(member)
        if self._negated:
            self._negated_at = self._at
        if self._negated and isinstance(node, Target) and can_be_gone(node):
            self._reject_several_objects(node, own)
            if (node.number("successes") or 1) > 1:
                wrong = "#successes has no effect in not(), because one proof that the target is gone is enough"
                self._wrong(own, wrong, "remove #successes")
            return self._with_implied_flag(node, own)
        return node

    def _check_parenthesis(self) -> None:
        """Stop if a group seems to have ended early, at a `)` that belongs to a member."""
        if self._is_cut:
            raise self._stop("a ) in a member ends the group", "write %29 for it, as in count(*%29")

    def _check_password(self, member: str) -> None:
        """Stop if the `,` or `)` after a member seems to belong to its password."""
        where = member.partition("://")[2]
        _, colon, port = where.partition(":")
        rest, at, _ = self._text[self._at :].partition("@")
        is_cut = colon and not port.isdecimal() and set(where).isdisjoint("@/#[")
        if is_cut and at and " " not in rest and "://" not in rest:
            wrong = "the password contains a , or ) that is not encoded"
            raise self._stop(wrong, "write %2C or %29, or use #password-file=PATH")

    def _reject_several_objects(self, target: Target, text: str) -> None:
        """Add a mistake if a target that must be gone names several objects."""
        count = len(
            {(name, repr(value)) for name, value in target.given if name in target.scheme.objects}
        )
        if count > 1:
            wrong = (
                f"the target names {count} objects, so not() would be ready as soon as one is gone"
            )
            right = "write one target for each object, and put them in not(any(A, B))"
            self._wrong(text, wrong, right)

    def _with_implied_flag(self, target: Target, text: str) -> Target:
        """Return a target with the flag that `not(...)` implies for its scheme, if there is one."""
        scheme, flag = target.scheme, target.scheme.not_implies
        if not flag or target.flag(flag):
            return target
        target = Target(
            scheme,
            host=target.host,
            port=target.port,
            more=target.hosts[1:],
            path=target.path,
            query=target.query,
            user=target.user,
            password=target.password,
            given=(*(pair for pair in target.given if pair[0] != flag), (flag, True)),
            secrets=target.secrets,
            notes=target.notes,
        )
        for mistake in scheme.mistakes(target):
            self._wrong(text, *split_advice(mistake.replace(f"#{flag}", "not()")))
        return target

    def _group(self, kind: str, depth: int) -> Group:
        text = self._text
        start = self._at
        self._at += len(kind) + 1
        need = self._number() if kind == "atleast" else 0
        inside = self._at
        self._negated ^= kind == "not"
        nodes = self._members(kind, depth)
        self._negated ^= kind == "not"
        members, end = text[inside : self._at - 1], self._at
        options = self._options(start, depth)
        count = len(nodes)
        if not count:
            self._wrong(text[start:end], f"{kind}() has no members", f"write {kind}(TARGET, ...)")
        elif kind == "not" and count > 1:
            whole = suggestion(f"{text[:start]}not(any({members})){text[end:]}")
            right = "write not(any(...)) if all of them must be gone"
            self._wrong(text[start:end], f"not() takes one member, not {count}", right, whole)
        elif kind == "not" and isinstance(nodes[0], Group) and nodes[0].kind == "not":
            wrong = "not(not(TARGET)) means the same as TARGET"
            self._wrong(text[start:end], wrong, "write only the target")
        elif kind == "not" and nodes[0] is not None and not can_be_gone(nodes[0]):
            self._reject_not(nodes[0], text[start:end])
        elif kind == "atleast" and not 1 <= need <= count:
            wrong = f"{need} is out of range for a group of {count}"
            self._wrong(text[start:end], wrong, f"use a number from 1 to {count}")
        elif kind in ("quorum", "atleast") and (twice := repeated(nodes)) is not None:
            what, right = str(twice), "replace one of the two, or remove it"
            if isinstance(twice, Target) and twice.scheme.databases:
                what = f"the server of {twice}"
                right = "name each server once, and put its databases in one all(...)"
            wrong = f"{kind}() contains {what} twice, so it would count twice"
            self._wrong(text[start:end], wrong, right)
        if kind != "atleast":
            need = {"all": count, "any": 1, "not": 1, "quorum": count // 2 + 1}[kind]
        if not depth:
            self._reject_options_of_members(text[start:end], text[end:])
        # Leave out members with a mistake. A text with a mistake is rejected anyway, so nobody uses this
        # group.
        return Group(kind, need, tuple(node for node in nodes if node is not None), options)

    def _reject_options_of_members(self, group: str, options: str) -> None:
        """Add a mistake if a member of the outermost group has an option that only the whole group can have."""
        corrected, *parts = group.split("#")
        found: list[str] = []
        for part in parts:
            option = part.partition(",")[0].partition(")")[0]
            if option.partition("=")[0].strip() in (OPTIONAL.name, ON_LOST.name):
                found.append(f"#{option.strip()}")
                corrected += part[len(option) :]
            else:
                corrected += f"#{part}"
        if found:
            name = found[0].partition("=")[0]
            wrong = f"a member of a group cannot have {name}"
            has_one = any(f"#{option.name}" in options for option in (OPTIONAL, ON_LOST))
            whole = suggestion(f"{corrected}{options}{'' if has_one else found[0]}")
            self._wrong(found[0], wrong, "write it after the group", whole)

    def _reject_not(self, member: Node, given: str) -> None:
        """Add the mistake that `not(...)` with this member can never be ready."""
        never = "not() can never be ready here"
        if not isinstance(member, Target):
            self._wrong(
                given,
                f"{never}: some members can never be gone",
                "write not() for each of the others",
            )
        elif not member.scheme.gone:
            wrong = f"{never}: {member.scheme.name}:// cannot prove that its target is gone"
            self._wrong(given, wrong, "use exec:// with a command that fails when it is gone")
        else:
            exists = "#exists" if member.scheme.option("exists") else ""
            spelled = str(member).replace("#absent", exists)
            wrong = f"{never}, because #absent already means that the object is gone"
            self._wrong(given, wrong, "remove not() and #absent", suggestion(spelled))

    def _members(self, kind: str, depth: int) -> list[Node | None]:
        """Read members up to the closing parenthesis. Return None in place of each member with a mistake."""
        text = self._text
        nodes: list[Node | None] = []
        if self._take(")"):
            return nodes
        member = ""
        while self._at < len(text):
            start = self._at
            nodes.append(self._node(depth + 1))
            before, member = member, text[start : self._at]
            if nodes[-1] is None and "#" in before and member.strip() and ":" not in member:
                wrong = "a comma ends the option before it"
                self._findings.add(text, wrong, "if it belongs to the option, write %2C")
            if self._take(")"):
                return nodes
            if self._take(","):
                self._check_comma(nodes[-1], member)
            elif self._at < len(text):
                self._check_parenthesis()
                rest = text[self._at :]
                corrected = f"{text[: self._at].rstrip()}, {rest}"
                raise self._stop(f"a comma is missing before {rest!r}", "add it", corrected)
        corrected = text.rstrip(" ,") + ")" * (depth + 1) if nodes else f"{kind}(TARGET, ...)"
        raise self._stop(f"{kind}( is not closed", "add the missing )", corrected)

    def _check_comma(self, node: Node | None, member: str) -> None:
        """Stop if the comma just read may belong to the member before it, not to the group."""
        after = self._text[self._at : self._end(1)]
        if isinstance(node, Group) or not after.strip() or after[0] == " " or "(" in after:
            return
        # A URL that ends at its host may have a mistake only because the comma has cut off its path.
        where = member.partition("://")[2]
        if node is None and not (where and set(where).isdisjoint("/?#")):
            return
        # A URL starts a member, unless it may continue a list, as in `#arg=--peers=http://a,http://b`.
        if "://" in after and "://" not in where.rpartition("#")[2]:
            return
        part = "option" if "#" in member else "query" if node and node.query else "URL"
        if part == "URL" and node and node.scheme.form == "hosts":
            wrong = (
                f"{after!r} can be a member of the group, or another host of the member before it"
            )
            raise self._stop(
                wrong, f"for a member write ', {after}'; for a host write '%2C{after}'"
            )
        if part != "URL" or "://" in member:
            wrong = f"a comma can end a member of the group, or belong to its {part}"
            raise self._stop(wrong, f"for a member add a space after it; for the {part} write %2C")

    def _number(self) -> int:
        """Read the number at the start of `atleast(`."""
        text = self._text
        comma = text.find(",", self._at)
        number = text[self._at : comma if comma >= 0 else len(text)].strip()
        if comma < 0 or not (number.isascii() and number.isdecimal() and len(number) < 7):
            corrected = f"{text[: self._at]}NUMBER, {text[self._at :]}"
            raise self._stop("atleast( needs a number first", "add it", corrected)
        self._at = comma + 1
        return int(number)

    def _options(self, start: int, depth: int) -> tuple[tuple[str, object], ...]:
        """Read the options after a group that starts at `start`."""
        before, text = self._at, self._until_end(depth)
        if not text.startswith("#"):
            self._at = before
            return ()
        group = self._text[start : self._at]
        return self._read_options(text[1:].split("#"), group, self._negated_at > start)

    def _wrong(self, given: str, wrong: str, right: str, whole: str = "") -> None:
        self._findings.add(given, wrong, right, whole, of=self._text)

    def _skip_spaces(self) -> None:
        while self._text.startswith(" ", self._at):
            self._at += 1

    def _take(self, mark: str) -> bool:
        """If the next character is `mark`, skip it and return True."""
        self._skip_spaces()
        found = self._text.startswith(mark, self._at)
        self._at += found
        return found

    def _until_end(self, depth: int) -> str:
        """Return the text from the current position to the end of the member, and skip it."""
        end = self._end(depth)
        text = self._text[self._at : end].strip()
        self._at = end
        return text

    def _end(self, depth: int) -> int:
        """Return the position of the `,` or `)` that ends a member; outside a group, the end of the text."""
        text = self._text
        if not depth:
            return len(text)
        ends = (text.find(",", self._at), text.find(")", self._at))
        return min((end for end in ends if end >= 0), default=len(text))


def repeated(nodes: list[Node | None]) -> Node | None:
    """Return the first member that checks the same as an earlier one, or None."""
    known = set()
    for node in nodes:
        if node is not None:
            checked = _what_it_checks(node)
            if checked in known:
                return node
            known.add(checked)
    return None


def _what_it_checks(node: Node) -> object:
    """Return a value that is equal for two members if they check the same, however they are written."""
    if not isinstance(node, Target):
        return node.kind, node.need, frozenset(map(_what_it_checks, node.members))
    ignored = [option.name for option in COMMON]
    user, path = node.user, node.path
    if node.scheme.databases:
        # Only the server counts, and each of its databases may have its own login.
        user = path = ""
        ignored += ("user", "password-file", "password-env")
    # The values of another package's options may not be hashable, but their texts are.
    given = [(name, repr(value)) for name, value in node.given if name not in ignored]
    # The order matters only for the values of a repeated option.
    given.sort(key=lambda pair: pair[0])
    hosts = node.hosts or ((node.host, None),)
    where = frozenset((one_spelling(host), port) for host, port in hosts)
    return node.scheme.name, where, user, path, node.query, *given


def can_be_gone(node: Node) -> bool:
    """Return True if a verdict can ever prove that a target is gone, or a group because of its members."""
    if isinstance(node, Target):
        has_absent = node.scheme.option("absent") is not None and node.flag("absent")
        return bool(node.scheme.gone) and not has_absent
    if node.kind == "not":
        return True
    return sum(map(can_be_gone, node.members)) > len(node.members) - node.need
