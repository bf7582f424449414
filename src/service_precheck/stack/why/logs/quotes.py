"""Choose the lines of a log that matter. They are not masked yet."""

import json
import re
from collections.abc import Iterable, Iterator
from itertools import groupby

from service_precheck.core.causes import Cause
from service_precheck.core.secret_names import LABEL
from service_precheck.kubernetes.masking import MAX_LINE_LENGTH

# Only this many different lines, or rounds of a loop, count as the end of a log.
_LAST = 10
_QUOTED_LINES = 3
_COLOUR = re.compile(r"\x1b\[[\d;]*[mK]")
# A line of a stack trace.
_FRAME = re.compile(
    r"\s(?!\s*(?:\w*Error|ERROR|FATAL)\b:? )|at \S+\(|goroutine \d|Traceback"
    r"|[\w./*()-]+\(.*\)$|created by "
)
_STACK_TRACE = re.compile(r"\n[ \t]+at |^Traceback |^goroutine \d", re.MULTILINE)
_BEFORE_SECRET = re.compile(rf'(?i){LABEL}|^\s+File "')
_PEM = re.compile(r"-----BEGIN .*", re.DOTALL)
_ERROR = re.compile(
    r"error|fatal|panic|exception|fail|cannot|can't|could not|unable|denied|refused|invalid"
    r"|no such|not found|not permitted|timed out",
    re.IGNORECASE,
)
# A connection has failed, or the program waits for one.
_CONNECTION_ERROR = re.compile(
    r"refused|unreachable|unavailable|timed out|i/o timeout|no such host|unknown.{0,15}host"
    r"|bad address|\bENOTFOUND|NXDOMAIN|no route|no response|waiting|ETIMEDOUT|E(?:HOST|NET)UNREACH"
    r"|not (?:yet )?(?:ready|reachable|up)\b|connect(?:ion)?(?: to \S+)? (?:error|fail)"
    r"|(?:can't|cannot|could not|couldn't|unable to|failed to|error) "
    r"(?:connect|reach|resolve|dial|translate|find)"
    r"|deadline exceeded|timeout expired|connect(?:ion)? ?timeout(?![\w=:])",
    re.IGNORECASE,
)
# Something has failed, or the program tries again. A setting such as `timeout=5s` does not count.
_ERROR_OR_RETRY = re.compile(
    rf"{_ERROR.pattern}|retrying|reconnecting|\btry(?:ing)? again|backing off|\b(?:err|down|lost)\b"
    r"|\b(?:retry|attempt|back-?off|timeout)(?![\w=:\"'-])",
    re.IGNORECASE,
)
# How a connection has failed, under the names of the gate's causes. MySQL's clients print only the
# error's number.
_FAILURES = {
    cause: re.compile(pattern, re.IGNORECASE)
    for cause, pattern in {
        Cause.REFUSED: r"conn(?:ection)? ?refused|\d refused|' \(11[15]\)"
        r"|curl: \(7\)(?!.*(?:route|unreach))",
        Cause.CONNECT_TIMEOUT: r"(?<!read )timed ?out|i/o timeout|deadline exceeded"
        r"|timeout expired|' \(110\)|connect(?:ion)? ?timeout(?![\w=:])",
        Cause.UNREACHABLE: r"no route|unreach",
        Cause.NAME_NOT_FOUND: r"no such host|unknown.{0,15}host|bad address|\bENOTFOUND"
        r"|not (?:resolve|translate) host",
    }.items()
}
# These failures to connect contain none of the usual words for an error.
_NO_WAY = re.compile(
    rf"{_FAILURES[Cause.NAME_NOT_FOUND].pattern}|no route to host|is unreachable", re.IGNORECASE
)
# PostgreSQL, PgBouncer, MySQL or Redis has refused a login. redis-py drops the error's code. Wider
# words would also match the failed logins of an application's own users.
_REFUSED_LOGIN = re.compile(
    r"(?:password|SASL) authentication failed|Access denied for user \\?'"
    r"|\b(?:WRONGPASS|NOAUTH|ERR invalid password)\b|invalid username-password pair"
    r"|redis\.exceptions\.AuthenticationError"
    r"|Authentication failed against (?:the )?database server|no password supplied"
)
_CONNECTED = re.compile(r"(?<!not )\bconnected to|connection established", re.IGNORECASE)
# After one of these, an earlier failure to connect is not the program's problem.
_UNRELATED = re.compile(
    r"syntax ?error|no such file|(?:file|module|class) ?not ?found|ENOENT|cannot find module"
    r"|out ?of ?memory|\b(?:import|key|memory|name|value)error|already in use|does not exist"
    r"|(?:invalid|unknown|missing) (?:config|field|option|setting|argument)"
    r"|(?:permission|access) denied|authentication failed|unauthorized"
    rf"|{_REFUSED_LOGIN.pattern}|{_CONNECTED.pattern}",
    re.IGNORECASE,
)
_GOES_ON = re.compile(r"continuing|ignor(?:ing|ed)|falling back|skipping|optional", re.IGNORECASE)
_GIVES_UP = re.compile(
    r"giv\w+ up|exiting|abort|retries|attempts|start|exit (?:code|status)", re.IGNORECASE
)
_SEVERE = re.compile(r"error|fatal|panic|exception", re.IGNORECASE)
_MILD = re.compile(r"\b(?:warn(?:ing)?|info|debug|waiting)\b", re.IGNORECASE)
# The names of the fields in lower case, the best first. A dot may stand for a nested object.
# CloudNativePG wraps PostgreSQL's own lines in `record`, and Serilog's names start with `@`.
_LEVELS = (
    *("record.error_severity", "level_name", "level", "lvl", "levelname", "loglevel"),
    *("log.level", "severity", "@l", "@level"),
)
_MESSAGES = (
    *("record.message", "msg", "message", "fields.message", "renderedmessage", "messagetemplate"),
    *("@m", "@mt", "@message"),
)
_ERRORS = (
    *("record.detail", "error", "err", "error.message", "err.message", "fields.error"),
    *("attr.error", "attr.errmsg"),
    *("exception", "exception.message", "thrown.message", "stack_trace", "exc_info", "@x"),
)
# pino and Bunyan write numbers.
_LEVEL_NAMES = {10: "trace", 20: "debug", 30: "info", 40: "warn", 50: "error", 60: "fatal"}
_PAIR = re.compile(r'([\w.@/-]++)=("(?>(?:\\.|[^"\\])*)"|[^\s"]*+)(?:\s++|$)')
_LOGFMT = re.compile(rf"(?>(?:{_PAIR.pattern})+)")


