"""Check that a page contains the expected texts, and the expected values in its JSON.

Only the first 64 KiB of the page are kept.
"""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.net import json_rules
from service_precheck.net.http1 import Response

from .options import Spec

MAX_PAGE_BYTES = 65_536


def check(response: Response, request: str, spec: Spec) -> str:
    """Check that the page has the expected content, and return a description of it.

    Raises NotReady.

    If the target expects no values in JSON, stop reading as soon as all expected texts are found. A
    page may never end.
    """
    seen = f"{request} returned {response.status}"
    missing = {text: text.encode() for text in spec.contains}
    page = bytearray()
    complete = True
    for piece in response.body():
        before = len(page)
        page += piece
        for text, raw in tuple(missing.items()):
            if page.find(raw, max(0, before - len(raw) + 1), MAX_PAGE_BYTES) >= 0:
                del missing[text]
        if len(page) >= MAX_PAGE_BYTES or not (missing or spec.json):
            complete = False
            break
    del page[MAX_PAGE_BYTES:]
    if missing:
        text = printable(next(iter(missing)), 80)
        where = "the page does" if complete else f"its first {len(page)} bytes do"
        error = _unexpected(response, page, f"{seen}, but {where} not contain '{text}'")
        raise error if complete else _unreadable(error.verdict.seen, error.verdict.hint)
    found = [f"contains '{printable(text, 80)}'" for text in spec.contains]
    if spec.json:
        found.append(_compare(response, bytes(page), complete, seen, spec.json))
    return ", ".join(found)


def _compare(
    response: Response, page: bytes, complete: bool, seen: str, expectations: tuple[str, ...]
) -> str:
    """Check the expected values in the page's JSON, and return a description of them.

    Raises NotReady.
    """
    if not complete:
        long = f"{seen}, but the page is longer than {MAX_PAGE_BYTES >> 10} KiB"
        raise _unreadable(long, "use #json= with a shorter page")
    try:
        values = json_rules.values(page, expectations)
    except ValueError as error:
        verdict = _unexpected(response, page, f"{seen}, but the page is not JSON").verdict
        raise _unreadable(verdict.seen, verdict.hint) from error
    found = []
    for rule, value, accepted in values:
        if value is None:
            missing = _unexpected(response, page, f"{seen}, but its JSON has no {rule.path}")
            raise _unreadable(missing.verdict.seen, "") if accepted is None else missing
        state = f"{rule.path} is {printable(value, 80) or 'empty'}"
        if not accepted:
            seen = f"{seen}, but {state}, expected {rule.expected()}"
            raise (
                _unreadable(seen, "") if accepted is None else blocked(Cause.UNEXPECTED_BODY, seen)
            )
        found.append(state)
    return ", ".join(found)


def _unexpected(response: Response, page: bytes | bytearray, seen: str) -> NotReady:
    """Return the exception for a page without the expected content.

    Its message shows the start of the page.
    """
    for name, coding in response.headers:
        is_coding = name in ("content-encoding", "transfer-encoding")
        if is_coding and coding.lower() not in ("", "identity", "chunked"):
            hint = (
                f"turn off compression for this page: it is compressed ({printable(coding, 40)}), "
                "although the request does not allow it"
            )
            return _unreadable(seen, hint)
    if b"\0" in page:
        hint = "serve this page in UTF-8: it contains null bytes, as UTF-16 and binary data do"
        return _unreadable(seen, hint)
    start = bytes(page[:120]).decode("utf-8", "replace").strip()
    begins = f"it begins with '{printable(start, 60)}'" if start else "it is empty"
    return blocked(Cause.UNEXPECTED_BODY, f"{seen}; {begins}")


def _unreadable(seen: str, hint: str) -> NotReady:
    """Return the exception for a page whose content is unknown, which proves nothing."""
    return NotReady(Verdict(Cause.UNEXPECTED_BODY, seen, hint, inconclusive=True))
