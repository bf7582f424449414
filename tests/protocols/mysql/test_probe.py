"""Tests of the MySQL probe with scripted servers, for replies that no real server sends on demand.

The folder `real` has the tests with real servers.
"""

import contextlib
import threading
from binascii import b2a_base64
from collections.abc import Callable
from types import SimpleNamespace

import pymysql._auth
import pymysql.connections
import pytest
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from hypothesis import given
from hypothesis import strategies as st

from harness.attempts import Ask, ask_with
from harness.process import Gate
from harness.sockets import Connection, Server, close, say
from service_precheck import check
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.protocols.mysql import rsa as mysql_rsa
from service_precheck.protocols.mysql import state as mysql_state
from service_precheck.protocols.mysql.client import Fields, Greeting, ServerError
from service_precheck.protocols.mysql.errors import explain, refuses_login
from service_precheck.protocols.mysql.login import Login
from service_precheck.reading import parse
from tests.protocols.mysql.scripted import NONCE, error, greeting, packet

KEY = rsa.generate_private_key(65537, 2048)
PEM = KEY.public_key().public_bytes(
    serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
)
OAEP = padding.OAEP(padding.MGF1(hashes.SHA1()), hashes.SHA1(), None)
PASSWORD = "not-for-you"


OK = b"\0\0\0\2\0\0\0"


def converse(*replies: bytes) -> Callable[[Connection], None]:
    """Return the behaviour of a server that sends these replies.

    It sends the first one at once, and each further one after the client has sent something. After
    the last one, it closes the connection.
    """

    def behave(connection: Connection) -> None:
        for reply in replies:
            if not connection.write(reply):
                return
            connection.read()

    return behave


def target(server: Server, user: str = f"app:{PASSWORD}@", options: str = "") -> str:
    return f"mysql://{user}{server.address}{options}"


# The login.


@given(st.binary(max_size=40), st.binary(min_size=20, max_size=20))
def test_proofs_are_those_of_the_driver(password: bytes, nonce: bytes) -> None:
    """For both login methods, the probe sends the same proof of the password as PyMySQL."""
    drivers = {
        "mysql_native_password": pymysql._auth.scramble_native_password,
        "caching_sha2_password": pymysql._auth.scramble_caching_sha2,
    }
    for plugin, driver in drivers.items():
        login = Login.__new__(Login)
        login._password, login._nonce, login._plugin = password, nonce, plugin
        assert login._proof() == driver(password, nonce)


@given(st.binary(max_size=214))
def test_rsa(message: bytes) -> None:
    """The `cryptography` library can decrypt a message that the probe has encrypted with RSA."""
    assert KEY.decrypt(mysql_rsa.encrypt(message, b"\x01" + PEM), OAEP) == message


@pytest.mark.slow
def test_rsa_with_a_longer_key() -> None:
    """A longer RSA key can encrypt a longer message.

    A message that is too long for the key is an error.
    """
    key = rsa.generate_private_key(3, 3072)
    pem = key.public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    assert key.decrypt(mysql_rsa.encrypt(b"x" * 342, pem), OAEP) == b"x" * 342
    with pytest.raises(ValueError, match="it can encrypt at most 341 bytes"):
        mysql_rsa.encrypt(b"x" * 343, pem)


@pytest.mark.parametrize(
    "pem",
    [
        b"",
        b"-----BEGIN PUBLIC KEY-----",
        b"-----BEGIN PUBLIC KEY-----\n****\n-----END PUBLIC KEY-----",
        b"-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----",
        PEM.replace(b"BEGIN PUBLIC", b"BEGIN PRIVATE"),
    ],
)
def test_not_a_public_key(pem: bytes) -> None:
    """If the server sends something other than a public key, the error message explains that."""
    with pytest.raises(ValueError, match="it is not a public key"):
        mysql_rsa.encrypt(b"x", pem)


