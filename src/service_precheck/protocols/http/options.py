"""The options of HTTP targets, their validation, and `Spec`, which reads a target."""

import re
from collections.abc import Iterator
from enum import StrEnum

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, blocked, invalid
from service_precheck.core.secrets import MAX_UNMASKED_LENGTH, keep_secret
from service_precheck.net import basic_auth, http1
from service_precheck.net.http1 import Location
from service_precheck.system.files import MAX_SECRET_BYTES, read_bytes, read_secret
from service_precheck.targets.option import Option
from service_precheck.targets.options import credentials, security
from service_precheck.targets.options.json_rules import JSON_RULE
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.query import enclosed, query_secrets
from service_precheck.targets.target import Target
from service_precheck.targets.values import (
    NAMED_PATH_SHAPE,
    SECRET_PATH,
    TEXT,
    ValueKind,
    choice,
    read_secret_path,
)

# The names of other methods are case-sensitive.
_METHODS = frozenset(("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"))
# A string in JSON, and the colon that makes it the name of a field.
_JSON_STRING = re.compile(r'"((?:[^"\\]|\\.)*)"?\s*(:?)')


class Redirects(StrEnum):
    """The redirects that a probe follows."""

    SAME_ORIGIN = "same-origin"
    NONE = "none"
    ANY = "any"


def is_secret(name: str) -> bool:
    """Return True if the value of a header may be a secret."""
    return name.lower() not in security.HARMLESS_HEADERS


def _read_status(text: str) -> tuple[int, int]:
    if re.fullmatch("[1-9]xx", text.lower()):
        low, high = f"{text[0]}00", f"{text[0]}99"
    elif found := re.fullmatch("([1-9][0-9]{2})(?:-([1-9][0-9]{2}))?", text):
        low, high = found[1], found[2] or found[1]
    else:
        raise invalid(f"{text!r} is not a status", "use a value like 200, 2xx or 300-399")
    if low > high:
        raise invalid(f"the range {text!r} is reversed", f"use {high}-{low}")
    return int(low), int(high)


def _write_status(value: object) -> str:
    """Return a range of statuses as targets write it, such as `200`, `2xx` or `300-399`."""
    assert isinstance(value, tuple)
    low, high = value
    if low == high:
        return str(low)
    return f"{low // 100}xx" if low % 100 == 0 and high == low + 99 else f"{low}-{high}"


def _read_method(text: str) -> str:
    if text.upper() in _METHODS:
        return text.upper()
    if not text.replace("-", "").isalpha() or not text.isascii() or text == "CONNECT":
        raise invalid(f"{text!r} is not a supported method", "use a value like GET, HEAD or POST")
    return text


def _read_header(text: str) -> str:
    name, _, value = text.partition(":")
    _register_header_secrets(name.strip(), value.strip())
    return text


def _register_header_secrets(name: str, value: str) -> str:
    """Mask the value of a header unless it is harmless, and return it."""
    if is_secret(name):
        security.register_header_secrets(value)
    return value


def _read_header_file(text: str) -> str:
    name, _, path = text.partition("=")
    if http1.check_header(name, "") or not path:
        example = "Authorization=/run/secrets/header"
        raise invalid("the value is not a header name and a path", f"use a value like {example}")
    read_secret_path(path)
    return text


def _read_expected_header(text: str) -> str:
    name, colon, value = text.partition(":")
    if http1.check_header(name, value) or (colon and not value.strip()):
        example = "Content-Type: application/json"
        raise invalid("the value is not a header", f"write one like {example}, or only its name")
    return text


def _read_pattern(text: str) -> str:
    if not text:
        raise invalid("the pattern is empty", "write a regular expression")
    if re.search(r"\[:[a-z]+:\]", text):
        # Python would accept `[[:digit:]]`, but match other characters than Go and grep do.
        raise invalid("the pattern has a POSIX class", "write a class like [0-9] or \\s instead")
    try:
        re.compile(text)
    except (re.error, OverflowError, RecursionError) as error:
        advice = "use the syntax of Python's re, and in a group write %29 for a )"
        raise invalid(f"the pattern is not valid ({error})", advice) from None
    return text


