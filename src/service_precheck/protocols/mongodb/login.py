"""Log in to MongoDB with the commands saslStart and saslContinue.

See "Authentication" in the specifications for MongoDB drivers. The supported mechanisms are
SCRAM-SHA-256, SCRAM-SHA-1 and PLAIN. SCRAM-SHA-1 uses an MD5 digest of the user and the password in
place of the password. PLAIN (RFC 4616) is for LDAP, and requires TLS. Each login costs the server
about 15,000 rounds of hashing.
"""

from __future__ import annotations

import hashlib

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import keep_secret, printable
from service_precheck.net import saslprep
from service_precheck.net.scram import Scram

from .client import Client
from .member import Member
from .options import MECHANISMS, Spec

# Some servers do not skip the empty exchange at the end of a login, and so send one more reply.
_MAX_FINAL_STEPS = 3


def log_in(client: Client, spec: Spec, password: str, member: Member) -> str:
    """Log in, and return the name of the login mechanism.

    Raises ServerError if the server refuses the login, and NotReady for other problems.
    """
    mechanism = spec.mechanism or _choose_mechanism(member)
    if mechanism == "PLAIN":
        payload = keep_secret(f"\0{spec.user}\0{password}").encode()
        _finish(client, spec, _start(client, spec, mechanism, payload))
        return mechanism
    if mechanism == "SCRAM-SHA-1":
        password = _digest(client, spec.user, password)
    else:
        password = _prepared(password)
    scram = Scram(mechanism, spec.user, password, client.peer)
    reply = _start(client, spec, mechanism, scram.first())
    reply = _continue(client, spec, reply, scram.final(_payload(reply)))
    scram.verify(_payload(reply))
    _finish(client, spec, reply)
    return mechanism


def _digest(client: Client, user: str, password: str) -> str:
    """Return the password for SCRAM-SHA-1. Raises NotReady if FIPS mode forbids MD5."""
    try:
        digest = hashlib.md5(f"{user}:mongo:{password}".encode())  # noqa: S324
    except ValueError as error:
        seen = f"SCRAM-SHA-1 at {client.peer} needs MD5, which this Python does not allow"
        raise blocked(Cause.UNSUPPORTED, seen, "use a user with SCRAM-SHA-256") from error
    return keep_secret(digest.hexdigest())


def _prepared(password: str) -> str:
    try:
        return keep_secret(saslprep.prepared(password))
    except ValueError:
        # No user can have this password, so the server will refuse it.
        return password


def _choose_mechanism(member: Member) -> str:
    """Return the best login mechanism that the server offers this user, as drivers do.

    If the server does not know the user, or reports no mechanisms, return SCRAM-SHA-1.
    """
    if member.mechanisms is None:
        return "SCRAM-SHA-1"
    for mechanism in MECHANISMS[:2]:
        if mechanism in member.mechanisms:
            return mechanism
    seen = f"{member.peer} offers this user no login with SCRAM"
    if member.mechanisms:
        seen += f", only with {printable(', '.join(member.mechanisms), 100)}"
    raise blocked(Cause.UNSUPPORTED, seen, f"allow {MECHANISMS[0]} for this user")


def _start(client: Client, spec: Spec, mechanism: str, payload: bytes) -> dict[str, object]:
    command = {
        "saslStart": 1,
        "mechanism": mechanism,
        "payload": payload,
        "options": {"skipEmptyExchange": True},
    }
    return client.run(command, spec.source)


def _continue(
    client: Client, spec: Spec, reply: dict[str, object], payload: bytes
) -> dict[str, object]:
    number = reply.get("conversationId")
    if not isinstance(number, int):
        raise blocked(Cause.PROTOCOL, f"{client.peer} sent no conversationId in the login")
    command = {"saslContinue": 1, "conversationId": number, "payload": payload}
    return client.run(command, spec.source)


def _finish(client: Client, spec: Spec, reply: dict[str, object]) -> None:
    for _ in range(_MAX_FINAL_STEPS):
        if reply.get("done") is True:
            return
        reply = _continue(client, spec, reply, b"")
    raise blocked(Cause.PROTOCOL, f"{client.peer} does not finish the login")


def _payload(reply: dict[str, object]) -> bytes:
    payload = reply.get("payload")
    return payload if isinstance(payload, bytes) else b""