@given(st.integers(0, 293), st.binary(max_size=6))
def test_damaged_keys(at: int, inserted: bytes) -> None:
    """A damaged key leads to an error, unless the result is still a valid key."""
    der = KEY.public_key().public_bytes(
        serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    changed = b2a_base64(der[:at] + inserted + der[at + len(inserted) :])
    pem = b"-----BEGIN PUBLIC KEY-----\n" + changed + b"-----END PUBLIC KEY-----"
    try:
        encrypted = mysql_rsa.encrypt(b"x", pem)
    except ValueError:
        return
    assert len(encrypted) >= 128


@pytest.mark.parametrize(
    ("plugin", "more"),
    [
        (b"mysql_clear_password", b""),
        (b"sha256_password", b"\x01no key"),
        (b"caching_sha2_password", b"\x01\x04"),
        (b"caching_sha2_password", b"\x01no key"),
        (b"caching_sha2_password", b"\x01" + PEM),
        (b"client_ed25519", b""),
        (b"dialog", b""),
        (b"mysql_old_password", b""),
    ],
)
def test_the_password_is_never_sent_as_it_is(ask: Ask, plugin: bytes, more: bytes) -> None:
    """Without TLS, the probe never sends the password in clear text, whatever the server
    requests."""
    replies = [greeting(), packet(2, b"\xfe" + plugin + b"\0" + NONCE + b"\0")]
    replies += [packet(4, more)] if more else []
    replies.append(error(6, 1045, b"Access denied", b"#28000"))
    with Server(converse(*replies)) as server:
        for options in ("", "#tls=off"):
            verdict = ask(target(server, options=options))
            assert verdict.login_unchecked or not verdict.ready
        received = b"".join(bytes(client.received) for client in server.connections)
    assert PASSWORD.encode() not in received


def offers_its_key(plugin: bytes) -> Callable[[Connection], None]:
    """Return the behaviour of a server that requests the password, encrypted with its key."""
    replies = [greeting(), packet(2, b"\xfe" + plugin + b"\0" + NONCE + b"\0")]
    replies += [packet(4, b"\x01\x04")] if plugin == b"caching_sha2_password" else []
    return converse(*replies, packet(6, b"\x01" + PEM), error(8, 1045, b"no", b"#28000"))


def decrypted(received: bytes) -> list[bytes]:
    """Return the passwords that the server can decrypt from the packets that a client has sent."""
    found = []
    while received:
        size = int.from_bytes(received[:3], "little")
        payload, received = received[4 : 4 + size], received[4 + size :]
        if size == 256:
            masked = KEY.decrypt(payload, OAEP)
            found.append(bytes(a ^ b for a, b in zip(masked, NONCE * 9, strict=False)))
    return found


@pytest.mark.parametrize("options", ["", "#tls=off"])
@pytest.mark.parametrize("plugin", [b"caching_sha2_password", b"sha256_password"])
def test_the_servers_key(ask: Ask, plugin: bytes, options: str) -> None:
    """Without TLS, the probe encrypts the password with the server's key."""
    with Server(offers_its_key(plugin)) as server:
        assert ask(target(server, options=options)).cause == "auth-refused"
    assert decrypted(bytes(server.connections[0].received)) == [PASSWORD.encode() + b"\0"]


def test_the_oldest_login(ask: Ask) -> None:
    """If a server requests another login method but does not name it, it means the method from
    before MySQL 4.1."""
    replies = greeting(), packet(2, b"\xfe"), error(4, 1045, b"Access denied", b"#28000")
    with Server(converse(*replies)) as server:
        verdict = ask(target(server))
    assert verdict.login_unchecked
    assert "requires the login method mysql_old_password, which is not supported" in verdict.seen


def test_without_a_user_any_method_will_do(ask: Ask) -> None:
    """If a target has no user, it is ready even if the server requires a login method that the
    probe does not support."""
    switch = packet(2, b"\xfeauth_gssapi_client\0")
    with Server(converse(greeting(), switch, error(4, 1045, b"no", b"#28000"))) as server:
        verdict = ask(target(server, ""))
    assert verdict.ready
    assert "handles logins (MySQL 8.0.44; no credentials given)" in verdict.seen


def test_without_a_user_the_method_may_be_turned_off(ask: Ask) -> None:
    """MySQL 8.4 refuses a third of all unknown users with error 1524.

    This proves that it handles logins.
    """
    refusal = error(2, 1524, b"Plugin 'mysql_native_password' is not loaded", b"#HY000")
    with Server(converse(greeting(), refusal)) as server:
        assert ask(target(server, "")).ready
        assert ask(target(server)).cause == "auth-refused"


def test_a_proxy_without_a_server(ask: Ask) -> None:
    """ProxySQL itself accepts logins, and any name of a database.

    So the probe also sends a query, which ProxySQL cannot answer without a server.
    """
    timeout = b"Max connect timeout reached while reaching hostgroup 0 after 10000ms"
    replies = greeting(), packet(2, OK), packet(1, OK), error(1, 9001, timeout, b"#HY000")
    with Server(converse(*replies)) as server:
        verdict = ask(target(server, options="/orders"))
    assert verdict.cause == "not-ready"
    assert "Max connect timeout" in verdict.seen


def test_a_refusal_by_a_proxy(ask: Ask) -> None:
    """Without a login, a refusal by the server proves that it handles logins.

    A refusal by ProxySQL proves nothing about the server behind it.
    """
    refusal = (
        b"ProxySQL Error: Access denied for user 'service-precheck'@'10.0.0.9' (using password: NO)"
    )
    with Server(converse(greeting(), error(2, 1045, refusal, b"#28000"))) as server:
        verdict = ask(target(server, ""))
    assert verdict.ready
    assert "the server behind it was not checked" in verdict.seen


@pytest.mark.parametrize(("code", "cause"), [(4150, "auth-refused"), (1040, "overloaded")])
def test_an_error_after_an_unsupported_method(ask: Ask, code: int, cause: str) -> None:
    """A blocked account or a full server stops the application, too."""
    replies = greeting(), packet(2, b"\xfeclient_ed25519\0"), error(4, code, b"no")
    with Server(converse(*replies)) as server:
        assert ask(target(server)).cause == cause


@pytest.mark.parametrize(
    ("code", "text", "is_ready"),
    [
        (1148, b"this query is not allowed", True),
        (1045, b"Statement was blocked by Firewall", True),
        (1045, b"Access denied for user 'app'@'proxy' (using password: YES)", False),
        (9001, b"Max connect timeout reached", False),
    ],
)
def test_a_forbidden_test_query(ask: Ask, code: int, text: bytes, is_ready: bool) -> None:
    """A firewall may block SELECT 1. That is no reason to wait, unless an option needs a query."""
    with Server(converse(greeting(), packet(2, OK), error(1, code, text))) as server:
        assert ask(target(server)).ready == is_ready
        assert not ask(target(server, options="#role=primary")).ready


@pytest.mark.parametrize("plugin", ["x" * 500, "\x1b[31m"])
def test_strange_names_of_methods(ask: Ask, plugin: str) -> None:
    """The server chooses the name of a login method, so the name may be long or contain control
    characters.

    The verdict shortens and escapes it.
    """
    replies = greeting(), packet(2, b"\xfe" + plugin.encode() + b"\0"), error(4, 1045, b"no")
    with Server(converse(*replies)) as server:
        verdict = ask(target(server, options="#on-auth-refused=fail"))
    assert verdict.cause == "unsupported"
    assert verdict.seen.isprintable()
    assert len(verdict.seen) < 200


def test_an_endless_login(ask: Ask) -> None:
    """If a server never ends the login, but sends one request after another, the probe gives up."""
    switch = packet(2, b"\xfemysql_native_password\0" + NONCE + b"\0")
    with Server(converse(greeting(), *[switch] * 20)) as server:
        verdict = ask(target(server))
    assert verdict.cause == "protocol"
    assert "did not finish the login within 8 messages" in verdict.seen


def test_unexpected_data_in_the_login(ask: Ask) -> None:
    """If the server sends data that does not belong to the login method, the cause is
    `protocol`."""
    with Server(converse(greeting(), packet(2, b"\x01\x03"))) as server:
        verdict = ask(target(server))
    assert verdict.cause == "protocol"


def test_without_plugins(ask: Ask) -> None:
    """If a server does not name its login method, the probe uses `mysql_native_password`."""
    with Server(converse(greeting(b"", capabilities=0x8200), packet(2, OK))) as server:
        verdict = ask(target(server))
        received = bytes(server.connections[0].received)
    assert verdict.cause == "closed-early"
    proof = pymysql._auth.scramble_native_password(PASSWORD.encode(), NONCE)
    assert b"app\0\x14" + proof in received


# The greeting.


@pytest.mark.parametrize(
    ("first", "cause"),
    [
        (greeting(protocol=9), "protocol"),
        (greeting(capabilities=0x8000), "unsupported"),
        (greeting(capabilities=0x200), "unsupported"),
        (greeting()[:30], "closed-early"),
        (packet(0, b"\x0a"), "protocol"),
        (packet(0, b"\x0a8.0\0" + bytes(8)), "protocol"),
        (packet(0, b""), "protocol"),
        (b"\xff\xff\xff\0", "protocol"),
        (packet(0, b"\xff"), "protocol"),
        (error(0, 1040, b"Too many connections"), "overloaded"),
        (error(0, 1040, b"Too many connections", b"#08004"), "overloaded"),
        (error(0, 1129, b"Host 'x' is blocked"), "forbidden"),
        (error(0, 1130, b"Host 'x' is not allowed to connect"), "forbidden"),
        (error(0, 1053, b"Server shutdown in progress"), "not-ready"),
        (error(0, 9999, b"Something \xff\x1b[31m else"), "not-ready"),
    ],
)
def test_greetings(ask: Ask, first: bytes, cause: str) -> None:
    """If the server's greeting is invalid, or is an error, the verdict has the right cause.

    This is true for targets with and without a user.
    """
    with Server(say(first, close)) as server:
        for user in ("app@", ""):
            verdict = ask(target(server, user))
            assert verdict.cause == cause, verdict
            assert verdict.seen.isprintable()


@pytest.mark.parametrize(
    ("version", "product"),
    [
        ("8.0.44", "MySQL 8.0.44"),
        ("9.7.4-2", "MySQL 9.7.4"),
        ("10.11.19-MariaDB-0+deb12u1", "MariaDB 10.11.19"),
        ("5.5.5-10.6.1-MariaDB-log", "MariaDB 10.6.1"),
        ("8.0.mysql_aurora.3.04.0", "MySQL 8.0.mysql_aurora.3.04.0"),
        ("", "MySQL "),
    ],
)
def test_products(version: str, product: str) -> None:
    """The verdict shows the server's version without the suffix that a packager added.

    It also omits the prefix that MariaDB adds for old replicas.
    """
    assert Greeting(version, 0, b"", "").product == product


# Fields and results.


@given(st.integers(0, 2**64 - 1), st.binary(max_size=300))
def test_lengths(number: int, after: bytes) -> None:
    """The probe decodes a length that PyMySQL has encoded."""
    text = pymysql.connections._lenenc_int(number)
    fields = Fields(text + after)
    assert fields.length() == number
    assert fields.take(fields.left) == after


@given(st.binary(max_size=40))
def test_garbage_in_fields(payload: bytes) -> None:
    """If a function reads a field from random bytes, it returns a value or raises ValueError."""
    for read in ("length", "value"):
        with contextlib.suppress(ValueError):
            getattr(Fields(payload), read)()


@pytest.mark.parametrize(
    ("reply", "seen"),
    [
        (packet(1, b"\xfb/etc/passwd"), "without columns"),
        (packet(1, b"\xfc\xff\xff"), "too many"),
        (packet(1, b"\xfc"), "ends in the middle of a field"),
        (packet(1, b"\xfe"), "ends in the middle of a field"),
        (packet(1, b"\x01") + packet(2, b"\x03de"), "ends in the middle of a field"),
    ],
)
def test_invalid_results(ask: Ask, reply: bytes, seen: str) -> None:
    """An invalid result has the cause `protocol`.

    If the server requests a local file, the probe does not send it.
    """
    with Server(converse(greeting(), packet(2, OK), reply)) as server:
        verdict = ask(target(server, options="#role=primary"))
        received = bytes(server.connections[0].received)
    assert verdict.cause == "protocol"
    assert seen in verdict.seen
    assert b"root:" not in received


def result(number: int, columns: tuple[bytes, ...], *rows: bytes) -> bytes:
    """Return the packets of a query's result. The first packet has the sequence number `number`."""
    named = [b"\x03def\0\0\0" + bytes((len(name),)) + name for name in columns]
    end = b"\xfe\0\0\2\0"
    payloads = (bytes((len(columns),)), *named, end, *rows, end)
    return b"".join(packet(at, payload) for at, payload in enumerate(payloads, number))


WRITES = (
    b"super_read_only",
    b"read_only",
    b"innodb_read_only",
    b"transaction_read_only",
    b"innodb_force_recovery",
)


def shown(values: dict[bytes, bytes | None]) -> bytes:
    """Return the result of SHOW VARIABLES."""
    rows = (
        b"".join(b"\xfb" if cell is None else bytes((len(cell),)) + cell for cell in pair)
        for pair in values.items()
    )
    return result(1, (b"Variable_name", b"Value"), *rows)


@pytest.mark.parametrize(
    ("changed", "cause"),
    [
        ({}, None),
        ({b"read_only": b"OFF"}, None),
        ({b"read_only": b"ON"}, "read-only"),
        ({b"innodb_read_only": b""}, "read-only"),
        ({b"transaction_read_only": b"1"}, "read-only"),
        ({b"innodb_force_recovery": b"1"}, "read-only"),
        ({b"read_only": None}, "protocol"),
        ({b"wsrep_on": b"ON", b"wsrep_provider": b"none"}, None),
        ({b"wsrep_on": b"OFF", b"wsrep_provider": b"/galera.so"}, None),
    ],
)
def test_takes_writes(ask: Ask, changed: dict[bytes, bytes | None], cause: str | None) -> None:
    """With `role=primary`, a server is ready only if it reports that all of its read-only modes are
    off.

    Unless the server uses Galera, this takes one statement.
    """
    reply = shown({**dict.fromkeys(WRITES, b"0"), **changed})
    with Server(converse(greeting(), packet(2, OK), reply)) as server:
        verdict = ask(target(server, options="#role=primary"))
    assert verdict.cause == cause
    if cause == "protocol":
        assert verdict.seen.endswith("does not report whether it is read-only")


def tidb(variables: dict[bytes, bytes], privileges: bytes) -> Callable[[Connection], None]:
    """Return the behaviour of TiDB, which accepts READ WRITE even while it is read-only."""
    grant = b"GRANT %b ON *.* TO 'app'@'%%'" % privileges

    def behave(connection: Connection) -> None:
        connection.write(greeting(version=b"8.0.11-TiDB-v8.5.0"))
        connection.read()
        connection.write(packet(2, OK))
        while request := connection.read():
            reply = packet(1, OK)
            if b"VARIABLES" in request:
                reply = shown({k: v for k, v in variables.items() if b"'%b'" % k in request})
            elif b"SHOW GRANTS" in request:
                reply = result(1, (b"Grants for User",), bytes((len(grant),)) + grant)
            elif b"SELECT 1" in request:
                reply = result(1, (b"1",), b"\x011")
            connection.write(reply)

    return behave


SUPER, RESTRICTED = b"tidb_super_read_only", b"tidb_restricted_read_only"
# TiDB ignores these variables, and hides them if `tidb_enable_noop_variables` is off.
IGNORED = dict.fromkeys(WRITES, b"0")
WRITER = b"BACKUP_ADMIN,RESTRICTED_REPLICA_WRITER_ADMIN"


@pytest.mark.parametrize(
    ("variables", "privileges", "primary", "auto"),
    [
        (IGNORED | {SUPER: b"OFF", RESTRICTED: b"OFF"}, b"USAGE", None, None),
        (IGNORED | {SUPER: b"OFF", b"super_read_only": b"ON"}, b"USAGE", None, None),
        ({SUPER: b"OFF"}, b"USAGE", None, None),
        (IGNORED | {SUPER: b"ON"}, b"ALL PRIVILEGES", "read-only", "read-only"),
        (IGNORED | {RESTRICTED: b"ON"}, b"USAGE", "read-only", "read-only"),
        (IGNORED | {SUPER: b"ON", RESTRICTED: b"ON"}, WRITER, "read-only", None),
    ],
)
def test_read_only_tidb(
    ask: Ask,
    variables: dict[bytes, bytes],
    privileges: bytes,
    primary: str | None,
    auto: str | None,
) -> None:
    """Only its own variables make TiDB read-only. `auto` accepts a user that is exempt."""
    with Server(tidb(variables, privileges)) as server:
        assert ask(target(server)).ready
        assert ask(target(server, options="#role=primary")).cause == primary
        url = f"mysql://app:{PASSWORD}@{server.address}/shop"
        assert ask_with("auto", DATABASE_URL=url).cause == auto


def test_mariadb_without_innodb(ask: Ask) -> None:
    """A MariaDB without InnoDB lacks the variables of InnoDB, but still takes writes."""
    first = greeting(version=b"5.5.5-10.11.19-MariaDB")
    reply = shown({b"read_only": b"OFF", b"tx_read_only": b"OFF"})
    with Server(converse(first, packet(2, OK), reply)) as server:
        assert ask(target(server, options="#role=primary")).ready


def test_an_error_of_the_storage_engine(ask: Ask) -> None:
    """The verdict shows this message, because it contains no value from a row."""
    message = b'Got error 194 "Tablespace is missing for a table" from storage engine InnoDB'
    replies = packet(2, OK), packet(1, OK), error(1, 1030, message, b"#HY000")
    with Server(converse(greeting(), *replies)) as server:
        verdict = ask(target(server, options="#table=shop.users"))
    assert verdict.cause == "not-ready"
    assert "Tablespace is missing" in verdict.seen


@pytest.mark.parametrize(
    ("code", "cause"), [(1205, "not-ready"), (1969, "no-reply"), (3024, "no-reply")]
)
def test_a_locked_table(ask: Ask, code: int, cause: str) -> None:
    """The hint names the lock, whichever of the session's timeouts ends the wait for it."""
    replies = packet(2, OK), packet(1, OK), error(1, code, b"timeout exceeded", b"#HY000")
    with Server(converse(greeting(), *replies)) as server:
        verdict = ask(target(server, options="#table=shop.users"))
    assert verdict.cause == cause
    assert "locked the table" in verdict.hint


def test_missing_variables(ask: Ask) -> None:
    """With `role=primary`, a server is not ready if it does not report whether its read-only modes
    are on."""
    for reply in (packet(1, OK), shown({}), result(1, (b"other",), b"\x010")):
        with Server(converse(greeting(), packet(2, OK), reply)) as server:
            verdict = ask(target(server, options="#role=primary"))
        assert verdict.cause == "protocol"
        assert "does not report whether it is read-only" in verdict.seen


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (result(1, (b"1",), b"\x011"), None),
        (result(1, (b"1",), b"\x012"), "protocol"),
        (result(1, (b"1",), b"\xfb"), "protocol"),
        (result(1, (b"1",)), "protocol"),
        (result(1, (b"1", b"2"), b"\x011\x011"), "protocol"),
        (packet(1, OK), "protocol"),
    ],
)
def test_select_one(ask: Ask, reply: bytes, cause: str | None) -> None:
    """Without options, the probe executes `SELECT 1`.

    The server must return exactly one row with the value 1.
    """
    with Server(converse(greeting(), packet(2, OK), reply)) as server:
        assert ask(target(server)).cause == cause


