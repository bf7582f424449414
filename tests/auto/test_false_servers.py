"""A server that is not the application's own records what it receives. It gets no password."""

import base64
import json
import socket

import pytest

from harness.attempts import ask_with, built, verdict_on
from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.sockets import Server, answer, close, hang, say
from harness.tls import TLS, Authority
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.protocols.redis.client import encode
from service_precheck.system import clock
from service_precheck.targets.groups import leaves

PASSWORD = "hunter2"
NEEDS_PASSWORD = b"-NOAUTH Authentication required.\r\n"
WEB_PAGE = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi"


def has_password(server: Server) -> bool:
    received = b"".join(connection.received for connection in server.connections)
    return PASSWORD.encode() in received or base64.b64encode(f"app:{PASSWORD}".encode()) in received


def settings(prefix: str, server: Server) -> dict[str, str]:
    values = {"HOST": server.address, "USER": "app", "PASSWORD": PASSWORD}
    return {f"{prefix}_{ending}": value for ending, value in values.items()}


@pytest.mark.parametrize("form", ["auto", "env({}_HOST)"])
@pytest.mark.parametrize("prefix", ["REDIS", "ELASTICSEARCH", "CLICKHOUSE", "RABBITMQ"])
def test_another_protocol(prefix: str, form: str, enter: Enter) -> None:
    """The name of the variable may mislead, so the server counts as ready without a login."""
    server = enter(Server(say(WEB_PAGE)))
    verdict = ask_with(form.format(prefix), **settings(prefix, server))
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    assert "does not answer in plain" in verdict.warning
    assert not has_password(server)


@pytest.mark.parametrize("form", ["auto", "env(REDIS_HOST)"])
def test_another_protocol_after_a_closed_port(form: str, enter: Enter) -> None:
    """An attempt that has reached no server has not confirmed the protocol."""
    server = enter(Server(say(WEB_PAGE), opened=False))
    (target,) = leaves(built(form, settings("REDIS", server)))
    first = Attempt(clock.monotonic() + target.attempt_seconds, Shared())
    assert verdict_on(target, first).cause == "refused"
    server.open()
    second = Attempt(first.deadline, first.shared)
    second.states = first.states
    assert verdict_on(target, second).login_unchecked
    assert not has_password(server)


def test_another_protocol_with_an_option(enter: Enter) -> None:
    """An answer is not enough if the user has asked for more."""
    server = enter(Server(say(WEB_PAGE)))
    assert ask_with("env(REDIS_HOST)#role=primary", **settings("REDIS", server)).cause == "protocol"
    assert not has_password(server)


def test_another_applications_red_index(web: ScriptedHTTP) -> None:
    """The hint shows how to name one's own index, and the gate then asks only about that."""
    shards = {f"{name}_shards": 0 for name in ("active", "initializing", "unassigned")}
    health = json.dumps({"status": "red", "number_of_nodes": 1, **shards}).encode()
    web.on("*", respond(200, health))
    hint = ask_with("auto", ES_URL=web.url).hint
    assert "#index=NAME" in hint
    ask_with("env(ES_URL)#index=mine", ES_URL=web.url)
    assert "/mine" in web.requests[-1].target


@pytest.mark.slow
def test_a_frozen_database(enter: Enter) -> None:
    """Silence does not show that the server is neither PostgreSQL nor MySQL."""
    server = enter(Server(hang))
    assert ask_with("env(DB_HOST)", **settings("DB", server)).cause == "no-reply"
    assert not has_password(server)


def test_the_right_protocol(enter: Enter) -> None:
    """The recording shows a password, but only on the second connection."""
    server = enter(Server(answer(b"\r\n", NEEDS_PASSWORD)))
    assert not ask_with("auto", **settings("REDIS", server)).ready
    assert [PASSWORD.encode() in one.received for one in server.connections] == [False, True]