def log_excerpt(log: str) -> list[str]:
    """Return the last lines of a log. Its last errors come first, and `...` marks each gap."""
    log = _readable_log(log)
    lines = [line for line, _ in groupby(map(str.strip, _without_hidden_secrets(_lines(log))))]
    positions = {line: position for position, line in enumerate(lines)}
    errors = [positions[line] for line in _messages(log) if _is_error(line) and line in positions]
    chosen = {*errors[-2:], *range(len(lines))[-_QUOTED_LINES:]}
    shown = (
        lines[at] if at in chosen else "..." for at in range(min(chosen, default=0), len(lines))
    )
    return [line for line, _ in groupby(shown)]


def last_message(log: str) -> str:
    """Return the last line of a log that is not a part of a stack trace, or ""."""
    lines = _without_hidden_secrets(_lines(_readable_log(log)))
    return "".join(_messages("\n".join(lines))[-1:])


def _readable_log(log: str) -> str:
    return "\n".join(map(readable, log.splitlines()))


def _without_hidden_secrets(lines: list[str]) -> Iterator[str]:
    """Mask indented lines below a word such as "password", and the source code in a traceback."""
    may_be_secret = False
    for line in lines:
        is_detail = line[0].isspace() and bool(_FRAME.match(line[:MAX_LINE_LENGTH]))
        is_masked = may_be_secret and is_detail
        yield " ***" if is_masked else line
        may_be_secret = is_masked or bool(_BEFORE_SECRET.search(line))


def readable(line: str) -> str:
    """Return `LEVEL: MESSAGE: ERROR` for a line in JSON or logfmt, and any other line as it is."""
    try:
        fields = dict(_fields(line.strip()))
    except ValueError, RecursionError:
        return line
    level = _first(fields, _LEVELS)
    if isinstance(number := fields.get("level"), int) and not level:
        level = _LEVEL_NAMES.get(number, "")
    message = _first(fields, _MESSAGES)
    if level and not message:
        # This is structlog's name. In a line without a level, it may mean anything.
        message = _first(fields, ("event",))
    error = _first(fields, _ERRORS)
    if not message and not error:
        return line
    message, error = _in_one_line(message), _in_one_line(error)
    return ": ".join(filter(None, (level, message, "" if error in message else error)))


def _in_one_line(value: str) -> str:
    """Return a field's text. Of a stack trace, keep only the exception and its root cause."""
    value = _PEM.sub("***", value)
    if not _STACK_TRACE.search(value):
        return " ".join(value.split())
    lines = _messages(value)
    root_cause = list(filter(_is_error, lines[1:]))[-1:]
    return " ".join(lines[:1] + root_cause)


def _is_error(line: str) -> bool:
    return bool(_ERROR.search(line) or _NO_WAY.search(line[:MAX_LINE_LENGTH]))


def errors_in(lines: Iterable[str]) -> list[str]:
    """Return the lines that report an error, without the times of day in them."""
    return [re.sub(r"\d\d:\d\d:\d\d[.,]?\d*", "", line) for line in lines if _ERROR.search(line)]


def _last_rounds(lines: list[str]) -> list[str]:
    """Return the last rounds of a loop that repeats its last line. Earlier errors may be over."""
    repeats = [at for at, line in enumerate(lines) if line == lines[-1]]
    return lines if len(repeats) < _LAST else lines[repeats[-_LAST] :]


