"""Tests of the PostgreSQL probe with scripted servers, for replies that no real server sends on
demand.

The folder `real` has the tests with real servers.
"""

import socket
from unittest import mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask
from harness.errors import reports
from harness.sockets import Server, close, hang, say
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net import saslprep
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.stream import Stream
from service_precheck.protocols.postgresql import errors
from service_precheck.protocols.postgresql import state as postgresql_state
from service_precheck.protocols.postgresql.client import MAX_ROW_BYTES, Client, ServerError
from service_precheck.protocols.postgresql.options import Spec
from service_precheck.reading import parse
from service_precheck.system import clock
from service_precheck.targets.target import Target


def message(kind: bytes, body: bytes) -> bytes:
    return kind + (len(body) + 4).to_bytes(4, "big") + body


def error(code: str, text: str, **more: str) -> bytes:
    fields = {"S": "FATAL", "V": "FATAL", "C": code, "M": text, **more}
    return message(b"E", b"".join(f"{k}{v}\0".encode() for k, v in fields.items()) + b"\0")


def target(text: str) -> Target:
    leaf = parse(text)
    assert isinstance(leaf, Target)
    return leaf


def read_rows(reply: bytes) -> list[tuple[str | None, ...]]:
    """Start a server that sends `reply` and closes the connection.

    Return the rows that the client reads.
    """
    ours, theirs = socket.socketpair()
    with theirs:
        theirs.sendall(reply)
        theirs.shutdown(socket.SHUT_WR)
        ours.setblocking(False)
        attempt = Attempt(clock.monotonic() + 5, Shared())
        with Stream(ours, "db:5432", attempt) as stream:
            return Client(stream).rows()


def cause_of(reply: bytes) -> str | None:
    """Start a server that sends `reply`.

    Return the cause of the client's error, or None if there is no error.
    """
    try:
        read_rows(reply)
    except NotReady as invalid:
        return invalid.verdict.cause
    except ServerError as returned:
        verdict = errors.explain(returned, tls_off=True).verdict
        return verdict.cause if verdict.seen.isprintable() and len(verdict.seen) < 600 else "long"
    return None


READY = message(b"Z", b"I")


def test_rows() -> None:
    """The client returns the columns of each row. It skips the server's notices and settings."""
    row = (2).to_bytes(2, "big") + (1).to_bytes(4, "big") + b"t" + b"\xff" * 4
    reply = message(b"N", b"SNOTICE\0\0") + message(b"S", b"a\0b\0") + message(b"D", row) + READY
    assert read_rows(reply) == [("t", None)]


def test_many_rows() -> None:
    """The client keeps only two rows, however many the server sends."""
    row = message(b"D", bytes(2))
    setting = message(b"S", b"server_version\0" + b"9" * 5000 + b" more\0")
    assert read_rows(setting + row * 900 + READY) == [(), ()]


def test_long_rows() -> None:
    """The client accepts a long row, but skips its content.

    If a row or a notice exceeds 16 MiB, or another message exceeds 64 KiB, the cause is `protocol`.
    """
    assert read_rows(message(b"D", bytes(70_000)) + READY) == [()]
    for kind, length in (
        (b"D", MAX_ROW_BYTES + 1),
        (b"N", MAX_ROW_BYTES + 1),
        (b"T", 70_000),
        (b"R", 0x7FFFFFFF),
    ):
        with pytest.raises(NotReady) as caught:
            read_rows(kind + (length + 4).to_bytes(4, "big"))
        assert caught.value.verdict.cause == "protocol"


def test_long_notices() -> None:
    """The client skips a long notice, such as a plan from `debug_print_plan`."""
    assert read_rows(message(b"N", bytes(72_645)) + READY) == []


def test_many_notices() -> None:
    """A query may raise a notice for each row of a table, and still succeed."""
    assert read_rows(message(b"N", b"\0") * 5000 + READY) == []


def test_endless_messages() -> None:
    """The client stops reading when a server sends one setting after another."""
    with pytest.raises(NotReady, match="more than 1000 messages"):
        read_rows(message(b"S", b"a\0b\0") * 1001)


@given(st.binary(max_size=200))
def test_any_row(body: bytes) -> None:
    """If a row consists of random bytes, the client returns valid columns or reports the cause
    `protocol`."""
    cause = cause_of(message(b"D", body) + READY)
    assert cause in (None, "protocol")
    if cause is None:
        ((*columns,),) = read_rows(message(b"D", body) + READY)
        assert len(columns) == int.from_bytes(body[:2], "big")


