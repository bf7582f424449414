"""Files: does a file exist, with the right age, size, content and permissions?

The probe calls stat(2). It opens the file only to search for text or for values in JSON, and reads
at most 1 MiB. It follows symbolic links and never waits for a pipe. With `#writable`, it writes
one byte to a temporary file in a folder. It never changes a file that exists.
"""

import errno
import os
import stat
import time
from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import SHORTAGES, InvalidInput, NotReady, blocked
from service_precheck.core.runtime import Runtime
from service_precheck.core.secrets import printable
from service_precheck.core.text import counted, seconds
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import unproven
from service_precheck.system.environment import detect_runtime
from service_precheck.system.files import (
    current_user,
    native_path,
    open_nonblocking,
    require_writable,
)
from service_precheck.targets.option import Option
from service_precheck.targets.options import json_rules
from service_precheck.targets.options.json_rules import JSON_RULE
from service_precheck.targets.options.readiness import ABSENT
from service_precheck.targets.target import Form, Scheme, Target
from service_precheck.targets.values import DURATION, FLAG, SIZE, TEXT

# The most bytes of a file that the probe searches for text.
MAX_SEARCH_BYTES = 1 << 20
# The most bytes of a file with JSON. Parsing it takes much more memory than that.
MAX_JSON_BYTES = 65_536
_HOW_TO_PERMIT = {
    Runtime.POD: "set fsGroup in the pod's securityContext, or change the owner of the volume",
    Runtime.CONTAINER: "change the owner with chown, or run the container as the owner",
    Runtime.MACHINE: "change the owner with chown, or the mode with chmod",
}
_HOW_TO_WRITE = {
    errno.EROFS: "mount a writable volume there",
    errno.ENOSPC: "delete files, or enlarge the volume",
    errno.EDQUOT: "delete files, or raise the quota",
}


MIN_SIZE = Option("min-size", SIZE, "the minimum size of the file")
MAX_AGE = Option(
    "max-age", DURATION, "the longest time since the last change, by this machine's clock"
)
CONTAINS = Option("contains", TEXT, "text that the first 1 MiB of the file must contain", many=True)
JSON = Option(
    "json",
    JSON_RULE,
    "a field of the file's JSON and its value, such as status:UP or count:>0; "
    "without a value, the field only has to exist",
    many=True,
)
WRITABLE = Option(
    "writable",
    FLAG,
    "the gate's user must be able to write to the file, or to create files in the folder",
    False,
    negatable=False,
)
_OPTIONS = (
    MIN_SIZE,
    MAX_AGE,
    CONTAINS,
    JSON,
    WRITABLE,
    ABSENT.replace(meaning="ready when the path does not exist"),
)
_ABOUT_CONTENT = {option.name for option in (MIN_SIZE, MAX_AGE, CONTAINS, JSON)}


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    others = [name for name, _ in target.given if name in _ABOUT_CONTENT]
    if target.path.startswith(("/dev/tcp/", "/dev/udp/")):
        host, _, port = target.path[9:].partition("/")
        advice = f"write {host}:{port or 'PORT'} to check a TCP port"
        yield InvalidInput("this path exists only inside Bash", advice)
    elif target[ABSENT] and others:
        yield InvalidInput(f"#absent cannot be combined with #{others[0]}=", "remove one of them")
    elif target[WRITABLE] and target[ABSENT]:
        yield InvalidInput("#absent cannot be combined with #writable", "remove one of them")
    elif target[WRITABLE] and target.has(MAX_AGE):
        problem = "#writable may change the time that #max-age= checks"
        yield InvalidInput(problem, "remove one of them")


def probe(target: Target, attempt: Attempt) -> Verdict:  # noqa: ARG001 (it never waits)
    """Return ready if the file exists and meets the options, or with `absent` if it is gone."""
    path = native_path(target.path)
    try:
        found = os.stat(path)
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR):
            raise _unusable(path, error) from error
        if target[ABSENT]:
            return ready(f"{path} does not exist")
        raise blocked(Cause.MISSING_OBJECT, f"{path} does not exist") from error
    if target[ABSENT]:
        raise blocked(Cause.NOT_READY, f"{path} still exists")
    facts = [f"{path} exists", *_check_content(target, found)]
    if target[WRITABLE]:
        facts.append(_check_writable(path, found))
    return ready(", ".join(facts))


