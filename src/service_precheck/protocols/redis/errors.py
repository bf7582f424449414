"""Explain the errors of Redis. The first word of an error determines its cause.

Redis 2.8 to 8 and Valkey use the same words. The gate loads this module only when the first error occurs.
"""

from __future__ import annotations

from ... import net
from ...errors import NotReady, blocked, for_shell
from ...model import printable
from ...targets.security import USER_ALONE
from .client import ServerError
from .info import Info

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .client import Client

_SLOT_OWNER = "run CLUSTER NODES on each node: the nodes disagree about which of them has the slot"
# The cause and the hint for each first word of an error.
_CODES = {
    "LOADING": ("starting", ""),
    "NOAUTH": (
        "auth-required",
        (
            "add #password-file=PATH, and #user=NAME if the server has users (ACL); "
            "or write HOST:PORT to check only the port"
        ),
    ),
    "WRONGPASS": ("auth-refused", ""),
    "NOPERM": ("forbidden", ""),
    "DENIED": ("forbidden", "set a password on the server, or turn its protected mode off"),
    "MASTERDOWN": (
        "replica-lag",
        "set 'replica-serve-stale-data yes' if the application can use old data",
    ),
    "CLUSTERDOWN": ("not-ready", "add #cluster to see what is wrong with the cluster"),
    "TRYAGAIN": ("not-ready", ""),
    "MOVED": ("redirect", _SLOT_OWNER),
    "ASK": ("redirect", _SLOT_OWNER),
    "MISCONF": (
        "alarm",
        "the server cannot save its data: check its log, and whether its disk is full",
    ),
    "OOM": ("alarm", "raise maxmemory, or choose a maxmemory-policy that evicts keys"),
    "READONLY": ("read-only", ""),
    "NOREPLICAS": ("read-only", ""),
    "BUSY": ("overloaded", "end the script with SCRIPT KILL; this works until its first write"),
    "NOQUORUM": ("no-quorum", "start more sentinels"),
}
# Errors that begin with ERR may contain one of these phrases, in upper or lower case. Each phrase has a
# cause and a hint.
_PHRASES = (
    (
        "max number of clients",
        "overloaded",
        "raise maxclients, or find unused connections with CLIENT LIST",
    ),
    (
        "unknown command",
        "unsupported",
        "check whether the server renames this command, or is a proxy that does not support it",
    ),
    ("connection refused", "not-ready", "if this is a proxy, check the server behind it"),
    ("db index", "no-such-database", "use a lower number, or raise `databases` on the server"),
    ("select is not allowed", "no-such-database", "use database 0: a cluster has no other"),
    (
        "no such master",
        "missing-object",
        "compare the name with `sentinel monitor NAME ...` in the sentinel's configuration",
    ),
)
# Show at most this many characters of an error. Most errors have a sentence or two, but DENIED fills a
# page.
_LONGEST = 160
# Wait at most this many seconds for the progress of a server that loads its data. Such a server rarely
# replies.
_PATIENCE = 0.5


def explain(error: ServerError, client: Client, user: str) -> NotReady:
    """Return the exception for an error reply.

    `user` is the name in the login, or empty if there is none.
    """
    message = printable(error.message.rstrip(), _LONGEST)
    command = error.command
    cause, hint = _CODES.get(error.code, ("protocol", ""))
    if error.code not in _CODES:
        for phrase, known, advice in _PHRASES:
            if phrase in error.message.lower():
                cause, hint = known, advice
    if command[0] == "AUTH" and (cause == "auth-refused" or error.code == "ERR"):
        return _login_failed(client.peer, user, command[-1], message, cause, hint)
    # Name the command and its subcommand, but not its arguments.
    name = " ".join(command[: 2 if command[0] in ("CLUSTER", "CONFIG", "SENTINEL") else 1])
    seen = f"{client.peer} answered {name} with {message}"
    if command[0] == "SENTINEL" and cause == "unsupported":
        hint = "use the port of a sentinel, usually 26379"
    if error.code == "LOADING":
        seen += _progress(client)
    if error.code == "NOPERM":
        rule = f"+{name.replace(' ', '|').lower()}"
        if command[0] == "EXISTS" and "to access" in message:
            rule = f"~{command[1]}"
        hint = f"run ACL SETUSER {for_shell(printable(user or 'default'))} {for_shell(printable(rule))}"
    return blocked(cause, seen, hint)


def _login_failed(
    peer: str, user: str, password: str, message: str, cause: str, hint: str
) -> NotReady:
    if "wrong number of arguments" in message:
        seen = f"{peer} has no users, only a password: {message}"
        return blocked("unsupported", seen, "remove the user: Redis has users only since version 6")
    if cause in ("overloaded", "unsupported"):
        return blocked(cause, f"{peer} answered AUTH with {message}", hint)
    login = f"the login of {printable(user, 60)}" if user else "the password"
    if not password:
        hint = f"{USER_ALONE}. A password without a user follows a colon: redis://:PASSWORD@HOST"
    return blocked("auth-refused", f"{peer} refused {login}: {message}", hint)


def _progress(client: Client) -> str:
    """Return the progress of a server that loads its data.

    If the server does not reply soon, return an empty text.
    """
    stream = client.stream
    stream.deadline = min(stream.deadline, net.monotonic() + _PATIENCE)
    try:
        progress = Info(client.text("INFO")).progress()
    except (NotReady, ServerError):
        return ""
    return f" ({progress})" if progress else ""