@pytest.mark.slow
@given(
    st.lists(
        st.one_of(
            st.tuples(st.sampled_from([*b"RSKZTDCEN12snv"]), st.binary(max_size=40)).map(
                lambda pair: message(bytes(pair[:1]), pair[1])
            ),
            st.binary(max_size=20),
        ),
        max_size=8,
    ).map(b"".join)
)
def test_any_reply(reply: bytes) -> None:
    """If a reply consists of random messages, the client returns rows or reports an error with a
    valid cause."""
    assert cause_of(reply) in (None, *Cause)


def explain(code: str, text: str = "text", **more: str) -> Verdict:
    fields = {"V": "FATAL", "C": code, "M": text, **more}
    returned = ServerError("db:5432", fields, encrypted=False)
    return errors.explain(returned, tls_off=True).verdict


@pytest.mark.slow
@given(st.text(alphabet="0123456789ABCDEFXYZP", min_size=5, max_size=5), st.text(), st.text())
def test_any_error(code: str, text: str, detail: str) -> None:
    """Every error leads to a valid cause, and the verdict contains the server's code."""
    verdict = explain(code, text, D=detail)
    assert verdict.cause in tuple(Cause)
    assert code in verdict.seen
    assert verdict.final == (verdict.cause == "failed")


def test_errors_that_the_real_tests_cannot_cause() -> None:
    """Errors such as a full disk or a crash lead to the right cause.

    If the probe does not know an error's code, the cause is `not-ready`.
    """
    for code, cause in (
        ("53100", "overloaded"),
        ("53200", "overloaded"),
        ("40001", "not-ready"),
        ("57P02", "not-ready"),
        ("58030", "not-ready"),
        ("XX001", "not-ready"),
        ("55000", "not-ready"),
        ("0A000", "unsupported"),
        ("3F000", "missing-object"),
        ("F0000", "not-ready"),
    ):
        assert explain(code).cause == cause
    assert explain("57P03", D="Hot standby mode is disabled.").hint


@pytest.mark.parametrize("code", ["58P01", "58030", "XX001", "XX002"])
def test_a_query_that_meets_damaged_storage(code: str) -> None:
    """The verdict has the code, but not the message, because a file's name may come from a row."""
    fields = {"V": "ERROR", "C": code, "M": 'could not open file "hunter2"'}
    returned = ServerError("db:5432", fields, encrypted=False)
    seen = errors.explain(returned, tls_off=True, of_query=True).verdict.seen
    assert seen == f"db:5432 returned ERROR {code}: the query failed"


def test_a_server_that_cannot_start_a_process(ask: Ask) -> None:
    """If a server cannot start a process for the client, it replies in plain text.

    The cause is `overloaded`.
    """
    text = b"Ecould not fork new process for connection: Resource temporarily unavailable\n\0"
    for options in ("", "#tls=off"):
        with Server(say(text, close)) as server:
            verdict = ask(f"postgresql://app@{server.address}{options}")
        assert verdict.cause == "overloaded"
        assert "FATAL: could not fork new process" in verdict.seen


def test_an_error_instead_of_tls(ask: Ask) -> None:
    """If the server replies to the request for TLS with an error, that error determines the
    cause."""
    with Server(say(error("57P03", "the database system is starting up"), close)) as server:
        verdict = ask(f"postgresql://{server.address}")
    assert verdict.cause == "starting"


def test_data_before_the_handshake(ask: Ask) -> None:
    """If data arrives before the TLS handshake, the cause is `protocol`, because an attacker could
    have inserted it."""
    with Server(say(b"S" + error("28P01", "planted"), hang)) as server:
        verdict = ask(f"postgresql://app:word@{server.address}", 1)
    assert verdict.cause == "protocol"
    assert "before the TLS handshake" in verdict.seen


@pytest.mark.slow
@pytest.mark.parametrize("step", [3, 5])
def test_no_password_in_clear_text_without_tls(step: int, ask: Ask) -> None:
    """Without TLS, the probe never sends the password in clear text.

    Like libpq, it may send an MD5 digest of the password.
    """
    request = message(b"R", step.to_bytes(4, "big") + b"salt" * (step == 5))
    with Server(say(b"N" + request, hang)) as server:
        verdict = ask(f"postgresql://app:pass-word-1@{server.address}", 0.5)
        sent = b"".join(client.received for client in server.connections)
    assert verdict.cause == (None if step == 3 else "no-reply")
    assert b"pass-word-1" not in sent


