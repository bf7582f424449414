"""Choose the lines of a log that matter, and mask the secrets in them.

Nobody knows which secrets a stranger's log contains. So this module masks everything that looks like one.
"""

from __future__ import annotations

import re

from ...model import CAUSES

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable

# Longer lines are cut before the search, so that no line takes long.
LONGEST = 2000
_LABEL = r"(?:pass(?:word|wd|phrase|(?![a-z]))|pwd|token|secret|key(?!cloak|error)|credential)"
# The name of a variable or a field whose value is a secret.
SECRET_NAME = re.compile(rf"{_LABEL}(?!\w*_(?:file|path|name)$)", re.IGNORECASE)
_VALUE = r"""(?P<value>\\".*?(?:\\"|$)|"(?:\\.|[^"\\])*"?|'[^']*'?|\S+)"""
# In each of these patterns, the secret follows group 1.
_SECRETS = tuple(
    re.compile(pattern, re.IGNORECASE)
    for pattern in (
        # The login in a URL. Its password may contain `@`, `/` and spaces.
        r"(://)\S*(?=@)",
        r"(://)[^\s/:@]*:(?!\d+\b)[^@]*(?=@)",
        # The same in `user:password@db`, but not in an image's `name:tag@sha256`.
        r"((?<![^\s\"'=])[\w.-]+:)(?!//)\S+(?=@(?!sha256)\w)",
        r"(\b(?:bearer|authorization\W{1,4}(?:basic|bearer|digest|token)|identified by) )\S+",
        r"(\bauthorization[\"']?[:=] ?)(?!basic |bearer |digest |token )\S+",
        r"(\b(?:mysql|mariadb)\b.{0,200}? -p|\bredis-cli\b.{0,200}? -a | (?:-u|--user) \S+?:)\S+",
        rf"(<\w*{_LABEL}\w*>)[^<]+",
        # A JSON Web Token, and a line of a key in PEM format.
        r"(\b)eyJ[\w-]{8,}\.[\w.-]+",
        r"(^|KEY-----).{0,2}[a-z0-9+/]{40,}.*",
    )
)
# Any value in the query of a URL may be a secret, whatever its name is.
_QUERY = re.compile(r'([?&][^\s?&=]+=)[^\s&"]+')
# `password=x`, `"apiKey": "x"`, `password => x`, `('password', 'x')`
_ASSIGNED = re.compile(
    rf"""(?P<name>{_LABEL}[\w.-]{{0,40}})\\?["']?\]?\s*(?P<sign>[-=:]?[=:>]+|(?<=["']),)\s*{_VALUE}""",
    re.IGNORECASE,
)
# The gate's advice names an option with a placeholder, or with no value: `add #password-file=PATH`.
_ADVICE = re.compile(
    r"#(?:[\w-]+-(?:file|env)|(?:cert-)?key)=(?:(?:PATH|NAME|VARIABLE)(?![^\s#,;)])|\s)"
)
# Go puts a colon between an action and its error: `load signing key: Get "http://vault": ...`.
_WRAPPED = re.compile(
    r'(?:Get|Head|Post|Put|Patch|Delete) \\?"https?://|dial (?:tcp|udp)\b|(?:open|read|stat) /|context deadline '
)
# `password x`, `the token is x`, `password for user app: x`
_FOLLOWING = re.compile(
    rf"(?P<name>{_LABEL}s?)\s+(?:(?:is|was|set to|for(?: \S+?){{1,2}}(?=:)):?\s+)?+{_VALUE}",
    re.IGNORECASE,
)
# After "password" or "token" and a space, these words continue a sentence. Other words may be the value.
_PROSE = re.compile(
    r"[=:(]|-\w|(?:and|are|at|authentication|cannot|does|empty|env\w*|error|exchange|expired|failed|file|for|found"
    r"|from|has|in|incorrect|invalid|is|may|mismatch|missing|must|not|of|on|or|pair|provided|rejected|required|set"
    r"|should|supplied|to|too|value|variable|was|will|with|wrong)\W*$",
    re.IGNORECASE,
)
# In a command, these options often take a password. A number after `-w` is a time limit.
_OPTION = re.compile(
    rf"""((?<![^\s"'])(?:-[aPp]|-w(?! ?\d\d?\b)|-u(?= ?\S+:)|--auth=?) ?)(?:{_VALUE})\S*"""
)
_COLOUR = re.compile(r"\x1b\[[\d;]*[mK]")
# A line of a stack trace.
_FRAME = re.compile(
    r"\s(?!\s*(?:\w*Error|ERROR|FATAL)\b:? )|at \S+\(|goroutine \d|Traceback|[\w./*()-]+\(.*\)$|created by "
)
_ERROR = re.compile(
    r"error|fatal|panic|exception|fail|cannot|can't|could not|unable|denied|refused|invalid|no such|not found"
    r"|not permitted|timed out",
    re.IGNORECASE,
)
# A connection has failed, or the program waits for one.
_COMPLAINT = re.compile(
    r"refused|unreachable|unavailable|timed out|i/o timeout|no such host|unknown.{0,15}host|bad address|\bENOTFOUND"
    r"|NXDOMAIN|no route|no response|waiting|not (?:yet )?(?:ready|reachable|up)\b|connect(?:ion)?(?: to \S+)? (?:error|fail)"
    r"|(?:can't|cannot|could not|couldn't|unable to|failed to|error) (?:connect|reach|resolve|dial|translate|find)"
    r"|ETIMEDOUT|E(?:HOST|NET)UNREACH|deadline exceeded|timeout expired|connect(?:ion)? ?timeout(?![\w=:])",
    re.IGNORECASE,
)
# Something has failed, or the program tries again. A setting such as `timeout=5s` does not count.
_SETBACK = re.compile(
    rf"{_ERROR.pattern}|retrying|reconnecting|\btry(?:ing)? again|backing off|\b(?:err|down|lost)\b"
    r"|\b(?:retry|attempt|back-?off|timeout)(?![\w=:\"'-])",
    re.IGNORECASE,
)
# How a connection has failed, under the names of the gate's causes. MySQL's clients print only the error's number.
_FAILURES = {
    cause: re.compile(pattern, re.IGNORECASE)
    for cause, pattern in {
        "refused": r"conn(?:ection)? ?refused|\d refused|' \(11[15]\)|curl: \(7\)(?!.*(?:route|unreach))",
        "connect-timeout": r"(?<!read )timed ?out|i/o timeout|deadline exceeded|timeout expired|' \(110\)"
        r"|connect(?:ion)? ?timeout(?![\w=:])",
        "unreachable": r"no route|unreach",
        "name-not-found": r"no such host|unknown.{0,15}host|bad address|\bENOTFOUND|not (?:resolve|translate) host",
    }.items()
}
# These failures to connect contain none of the usual words for an error.
_NO_WAY = re.compile(
    rf"{_FAILURES['name-not-found'].pattern}|no route to host|is unreachable", re.IGNORECASE
)
# After one of these, an earlier failure to connect is not the program's problem.
_UNRELATED = re.compile(
    r"syntax ?error|no such file|(?:file|module|class) ?not ?found|ENOENT|cannot find module|out ?of ?memory"
    r"|\b(?:import|key|memory|name|value)error|(?:invalid|unknown|missing) (?:config|field|option|setting|argument)"
    r"|(?:permission|access) denied|authentication failed|unauthorized|does not exist|already in use"
    r"|(?<!not )\bconnected to|connection established",
    re.IGNORECASE,
)
_GOES_ON = re.compile(r"continuing|ignor(?:ing|ed)|falling back|skipping|optional", re.IGNORECASE)
_GIVES_UP = re.compile(
    r"giv\w+ up|exiting|abort|retries|attempts|start|exit (?:code|status)", re.IGNORECASE
)
_SEVERE = re.compile(r"error|fatal|panic|exception", re.IGNORECASE)
_MILD = re.compile(r"\b(?:warn(?:ing)?|info|debug|waiting)\b", re.IGNORECASE)


