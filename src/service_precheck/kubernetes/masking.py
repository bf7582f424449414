"""Mask the secrets in text from a cluster: logs, events and the messages of controllers.

Nobody knows which secrets such a text contains. So this masks everything that looks like one.
"""

import re

from service_precheck.core.causes import Cause
from service_precheck.core.secret_names import LABEL, is_probably_secret

# Longer lines are cut before the search, so that no line takes long.
MAX_LINE_LENGTH = 2000
_VALUE = r"""(?P<value>\\".*?(?:\\"|$)|"(?:\\.|[^"\\])*"?|'[^']*'?|\S+)"""
# In each of these patterns, the secret follows group 1.
_SECRETS = tuple(
    re.compile(pattern, re.IGNORECASE)
    for pattern in (
        # The credentials in a URL. The password may contain `@`, `/` and spaces.
        r"(://)\S*(?=@)",
        r"(://)[^\s/:@]*:(?!\d+\b)[^@]*(?=@)",
        # The same in `user:password@db`, but not in an image's `name:tag@sha256`.
        r"((?<![^\s\"'=])[\w.-]+:)(?!//)\S+(?=@(?!sha256)\w)",
        r"(\b(?:bearer|authorization\W{1,4}(?:basic|bearer|digest|token)|identified by) )\S+",
        r"(\bauthorization[\"']?[:=] ?)(?!basic |bearer |digest |token )\S+",
        r"(\b(?:mysql|mariadb)\b.{0,200}? -p|\bredis-cli\b.{0,200}? -a | (?:-u|--user) \S+?:)\S+",
        rf"(<\w*{LABEL}\w*>)[^<]+",
        # A JSON Web Token, and a line of a key in PEM format.
        r"(\b)eyJ[\w-]{8,}\.[\w.-]+",
        r"(^|KEY-----).{0,2}[a-z0-9+/]{40,}.*",
    )
)
# Any value in the query of a URL may be a secret, whatever its name is.
_QUERY = re.compile(r'([?&][^\s?&=]+=)[^\s&"]+')
# `password=x`, `"apiKey": "x"`, `password => x`, `('password', 'x')`
_ASSIGNED = re.compile(
    rf"""(?P<name>{LABEL}[\w.-]{{0,40}})\\?["']?\]?\s*(?P<sign>[-=:]?[=:>]+|(?<=["']),)\s*{_VALUE}""",
    re.IGNORECASE,
)
# The gate's advice names an option with a placeholder, or with no value: `add #password-file=PATH`.
_ADVICE = re.compile(
    r"#(?:[\w-]+-(?:file|env)|(?:cert-)?key)=(?:(?:PATH|NAME|VARIABLE)(?![^\s#,;)])|\s)"
)
# Go puts a colon between an action and its error: `load signing key: Get "http://vault": ...`.
# PostgreSQL does so after a constraint: `"users_email_key": Key (email)=(x) is duplicated`.
_WRAPPED = re.compile(
    r'(?:Get|Head|Post|Put|Patch|Delete) \\?"https?://|dial (?:tcp|udp)\b|(?:open|read|stat) /'
    r'|context (?:deadline|canceled)|[a-z.]+ \\?"[\w.-]+\\?" (?:not found|is forbidden)'
    r"|Key \(|duplicate key"
    r"|(?i:(?:access|permission) denied|(?:failed|unable) to |timed out|(?:could|does) not "
    r"|(?:file )?not (?:found|set)\b|no (?:such|valid) |40[13] [FU]|connection re|rpc error)"
)
# The name of a volume may contain any word: `failed for volume "smtp-credentials" : ...`.
_VOLUME_NAME = re.compile(r'\bfor volume \\?"[\w.-]+$')
# `secret "db" not found`
_MISSING_SECRET = re.compile(
    r'[Ss]ecrets? \\?"?[a-z0-9./-]+\\?"? (?:not found|does not exist|is forbidden)'
)
# `password x`, `the token is x`, `password for user app: x`
_FOLLOWING = re.compile(
    rf"(?P<name>{LABEL}s?)\s+(?>(?:(?:is|was|set to|for(?: \S+?){{1,2}}(?=:)):?\s+)?){_VALUE}",
    re.IGNORECASE,
)
# After "password" or "token" and a space, these words continue a sentence. Other words may be the
# value.
_PROSE = re.compile(
    r"[=:(]|\W$|-\w|(?:and|are|at|authentication|by|cache|cannot|does|empty|endpoint|env\w*|error"
    r"|exchange|expired|failed|file|for|found|from|has|in|incorrect|invalid|is|may|mismatch|missing"
    r"|must|not|of|on|or|pair|provided|provider|refresh|rejected|request|required|service|set"
    r"|should|store|supplied|to|too|validation|value|variable|verification|was|will|with|wrong)"
    r"\W*$",
    re.IGNORECASE,
)
# Errors may repeat a whole object, or a value that the API server has rejected.
_DUMP = re.compile(r'(?:map\[|&?\b\w+\.\w+\{|\{\\*")(?:.*[\]}]|.*)')
_REJECTED_VALUE = re.compile(r"^((?>.*?\bSecret\b).*?(?:Invalid value:|, got) ).*")