def state(text: str, *row: str | None) -> Verdict | str:
    try:
        spec = Spec(target(f"postgresql://me@db/shop{text}"))
        return postgresql_state.check(spec, "db:5432", row)
    except NotReady as caught:
        return caught.verdict


LAGS = {
    ("0", "t"): "answers queries, has replayed everything that it received",
    ("-3.5", "t"): "answers queries, 0 s behind",
    ("9.9", "f"): "answers queries, 9.9 s behind",
    ("11", "t"): "replica-lag",
    ("11", "f"): "replica-lag",
    ("9.9", None): "answers queries, 9.9 s behind",
    ("11", None): "replica-lag",
    (None, None): "replica-lag",
    ("nan", "t"): "protocol",
    ("inf", "t"): "protocol",
    (None, "t"): "replica-lag",
    ("soon", "t"): "protocol",
    ("9" * 400, "t"): "protocol",
}


@pytest.mark.parametrize(("lag", "receives"), LAGS)
def test_lag(lag: str | None, receives: str | None) -> None:
    """A standby is ready only if its lag is a number within the limit."""
    found = state("#max-lag=10s", "t", "on", lag, receives)
    assert (found.cause if isinstance(found, Verdict) else found) == LAGS[(lag, receives)]


def test_missing_state() -> None:
    """If a server does not report its state, it counts neither as a primary nor as a standby."""
    for row in ((), (None, None), ("f", None), ("x", "off"), ("f", "no")):
        for text in ("", "#role=primary", "#role=replica"):
            found = state(text, *row)
            assert isinstance(found, Verdict)
            assert found.cause == "protocol"


@pytest.mark.slow
@given(st.lists(st.one_of(st.none(), st.text(max_size=5)), max_size=8))
def test_any_state(row: list[str | None]) -> None:
    """If the server's state consists of random columns, the probe returns a result or reports a
    valid cause."""
    for text in ("#role=primary", "#role=replica#max-lag=1s"):
        found = state(text, *row)
        assert not isinstance(found, Verdict) or found.cause in tuple(Cause)


@pytest.mark.parametrize("kind", [*b"HGWdc"])
def test_copy(kind: int) -> None:
    """If the server sends a COPY message, the cause is `protocol`."""
    with pytest.raises(NotReady) as caught:
        read_rows(message(bytes((kind,)), b"\0\0\0"))
    assert caught.value.verdict.cause == "protocol"


TLS_MODES = {
    "": "prefer",
    "?sslmode=disable": "off",
    "?sslmode=require": "require",
    "?sslmode=verify-full": "require",
    "?sslmode=prefer#tls=off": "off",
    "?sslmode=require#tls=prefer": "prefer",
    "?sslmode=prefer#ca=/x": "require",
    "?sslmode=verify-full#unix-socket=/run": "off",
    "#insecure": "require",
}


@pytest.mark.parametrize("text", TLS_MODES)
def test_tls_mode(text: str) -> None:
    """If an option and `sslmode` set different TLS modes, the option counts.

    A Unix socket never uses TLS.
    """
    assert Spec(target(f"postgresql://me@db/x{text}")).tls == TLS_MODES[text]


def test_both_names_of_the_scheme() -> None:
    """`postgres://` is another name for `postgresql://`. The gate always shows the longer one."""
    assert target("postgres://me@db/x") == target("postgresql://me@db/x")
    assert str(target("postgres://db")) == "postgresql://db:5432/"


ERRORS = {
    "postgresql://db#role=primary": "#role= needs a user",
    "postgresql://db#table=t#query=SELECT 1": "#query= needs a user",
    "postgresql://me@db#query=COPY t TO PROGRAM 'x'": "is not a read-only query",
    "postgresql://me@db#query=do 'x'": "is not a read-only query",
    "postgresql://me@db#query=": "is not a read-only query",
    "postgresql://me@db#role=primary#max-lag=1s": "#max-lag= does not work with #role=primary",
    "postgresql://me@db#unix-socket=/run/x#ca=/x": "remove the TLS options",
    "postgresql://me@db#tls=off#ca=/x": "#tls= turns TLS off",
    "postgresql://me@db?sslmode=yes": "verify-full",
    "postgresql://me@db/a%00b": "contains a control character",
    "postgresql://me@db#table=a%0Ab": "contains a control character",
    "postgresql://me@db#role=leader": "use primary, replica, read-only or not-standby",
}


@pytest.mark.parametrize("text", ERRORS)
def test_errors(text: str) -> None:
    """The parser reports an error in a target before the probe connects."""
    with pytest.raises(UsageError) as caught:
        target(text)
    assert reports(caught.value, ERRORS[text])


