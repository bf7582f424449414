"""Files: does a file exist, with the right age, size and content?

The probe calls stat(2). It opens the file only to search for text or for values in JSON, and reads
at most 1 MiB. It follows symbolic links and never waits for a pipe.
"""

from __future__ import annotations

import errno
import os
import stat
import time
from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import json_rules
from service_precheck.net.attempt import Attempt
from service_precheck.system.files import open_nonblocking
from service_precheck.targets.json_option import JSON
from service_precheck.targets.target import Form, Option, Scheme, Target
from service_precheck.targets.values import DURATION, FLAG, SIZE, TEXT

# The most bytes of a file that the probe searches for text.
MAX_SEARCH_BYTES = 1 << 20
# The most bytes of a file with JSON. Parsing it takes much more memory than that.
MAX_JSON_BYTES = 65_536
CHUNK_BYTES = 65_536


_OPTIONS = (
    Option("min-size", SIZE, "the minimum size of the file"),
    Option("max-age", DURATION, "the longest time since the last change, by this machine's clock"),
    Option("contains", TEXT, "text that the first 1 MiB of the file must contain", many=True),
    Option(
        "json",
        JSON,
        "a field of the file's JSON and its value, such as status:UP or count:>0; "
        "without a value, the field only has to exist",
        many=True,
    ),
    Option("absent", FLAG, "ready when the path does not exist", False),
)


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    if target.path.startswith(("/dev/tcp/", "/dev/udp/")):
        host, _, port = target.path[9:].partition("/")
        return (f"only a shell knows this path; write {host}:{port or 'PORT'} to check a TCP port",)
    others = [
        name for name, _ in target.given if name in ("min-size", "max-age", "contains", "json")
    ]
    if target.flag("absent") and others:
        return (f"#absent cannot be combined with #{others[0]}=; remove one of them",)
    return ()


def probe(target: Target, attempt: Attempt) -> Verdict:  # noqa: ARG001 (it never waits)
    """Return ready if the file exists and meets the options.

    With `absent`, return ready if nothing exists at the path.
    """
    path = target.path
    try:
        found = os.stat(path)
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR):
            raise _unusable(path, error) from error
        if target.flag("absent"):
            return ready(f"{path} does not exist")
        raise blocked(Cause.MISSING_OBJECT, f"{path} does not exist") from error
    if target.flag("absent"):
        raise blocked(Cause.NOT_READY, f"{path} still exists")
    facts = [f"{path} exists"]
    min_size, texts, rules = (
        target.number("min-size"),
        target.texts("contains"),
        target.texts("json"),
    )
    if (min_size is not None or texts or rules) and not stat.S_ISREG(found.st_mode):
        raise blocked(Cause.NOT_READY, f"{path} is not a regular file")
    if min_size is not None:
        if found.st_size < min_size:
            raise blocked(Cause.NOT_READY, f"{path} has {found.st_size} of {min_size:.0f} bytes")
        facts.append(f"has {found.st_size} byte{'' if found.st_size == 1 else 's'}")
    limit = target.number("max-age")
    if limit is not None:
        age = max(0.0, time.time() - found.st_mtime)
        if age > limit:
            raise blocked(
                Cause.NOT_READY,
                f"{path} was last changed {seconds(age)} ago, but #max-age= is {seconds(limit)}",
            )
        facts.append(f"was changed {seconds(age)} ago")
    for text in texts:
        if not _contains(path, text.encode()):
            seen = f"{path} does not contain '{printable(text, 80)}'"
            if found.st_size > MAX_SEARCH_BYTES:
                raise _unreadable(f"the first 1 MiB of {seen}")
            if any(b"\0" in piece for piece in _pieces(path, MAX_SEARCH_BYTES)):
                hint = (
                    "write this file in UTF-8: it contains null bytes, as UTF-16 and binary data do"
                )
                raise _unreadable(seen, hint)
            raise blocked(Cause.UNEXPECTED_BODY, seen)
        facts.append(f"contains '{printable(text, 80)}'")
    if rules:
        facts += _compare(path, rules)
    return ready(", ".join(facts))


def _contains(path: str, text: bytes) -> bool:
    tail = b""
    for piece in _pieces(path, MAX_SEARCH_BYTES):
        if text in tail + piece:
            return True
        tail = (tail + piece)[1 - len(text) :] if len(text) > 1 else b""
    return False


def _compare(path: str, rules: tuple[str, ...]) -> list[str]:
    """Check and describe the expected values in a file's JSON. Raises NotReady.

    Many files contain secrets. So the only part of the file that appears in a message is a value
    that is wrong.
    """
    document = b"".join(_pieces(path, MAX_JSON_BYTES + 1))
    if len(document) > MAX_JSON_BYTES:
        seen = f"{path} is longer than {MAX_JSON_BYTES >> 10} KiB"
        raise _unreadable(seen, "use #json= with a shorter file, or use #contains=")
    try:
        values = json_rules.values(document, rules)
    except ValueError as error:
        raise _unreadable(f"{path} is not JSON, or is not complete yet") from error
    for rule, value, accepted in values:
        if accepted:
            continue
        if value is None:
            seen = f"the JSON in {path} has no {rule.path}"
        else:
            state = f"{rule.path} is {printable(value, 80) or 'empty'}"
            seen = f"in {path}, {state}, expected {rule.expected()}"
        raise _unreadable(seen) if accepted is None else blocked(Cause.UNEXPECTED_BODY, seen)
    return [f"{rule.path} is {rule.expected()}" for rule, _, _ in values]


def _pieces(path: str, max_bytes: int) -> Iterator[bytes]:
    """Yield the first `max_bytes` bytes of a file, in pieces. Raises NotReady."""
    try:
        with open_nonblocking(path) as file:
            while max_bytes and (piece := os.read(file.fileno(), min(CHUNK_BYTES, max_bytes))):
                max_bytes -= len(piece)
                yield piece
    except OSError as error:
        raise _unusable(path, error) from error


def _unreadable(seen: str, hint: str = "") -> NotReady:
    """Return the inconclusive exception for a file whose content is unknown."""
    return NotReady(Verdict(Cause.UNEXPECTED_BODY, seen, hint, inconclusive=True))


def _unusable(path: str, error: OSError) -> NotReady:
    hint = (
        "give this user read permission on the file, and access to its folders"
        if error.errno == errno.EACCES
        else ""
    )
    seen = f"cannot read {path}: {os.strerror(error.errno or 0)}"
    return NotReady(Verdict(Cause.LOCAL, seen, hint, shortage=error.errno in SHORTAGES))


SCHEMES = (
    Scheme(
        "file",
        Form.PATH,
        probe,
        proves="the path exists, with the size, age and content that the options require",
        not_proves="that the file is complete: another program may still be writing it",
        example="file:///shared/schema.sql#min-size=1#contains=COMMIT",
        gone=(Cause.MISSING_OBJECT, Cause.NOT_READY, Cause.UNEXPECTED_BODY),
        options=_OPTIONS,
        check=check,
    ),
)
