"""Read groups: `any(TARGET, all(TARGET, TARGET)#name=web)`."""

import re
from collections.abc import Callable, Iterable
from urllib.parse import unquote

from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, invalid
from service_precheck.net.addresses import one_spelling
from service_precheck.targets.drivers.driver_urls import is_dotnet
from service_precheck.targets.groups import (
    AUTO,
    GROUP_START,
    Group,
    GroupKind,
    Node,
    from_member,
    map_leaves,
)
from service_precheck.targets.options.readiness import ABSENT
from service_precheck.targets.target import COMMON, OUTERMOST, SUCCESSES, Target

from .option_reader import read_options
from .variables import REFERENCE

MAX_DEPTH = 32
# The parenthesis of a variable does not end a member.
_MEMBER = f"(?:{REFERENCE.pattern}|[^,)])+"


class GroupReader:
    """Reads a group from left to right, and raises UsageError at the first error.

    `read_target` reads the text of a member that is not a group. If the text still has variables,
    `expand` replaces those in a group's own number and options.
    """

    def __init__(
        self, text: str, read_target: Callable[[str], Node], expand: Callable[[str], str] = str
    ) -> None:
        self._rest = text
        self._read_target = read_target
        self._expand = expand

    def read(self) -> Node:
        """Return the tree of the whole text."""
        node = self._node(0, negated=False)
        if self._rest:
            advice = "remove it, or write %29 for a ) in a member, as in count(*%29"
            raise invalid("text follows the end of the group", advice, part=self._rest)
        return node

    def _node(self, depth: int, *, negated: bool) -> Node:
        """Read a target or group. `negated` is True inside an odd number of `not` groups."""
        start = self._rest = self._rest.lstrip()
        opening = GROUP_START.match(start)
        if not opening:
            return self._target(negated=negated)
        if depth >= MAX_DEPTH:
            message = f"the groups are nested more than {MAX_DEPTH} levels deep"
            raise invalid(message, "use fewer levels", part=start)
        self._take(opening[0])
        kind = GroupKind(opening[1])
        need = self._number() if kind == GroupKind.ATLEAST else 1
        if kind == GroupKind.NOT:
            negated = not negated
        members = self._members(kind, depth + 1, negated=negated)
        if kind == GroupKind.ALL:
            need = len(members)
        elif kind == GroupKind.QUORUM:
            need = len(members) // 2 + 1
        group = Group(kind, need, members)
        _check_group(group, start)
        if not self._take("#"):
            return group
        options = _first_member(self._rest) if depth else self._rest
        self._rest = self._rest.removeprefix(options)
        _, *texts = self._expand(f"#{options.rstrip()}").split("#")
        return group.replace(given=read_options(texts, None))

    def _members(self, kind: GroupKind, depth: int, *, negated: bool) -> tuple[Node, ...]:
        """Read members up to the closing parenthesis."""
        if self._take(")"):
            raise invalid(f"{kind}() has no members", f"write {kind}(TARGET, ...)")
        members = []
        while ")" in self._rest:
            members.append(self._node(depth, negated=negated))
            if self._take(")"):
                return tuple(members)
            if self._rest and not self._take(","):
                advice = "add it, or write %29 for a ) in a member"
                raise invalid("a comma is missing", advice, part=self._rest)
        advice = "add the missing ), or put the whole group in quotes if YAML has split it"
        raise UsageError(
            InvalidInput(f"{kind}( is not closed", advice, kind=ErrorKind.UNCLOSED_GROUP)
        )

    def _number(self) -> int:
        written, comma, rest = self._rest.partition(",")
        found = re.fullmatch(" *([0-9]{1,6}) *", self._expand(written))
        if not found or not comma:
            raise invalid(
                "atleast( needs a number first", "write atleast(2, A, B, C)", part=self._rest
            )
        self._rest = rest
        return int(found[1])

    def _target(self, *, negated: bool) -> Node:
        text = _first_member(self._rest).rstrip()
        self._take(text)
        if not text:
            advice = "add one, or remove the comma"
            raise invalid("a member of the group is missing", advice, part=self._rest)
        if text.partition("#")[0] == AUTO:
            advice = "write it as a target of its own, or dns://auto for a host with this name"
            raise invalid("auto cannot be a member of a group", advice, part=text)
        self._rest = self._rest.lstrip()
        self._check_password(text)
        self._check_body(text)
        self._check_connection_string(text)
        try:
            node = self._read_target(from_member(text))
        except UsageError:
            # The member may be invalid only because a comma has cut it.
            self._check_comma(text)
            raise
        if isinstance(node, Target):
            self._check_comma(text)
        if negated and can_be_gone(node):
            # A driver's URL with several hosts is a group.
            return map_leaves(node, lambda target: _negated(target, text))
        return node

    def _check_password(self, member: str) -> None:
        """Reject a `,` or `)` after a member if it seems to belong to its password."""
        is_cut = re.fullmatch(r"[^:@/#\[]*:(?!\d+$)[^@/#\[]*", member.partition("://")[2])
        before, at, _ = self._rest.partition("@")
        if is_cut and at and " " not in before and "://" not in before:
            message = "the password contains a , or ) that is not encoded"
            raise invalid(message, "write %2C or %29, or use #password-file=PATH", part=member)

    def _check_body(self, member: str) -> None:
        """Reject a `,` or `)` after a member if it has cut the JSON in `#body=`."""
        option = unquote(member.rpartition("#")[2])
        outline = re.sub(r'"(?:[^"\\]|\\.)*"?', "", option)
        opened = outline.count("{") + outline.count("[")
        closed = outline.count("}") + outline.count("]")
        if opened > closed and option.startswith(("body={", "body=[")):
            message = "a , or ) ends this member of the group inside its #body="
            raise invalid(message, "write %2C or %29, or use #body-file=PATH", part=self._rest)

    def _check_connection_string(self, member: str) -> None:
        """Reject a comma that may have cut a string of .NET, and with it a password or its TLS."""
        if re.match(",[^ ]", self._rest) and is_dotnet(from_member(member)):
            message = "a comma may end a member of the group, or belong to its connection string"
            advice = "between two members, add a space after it; inside the string, write %2C"
            raise invalid(message, advice, part=self._rest)

    def _check_comma(self, member: str) -> None:
        """Reject a comma after a member if it may belong to the member, not to the group."""
        after = _first_member(self._rest[1:])
        if not re.match(",[^ ,)]", self._rest) or "(" in after:
            return
        # A URL starts a member, unless it may continue a list: `#arg=--peers=http://a,http://b`.
        if "://" in after and "://" not in member.partition("://")[2].rpartition("#")[2]:
            return
        if "#" in member or "://" in member:
            part = "option" if "#" in member else "URL"
            message = f"a comma may end a member of the group, or belong to its {part}"
            advice = f"between two members, add a space after it; inside the {part}, write %2C"
            raise invalid(message, advice, part=self._rest)

    def _take(self, text: str) -> bool:
        """Skip spaces. If `text` follows, skip it too and return True."""
        rest = self._rest.lstrip()
        self._rest = rest.removeprefix(text)
        return rest.startswith(text)


def _first_member(text: str) -> str:
    found = re.match(_MEMBER, text)
    return found[0] if found else ""


def _negated(target: Target, text: str) -> Target:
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


def _check_group(group: Group, text: str) -> None:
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
    for number, checked in enumerate(map(_what_it_checks, members), 1):
        if checked in known:
            return number
        known.add(checked)
    return None


def _what_it_checks(node: Node) -> object:
    """Return a value that is equal for members that check the same, in any spelling."""
    if not isinstance(node, Target):
        return node.kind, node.need, frozenset(map(_what_it_checks, node.members))
    ignored = [option.name for option in COMMON]
    user, path = node.user, node.path
    if node.scheme.databases:
        # Only the server counts, and each of its databases may have its own credentials.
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
    """Return True if verdicts can ever prove that a target or a group is gone."""
    if isinstance(node, Target):
        has_absent = node.scheme.option("absent") is not None and node[ABSENT]
        return bool(node.gone) and not has_absent
    if node.kind == GroupKind.NOT:
        return True
    staying = [member for member in node.members if not can_be_gone(member)]
    return len(staying) < node.need