# Errors.


@pytest.mark.slow
@given(st.integers(0, 65_535), st.text(max_size=5), st.text(max_size=400), st.booleans())
def test_any_error(code: int, state: str, message: str, of_query: bool) -> None:
    """Every error leads to a valid cause, and the verdict contains the server's code.

    If the error is about the user's query, the cause is never `protocol`.
    """
    returned = ServerError("10.0.0.9:3306", code, state, message)
    verdict = explain(returned, of_query=of_query).verdict
    assert verdict.cause in tuple(Cause)
    assert verdict.cause != "protocol" or not (code or of_query)
    assert f"10.0.0.9:3306 returned error {code}: " in verdict.seen
    assert verdict.final == (verdict.cause == "failed")
    if refuses_login(returned) and not of_query:
        assert verdict.cause in ("auth-refused", "unsupported", "forbidden")


@pytest.mark.parametrize(
    ("code", "state", "cause"),
    [
        (1055, "42000", "failed"),
        (1066, "42000", "failed"),
        (1247, "42S22", "failed"),
        (1222, "21000", "failed"),
        (1242, "21000", "not-ready"),
        (1630, "42000", "missing-object"),
        (4091, "42S02", "missing-object"),
        (1213, "40001", "not-ready"),
        (1690, "22003", "not-ready"),
        (9001, "HY000", "not-ready"),
        (9001, "", "not-ready"),
    ],
)
def test_errors_of_a_query(code: int, state: str, cause: str) -> None:
    """If a query is invalid, the cause is `failed`, because waiting cannot fix it.

    After other errors, the gate keeps waiting.
    """
    assert explain(ServerError("db:1", code, state, "No."), of_query=True).verdict.cause == cause


