"""Mask everything that could be a secret in the text of an invalid target.

It masks too much rather than too little. The gate loads this module only when a target is wrong, or
when the environment of a command contains a connection string with a secret.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import islice

from service_precheck.core.errors import Masked, Mistake, closest
from service_precheck.core.frozen import Frozen

from . import schemes
from .security import STARTTLS
from .target import COMMON, Scheme, is_usual_name, masked_query, password_start
from .values import is_unlike_path


class Finding(Frozen):
    """A mistake as it was found, secrets included.

    `given`, `wrong`, `right` and `is_unset` are as in `Mistake`. `whole` is a correction that repeats the text
    `target`. It replaces `right` if `target` contains no secret. `harmless` contains the names of options whose
    values may be shown.
    """

    __slots__ = ("given", "harmless", "is_unset", "right", "target", "whole", "wrong")
    given: str
    wrong: str
    right: str
    whole: str
    target: str
    harmless: frozenset[str]
    is_unset: bool

    def __init__(
        self,
        given: str,
        wrong: str,
        right: str,
        whole: str,
        target: str,
        harmless: frozenset[str],
        *,
        is_unset: bool,
    ) -> None:
        self._set(given=given, wrong=wrong, right=right, whole=whole, target=target)
        self._set(harmless=harmless, is_unset=is_unset)


def harmless_names(known: Collection[Scheme]) -> frozenset[str]:
    """Return the options of schemes whose values may be shown: `NAME`, and `?NAME` in a URL's query.

    `NAME=:` stands for an option such as `header=NAME: VALUE`, of which only the value is a secret.
    """
    rows = [*COMMON, *(option for scheme in known for option in scheme.options)]
    secret = {option.name for option in rows if option.secret}
    names = {option.name for option in rows} - secret
    # The scheme may be unknown, as in `$(DB_URL)#tls=require`.
    names |= {f"tls={mode}" for mode in STARTTLS.kind.shape.split("|")}
    names |= {f"?{parameter}" for scheme in known for parameter in scheme.query}
    names |= {f"{row.name}=:" for row in rows if row.secret and row.kind.shape == "NAME: VALUE"}
    return frozenset(names)


_IN_ADDRESSES = frozenset("0123456789abcdefABCDEF:.[]")
# Do not look for typing errors in a target with more options than this, because comparing words takes time.
_MOST_COMPARED = 30
# Flags that many schemes have. People also try them in other schemes, and they are not secrets.
_FLAGS = ("tls", "ssl", "insecure")
# The starts of Java's URLs for databases.
_JDBC = (
    *("jdbc:mysql://", "jdbc:mariadb://", "jdbc:postgresql://"),
    *("jdbc:sqlserver://", "jdbc:clickhouse://", "jdbc:cassandra://", "jdbc:redshift://"),
    "jdbc:oracle:thin:",
)
# These names in a connection string, such as `host=db user=app password=x`, do not belong to secrets.
_IN_STRINGS = (
    *("host", "hostaddr", "server", "port", "dbname", "database"),
    *("user", "uid", "username"),
)
# A value in such a string, if the next word lacks its `=`, as in `user=app password SECRET`.
_BEFORE_LOOSE_WORD = re.compile(r"= *[^ ;=]+[ ;]+(?=[^ ;=]+(?: +[^ =]| *;| *$))")
# The characters at which the grammar splits a target into parts.
_CUTS = frozenset("/?:@#,() ")
_MOST_CUTS = 24
_BEFORE_OPTIONS = frozenset("?#")
# Stands in for each secret when a text is parsed again without its secrets. It is too short to look like a
# secret itself.
_STAND_IN = "xx"


# An option of a command, except those that kubectl uses to find an object.
_OPTION = re.compile(r"(?<!:)(?<=\w) +-(?!-?[nl]|-for|-selector)")
# A short option with its value, such as `-pSECRET`. In a script, it may start a line.
_WITH_VALUE = re.compile(r"""[\s"']*(?:- +["']?)?-[A-Za-z](?=\S)""")
# The text before a command: quotes, brackets, a negation, the start of a group, and variables.
_BEFORE_PROGRAM = re.compile(r"""(?:[\s"'!(\[]|not |[a-z]+ ?\(|[A-Z_][A-Z_\d]*=\S* )*""")
# A program before its arguments, in a line or in a JSON list. Unlike most targets, it has no colon.
_PROGRAM = re.compile(
    r"""(?:\$\w|\$[({]\w+[)}]|[\w./~-])+(?:",|["']?(?=[;|&]*\s+(?!and |or |[\s,#=])))"""
)
# A secret outside of a URL's query: `DB_PASSWORD=x psql postgresql://db`, `jdbc:mysql://(host=db,password=x)/shop`.
_NAMED = re.compile(r"(?:^|(?<=[ (,&;]))\w+=")
_SECRET_NAMES = ("passw", "pwd", "secret", "token")
# The start of a line of YAML or JSON that contains a secret: `password: x`, `- "apiKey": "x"`.
_FIELD = re.compile(r"""(?i)(?=[^:]*(?:pass|pwd|secret|token|key))[\w\s"'{.-]+:\s+""")
_GROUP = re.compile(r"\w+\(")
_NEXT_URL = re.compile(r"(, ?)(?=[a-z+]{2,20}://)")
# The @ in a filter, as in `#jsonpath=.items[?(@.name=="a")]`. It does not end a login: no host starts with a dot.
_FILTER = re.compile(r"(#json(?:path)?=[^#@]*\[\?\()@(?=\.)")
# A misspelled option that takes the name of a variable: `#password-env:SECRET`, `#password_env=SECRET`.
_FOR_VARIABLE = re.compile(r"([a-z_-]+env)[:=]")
# A variable in place of a port. In this form, even a name with lower-case letters is not a secret.
_PORT_VARIABLE = re.compile(r":\$\([A-Za-z_]\w*\)(?![^/,;) ])")
# The rest of a query or a connection string. `q` and `charset` are parameters of media types.
_PARAMETERS = re.compile(
    r"(?is)(&|;(?! ?q=| ?charset=)[^;=]*=|^user=[^=]*=| \w*(?:passw|pwd)\w*\s*=).*"
)
# A parameter whose value mixes both cases with digits, and is not a path. In an invalid target, even a setting may
# contain a secret.
_LIKE_A_TOKEN = re.compile(r"(?:^|&)([\w-]+)=(?=[^&/]*\d)(?=[^&/]*[a-z])(?=[^&/]*[A-Z])")
# A value in a masked part, such as `x` in `x;encrypt=true`, in `sslmode=require password='x'` and in `app/x`.
_VALUE = re.compile(r"""(?:^|(?<=[=/]))(?=\s*['"{]?([^;&\s'"}]+))""")


def mask(text: str, harmless: Collection[str] = ()) -> Masked:
    """Return a target's text, in which *** replaces everything that could be a secret.

    This masks everything between the first colon and the last `@`, and the value of each option and parameter
    that is not `harmless`. See `harmless_names`; an entry `NAME=VALUE` allows only this value.
    """
    if _GROUP.match(text) and len(members := _NEXT_URL.split(text)) > 1:
        # A secret of one member does not reach into the next.
        return Masked("".join(mask(part, harmless) for part in members))
    if field := _FIELD.match(text):
        return Masked(f"{field[0]}***")
    flag = _OPTION.search(text.partition("#")[0])
    if flag and ":" not in text.partition(" ")[0]:
        # This is probably a command, such as `mysqladmin ping -pSECRET`.
        return Masked(f"{mask(text[: flag.start()], harmless)} ***")
    address, mark, after = text.partition("#")
    if "://" in address or ")" in address:
        for pair in _NAMED.finditer(address.partition("?")[0]):
            if any(word in pair[0].lower() for word in _SECRET_NAMES):
                return Masked(f"{mask(text[: pair.start()], harmless)}{pair[0]}***")
    if "://" not in address:
        text = f"{_mask_string(address, harmless)}{mark}{after}"
    elif start := password_start(address.partition("?")[0]):
        # The password may contain any character. If an @ follows, the name may be part of a login, too.
        text = text[:start] + ("***@***" if "@" in text[start:] else "***")
    unfiltered = _FILTER.sub(r"\1_", text)
    if (at := unfiltered.rfind("@")) >= 0:
        # The text may contain several logins. The mask starts in the first one.
        first = unfiltered.find("@")
        colon = _colon(text)
        slashes = text.rfind("://", 0, first)
        # A user without a password may be a token.
        has_password = colon >= 0 and any(map(str.isalnum, text[colon:first]))
        start = colon + 1 if has_password else slashes + 3 if slashes >= 0 else 0
        host = text[at + 1 :]
        if not _BEFORE_OPTIONS.isdisjoint(text[:at]):
            # The @ may belong to a parameter or an option, and the text after it, too.
            end = host.find("#")
            host = f"***{host[end:]}" if end >= 0 else "***"
        login = text[start:at]
        text = f"{text[:start]}{login if _is_variable(login) else '***'}@{host}"
    front, *options = text.split("#")
    shown = [_mask_front(front, harmless)]
    for option in options:
        # In a group, the text of the next member may follow the option.
        end = min((i for i in (option.find(","), option.find(")")) if i >= 0), default=len(option))
        name, equals, _ = option.partition("=")
        user, is_login, _ = option[:end].replace("%3A", ":").replace("%3a", ":").partition(":")
        if name == "user" and is_login:
            # Some people write `user:password` as the value.
            shown.append(_PARAMETERS.sub(r"\1***", f"{user}:***", count=1))
        elif name in harmless and (
            (name.endswith("-env") and _may_be_secret(option[len(name) + 1 : end]))
            or (name.endswith("-file") and _lacks_path(option))
        ):
            shown.append(f"{name}=***")
        elif name in harmless or option[:end] in harmless:
            # The # may belong to a URL's query or a connection string, and further parameters may follow.
            value = option[:end] + _mask_front(option[end:], harmless)
            shown.append(_PARAMETERS.sub(r"\1***", value, count=1))
        elif (typo := _FOR_VARIABLE.match(option)) and _is_typing_error(typo[1], harmless):
            shown.append(f"{typo[0]}***")
        elif equals:
            # If the name is not a word, it may be the rest of a secret that contained a `#`.
            word = name.replace("-", "")
            kept = _without_value(option) if f"{name}=:" in harmless else f"{name}="
            shown.append(f"{kept}***" if word.isascii() and word.isalpha() else "***")
        elif len(options) < _MOST_COMPARED and _is_typing_error(option[:end], harmless):
            shown.append(f"{option[:end]}{_mask_front(option[end:], harmless)}")
        else:
            shown.append("***")
    return Masked("#".join(shown))


def _mask_input(text: str, harmless: Collection[str]) -> Masked:
    """Mask a text that was given as a target. If it may be a command, any of its arguments may be a secret."""
    if option := _WITH_VALUE.match(text):
        return Masked(f"{option[0]}***")
    before = _BEFORE_PROGRAM.match(text)
    if before and (program := _PROGRAM.match(text, before.end())):
        start = mask(text[: program.end()], harmless)
        return start if start.endswith("***") else Masked(f"{start} ***")
    return mask(text, harmless)


def _may_be_secret(name: str) -> bool:
    """Return True if the value of an option such as `#password-env=` may be the secret, instead of its name."""
    return bool(name) and not is_usual_name(name) and not _is_variable(name)


def _lacks_path(option: str) -> bool:
    """Return True if the value of an option such as `#token-file=` may be the secret, instead of its path."""
    name, _, value = option.partition("=")
    parts = value.split("=", 1) if name in ("header-file", "metadata-file") else [value]
    return any(is_unlike_path(part) and not _is_variable(part.partition("/")[0]) for part in parts)


def _is_typing_error(name: str, harmless: Collection[str]) -> bool:
    """Return True if a word resembles the name of an option. It is then a typing error, not a secret."""
    if name in _FLAGS:
        return True
    if not 2 < len(name) < 40:
        return False
    known = [one for one in harmless if not one.startswith("?") and "=" not in one]
    return any(name in one for one in known) or bool(closest(name, known, 0.8))


def _without_value(option: str) -> str:
    """Shorten `header=NAME: VALUE` to `header=NAME:`, or to `header=` if NAME is not a valid name."""
    name, equals, field = option.partition("=")
    word, colon, _ = field.partition(":")
    known = (
        colon and len(word) < 40 and all(c.isascii() and (c.isalnum() or c in "-_.") for c in word)
    )
    return f"{name}={word}:" if known else f"{name}{equals}"


def _colon(text: str, start: int = 0) -> int:
    """Return the position of the next colon that does not end a scheme, or -1 if there is none."""
    while (colon := text.find(":", start)) >= 0 and _ends_scheme(text, colon):
        start = colon + 1
    return colon


def _ends_scheme(text: str, colon: int) -> bool:
    if text.startswith("://", colon) or (colon > 3 and text.startswith(_JDBC, colon - 4)):
        return True
    # The colon ends a scheme, as in `exec:pg_isready`. But if there is an `@`, the word may be a user.
    return text[:colon].lower() in schemes.BUILT_IN and "@" not in text


def _mask_front(text: str, harmless: Collection[str]) -> str:
    """Mask the part of a target before its options."""
    # In `jdbc:sqlserver://HOST;password=...`, the parameters follow a semicolon.
    marks = "?;" if "://" in text else "?"
    mark = next((character for character in text if character in marks), "?")
    path, mark, query = text.partition(mark)
    # The part before an @ is masked already.
    start = path.rfind("@") + 1
    pieces = [path[:start]]
    while (colon := _colon(path, start)) >= 0:
        # The colon is before a port, or before a password whose @ is missing.
        end = next((i for i in range(colon, len(path)) if path[i] in "/,;) "), len(path))
        port = path[colon + 1 : end]
        pieces += [
            path[start : colon + 1],
            port if _PORT_VARIABLE.match(path, colon) else _mask_port(port),
        ]
        start = end
    pieces.append(path[start:])
    doubtful = _LIKE_A_TOKEN.findall(query)
    known = [name[1:] for name in harmless if name.startswith("?") and name[1:] not in doubtful]
    return f"{''.join(pieces)}{mark}{masked_query(query, known)}"


def _mask_string(text: str, harmless: Collection[str]) -> str:
    """Mask a connection string such as `host=db password=x`, from the first value on that may be a secret."""
    if text.startswith("jdbc:oracle:thin:") and "@" not in text:
        return "jdbc:oracle:thin:***"
    if value := _BEFORE_LOOSE_WORD.search(text):
        start = _mask_string(text[: value.end()], harmless)
        return start if start.endswith("***") else f"{start}***"
    equals = text.partition("?")[0].find("=")
    while equals >= 0:
        before = text[:equals].replace(";", " ").replace(":", " ").replace(",", " ")
        name = before.rstrip().rpartition(" ")[2]
        if name.lower() in ("password", "pwd"):
            return f"{text[: equals + 1]}***"
        if name.lower() not in _IN_STRINGS and f"?{name}" not in harmless:
            # The name may be the start of a password that contains an =.
            return f"{text[: len(text[:equals].rstrip()) - len(name)]}***"
        equals = text.find("=", equals + 1)
    return text


def _mask_port(text: str) -> str:
    harmless = len(text) < 6 or set(text) <= _IN_ADDRESSES or _is_variable(text)
    return text if harmless else "***"


def _is_variable(text: str) -> bool:
    """Return True for `$DB_PORT`, `${DB_PORT}` and `$(DB_PORT)`. The name of a variable is not a secret."""
    name = text[1:].strip("(){}").replace("_", "")
    return text.startswith("$") and name.isascii() and name.isalnum() and name.isupper()


def _words(text: str) -> set[str]:
    spaced = "".join(c if c.isalnum() else " " for c in text)
    return {word for word in spaced.split() if len(word) > 2}


def _masked_parts(text: str, shown: str) -> list[str]:
    """Return the parts of `text` that `shown` replaces by `***`."""
    first, *pieces = shown.split("***")
    masked = []
    at = len(first)
    for number, piece in enumerate(pieces, 1):
        last = number == len(pieces)
        end = len(text) - len(piece) if last else text.find(piece, at) if piece else at
        masked.append(text[at : end if end >= at else len(text)])
        at = max(end, at) + len(piece)
    return masked


def secrets_in(text: str) -> Iterator[str]:
    """Yield everything that could be a secret in a URL or a connection string."""
    harmless = [f"?{name}" for name in (*_IN_STRINGS, "ssl", "sslmode")]
    for part in _masked_parts(text, mask(text, harmless)):
        yield part
        yield from (value[1] for value in islice(_VALUE.finditer(part), _MOST_CUTS))


def _fragments(secret: str) -> set[str]:
    """Return a secret and the parts into which the grammar may cut it. A message may contain any of them."""
    cuts = [-1, *[i for i, c in enumerate(secret) if c in _CUTS][:_MOST_CUTS], len(secret)]
    parts = {secret[cuts[i] + 1 : end] for i in range(len(cuts)) for end in cuts[i + 1 :]}
    # A space around a part may belong to the message.
    parts = {part.strip() if len(part.strip()) > 2 else part for part in parts}
    # A message may quote a part for Python or for a shell.
    return {
        form
        for part in parts
        if len(part) > 2
        for form in (part, repr(part)[1:-1], part.replace("'", "'\\''"))
    }


class _View:
    """Removes the secrets of one target from parts of its text, and from messages about it."""

    __slots__ = ("_fragments", "_in_the_open", "_innocent", "_shown")

    def __init__(
        self, text: str, harmless: Collection[str], read: Callable[[str], Iterable[Finding]]
    ) -> None:
        self._shown = _mask_input(text, harmless)
        secrets = _masked_parts(text, self._shown)
        fragments = {fragment for secret in secrets for fragment in _fragments(secret)}
        words = _words(text) - _words(self._shown)
        self._fragments = [*_longest_first(fragments), *_longest_first(words)]
        # Secrets that the masked text still contains, such as a password that is also the user's name.
        self._in_the_open = [one for one in secrets if len(one) > 2 and one in self._shown]
        # The messages about the same text without its secrets. They cannot contain a secret.
        harmless_text = self.part(self._shown).replace("***", _STAND_IN)
        self._innocent = {
            sentence
            for finding in read(harmless_text)
            for sentence in (finding.wrong, finding.right, finding.whole)
        }

    def part(self, shown: str) -> str:
        """Return a masked part of the target's text, without any secrets that are still in it."""
        if shown not in self._shown:
            return self._hide(shown)
        for secret in self._in_the_open:
            shown = _without(secret, shown)
        return shown

    def message(self, text: str) -> str:
        """Return a message about the target's text, without any secrets in it."""
        return text if isinstance(text, Masked) or text in self._innocent else self._hide(text)

    def _hide(self, text: str) -> str:
        for fragment in self._fragments:
            text = _without(fragment, text)
        return text


def _without(secret: str, text: str) -> str:
    """Mask a secret in a text, except inside one of our schemes. `***ql://` would give `postgres` away."""
    kept = [f"{name}://" for name in (*schemes.BUILT_IN, *schemes.ALIASES) if secret in name]
    if not kept:
        return text.replace(secret, "***")
    pattern = "|".join(map(re.escape, (*kept, secret)))
    return re.sub(pattern, lambda found: found[0] if found[0] in kept else "***", text)


def _longest_first(texts: set[str]) -> list[str]:
    return sorted(texts, key=len, reverse=True)


def without_secrets(
    text: str, findings: Iterable[Finding], read: Callable[[str], Iterable[Finding]]
) -> Iterator[Mistake]:
    """Yield the findings about the `text` of a target as mistakes, without the secrets.

    `read` is the function that parses a text and returns its findings.
    """
    views: dict[frozenset[str], _View] = {}
    for finding in findings:
        if finding.harmless not in views:
            views[finding.harmless] = _View(text, finding.harmless, read)
        view = views[finding.harmless]
        right = view.message(finding.right)
        if finding.whole and "***" not in _mask_input(finding.target, finding.harmless):
            whole = view.message(finding.whole)
            right = right if "***" in whole else whole
        given = view.part(_mask_input(finding.given, finding.harmless))
        yield Mistake(Masked(given), view.message(finding.wrong), right, is_unset=finding.is_unset)