def masked(line: str, known: Iterable[str] = ()) -> str:
    """Return a line of a log with `***` in place of the `known` secrets, and of all that looks like a secret."""
    for secret in known:
        line = line.replace(secret, "***")
    return _FOLLOWING.sub(_following, without_values(line))


def without_values(line: str) -> str:
    """Return a text without the logins and query values in its URLs, and without values such as that in `password=x`.

    This is enough for the messages of Kubernetes. In these, a name follows the word "secret" or "key".
    """
    if len(line) > LONGEST:
        # The cut must not leave the start of a URL's password behind.
        line = re.sub(r"://(?:[^\s/:@]*:(?!\d+\b)[^@]*|[^\s\"]*)$", "://", line[:LONGEST]) + "..."
    for pattern in _SECRETS:
        line = pattern.sub(r"\1***", line)
    return _QUERY.sub(r"\1***", _ASSIGNED.sub(_assigned, line))


def command_line(words: Iterable[str]) -> str:
    """Return a command in one line, without the values of options that may be passwords. It still needs `masked`."""
    line = " ".join(f'"{word}"' if " " in word else word for word in words)
    return _OPTION.sub(r"\1***", re.sub(r"\s*\n\s*", " ", line))


def _assigned(found: re.Match[str]) -> str:
    name, value = found["name"], found["value"]
    word = re.split(r"[\s\"'?&;,]", found.string[: found.end("name")])[-1]
    # `/etc/tls/tls.key: permission denied`, `token-service:80`, and MySQL's `(using password: YES)`
    is_address = "/" in word or (re.match(r"\d+\b", value) and "-" in word)
    # The kubelet reports `failed to fetch token: serviceaccounts "default" is forbidden`.
    is_prose = re.match(r"(YES|NO)\)|serviceaccounts$", value) or (
        found["sign"] == ":" and _WRAPPED.match(found.string, found.start("value"))
    )
    # PostgreSQL's detail follows the name of a constraint: `"users_email_key": Key (email)`, or `duplicate key`.
    is_detail = re.fullmatch(r'key(\\?")?: Key', found[0]) and found.string.startswith(
        " (", found.end()
    )
    is_duplicate = (
        re.fullmatch(r'key(\\?")?: duplicate', found[0])
        and found.string.startswith(" key", found.end())
        and re.search(r"\b(?:index|constraint) \S+$", found.string[: found.end("name")])
    )
    option = re.search(r"#[\w-]+$", word)
    is_advice = option and _ADVICE.match(found.string, found.end("name") - len(option[0]))
    is_harmless = (
        (found["sign"] == ":" and is_address) or is_prose or is_detail or is_duplicate or is_advice
    )
    if is_harmless or not SECRET_NAME.search(name):
        return (
            found[0][: found.start("value") - found.start()]
            + _ASSIGNED.sub(_assigned, value[:200])
            + value[200:]
        )
    return _without_value(found)