@pytest.mark.parametrize("code", [3955, 4150])
def test_a_blocked_account(code: int) -> None:
    """After too many wrong passwords, a server refuses the login with an error that has a general
    SQLSTATE."""
    assert explain(ServerError("db:1", code, "HY000", "Blocked.")).verdict.cause == "auth-refused"


def test_an_unknown_refusal_of_a_login() -> None:
    """If the probe does not know the code of an error, the SQLSTATE shows whether the server has
    refused the login."""
    refusal = ServerError("db:1", 4999, "28000", "No.")
    assert explain(refusal).verdict.cause == "auth-refused"
    assert refuses_login(refusal)
    assert not refuses_login(ServerError("db:1", 4999, "HY000", "No."))


# A server counts the connections that end before a login. If there are too many, it blocks the
# client's address.


@pytest.mark.slow
def test_attempts_wait_for_the_greeting_on_one_connection(gate: Callable[..., Gate]) -> None:
    """If a server accepts a connection but does not send its greeting, the next attempt waits on
    the same connection."""
    may_greet = threading.Event()

    def behave(connection: Connection) -> None:
        may_greet.wait(30)
        converse(greeting(), error(2, 1045, b"Access denied", b"#28000"))(connection)

    with Server(behave) as server:
        waiting = gate("--output", "json", "-v", f"mysql://{server.address}#attempt-timeout=1s")
        waiting.wait_output('"attempts":4')
        assert len(server.connections) == 1
        may_greet.set()
        assert waiting.wait().status == 0
        assert len(server.connections) == 1