def _check_content(target: Target, found: os.stat_result) -> list[str]:
    """Check and describe the size, the age and the content of a file. Raises NotReady."""
    path = native_path(target.path)
    facts = []
    min_size, max_age = target[MIN_SIZE], target[MAX_AGE]
    texts, rules = target[CONTAINS], target[JSON]
    if (min_size is not None or texts or rules) and not stat.S_ISREG(found.st_mode):
        raise blocked(Cause.NOT_READY, f"{path} is not a regular file")
    if min_size is not None:
        if found.st_size < min_size:
            raise blocked(Cause.NOT_READY, f"{path} has {found.st_size} of {min_size:.0f} bytes")
        facts.append(f"has {counted(found.st_size, 'byte')}")
    if max_age is not None:
        age = max(0.0, time.time() - found.st_mtime)
        if age > max_age:
            seen = f"{path} was last changed {seconds(age)} ago"
            raise blocked(Cause.NOT_READY, f"{seen}, but #max-age= is {seconds(max_age)}")
        facts.append(f"was changed {seconds(age)} ago")
    if texts:
        facts += _search(path, texts)
    if rules:
        facts += _compare(path, rules)
    return facts


def _check_writable(path: str, found: os.stat_result) -> str:
    """Check and describe that this process can write to a file or a folder. Raises NotReady."""
    user = current_user()
    rights = f"owner {found.st_uid}:{found.st_gid}, mode {stat.S_IMODE(found.st_mode):04o}"
    try:
        if stat.S_ISDIR(found.st_mode):
            _write_temporary_file(path)
        else:
            require_writable(path)
    except OSError as error:
        number = error.errno or 0
        hint = _HOW_TO_WRITE.get(number, "")
        if number == errno.EACCES:
            hint = _HOW_TO_PERMIT[detect_runtime()]
        seen = f"{user} cannot write to {path} ({rights}): {os.strerror(number)}"
        raise NotReady(Verdict(Cause.LOCAL, seen, hint, shortage=number in SHORTAGES)) from error
    return f"is writable for {user} ({rights})"


def _write_temporary_file(folder: str) -> None:
    """Write a byte, because the permissions do not show a full disk. Raises OSError."""
    import tempfile  # noqa: PLC0415 it loads many modules that no other option needs

    # Where Linux supports O_TMPFILE, the file never has a name.
    with tempfile.TemporaryFile(dir=folder, prefix=".precheck-", buffering=0) as file:
        file.write(b"\n")


def _search(path: str, texts: tuple[str, ...]) -> Iterator[str]:
    """Check that a file contains the texts, and yield a description of each. Raises NotReady."""
    content = _read(path, MAX_SEARCH_BYTES + 1)
    for text in texts:
        if content.find(text.encode(), 0, MAX_SEARCH_BYTES) < 0:
            seen = f"{path} does not contain '{printable(text, 80)}'"
            if len(content) > MAX_SEARCH_BYTES:
                raise unproven(Cause.UNEXPECTED_BODY, f"the first 1 MiB of {seen}")
            if b"\0" in content:
                hint = "write this file in UTF-8: it contains null bytes, as UTF-16 does"
                raise unproven(Cause.UNEXPECTED_BODY, seen, hint)
            raise blocked(Cause.UNEXPECTED_BODY, seen)
        yield f"contains '{printable(text, 80)}'"


def _compare(path: str, rules: tuple[str, ...]) -> list[str]:
    """Check and describe the expected values in a file's JSON. Raises NotReady.

    Many files contain secrets. So the only part of the file that appears in a message is a value
    that is wrong.
    """
    document = bytes(_read(path, MAX_JSON_BYTES + 1))
    if len(document) > MAX_JSON_BYTES:
        seen = f"{path} is longer than {MAX_JSON_BYTES >> 10} KiB"
        hint = "use a shorter file, or #contains=, which does not check where the text appears"
        raise unproven(Cause.UNEXPECTED_BODY, seen, hint)
    try:
        values = json_rules.values(document, rules)
    except ValueError as error:
        raise unproven(
            Cause.UNEXPECTED_BODY, f"{path} is not JSON, or is not complete yet"
        ) from error
    for rule, value, accepted in values:
        if accepted:
            continue
        if value is None:
            seen = f"the JSON in {path} has no {rule.path}"
        else:
            state = f"{rule.path} is {printable(value, 80) or 'empty'}"
            seen = f"in {path}, {state}, expected {rule.expected()}"
        raise NotReady(Verdict(Cause.UNEXPECTED_BODY, seen, inconclusive=accepted is None))
    return [f"{rule.path} is {rule.expected()}" for rule, _, _ in values]


def _read(path: str, max_bytes: int) -> bytearray:
    """Return the first `max_bytes` bytes of a file. Raises NotReady."""
    content = bytearray()
    try:
        with open_nonblocking(path) as file:
            while piece := os.read(file.fileno(), min(65_536, max_bytes - len(content))):
                content += piece
    except OSError as error:
        raise _unusable(path, error) from error
    return content


def _unusable(path: str, error: OSError) -> NotReady:
    hint = ""
    if error.errno == errno.EACCES:
        hint = "give this user read permission on the file, and access to its folders"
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
