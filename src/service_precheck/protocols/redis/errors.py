"""Explain the errors of Redis. The first word of an error determines its cause.

Redis 2.8 to 8 and Valkey use the same words.
"""

import shlex

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, port_only
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.targets.options.security import USER_ALONE

from .client import Client, Info, ServerError

# The cause for the first word of an error, or for a phrase in an error that begins with ERR.
_CAUSES = {
    "LOADING": Cause.STARTING,
    "NOAUTH": Cause.AUTH_REQUIRED,
    "WRONGPASS": Cause.AUTH_REFUSED,
    **dict.fromkeys(("NOPERM", "DENIED"), Cause.FORBIDDEN),
    "MASTERDOWN": Cause.REPLICA_LAG,
    **dict.fromkeys(("CLUSTERDOWN", "TRYAGAIN", "connection refused"), Cause.NOT_READY),
    **dict.fromkeys(("MOVED", "ASK"), Cause.REDIRECT),
    **dict.fromkeys(("MISCONF", "OOM"), Cause.ALARM),
    **dict.fromkeys(("READONLY", "NOREPLICAS"), Cause.READ_ONLY),
    **dict.fromkeys(("BUSY", "max number of clients"), Cause.OVERLOADED),
    "NOQUORUM": Cause.NO_QUORUM,
    "unknown command": Cause.UNSUPPORTED,
    **dict.fromkeys(("db index", "select is not allowed"), Cause.NO_SUCH_DATABASE),
    "no such master": Cause.MISSING_OBJECT,
}
_SLOT_OWNER = "run CLUSTER NODES on each node: the nodes disagree about which of them has the slot"
_HINTS = {
    "NOAUTH": "add #password-file=PATH, and #user=NAME if the server has users (ACL); "
    f"or {port_only('that the server has loaded its data')}",
    "DENIED": "set a password on the server, or turn its protected mode off",
    "MASTERDOWN": "set 'replica-serve-stale-data yes' if the application can use old data",
    "CLUSTERDOWN": "add #cluster to see what is wrong with the cluster",
    "MOVED": _SLOT_OWNER,
    "ASK": _SLOT_OWNER,
    "MISCONF": "the server cannot save its data: check its log, and whether its disk is full",
    "OOM": "raise maxmemory, or choose a maxmemory-policy that evicts keys",
    "BUSY": "end the script with SCRIPT KILL; this works until its first write",
    "NOQUORUM": "start more sentinels",
    "max number of clients": "raise maxclients, or find unused connections with CLIENT LIST",
    "unknown command": "check whether the server renames this command, or is a proxy without it",
    "connection refused": "if this is a proxy, check the server behind it",
    "db index": "use a lower number, or raise `databases` on the server",
    "select is not allowed": "use database 0: a cluster has no other",
    "no such master": "compare the name with `sentinel monitor NAME ...` in the configuration",
}
# Show at most this many characters of an error. Most errors have a sentence or two, but DENIED
# fills a page.
_MAX_ERROR_CHARACTERS = 160
# Wait at most this many seconds for the progress of a server that loads its data. Such a server
# rarely replies.
_PROGRESS_TIMEOUT_SECONDS = 0.5


def explain(error: ServerError, client: Client, user: str) -> NotReady:
    """Return the exception for an error reply. `user` is the name in the login, if any."""
    message = printable(error.message.rstrip(), _MAX_ERROR_CHARACTERS)
    command = error.command
    # The first words come in capitals, so only phrases can match here.
    phrases = (phrase for phrase in _CAUSES if phrase in error.message.lower())
    key = error.code if error.code in _CAUSES else next(phrases, "")
    cause, hint = _CAUSES.get(key, Cause.PROTOCOL), _HINTS.get(key, "")
    if command[0] == "AUTH" and "wrong number of arguments" in message:
        seen = f"{client.peer} has no users, only a password: {message}"
        return blocked(Cause.UNSUPPORTED, seen, "remove the user: Redis has users since version 6")
    is_refusal = error.code == "ERR" and cause not in (Cause.OVERLOADED, Cause.UNSUPPORTED)
    if command[0] == "AUTH" and (cause == Cause.AUTH_REFUSED or is_refusal):
        login = f"the login of {printable(user, 60)}" if user else "the password"
        if not command[-1]:
            hint = USER_ALONE.correction
        seen = f"{client.peer} refused {login}: {message}"
        return NotReady(Verdict(Cause.AUTH_REFUSED, seen, hint, locks_no_account=True))
    # Name the command and its subcommand, but not its arguments.
    name = " ".join(command[: 2 if command[0] in ("CLUSTER", "CONFIG", "SENTINEL") else 1])
    seen = f"{client.peer} answered {name} with {message}"
    if command[0] == "SENTINEL" and cause == Cause.UNSUPPORTED:
        hint = "use the port of a sentinel, usually 26379"
    elif error.code == "LOADING":
        seen += _progress(client)
    elif error.code == "NOPERM":
        is_key = command[0] == "EXISTS" and "to access" in message
        rule = f"~{command[1]}" if is_key else f"+{name.replace(' ', '|').lower()}"
        hint = f"run ACL SETUSER {shlex.join(map(printable, (user or 'default', rule)))}"
    return blocked(cause, seen, hint)


def _progress(client: Client) -> str:
    """Return the progress of a server that loads its data, or "" if it does not reply soon."""
    client.stream.hurry(_PROGRESS_TIMEOUT_SECONDS)
    try:
        progress = Info(client.text("INFO")).progress()
    except NotReady, ServerError:
        return ""
    return f" ({progress})" if progress else ""