def _following(found: re.Match[str]) -> str:
    value = found["value"]
    # Most keys in messages are those of tables and settings, so only a value with a digit counts.
    is_name = found["name"].lower().startswith("key") and not re.search(r"\d|[A-Za-z]{20}", value)
    # The gate and the monitor end a line with its cause: `refused the credentials [auth-refused]`.
    is_cause = found.end() == len(found.string) and value in (f"[{one}]" for one in CAUSES)
    if is_name or is_cause or _PROSE.match(value):
        return found[0]
    return _without_value(found)


def _without_value(found: re.Match[str]) -> str:
    return f"{found.string[found.start() : found.start('value')]}***"


def last_words(log: str) -> list[str]:
    """Return at most three lines from the end of a log: its last errors, and its last line. They are not masked."""
    lines = _messages(_last_rounds(log))
    errors = [line for line in lines if _ERROR.search(line) or _NO_WAY.search(line[:LONGEST])]
    chosen = {*errors[-2:], *lines[-1:]}
    return [line for line in lines if line in chosen]


def errors_in(lines: Iterable[str]) -> list[str]:
    """Return the lines that report an error, without the times of day in them."""
    return [re.sub(r"\d\d:\d\d:\d\d[.,]?\d*", "", line) for line in lines if _ERROR.search(line)]


def _last_rounds(log: str) -> str:
    """Return the last rounds of a log that repeats its last line, as loops do. Earlier errors may be over."""
    lines = log.rstrip().splitlines()
    repeats = [at for at, line in enumerate(lines) if line == lines[-1]]
    return "\n".join(lines[repeats[-10] :]) if len(repeats) >= 10 else log


def complaints(log: str) -> list[str]:
    """Return the lines from the end of a log about failed connections, the last one first. They are not masked."""
    return _still_open(log, _COMPLAINT)


def setbacks(log: str) -> list[str]:
    """Return the lines from the end of a log about any failure or retry, the last one first. They are not masked."""
    return _still_open(log, _SETBACK)


def _still_open(log: str, wanted: re.Pattern[str]) -> list[str]:
    """Return the `wanted` lines from the end of a log, except those that the program has got past."""
    found, has_other_error = [], False
    for line in reversed(_messages(log)):
        start = line[:LONGEST]
        if _UNRELATED.search(start) and not _COMPLAINT.search(start):
            break
        # Other errors usually follow from a failed connection. But a program goes on after a mere warning.
        is_over = has_other_error and _MILD.search(start) and not _SEVERE.search(start)
        is_wanted = wanted.search(start)
        if is_wanted and not is_over and not _GOES_ON.search(start):
            found.append(line)
        if not _COMPLAINT.search(start) and not (is_wanted and _MILD.search(start)):
            has_other_error |= bool(_ERROR.search(start) and not _GIVES_UP.search(start))
    return found


def failure(line: str, log: str) -> str:
    """Return the gate's cause for a complaint in a log, or "" if it does not show that a connection has failed."""
    # Java and .NET print the reason in the next line.
    reason = re.match(r"\s*(?:--->|Caused by:).*", log.rpartition(line)[2][:LONGEST])
    words = f"{line[:LONGEST]} {reason[0] if reason else ''}"
    return next((cause for cause, pattern in _FAILURES.items() if pattern.search(words)), "")


def fails_to_connect(log: str) -> bool:
    """Return True if the end of a log shows a failed connection, and not only as a warning."""
    return any(failure(line, log) and not _MILD.search(line[:LONGEST]) for line in complaints(log))


def _messages(log: str) -> list[str]:
    """Return the last ten different lines of a log, without stack traces."""
    # If a line ends with the label, the next one contains the secret.
    log = re.sub(rf"(?i)({_LABEL}:) *\n", r"\1 ", _COLOUR.sub("", log))
    # Before version 14, libpq names the host and the port only in indented lines.
    log = re.sub(r"\n\t(?=Is the server running on host|TCP/IP connections on port)", " ", log)
    lines = [line.rstrip() for line in log.splitlines() if line.strip()]
    lines = [line for line in lines if not _FRAME.match(line[:LONGEST])] or lines
    return [line.strip() for line in dict.fromkeys(reversed(lines))][:10][::-1]
