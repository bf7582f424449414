"""Check that a response has the expected headers and content, or explain its status."""

import base64
import re
from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secret_names import may_be_secret_header
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net import http1
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import unproven
from service_precheck.net.http1 import Response
from service_precheck.net.stream import Stream
from service_precheck.system import isolated
from service_precheck.targets.options import json_rules

from .options import Spec

MAX_BODY_BYTES = 65_536
# To find the first line of an error response, read at most this many bytes, for this many seconds.
MAX_ERROR_BYTES = 2048
READ_TIMEOUT_SECONDS = 0.25
# nginx, Go, Apache and Tomcat return these phrases if a request on their TLS port is not encrypted.
_PLAIN_TO_TLS = (
    b"plain http request was sent to https port",
    b"http request to an https server",
    b"speaking plain http to an ssl-enabled server port",
    b"combination of host and port requires tls",
)
_REDIRECT_HINT = "the gate follows redirects; to check the redirect itself, add #status=3xx"
_SEARCH = "service_precheck.system.regex:unmatched"


def explain_status(
    stream: Stream, response: Response, request: str, spec: Spec, logged_in: bool
) -> NotReady:
    """Return the exception for an unexpected status. It shows the first line of the body."""
    stream.hurry(READ_TIMEOUT_SECONDS)
    start = response.read_start(MAX_ERROR_BYTES)
    line = http1.first_line(start)
    detail = f" ({line})" if line else ""
    seen = f"{request} returned {response}{detail}"
    if response.status == 400 and any(mark in start.lower() for mark in _PLAIN_TO_TLS):
        return blocked(Cause.PROTOCOL, f"{stream.peer} requires TLS: {seen}", spec.tls_hint)
    cause = http1.cause_of(response.status, logged_in=logged_in)
    if cause == Cause.AUTH_REFUSED:
        return blocked(cause, f"{seen}: the server refused the credentials")
    if cause == Cause.AUTH_REQUIRED:
        scheme = printable(response.header("www-authenticate").partition(" ")[0], 40)
        required = f": the server requires authentication ({scheme})" if scheme else ""
        hint = "log in with #user= and #password-file= (Basic), or with #token-file= (Bearer)"
        return blocked(cause, f"{seen}{required}", _or_expect(response, spec, hint))
    if cause == Cause.FORBIDDEN:
        # With credentials, this status shows a missing permission.
        return blocked(cause, seen, "" if logged_in else _or_expect(response, spec))
    seen = f"{seen}, expected {spec.expected_statuses()}"
    if response.status in (404, 410):
        return blocked(Cause.MISSING_OBJECT, seen, "check the path")
    if cause:
        hint = "read the service's log, and check its own dependencies"
        return response.blocked(cause, seen, hint if cause == Cause.NOT_READY else "")
    if response.status in (502, 504):
        return blocked(Cause.NOT_READY, seen, "a proxy replied; check the service behind it")
    rejects_request = 400 <= response.status < 500
    hint = _or_expect(response, spec) if rejects_request else ""
    return blocked(Cause.UNEXPECTED_STATUS, seen, hint)


def _or_expect(response: Response, spec: Spec, hint: str = "") -> str:
    """Return the hint, followed by the option that accepts the status of this response."""
    if not spec.has_status_option:
        return hint
    option = f"if the healthy endpoint returns this status, add #status={response.status}"
    return f"{hint}; {option}" if hint else option


def check_header(response: Response, seen: str, expected: str) -> str:
    """Check one `NAME` or `NAME: VALUE`, and describe it. Raises NotReady, starting with `seen`.

    The value must equal the whole header, or one of its parts between commas and semicolons. So
    `application/json` matches `application/json; charset=utf-8`, but `up` does not match `backup`.
    """
    name, _, value = (part.strip() for part in expected.partition(":"))
    values = [text for key, text in response.headers if key == name.lower()]
    if not values:
        is_redirect_meant = name.lower() == "location" and response.status < 300
        hint = _REDIRECT_HINT if is_redirect_meant else ""
        raise blocked(Cause.UNEXPECTED_BODY, f"{seen}, but has no header {name}", hint)
    parts = {part.strip() for text in values for part in (text, *re.split("[,;]", text))}
    if value and value not in parts:
        actual = "another value" if may_be_secret_header(name) else _shown(values[0])
        mismatch = f"its header {name} has {actual}, expected '{printable(value, 80)}'"
        raise blocked(Cause.UNEXPECTED_BODY, f"{seen}, but {mismatch}")
    return f"has the header {printable(expected, 120)}"


def _shown(value: str) -> str:
    """Quote a value. If it is a URL, leave out its credentials, parameters and fragment."""
    public = re.sub(r"([?#]|;(?! )).*", r"\1...", re.sub("//[^/]*@", "//", value))
    return f"the value '{printable(public, 80)}'"