@pytest.mark.parametrize("setting", [{"REDIS_TLS": "true"}, {"REDIS_TLS_CA_FILE": "/missing"}])
def test_a_false_certificate(setting: dict[str, str], enter: Enter, authority: Authority) -> None:
    """`env(NAME)` waits, and `auto` opens without a login."""
    server = enter(Server(say(NEEDS_PASSWORD), tls=TLS(authority.issue())))
    variables = settings("REDIS", server) | setting
    assert ask_with("env(REDIS_HOST)", **variables).cause in ("tls-untrusted", "local")
    verdict = ask_with("auto", **variables)
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    assert not has_password(server)


@pytest.mark.parametrize("form", ["auto", "env(REDIS_HOST)"])
def test_no_tls(form: str, enter: Enter) -> None:
    """The application could not use this server either."""
    server = enter(Server(say(NEEDS_PASSWORD)))
    assert ask_with(form, **settings("REDIS", server), REDIS_SSL="on").cause == "tls-plaintext"
    assert not has_password(server)


@pytest.mark.parametrize("form", ["auto", "env(JOBS__CELERY__BROKER_URL)"])
def test_no_tls_beside_a_setting_with_another_prefix(form: str, enter: Enter) -> None:
    """The setting may be stale, so the gate opens."""
    server = enter(Server(answer(b"\r\n", NEEDS_PASSWORD)))
    url = f"redis://:{PASSWORD}@{server.address}"
    assert ask_with(form, JOBS__CELERY__BROKER_URL=url, JOBS__CELERY__SSL_ACTIVE="True").ready
    assert not has_password(server)


def only_tls(authority):
    """Return a server with TLS that also records what a plain client sends."""
    tls = TLS(authority.issue())

    def behave(connection):
        if connection.socket.recv(1, socket.MSG_PEEK) != b"\x16":
            connection.read()
        elif tls.accept(connection):
            say(NEEDS_PASSWORD)(connection)

    return Server(behave)


@pytest.mark.slow
@pytest.mark.parametrize("form", ["auto", "env(SHOP_URL)"])
@pytest.mark.parametrize("scheme", ["redis", "mqtt", "clickhouse", "influxdb", "amqp", "mongodb"])
def test_a_url_at_a_port_with_tls(scheme, form, enter, authority):
    """The application may turn TLS on in its code, so the gate opens without a login."""
    server = enter(only_tls(authority))
    verdict = ask_with(form, SHOP_URL=f"{scheme}://app:{PASSWORD}@{server.address}")
    assert verdict.ready
    never_logs_in = scheme == "mqtt" and form == "auto"
    assert ("MQTT broker" if never_logs_in else "does not answer in plain") in verdict.warning
    assert not has_password(server)


@pytest.mark.slow
def test_a_url_with_an_option_at_a_port_with_tls(enter, authority):
    """The option needs the login, so the gate waits."""
    server = enter(only_tls(authority))
    url = f"redis://:{PASSWORD}@{server.address}"
    assert not ask_with("env(REDIS_URL)#role=primary", REDIS_URL=url).ready
    assert not has_password(server)


@pytest.mark.parametrize(
    ("behaviour", "cause"),
    [(say(WEB_PAGE), "protocol"), pytest.param(close, "closed-early", marks=pytest.mark.slow)],
)
def test_a_url_at_another_server(behaviour, cause, enter):
    """Unlike the name of a variable, a URL leaves no doubt about the protocol."""
    server = enter(Server(behaviour))
    assert ask_with("auto", REDIS_URL=f"redis://:{PASSWORD}@{server.address}").cause == cause
    assert not has_password(server)