def connection_errors(log: str) -> list[str]:
    """Return the lines from the end of a log about failed connections, the last one first."""
    return _still_open(log, _CONNECTION_ERROR)


def errors_and_retries(log: str) -> list[str]:
    """Return the lines from the end of a log about any failure or retry, the last one first."""
    return _still_open(log, _ERROR_OR_RETRY)


def _still_open(log: str, wanted: re.Pattern[str]) -> list[str]:
    """Return the last `wanted` lines of a log, unless the program has got past them."""
    found = []
    has_later_error = False
    for line in reversed(_messages(log)):
        start = line[:MAX_LINE_LENGTH]
        if _UNRELATED.search(start) and not _CONNECTION_ERROR.search(start):
            break
        if wanted.search(start) and not _went_on(start, has_later_error=has_later_error):
            found.append(line)
        if _is_other_error(start, wanted):
            has_later_error = True
    return found


def _went_on(line: str, *, has_later_error: bool) -> bool:
    """Return True if the failure in a line has not stopped the program."""
    if _GOES_ON.search(line):
        return True
    # Later errors usually follow from a failed connection, but not from a mere warning.
    if not has_later_error or _SEVERE.search(line):
        return False
    return bool(_MILD.search(line))


def _is_other_error(line: str, wanted: re.Pattern[str]) -> bool:
    """Return True for an error that is not about connecting, retrying or giving up."""
    if _CONNECTION_ERROR.search(line) or _GIVES_UP.search(line):
        return False
    if wanted.search(line) and _MILD.search(line):
        return False
    return bool(_ERROR.search(line))


def failure(line: str, log: str) -> Cause | None:
    """Return the cause for an error in a log, or None if no connection has failed."""
    # Java and .NET print the reason in the next line.
    reason = re.match(r"\s*(?:--->|Caused by:).*", log.rpartition(line)[2][:MAX_LINE_LENGTH])
    words = f"{line[:MAX_LINE_LENGTH]} {reason[0] if reason else ''}"
    return next((cause for cause, pattern in _FAILURES.items() if pattern.search(words)), None)


def fails_to_connect(log: str) -> bool:
    """Return True if the end of a log shows a failed connection, and not only as a warning."""
    for line in connection_errors(log):
        if failure(line, log) and not _MILD.search(line[:MAX_LINE_LENGTH]):
            return True
    return False


def refused_login(log: str) -> str:
    """Return the last line about a refused login, or "" if the program has connected since."""
    for line in reversed(list(_without_hidden_secrets(_lines(_readable_log(log))))):
        if _REFUSED_LOGIN.search(line[:MAX_LINE_LENGTH]):
            return line.strip()
        if _CONNECTED.search(line[:MAX_LINE_LENGTH]):
            break
    return ""


def without_objects(quote: str) -> str:
    """Return only the refusal in a masked line. An object in it may have the arguments of AUTH."""
    parts = re.split(r"[][{}]", quote)
    return next(filter(_REFUSED_LOGIN.search, parts), parts[0]).strip()


def _lines(log: str) -> list[str]:
    """Return the lines of a log that are not empty, without colours."""
    # If a line ends with the label, the next one contains the secret.
    log = re.sub(rf"(?i)({LABEL}:) *\n", r"\1 ", _COLOUR.sub("", log))
    # Before version 14, libpq names the host and the port only in indented lines.
    log = re.sub(r"\n\t(?=Is the server running on host|TCP/IP connections on port)", " ", log)
    return [line.rstrip() for line in log.splitlines() if line.strip()]


def _messages(log: str) -> list[str]:
    """Return the last ten different lines of a log, without stack traces."""
    lines = _lines(log)
    without_frames = [line for line in lines if not _FRAME.match(line[:MAX_LINE_LENGTH])]
    if without_frames:
        lines = without_frames
    newest_first = list(dict.fromkeys(reversed(_last_rounds(lines))))
    return [line.strip() for line in reversed(newest_first[:_LAST])]


def _fields(line: str) -> Iterator[tuple[str, object]]:
    if line.startswith("{"):
        for name, value in json.loads(line).items():
            yield name.lower(), value
            if isinstance(value, dict):
                yield from ((f"{name}.{key}".lower(), inner) for key, inner in value.items())
    elif _LOGFMT.fullmatch(line):
        for name, value in _PAIR.findall(line):
            yield name.lower(), _unquoted(value) if value.startswith('"') else value


def _unquoted(value: str) -> str:
    try:
        return str(json.loads(value, strict=False))
    except ValueError:
        # Go has more escapes than JSON.
        return value[1:-1].replace('\\"', '"')


def _first(fields: dict[str, object], names: tuple[str, ...]) -> str:
    texts = (value.strip() for value in map(fields.get, names) if isinstance(value, str))
    return next(filter(None, texts), "")
