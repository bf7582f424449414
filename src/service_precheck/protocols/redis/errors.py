"""Explain the errors of Redis. The first word of an error determines its cause.

Redis 2.8 to 8 and Valkey use the same words.
"""

from __future__ import annotations

import shlex

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.system import clock
from service_precheck.targets.security import USER_ALONE

from .client import Client, ServerError
from .info import Info

_SLOT_OWNER = "run CLUSTER NODES on each node: the nodes disagree about which of them has the slot"
# The cause and the hint for each first word of an error.
_CODES = {
    "LOADING": (Cause.STARTING, ""),
    "NOAUTH": (
        Cause.AUTH_REQUIRED,
        (
            "add #password-file=PATH, and #user=NAME if the server has users (ACL); "
            "or write HOST:PORT to check only the port"
        ),
    ),
    "WRONGPASS": (Cause.AUTH_REFUSED, ""),
    "NOPERM": (Cause.FORBIDDEN, ""),
    "DENIED": (Cause.FORBIDDEN, "set a password on the server, or turn its protected mode off"),
    "MASTERDOWN": (
        Cause.REPLICA_LAG,
        "set 'replica-serve-stale-data yes' if the application can use old data",
    ),
    "CLUSTERDOWN": (Cause.NOT_READY, "add #cluster to see what is wrong with the cluster"),
    "TRYAGAIN": (Cause.NOT_READY, ""),
    "MOVED": (Cause.REDIRECT, _SLOT_OWNER),
    "ASK": (Cause.REDIRECT, _SLOT_OWNER),
    "MISCONF": (
        Cause.ALARM,
        "the server cannot save its data: check its log, and whether its disk is full",
    ),
    "OOM": (Cause.ALARM, "raise maxmemory, or choose a maxmemory-policy that evicts keys"),
    "READONLY": (Cause.READ_ONLY, ""),
    "NOREPLICAS": (Cause.READ_ONLY, ""),
    "BUSY": (Cause.OVERLOADED, "end the script with SCRIPT KILL; this works until its first write"),
    "NOQUORUM": (Cause.NO_QUORUM, "start more sentinels"),
}
# Errors that begin with ERR may contain one of these phrases, in upper or lower case. Each phrase
# has a cause and a hint.
_PHRASES = (
    (
        "max number of clients",
        Cause.OVERLOADED,
        "raise maxclients, or find unused connections with CLIENT LIST",
    ),
    (
        "unknown command",
        Cause.UNSUPPORTED,
        "check whether the server renames this command, or is a proxy that does not support it",
    ),
    ("connection refused", Cause.NOT_READY, "if this is a proxy, check the server behind it"),
    ("db index", Cause.NO_SUCH_DATABASE, "use a lower number, or raise `databases` on the server"),
    ("select is not allowed", Cause.NO_SUCH_DATABASE, "use database 0: a cluster has no other"),
    (
        "no such master",
        Cause.MISSING_OBJECT,
        "compare the name with `sentinel monitor NAME ...` in the sentinel's configuration",
    ),
)
# Show at most this many characters of an error. Most errors have a sentence or two, but DENIED
# fills a page.
_MAX_ERROR_CHARACTERS = 160
# Wait at most this many seconds for the progress of a server that loads its data. Such a server
# rarely replies.
_PROGRESS_TIMEOUT_SECONDS = 0.5


def explain(error: ServerError, client: Client, user: str) -> NotReady:
    """Return the exception for an error reply.

    `user` is the name in the login, or empty if there is none.
    """
    message = printable(error.message.rstrip(), _MAX_ERROR_CHARACTERS)
    command = error.command
    cause, hint = _CODES.get(error.code, (Cause.PROTOCOL, ""))
    if error.code not in _CODES:
        for phrase, known, advice in _PHRASES:
            if phrase in error.message.lower():
                cause, hint = known, advice
    if command[0] == "AUTH" and (cause == Cause.AUTH_REFUSED or error.code == "ERR"):
        return _login_failed(client.peer, user, command[-1], message, cause, hint)
    # Name the command and its subcommand, but not its arguments.
    name = " ".join(command[: 2 if command[0] in ("CLUSTER", "CONFIG", "SENTINEL") else 1])
    seen = f"{client.peer} answered {name} with {message}"
    if command[0] == "SENTINEL" and cause == Cause.UNSUPPORTED:
        hint = "use the port of a sentinel, usually 26379"
    if error.code == "LOADING":
        seen += _progress(client)
    if error.code == "NOPERM":
        rule = f"+{name.replace(' ', '|').lower()}"
        if command[0] == "EXISTS" and "to access" in message:
            rule = f"~{command[1]}"
        hint = (
            f"run ACL SETUSER {shlex.quote(printable(user or 'default'))} "
            f"{shlex.quote(printable(rule))}"
        )
    return blocked(cause, seen, hint)


def _login_failed(
    peer: str, user: str, password: str, message: str, cause: Cause, hint: str
) -> NotReady:
    if "wrong number of arguments" in message:
        seen = f"{peer} has no users, only a password: {message}"
        return blocked(
            Cause.UNSUPPORTED, seen, "remove the user: Redis has users only since version 6"
        )
    if cause in (Cause.OVERLOADED, Cause.UNSUPPORTED):
        return blocked(cause, f"{peer} answered AUTH with {message}", hint)
    login = f"the login of {printable(user, 60)}" if user else "the password"
    if not password:
        hint = f"{USER_ALONE}. A password without a user follows a colon: redis://:PASSWORD@HOST"
    return blocked(Cause.AUTH_REFUSED, f"{peer} refused {login}: {message}", hint)


def _progress(client: Client) -> str:
    """Return the progress of a server that loads its data.

    If the server does not reply soon, return an empty text.
    """
    stream = client.stream
    stream.deadline = min(stream.deadline, clock.monotonic() + _PROGRESS_TIMEOUT_SECONDS)
    try:
        progress = Info(client.text("INFO")).progress()
    except (NotReady, ServerError):
        return ""
    return f" ({progress})" if progress else ""