@pytest.mark.slow
def test_a_server_may_close_the_kept_connection(gate: Callable[..., Gate]) -> None:
    """If an attempt gets no greeting, the probe keeps the connection for the next attempt.

    If the server closes it, the next attempt opens a new one.
    """
    started = threading.Event()

    def behave(connection: Connection) -> None:
        if started.wait(30) and len(server.connections) > 1:
            converse(greeting(), error(2, 1045, b"Access denied", b"#28000"))(connection)

    with Server(behave) as server:
        waiting = gate(f"mysql://{server.address}#attempt-timeout=2s")
        waiting.wait_output("[no-reply]")
        started.set()
        assert waiting.wait().status == 0
        assert len(server.connections) == 2


@pytest.mark.slow
def test_delayed_logins_do_not_pile_up(gate: Callable[..., Gate]) -> None:
    """A login that connection control delays takes one of the server's connections.

    So the gate logs in again only after the late reply. The hint names connection control.
    """
    may_reply = threading.Event()

    def behave(connection: Connection) -> None:
        converse(greeting())(connection)
        may_reply.wait(30)
        converse(packet(2, OK), result(1, (b"1",), b"\x011"))(connection)

    with Server(behave) as server:
        waiting = gate("--output", "json", "-v", target(server, options="#attempt-timeout=200ms"))
        waiting.wait_output("connection control")
        waiting.wait_output('"attempts":3')
        assert len(server.connections) == 1
        may_reply.set()
        assert waiting.wait().status == 0