# RFC 4013 section 3.
PREPARED = {
    "I\u00adX": "IX",
    "user": "user",
    "USER": "USER",
    "\u00aa": "a",
    "\u2168": "IX",
    "a\u00a0b": "a b",
}


@pytest.mark.parametrize("text", PREPARED)
def test_saslprep(text: str) -> None:
    """SASLprep returns the results that RFC 4013 lists."""
    assert saslprep.prepared(text) == PREPARED[text]


@pytest.mark.parametrize("text", ["\u0007", "\u0627\u0031", "\u00ad", "a\u0378", "\u0627a\u0627"])
def test_saslprep_refuses(text: str) -> None:
    """As in PostgreSQL, a password that RFC 4013 forbids keeps even its soft hyphens."""
    password = f"{text}\u00ad"
    assert saslprep.prepared(password) == password


@pytest.mark.slow
@given(st.text(max_size=30))
def test_saslprep_is_idempotent(text: str) -> None:
    """Preparing a text with SASLprep a second time does not change it."""
    once = saslprep.prepared(text)
    assert saslprep.prepared(once) == once


@pytest.mark.parametrize("parameter", ["sslmode=disable", "host=/run/postgresql"])
def test_channel_binding_without_tls(parameter: str) -> None:
    """A URL that requires channel binding without TLS is an error, because no driver can
    connect."""
    with pytest.raises(UsageError, match="channel binding needs TLS"):
        target(f"postgresql://app@db/shop?channel_binding=require&{parameter}")


@pytest.mark.parametrize(
    ("text", "more", "with_user", "without_user"),
    [
        ("authentication failed", {}, "auth-refused", None),
        ("clear text authentication failed", {}, "auth-refused", None),
        ("client authentication failed", {}, "auth-refused", None),
        ("md5 authentication failed", {}, "auth-refused", None),
        ("SCRAM authentication failed", {}, "auth-refused", None),
        ("backend authentication failed", {}, "not-ready", None),
        ("failed to create a backend connection", {}, "not-ready", "not-ready"),
        ("authentication failed", {"R": "exec_stmt_raise"}, "not-ready", "not-ready"),
    ],
)
def test_errors_of_pgpool(
    ask: Ask, text: str, more: dict[str, str], with_user: str, without_user: str | None
) -> None:
    """Pgpool-II's refusal of a client is a refused login, which is enough without a user.

    Other errors with the same code are not refused logins.
    """
    with Server(say(error("XX000", text, **more))) as server:
        assert ask(f"postgresql://app:pw@{server.address}/shop#tls=off").cause == with_user
        assert ask(f"postgresql://{server.address}#tls=off").cause == without_user


@pytest.mark.parametrize(
    ("request_", "locks_no_account"),
    [
        pytest.param(message(b"R", b"\0\0\0\x0aSCRAM-SHA-256\0\0"), True, id="scram"),
        pytest.param(message(b"R", b"\0\0\0\5salt"), True, id="md5"),
        pytest.param(message(b"R", b"\0\0\0\3"), False, id="clear text"),
        pytest.param(b"", True, id="before any password"),
    ],
)
def test_refusals_that_lock_no_account(ask: Ask, request_: bytes, locks_no_account: bool) -> None:
    """The login method decides, because LDAP and PAM need the password in clear text."""
    with Server(say(request_ + error("28P01", "no"))) as server:
        verdict = ask(f"postgresql://app:app-secret@{server.address}#tls=off")
    assert verdict.cause == "auth-refused"
    assert verdict.locks_no_account == locks_no_account


def test_a_python_without_md5(ask: Ask) -> None:
    """In FIPS mode, the probe skips a login with `md5`."""
    request = message(b"R", b"\0\0\0\5salt")
    with Server(say(request)) as server, mock.patch("hashlib.md5", side_effect=ValueError):
        verdict = ask(f"postgresql://app:app-secret@{server.address}#tls=off")
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    assert "MD5" in verdict.seen


@pytest.mark.parametrize(
    ("role", "row", "cause"),
    [
        ("primary", ("t", "on"), "read-only"),
        ("primary", ("f", "on"), "read-only"),
        ("replica", ("f", "on"), "not-ready"),
    ],
)
def test_wrong_roles(role: str, row: tuple[str, str], cause: str) -> None:
    """A read-only server that is not a standby has neither role."""
    with pytest.raises(NotReady) as caught:
        postgresql_state.check(Spec(target(f"postgresql://app@db#role={role}")), "db", row)
    assert caught.value.verdict.cause == cause