STATUS = Option(
    "status",
    ValueKind("200|2xx|300-399", _read_status, _write_status),
    "the expected statuses and ranges of statuses, such as 200|404",
    ((200, 299),),
    many=True,
)
METHOD = Option("method", ValueKind("METHOD", _read_method), "the request method", "GET")
BODY = Option("body", TEXT, "the body to send, with a method such as POST", "", secret=True)
BODY_FILE = Option("body-file", SECRET_PATH, "a file with the body to send (at most 64 KiB)", "")
HEADER = Option(
    "header",
    ValueKind("NAME: VALUE", _read_header),
    "a header to send; it replaces the default header of the same name",
    many=True,
    secret=True,
)
CONTAINS = Option(
    "contains", TEXT, "text that the first 64 KiB of the response body must contain", many=True
)
MATCHES = Option(
    "matches",
    ValueKind("REGEX", _read_pattern),
    "a regular expression that must match somewhere in the first 64 KiB of the response body",
    many=True,
)
EXPECT_HEADER = Option(
    "expect-header",
    ValueKind("NAME: VALUE", _read_expected_header),
    "a header that the response must have; without a value, it only has to exist",
    many=True,
)
JSON = Option(
    "json",
    JSON_RULE,
    "a field of the JSON response and its value, such as status:UP or count:>0; "
    "without a value, the field only has to exist",
    many=True,
)
REDIRECTS = Option(
    "redirects",
    choice(*map(str, Redirects)),
    "which redirects to follow (at most ten); credentials go only to the target's own origin",
    Redirects.SAME_ORIGIN.value,
)
# The options that check the body of the response.
BODY_CHECKS = (CONTAINS, MATCHES, JSON)
OPTIONS = (
    STATUS,
    METHOD,
    BODY,
    BODY_FILE,
    HEADER,
    security.HEADER_FILE.replace(
        kind=ValueKind(NAMED_PATH_SHAPE, _read_header_file),
        meaning="a header to send, with its value read from a file",
    ),
    *security.CREDENTIAL_OPTIONS,
    security.TOKEN_FILE,
    security.ON_AUTH_REFUSED,
    CONTAINS,
    MATCHES,
    EXPECT_HEADER,
    JSON,
    REDIRECTS,
    PROXY,
    security.UNIX_SOCKET,
)


class Spec:
    """The requirements of an `http:` or `https:` target. For its headers, see `extra_headers`."""

    # The hints if the port requires TLS, and if it does not speak TLS.
    tls_hint = "use https://"
    plaintext_hint = "use http://"
    # False if another scheme uses this probe, and has no `#status=`.
    has_status_option = True

    def __init__(self, target: Target) -> None:
        assert target.port is not None
        query = f"?{target.query}" if target.query else ""
        self.location = Location(target.scheme.name, target.host, target.port, target.path + query)
        self.statuses = target[STATUS]
        self.contains = target[CONTAINS]
        self.matches = target[MATCHES]
        self.json = target[JSON]
        self.headers = target[EXPECT_HEADER]
        self.redirects = Redirects(target[REDIRECTS])

    def expects(self, status: int) -> bool:
        """Return True if the target accepts a response with this status."""
        return any(low <= status <= high for low, high in self.statuses)

    def expected_statuses(self) -> str:
        """Return the expected statuses as a part of a sentence, such as `200, 3xx or 404`."""
        *others, last = map(_write_status, self.statuses)
        return f"{', '.join(others)} or {last}" if others else last


