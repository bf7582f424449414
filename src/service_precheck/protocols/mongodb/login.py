"""Log in to MongoDB with the commands saslStart and saslContinue.

See "Authentication" in the specifications for MongoDB drivers. The supported mechanisms are
SCRAM-SHA-256, SCRAM-SHA-1 and PLAIN. SCRAM-SHA-1 uses an MD5 digest of the user and the password in
place of the password. PLAIN (RFC 4616) is for LDAP, and requires TLS. Each login costs the server
about 15,000 rounds of hashing.
"""

import hashlib

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked, cannot_log_in
from service_precheck.core.secrets import keep_secret, printable
from service_precheck.net import saslprep
from service_precheck.net.scram import Scram
from service_precheck.targets.options.security import LOGIN, USER_ALONE

from . import errors
from .client import Client, ServerError
from .member import Member
from .options import MECHANISMS, Spec

# Some servers do not skip the empty exchange at the end of a login, and so send one more reply.
_MAX_FINAL_STEPS = 3


def log_in(client: Client, spec: Spec, password: str, member: Member) -> str:
    """Log in, and return the name of the login mechanism. Raises ServerError, NotReady."""
    mechanism = spec.mechanism or _choose_mechanism(member)
    if mechanism not in MECHANISMS:
        raise cannot_log_in(f"the gate does not support the login mechanism {mechanism}")
    if not spec.user:
        raise cannot_log_in("the target has no user", f"add {LOGIN}")
    if not password:
        seen = f"{client.peer} requires a password for this user"
        raise blocked(Cause.AUTH_REFUSED, seen, USER_ALONE.correction)
    if mechanism == "PLAIN" and not spec.tls:
        raise cannot_log_in("the mechanism PLAIN would send the password unencrypted", "add #tls")

    def start(payload: bytes) -> dict[str, object]:
        command = {"saslStart": 1, "mechanism": mechanism, "payload": payload}
        return client.run({**command, "options": {"skipEmptyExchange": True}}, spec.source)

    def answer(reply: dict[str, object], payload: bytes) -> dict[str, object]:
        number = reply.get("conversationId")
        if not isinstance(number, int):
            raise client.stream.invalid("no conversationId in the login")
        command = {"saslContinue": 1, "conversationId": number, "payload": payload}
        return client.run(command, spec.source)

    if mechanism == "PLAIN":
        reply = start(keep_secret(f"\0{spec.user}\0{password}").encode())
    else:
        if mechanism == "SCRAM-SHA-1":
            password = _digest(client, spec.user, password)
        else:
            password = keep_secret(saslprep.prepared(password))
        scram = Scram(mechanism, spec.user, password, client.peer)
        try:
            reply = start(scram.first())
        except ServerError as error:
            # A server lists no mechanisms for an unknown user, so SCRAM-SHA-1 was only a guess.
            is_guess = not spec.mechanism and member.mechanisms is None
            if is_guess and error.code == errors.MECHANISM_UNAVAILABLE:
                seen = f"{client.peer} refused the login: it does not know the user"
                raise errors.refusal(seen, spec.source, uses_scram=True) from error
            raise
        reply = answer(reply, scram.final(_payload(reply)))
        scram.verify(_payload(reply))
    for _ in range(_MAX_FINAL_STEPS):
        if reply.get("done") is True:
            return mechanism
        reply = answer(reply, b"")
    raise blocked(Cause.PROTOCOL, f"{client.peer} does not finish the login")


def _digest(client: Client, user: str, password: str) -> str:
    """Return the password for SCRAM-SHA-1. Raises NotReady if FIPS mode forbids MD5."""
    try:
        digest = hashlib.md5(f"{user}:mongo:{password}".encode())  # noqa: S324
    except ValueError as error:
        seen = f"SCRAM-SHA-1 at {client.peer} needs MD5, which this Python does not allow"
        raise cannot_log_in(seen, "use a user with SCRAM-SHA-256") from error
    return keep_secret(digest.hexdigest())


def _choose_mechanism(member: Member) -> str:
    """Return the best mechanism that the server offers the user, or SCRAM-SHA-1, as drivers do."""
    if member.mechanisms is None:
        return "SCRAM-SHA-1"
    for mechanism in MECHANISMS[:2]:
        if mechanism in member.mechanisms:
            return mechanism
    seen = f"{member.peer} offers this user no login with SCRAM"
    if member.mechanisms:
        seen += f", only with {printable(', '.join(member.mechanisms), 100)}"
    raise cannot_log_in(seen, f"allow {MECHANISMS[0]} for this user")


def _payload(reply: dict[str, object]) -> bytes:
    payload = reply.get("payload")
    return payload if isinstance(payload, bytes) else b""