@pytest.mark.slow
def test_a_delayed_name_is_replaced(ask: Ask) -> None:
    """Connection control delays the logins of a name for ever, so a probe without a user changes
    its name.

    The server remembers each name, so the probe changes it more and more rarely.
    """
    refused: list[bytes] = []

    def behave(connection: Connection) -> None:
        connection.write(greeting())
        name = connection.read()[36:].partition(b"\0")[0]
        if name not in refused:
            refused.append(name)
            connection.write(error(2, 1045, b"Access denied", b"#28000"))
        connection.read()

    with Server(behave) as server:
        causes = [ask(target(server, ""), timeout=0.5).cause for _ in range(8)]
    assert causes == [None, "no-reply", None, "no-reply", None, "no-reply", "no-reply", None]
    assert refused[0] == b"service-precheck"
    assert all(name.startswith(refused[0]) and len(name) <= 32 for name in refused)


@pytest.mark.slow
def test_unfinished_logins_are_retried_with_growing_delays(ask: Ask) -> None:
    """The server counts each unfinished login, so the gate retries with growing delays."""
    with Server(say(greeting())) as server:
        target = f"mysql://app:{PASSWORD}@{server.address}#tls=off"
        # On a busy machine, the greeting may take a while.
        verdicts = [ask(target, timeout=0.5) for _ in range(8)]
    assert {verdict.cause for verdict in verdicts} == {"no-reply"}
    assert [verdict.retry_after for verdict in verdicts] == [1, 2, 4, 8, 16, 32, 60, 60]