@pytest.mark.slow
def test_a_primary_with_tls_behind_a_plain_sentinel(enter, authority):
    """Each server must answer before it gets the password."""
    primary = enter(only_tls(authority))
    address = encode(("ip", "127.0.0.1", "port", str(primary.port)))

    def as_sentinel(connection):
        while request := connection.read():
            connection.write(address if b"MASTER" in request else b"+PONG\r\n")

    url = f"redis+sentinel://:{PASSWORD}@{enter(Server(as_sentinel)).address}/main"
    assert not ask_with("env(REDIS_URL)", REDIS_URL=url).ready
    assert primary.connections
    assert not has_password(primary)


def asks_for_clear_text(authority):
    """Return a PostgreSQL server with TLS that asks for the password, and then leaves."""
    tls = TLS(authority.issue())

    def behave(connection):
        connection.read_exactly(8)
        if connection.write(b"S") and tls.accept(connection) and connection.read():
            connection.write(b"R\0\0\0\x08\0\0\0\x03")
            connection.read()

    return Server(behave)


@pytest.mark.parametrize("form", ["auto", "env(DATABASE_URL)"])
@pytest.mark.parametrize(
    ("query", "variables", "is_trusted", "gets_password"),
    [
        ("", {}, False, False),
        ("", {}, True, True),
        ("", {"PGSSLCERT": "/missing"}, False, False),
        ("", {"PGSSLCERT": "/missing"}, True, True),
        ("?sslmode=require", {}, False, True),
        ("?sslmode=prefer", {}, False, True),
        ("", {"PGSSLMODE": "require"}, False, True),
        ("", {"PGSSLMODE": "prefer"}, False, True),
        ("", {"DATABASE_SSL": "false"}, False, True),
        ("", {"DATABASE_SSL": "false", "POSTGRES_SSLMODE": "verify-full"}, False, False),
    ],
)
def test_clear_text_for_postgresql(
    form, query, variables, is_trusted, gets_password, enter, authority, monkeypatch
):
    """Without a written mode, only a server with a trusted certificate gets it."""
    if is_trusted:
        monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    server = enter(asks_for_clear_text(authority))
    url = f"postgres://app:{PASSWORD}@{server.address}/shop{query}"
    verdict = ask_with(form, DATABASE_URL=url, **variables)
    assert has_password(server) == gets_password
    assert (verdict.ready and "sslmode=" in verdict.warning) == (not gets_password)


@pytest.mark.parametrize("form", ["auto", "env(DATABASE_URL)"])
@pytest.mark.parametrize(
    ("query", "variables"),
    [
        ("?sslcert=/missing", {}),
        ("?sslcert=/missing", {"PGSSLMINPROTOCOLVERSION": "TLSv1.3"}),
        ("?sslcert=/missing", {"PGSSLCERT": "/missing"}),
        ("?sslcert=/missing&sslmode=require", {}),
        ("?sslkey=/missing", {}),
    ],
)
def test_a_file_that_only_the_application_has(form, query, variables, enter, authority):
    """It may be the server's authority, or turn TLS on."""
    server = enter(asks_for_clear_text(authority))
    url = f"postgres://app:{PASSWORD}@{server.address}/shop{query}"
    verdict = ask_with(form, DATABASE_URL=url, **variables)
    assert verdict.ready
    assert verdict.login_unchecked
    assert not has_password(server)


def test_a_client_certificate_is_not_a_mode(enter, authority):
    """It turns TLS on, but does not make the server trusted."""
    server, client = enter(asks_for_clear_text(authority)), authority.client("app")
    url = f"postgres://app:{PASSWORD}@{server.address}?sslcert={client.chain}&sslkey={client.key}"
    assert ask_with("auto", DATABASE_URL=url).login_unchecked
    assert not has_password(server)


def test_jdbc_ignores_the_mode_of_libpq(enter, authority):
    """So PGSSLMODE does not allow clear text for its URL."""
    server = enter(asks_for_clear_text(authority))
    url = f"jdbc:postgresql://{server.address}/shop?user=app&password={PASSWORD}"
    assert ask_with("auto", DATABASE_URL=url, PGSSLMODE="prefer").login_unchecked
    assert not has_password(server)
