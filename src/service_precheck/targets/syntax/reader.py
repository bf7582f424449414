"""Read `ADDRESS#OPTION=VALUE`, alone or in groups: `any(TARGET, all(TARGET, TARGET)#name=web)`.

Each `#` starts an option, because no protocol sends that part of a URL. This module does not look
into addresses, except to notice that our syntax has cut a password. Its functions raise UsageError.
"""

import re
from itertools import pairwise
from urllib.parse import unquote

from service_precheck.connections.formats.credentials import UNENCODED
from service_precheck.connections.kinds import SEVERAL_URLS, Format, kind_of, precedes_url
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, invalid, labelled
from service_precheck.targets.groups import AUTO, GROUP_START, GroupKind, from_member
from service_precheck.targets.spelling import swallows_target
from service_precheck.targets.target import MAX_TARGET_LENGTH

from . import phrases
from .patterns import reject_bare_percent
from .template import REFERENCE, GroupTemplate, OptionTemplate, Phrase, TargetTemplate, Template

MAX_DEPTH = 32
# Each use of a long value takes memory.
MAX_REFERENCES = 100
# The parenthesis of a variable does not end a member.
_MEMBER = f"(?:{REFERENCE.pattern}|[^,)])+"


def read_template(text: str) -> Template:
    """Return the template of one argument or line."""
    check_characters(text)
    reject_bare_percent(text)
    if len(REFERENCE.findall(text)) > MAX_REFERENCES:
        message = f"the target uses variables more than {MAX_REFERENCES} times"
        raise invalid(message, "write several targets as several arguments or lines")
    return _GroupReader(text).read() if GROUP_START.match(text) else _read_target(text)


def check_characters(text: str) -> None:
    """Reject a text that is empty, too long, or not printable."""
    if not text:
        raise invalid("the target is empty", "write a name, HOST:PORT or a URL")
    if len(text) > MAX_TARGET_LENGTH:
        raise invalid(
            f"the target has {len(text)} characters, but at most {MAX_TARGET_LENGTH} are allowed",
            "write several targets as several arguments or lines",
        )
    if "\n" in text:
        raise invalid("the target has several lines", "write one target in each argument")
    if not text.isprintable():
        part = next(character for character in text if not character.isprintable())
        raise invalid("a character is not printable", "remove it, or percent-encode it", part=part)


def _read_target(text: str) -> TargetTemplate:
    address, *options = text.split("#")
    with labelled(member=text):
        phrase = phrases.read_address(address)
        # A connection string may end with a space, as in `host=db dbname=shop #role=primary`.
        has_settings = "=" in address and "://" not in address
        if " #" in (text.removeprefix(address) if has_settings else text):
            raise invalid("there is a space before a #", "remove it", part=" #")
        if any("@" in option.partition("=")[0] for option in options):
            raise UsageError(UNENCODED)
        if "://" in address and any(precedes_url(option, ",") for option in options):
            raise UsageError(SEVERAL_URLS)
        return TargetTemplate(text, phrase, _read_options(options))


def _read_options(texts: list[str]) -> tuple[OptionTemplate, ...]:
    for previous, text in pairwise(["", *texts]):
        if swallows_target(text, previous):
            raise invalid(
                "the value of an option contains a space, and perhaps another target after it",
                "write one target per line (in YAML, use | instead of >) or per argument. "
                "If the space belongs to the value, write it as %20",
                part=f"#{text}",
            )
    return tuple(map(phrases.read_option, texts))


class _GroupReader:
    """Reads a group from left to right, and stops at the first error."""

    def __init__(self, text: str) -> None:
        self._rest = text

    def read(self) -> Template:
        template = self._node(0)
        if self._rest:
            advice = "remove it, or write %29 for a ) in a member, as in count(*%29"
            raise invalid("text follows the end of the group", advice, part=self._rest)
        return template

    def _node(self, depth: int) -> Template:
        start = self._rest = self._rest.lstrip()
        opening = GROUP_START.match(start)
        if not opening:
            return self._target()
        if depth >= MAX_DEPTH:
            message = f"the groups are nested more than {MAX_DEPTH} levels deep"
            raise invalid(message, "use fewer levels", part=start)
        self._take(opening[0])
        kind = GroupKind(opening[1])
        number = self._number() if kind == GroupKind.ATLEAST else Phrase()
        members = self._members(kind, depth + 1)
        options: list[str] = []
        if self._take("#"):
            written = _first_member(self._rest) if depth else self._rest
            self._rest = self._rest.removeprefix(written)
            options = written.rstrip().split("#")
        return GroupTemplate(start, kind, number, members, _read_options(options))

    def _members(self, kind: GroupKind, depth: int) -> tuple[Template, ...]:
        """Read members up to the closing parenthesis."""
        if self._take(")"):
            raise invalid(f"{kind}() has no members", f"write {kind}(TARGET, ...)")
        members = []
        while ")" in self._rest:
            members.append(self._node(depth))
            if self._take(")"):
                return tuple(members)
            if self._rest and not self._take(","):
                advice = "add it, or write %29 for a ) in a member"
                raise invalid("a comma is missing", advice, part=self._rest)
        advice = "add the missing ), or put the whole group in quotes if YAML has split it"
        raise UsageError(
            InvalidInput(f"{kind}( is not closed", advice, kind=ErrorKind.UNCLOSED_GROUP)
        )

    def _number(self) -> Phrase:
        written, comma, rest = self._rest.partition(",")
        if not comma or not re.fullmatch(f" *(?:[0-9]|{REFERENCE.pattern})+ *", written):
            raise invalid(
                "atleast( needs a number first", "write atleast(2, A, B, C)", part=self._rest
            )
        self._rest = rest
        return phrases.read_value(written.strip())

    def _target(self) -> TargetTemplate:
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
        self._check_comma(text)
        return _read_target(from_member(text))

    def _check_password(self, member: str) -> None:
        """Reject a `,` or `)` after a member if it seems to belong to its password."""
        is_cut = re.fullmatch(
            r"[^:@/#\[]*:(?!\d+$|env\(|\$\()[^@/#\[]*", member.partition("://")[2]
        )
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
        kind = kind_of(from_member(member).partition("#")[0])
        if re.match(",[^ ]", self._rest) and kind.format in (Format.DOTNET, Format.DOTNET_REDIS):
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