def check_body(response: Response, seen: str, spec: Spec, attempt: Attempt) -> list[str]:
    """Check the start of the body for the expected content, and describe it. Raises NotReady.

    A body may never end. So with only `#contains=`, stop reading as soon as all texts are found.
    """
    missing = {text: text.encode() for text in spec.contains}
    body = bytearray()
    complete = True
    for piece in response.body():
        before = len(body)
        body += piece
        for text, raw in tuple(missing.items()):
            if body.find(raw, max(0, before - len(raw) + 1), MAX_BODY_BYTES) >= 0:
                del missing[text]
        if len(body) >= MAX_BODY_BYTES or not (missing or spec.matches or spec.json):
            complete = False
            break
    del body[MAX_BODY_BYTES:]
    where = "the body does" if complete else f"its first {len(body)} bytes do"
    if missing:
        text = printable(next(iter(missing)), 80)
        raise _unexpected(response, body, f"{seen}, but {where} not contain '{text}'", complete)
    # With a further character, `$` cannot match at the point where we have stopped reading.
    searched = bytes(body) if complete else bytes(body) + b"\0"
    if spec.matches and (others := _unmatched(spec.matches, searched, attempt)):
        text = printable(others[0], 80)
        raise _unexpected(response, body, f"{seen}, but {where} not match '{text}'", complete)
    if spec.json and not complete:
        seen = f"{seen}, but the body is longer than {MAX_BODY_BYTES >> 10} KiB"
        raise unproven(
            Cause.UNEXPECTED_BODY, seen, "use #json= with an endpoint that returns less data"
        )
    found = [f"contains '{printable(text, 80)}'" for text in spec.contains]
    found += (f"matches '{printable(text, 80)}'" for text in spec.matches)
    if spec.json:
        found += _compare(response, bytes(body), seen, spec.json)
    return found


def _unmatched(patterns: tuple[str, ...], body: bytes, attempt: Attempt) -> list[str]:
    """Return the patterns that match nowhere in a UTF-8 body. Raises NotReady.

    The search runs in a child process, because some patterns take minutes for some texts. Python's
    `re` has no timeout, and stops all other threads meanwhile. That would defeat the gate's
    timeout, and freeze the application of a monitor.
    """
    # Unlike escaped JSON, 64 KiB in Base64 always fit into the child's environment.
    arguments = {"patterns": patterns, "encoded_text": base64.b64encode(body).decode()}
    try:
        return list(isolated.call(_SEARCH, arguments, attempt.deadline, attempt.is_abandoned))
    except TimeoutError:
        seen = f"the search for #matches= did not finish within {attempt.limit()}"
        hint = "simplify the pattern; on a slow CPU, raise #attempt-timeout"
        raise unproven(Cause.UNEXPECTED_BODY, seen, hint) from None
    except ChildProcessError as error:
        seen = f"the search for #matches= failed: its {error}"
        raise unproven(Cause.LOCAL, seen, "check the memory limit") from None


def _compare(response: Response, body: bytes, seen: str, rules: tuple[str, ...]) -> Iterator[str]:
    """Check the expected values in the body's JSON, and yield a description of each."""
    try:
        values = json_rules.values(body, rules)
    except ValueError as error:
        raise _unexpected(response, body, f"{seen}, but the body is not JSON", False) from error
    for rule, value, accepted in values:
        is_proof = accepted is not None
        if value is None:
            raise _unexpected(response, body, f"{seen}, but its JSON has no {rule.path}", is_proof)
        state = f"{rule.path} is {printable(value, 80) or 'empty'}"
        if not accepted:
            seen = f"{seen}, but {state}, expected {rule.expected()}"
            raise NotReady(Verdict(Cause.UNEXPECTED_BODY, seen, inconclusive=not is_proof))
        yield state


def _unexpected(response: Response, body: bytes | bytearray, seen: str, is_proof: bool) -> NotReady:
    """Return the exception for a body without the expected content. It shows the body's start.

    A body that the probe cannot read is never proof that the content is gone.
    """
    for name, coding in response.headers:
        is_coding = name in ("content-encoding", "transfer-encoding")
        if is_coding and coding.lower() not in ("", "identity", "chunked"):
            hint = (
                "turn off compression for this endpoint: its response is compressed "
                f"({printable(coding, 40)})"
            )
            return unproven(Cause.UNEXPECTED_BODY, seen, hint)
    if b"\0" in body:
        hint = "send this response in UTF-8: it contains null bytes, as UTF-16 and binary data do"
        return unproven(Cause.UNEXPECTED_BODY, seen, hint)
    start = bytes(body[:120]).decode("utf-8", "replace").strip()
    begins = f"it begins with '{printable(start, 60)}'" if start else "it is empty"
    return NotReady(Verdict(Cause.UNEXPECTED_BODY, f"{seen}; {begins}", inconclusive=not is_proof))
