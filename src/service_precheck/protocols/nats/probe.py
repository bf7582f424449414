"""NATS: does a server accept the login, and do JetStream and its streams have leaders?"""

import re
from collections.abc import Iterator
from functools import partial

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, blocked
from service_precheck.core.secrets import keep_secret
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.net.stream import Stream
from service_precheck.probing import connections, hosts
from service_precheck.system.extras import CRYPTO
from service_precheck.system.files import read_secret
from service_precheck.targets.option import Option
from service_precheck.targets.options import credentials, security
from service_precheck.targets.target import NOBODY, Form, Scheme, Target
from service_precheck.targets.values import FLAG, LINE, SECRET_PATH

from . import jetstream
from .client import Client

# If several servers are not ready, the verdict has the cause that comes first here.
_CAUSES = (
    *(Cause.AUTH_REQUIRED, Cause.AUTH_REFUSED, Cause.FORBIDDEN, Cause.MISSING_OBJECT),
    *(Cause.NO_QUORUM, Cause.NO_LEADER, Cause.OVERLOADED, Cause.NOT_READY, Cause.UNSUPPORTED),
)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if one of the servers meets all requirements."""
    connections.try_tls_files(target, attempt)
    _login(target, nonce="")  # Report unusable files even before a server is up.
    return next(hosts.each(target, attempt, partial(_check_host, target), priority=_CAUSES))


def _check_host(target: Target, host: str, port: int, attempt: Attempt) -> Verdict:
    with connections.connect(target, attempt, host, port, tls=False) as connection:
        client = _open(target, connection, host)
        login = _login(target, str(client.info.get("nonce", "")))
        has_login = bool(login or target[security.CERT])
        seen = f"{client.peer} requires authentication"
        hint = f"add {security.LOGIN}, #token-file=PATH or #creds-file=PATH"
        with amending(
            Cause.AUTH_REFUSED, when=not has_login, cause=Cause.AUTH_REQUIRED, seen=seen, hint=hint
        ):
            client.log_in(login)
        proven = ["the login" if has_login else f"clients ({security.NO_LOGIN})"]
        if target[JETSTREAM] or target[STREAM]:
            jetstream.check_leader(client)
            proven.append("JetStream has a leader")
        for name in target[STREAM]:
            jetstream.check_stream(client, name)
            proven.append(f"the stream {name} has a leader")
    if client.info.get("ldm"):
        raise blocked(Cause.NOT_READY, f"{client.peer} is shutting down (lame duck mode)")
    return ready(f"{client.peer} accepts {'; '.join(proven)}")


def _open(target: Target, connection: Stream, host: str) -> Client:
    """Read the greeting, and start TLS if the server or the target requires it."""
    hint = "use the port for clients; #tls-first must match the server's handshake_first"
    with amending(Cause.NO_REPLY, Cause.CLOSED_EARLY, Cause.TLS_PLAINTEXT, hint=hint):
        if target[TLS_FIRST]:
            connections.start_tls(connection, target, host)
        client = Client(connection)
    if not connection.session and (client.info.get("tls_required") or security.wants_tls(target)):
        connections.start_tls(connection, target, host)
    return client


def _login(target: Target, nonce: str) -> dict[str, str]:
    """Return the fields of CONNECT. As for other clients, a URL's user alone is a token."""
    login = {}
    if target.has_password():
        login = {"user": target.login_user, "pass": credentials.password(target)}
    elif target.user:
        login = {"auth_token": keep_secret(target.user)}
    elif path := target[security.TOKEN_FILE]:
        login = {"auth_token": read_secret(path)}
    if path := target[CREDS_FILE]:
        from . import nkeys  # noqa: PLC0415 it loads cryptography

        login |= nkeys.sign(path, nonce)
    return login


def _check(target: Target) -> Iterator[InvalidInput]:
    yield from security.check_credentials(target, user_alone=bool(target.user))
    if target[security.TOKEN_FILE] and target.login_user:
        yield InvalidInput(
            "the target has more than one kind of credentials",
            "keep either #token-file= or the user",
        )
    if any(re.search(r"[\s.*>/\\]", name) for name in target[STREAM]):
        yield InvalidInput(
            "#stream= contains a space or one of .*>/\\", "write a name, not a subject"
        )


JETSTREAM = Option("jetstream", FLAG, "JetStream must have a leader; `stream` implies this", False)
STREAM = Option("stream", LINE, "a stream that must exist and have a leader", many=True)
CREDS_FILE = Option("creds-file", SECRET_PATH, "a .creds file, or a file with an NKey seed", "")
TLS_FIRST = Option("tls-first", FLAG, "start TLS before the server's greeting", False)
SCHEMES = (
    Scheme(
        "nats",
        Form.HOSTS,
        probe,
        proves="a server accepts the login on its port for clients",
        not_proves="that JetStream works, unless you set `jetstream` or `stream`",
        example="nats://nats.shop.svc#stream=ORDERS",
        cost="one login, and one request each for JetStream and for every stream",
        logins=("password", "token", "NKey", "JWT", "client certificate"),
        causes=_CAUSES,
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        objects=(STREAM,),
        options=(
            JETSTREAM,
            STREAM,
            *security.CREDENTIAL_OPTIONS,
            security.TOKEN_FILE,
            CREDS_FILE,
            security.ON_AUTH_REFUSED,
            security.TLS,
            TLS_FIRST,
            *security.TLS_OPTIONS,
        ),
        port=default_port("nats"),
        attempt_timeout=3.0,
        check=_check,
        requires=lambda target: (CRYPTO,) if target[CREDS_FILE] else (),
    ),
)