def masked(line: str) -> str:
    """Return a line with `***` in place of probable secrets."""
    return _FOLLOWING.sub(_following, without_values(line))


def masked_message(message: str) -> str:
    """Return a controller's message in one line, without secrets.

    A name after "secret" or "key" stays.
    """

    def mask(found: re.Match[str]) -> str:
        is_name = found["name"].lower().startswith(("key", "secret"))
        return found[0] if is_name else _following(found)

    line = " ".join(message.split())
    line = _DUMP.sub("***", line)
    line = _REJECTED_VALUE.sub(r"\1***", line)
    return _FOLLOWING.sub(mask, without_values(line))


def without_values(line: str) -> str:
    """Return a text without the logins and query values of URLs, or the x in `password=x`.

    This is enough for the messages of Kubernetes. In these, a name follows the word "secret" or
    "key".
    """
    if len(line) > MAX_LINE_LENGTH:
        # The cut must not leave the start of a URL's password behind.
        start = line[:MAX_LINE_LENGTH]
        line = re.sub(r"://(?:[^\s/:@]*:(?!\d+\b)[^@]*|[^\s\"]*)$", "://", start) + "..."
    for pattern in _SECRETS:
        line = pattern.sub(r"\1***", line)
    return _QUERY.sub(r"\1***", _ASSIGNED.sub(_assigned, line))


def _assigned(found: re.Match[str]) -> str:
    if is_probably_secret(found["name"]) and not _is_harmless(found):
        return _without_value(found)
    # The value itself may contain an assignment.
    start, value = found.string[found.start() : found.start("value")], found["value"]
    return start + _ASSIGNED.sub(_assigned, value[:200]) + value[200:]


def _is_harmless(found: re.Match[str]) -> bool:
    """Return True if a text only looks like the assignment of a secret."""
    line, value, before = found.string, found["value"], found.string[: found.end("name")]
    word = re.split(r"[\s\"'?&;,]", before)[-1]
    option = re.search(r"#[\w-]+$", word)
    is_advice = option and _ADVICE.match(line, len(before) - len(option[0]))
    # MySQL's `(using password: YES)`
    if is_advice or re.match(r"(YES|NO)\)", value):
        return True
    # `/etc/tls/tls.key: permission denied` and `token-service:80`
    is_address = "/" in word or (re.match(r"\d+\b", value) and "-" in word)
    is_error = _WRAPPED.match(line, found.start("value")) or _VOLUME_NAME.search(before[-300:])
    return found["sign"] == ":" and bool(is_address or is_error)


def _following(found: re.Match[str]) -> str:
    value = found["value"]
    # Most keys in messages are those of tables and settings, so only a value with a digit counts.
    is_name = found["name"].lower().startswith("key") and not re.search(r"\d|[A-Za-z]{20}", value)
    if _MISSING_SECRET.match(found.string, found.start()):
        is_name = True
    # The gate and the monitor end a line with its cause: `refused the credentials [auth-refused]`.
    # Only fields in braces may follow.
    is_last = found.end() == len(found.string) or found.string.startswith(" {", found.end())
    is_cause = is_last and value in (f"[{cause}]" for cause in Cause)
    if is_name or is_cause or _PROSE.match(value):
        return found[0]
    return _without_value(found)


def _without_value(found: re.Match[str]) -> str:
    return f"{found.string[found.start() : found.start('value')]}***"