@pytest.mark.parametrize("user", ["", f"app:{PASSWORD}@"])
def test_missing_tls_is_retried_with_growing_delays(ask: Ask, user: str) -> None:
    """If the server lacks TLS, each attempt leaves a refused login in its log, so the gate retries
    with growing delays."""
    refused = error(2, 1045, b"Access denied", b"#28000")
    with Server(converse(greeting(), refused)) as server:
        required = target(server, user, "#tls=require")
        verdicts = [ask(required) for _ in range(7)]
        without_tls = ask(target(server))
        verdicts.append(ask(required))
    assert {verdict.cause for verdict in verdicts} == {"tls-plaintext"}
    assert without_tls.cause == "auth-refused"
    assert [verdict.retry_after for verdict in verdicts] == [1, 2, 4, 8, 16, 30, 30, 1]


@pytest.mark.parametrize("text", ["mysql://db#alpn=h2", "mysql://db/?ssl-mode=REQUIERD"])
def test_settings_that_mysql_does_not_have(text: str) -> None:
    """A MySQL target must not contain the option `alpn` or an unknown TLS mode."""
    with pytest.raises(UsageError):
        parse(text)


def test_a_repeated_tls_mode() -> None:
    """A URI must not contain two TLS modes, because the drivers do not agree on which one
    counts."""
    with pytest.raises(UsageError, match="appears twice"):
        parse("mysql://db/?ssl-mode=REQUIRED&ssl-mode=DISABLED")


VALUES = "'INSERT INTO orders VALUES (2,''geheim'')'"
BROKEN = (
    f"Error 'Duplicate entry '2' for key 'PRIMARY'' on query. Query: {VALUES}",
    "Could not execute Write_rows_v1 event on table shop.orders; Duplicate entry 'geheim'",
)