def extra_headers(target: Target) -> list[tuple[str, str]]:
    """Return the headers that a target adds to requests. Raises NotReady (`local`).

    Each call reads the files with secrets again, because they may have changed.
    """
    headers: list[tuple[str, str]] = []
    for text in target[HEADER]:
        name, _, value = text.partition(":")
        headers.append((name, value.strip()))
    for text in target[security.HEADER_FILE]:
        name, _, path = text.partition("=")
        headers.append((name, _register_header_secrets(name, read_secret(path))))
    if path := target[security.TOKEN_FILE]:
        headers.append(("Authorization", f"Bearer {read_secret(path)}"))
    if user := target.login_user:
        headers.append(("Authorization", basic_auth.basic(user, credentials.password(target))))
    for name, value in headers:
        if error := http1.check_header(name, value):
            raise blocked(Cause.LOCAL, error)
    return headers


def read_body(target: Target) -> bytes:
    """Return the body of the request, and mask the values in it. Raises NotReady (`local`)."""
    path = target[BODY_FILE]
    body = read_bytes(path, MAX_SECRET_BYTES) if path else target[BODY].encode()
    text = body.decode("utf-8", "replace")
    for value in (*query_secrets("&".join((text, *text.split())), ()), *enclosed(text)):
        keep_secret(value)
    for value, colon in _JSON_STRING.findall(text):
        if len(value) > MAX_UNMASKED_LENGTH and not colon:
            keep_secret(value)
    return body


def _check_body(target: Target) -> Iterator[InvalidInput]:
    method = target[METHOD]
    if target[BODY] and target[BODY_FILE]:
        yield InvalidInput("the target has #body= and #body-file=", "keep one of them")
    elif re.fullmatch(r"@[\w./-]+", target[BODY]):
        yield InvalidInput("#body= does not read a file after @", "write #body-file=PATH")
    elif (target[BODY] or target[BODY_FILE]) and method in ("GET", "HEAD"):
        advice = "write #contains=TEXT to check the response, or #method=POST to send a body"
        yield InvalidInput(f"a {method} request has no body", advice)


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. Their texts never show a header's value."""
    if not target.query and target.path.endswith((",", ";", "'", '"')):
        last = target.path[-1]
        yield InvalidInput(f"the path ends with {last!r}", f"remove it, or write %{ord(last):02X}")
        return
    yield from _check_body(target)
    names = [text.partition("=")[0].lower() for text in target[security.HEADER_FILE]]
    for text in target[HEADER]:
        name, colon, value = text.partition(":")
        names.append(name.lower())
        error = http1.check_header(name, value) if colon else "the colon is missing"
        if not error and is_secret(name) and not value.strip():
            # Without quotes, a shell splits `Authorization: Bearer TOKEN` into several targets.
            error = f"the value of {name} is missing"
        if error:
            yield InvalidInput(f"in #header=, {error}", "use #header=NAME: VALUE")
    user = target.login_user
    yield from security.check_credentials(target, user_alone=True)
    if ":" in user:
        yield security.COLON_IN_USER
    logins = [bool(user), bool(target[security.TOKEN_FILE]), "authorization" in names]
    if sum(logins) > 1:
        advice = "keep only the user, the token or the Authorization header"
        yield InvalidInput("the target has more than one kind of credentials", advice)
    if target[security.UNIX_SOCKET] and target[PROXY]:
        yield InvalidInput("#proxy= does not work with #unix-socket=", "remove one of them")
    if target[security.UNIX_SOCKET] and target[REDIRECTS] == Redirects.ANY:
        yield InvalidInput("#redirects=any does not work with #unix-socket=", "remove one of them")
    if target[METHOD] == "HEAD" and any(map(target.has, BODY_CHECKS)):
        problem = "#contains=, #matches= and #json= need a body, which HEAD does not return"
        yield InvalidInput(problem, "remove #method=HEAD")
    if target.scheme.name == "https" and any(name != "http/1.1" for name in target[security.ALPN]):
        yield InvalidInput("https:// uses only HTTP/1.1", "remove #alpn=")