@pytest.mark.parametrize("message", BROKEN)
def test_errors_of_a_replica(message: str) -> None:
    """If a replica reports an error, the verdict contains the error's number.

    The verdict does not contain the SQL statement or its values.
    """
    row = {
        "Slave_IO_Running": "Yes",
        "Slave_SQL_Running": "No",
        "Master_Host": "db-0",
        "Master_Port": "3306",
        "Last_SQL_Errno": "1062",
        "Last_SQL_Error": message,
    }
    server = SimpleNamespace(
        peer="db:3306", greeting=SimpleNamespace(mariadb=True), query=lambda _: [row]
    )
    with pytest.raises(NotReady) as caught:
        mysql_state.check_replication(server, None)  # type: ignore[arg-type]
    verdict = caught.value.verdict
    assert verdict.seen.endswith("the SQL thread is stopped (error 1062)")
    assert verdict.hint.startswith("run SHOW ALL SLAVES STATUS to see the whole error")


def logins_of_app(server: Server) -> int:
    return sum(b"app\0" in connection.received for connection in server.connections)


@pytest.mark.parametrize(("options", "is_ready"), [("", True), ("#role=primary", False)])
def test_a_process_abandons_one_login(options: str, is_ready: bool) -> None:
    """The server counts each as a failed login, and may lock the account."""
    ed25519 = packet(2, b"\xfeclient_ed25519\0" + NONCE)
    with Server(converse(greeting(), ed25519, error(4, 1045, b"no", b"#28000"))) as server:
        states = [check(target(server, options=options)).states[0] for _ in range(3)]
    assert [state.ready for state in states] == [is_ready] * 3
    assert logins_of_app(server) == 1
    assert states[-1].verdict
    assert is_ready or "then restart the gate" in states[-1].verdict.hint


def test_an_abandoned_login_without_a_refusal() -> None:
    """It counts even if the server closes the connection instead."""
    with Server(converse(greeting(), packet(2, b"\xfeclient_ed25519\0" + NONCE))) as server:
        for _ in range(3):
            assert check(target(server, options="#role=primary")).states[0].cause == "unsupported"
    assert logins_of_app(server) == 1


@pytest.mark.parametrize("options", ["#no-key-retrieval", "?allowPublicKeyRetrieval=false"])
def test_a_target_that_forbids_the_servers_key(options: str) -> None:
    """Its application cannot log in either. Each attempt tries again, because that may change."""
    with Server(offers_its_key(b"caching_sha2_password")) as server:
        verdicts = [check(target(server, options=options)).states[0].verdict for _ in range(3)]
    assert logins_of_app(server) == 3
    for verdict, connection in zip(verdicts, server.connections, strict=True):
        assert verdict
        assert verdict.cause == "auth-refused"
        assert verdict.retry_after == 30
        assert not verdict.locks_no_account
        assert decrypted(bytes(connection.received)) == []


@pytest.mark.parametrize("broken", ["db-0", "db-1"])
def test_a_replica_with_two_sources(broken: str) -> None:
    """It must replicate from each of them."""
    rows = [
        {
            "Slave_IO_Running": "Connecting" if host == broken else "Yes",
            "Slave_SQL_Running": "Yes",
            "Master_Host": host,
            "Master_Port": "3306",
        }
        for host in ("db-0", "db-1")
    ]
    server = SimpleNamespace(
        peer="db:3306", greeting=SimpleNamespace(mariadb=True), query=lambda _: rows
    )
    with pytest.raises(NotReady, match=f"does not replicate from {broken}:3306"):
        mysql_state.check_replication(server, None)  # type: ignore[arg-type]


def test_a_prompt_is_not_a_login_method(ask: Ask) -> None:
    """PAM's dialog sends its prompts in further packets."""
    prompts = packet(2, b"\xfedialog\0"), packet(4, b"\x04Password: ")
    with Server(converse(greeting(), *prompts, error(6, 1045, b"no"))) as server:
        assert "the login method dialog," in ask(target(server)).seen


@pytest.mark.parametrize(
    ("version", "is_proven"),
    [
        ("11.4.2-MariaDB", True),
        ("12.0.1-MariaDB-ubu2404", True),
        ("5.5.5-10.11.19-MariaDB", False),
        ("11.4.0", False),
    ],
)
def test_which_servers_prove_their_certificate(version: str, is_proven: bool) -> None:
    """At any other server, the application fails at an untrusted certificate, so the gate waits."""
    assert Greeting(version, 0, NONCE, "").proves_certificate == is_proven
