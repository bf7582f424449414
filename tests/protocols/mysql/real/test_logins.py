"""Tests of every login method of MySQL and MariaDB, with and without TLS.

PyMySQL must get the same results.
"""

import os
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

import pymysql
import pytest

from harness.attempts import Ask
from harness.process import Gate
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL, MySQL8
from harness.tls import Authority, Certificate
from service_precheck import check, wait
from service_precheck.protocols.mysql import tls as mysql_tls
from service_precheck.protocols.mysql.client import MAX_RESULT_BYTES, Client
from service_precheck.system import extras
from tests.protocols.mysql.pam import PermissivePam

pytestmark = pytest.mark.xdist_group("mysql")

PASSWORD = "geheim-17 häßlich und lang"
IN_URL = "geheim-17%20h%C3%A4%C3%9Flich%20und%20lang"
ACCOUNTS = (
    f"CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'",
    f"CREATE USER secure@'%' IDENTIFIED BY '{PASSWORD}' REQUIRE SSL",
    f"CREATE USER shown@'%' IDENTIFIED BY '{PASSWORD}' REQUIRE X509",
)


@pytest.fixture(scope="module")
def certificate(authority: Authority) -> Certificate:
    """A certificate for the server, in files that an unprivileged server can read."""
    made = authority.issue()
    authority.folder.chmod(0o755)
    made.key.chmod(0o644)
    return made


@pytest.fixture(scope="module")
def maria(
    authority: Authority, certificate: Certificate, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[MariaDB]:
    """A MariaDB server with TLS and an account for each login method."""
    if os.geteuid() != 0:
        pytest.skip("needs root (to change the server's PAM configuration)")
    options = [
        f"--ssl-ca={authority.file}",
        f"--ssl-cert={certificate.chain}",
        f"--ssl-key={certificate.key}",
        "--plugin-load-add=auth_pam_v1",
        "--plugin-load-add=auth_ed25519",
        "--pam-use-cleartext-plugin",
        "--secure-auth=OFF",
    ]
    permit = PermissivePam(tmp_path_factory.mktemp("pam"))
    with MariaDB(*options, inside=(permit,)) as server:
        server.sql(
            *ACCOUNTS,
            "CREATE USER pam@'%' IDENTIFIED VIA pam",
            "CREATE USER old@'%' IDENTIFIED VIA mysql_old_password USING '5d2e19393cc5ef67'",
            f"CREATE USER two@'%' IDENTIFIED VIA ed25519 USING PASSWORD('{PASSWORD}') "
            f"OR mysql_native_password USING PASSWORD('{PASSWORD}')",
            "ALTER USER root@localhost IDENTIFIED VIA unix_socket",
        )
        yield server


@pytest.fixture
def mysql(_mysql: MySQL) -> MySQL:
    """A MySQL server whose cache of logins is empty."""
    _mysql.sql("FLUSH PRIVILEGES")
    return _mysql


@pytest.fixture(scope="module")
def _mysql() -> Iterator[MySQL]:
    with MySQL() as server:
        server.sql(
            *ACCOUNTS,
            f"CREATE USER sha@'%' IDENTIFIED WITH sha256_password BY '{PASSWORD}'",
            f"CREATE USER lengthy@'%' IDENTIFIED BY '{'x' * 250}'",
            "CREATE USER nothing@'%' IDENTIFIED WITH sha256_password",
        )
        yield server


def works(server: MariaDB, user: str = "app", **how: Any) -> bool:
    """Return True if PyMySQL can log in."""
    login = {"host": server.host, "port": server.port, "user": user}
    # Encode the password in UTF-8 here, because PyMySQL would encode it in Latin-1.
    login["password"] = PASSWORD.encode()
    try:
        server.connect(**(login | how)).close()
    except pymysql.MySQLError:
        return False
    return True


def test_a_certificate_without_a_san(authority: Authority, ask: Ask) -> None:
    """MySQL's clients accept a certificate that has the server's name only as its common name.

    So does the gate.
    """
    made = authority.issue_without_san("localhost")
    authority.folder.chmod(0o755)
    made.key.chmod(0o644)
    with MariaDB(f"--ssl-cert={made.chain}", f"--ssl-key={made.key}") as server:
        # An address must always be in a SAN.
        for host, accepted in (("localhost", True), ("127.0.0.1", False)):
            words = ["mariadb", "--no-defaults", f"--host={host}", f"--port={server.port}"]
            words += ["--protocol=tcp", "--user=root", f"--ssl-ca={authority.file}"]
            words += ["--ssl-verify-server-cert", "--execute=SELECT 1"]
            done = subprocess.run(words, capture_output=True)
            assert (done.returncode == 0) == accepted, done.stderr
            verdict = ask(f"mysql://{host}:{server.port}#ca={authority.file}")
            assert verdict.cause == (None if accepted else "tls-name"), verdict


def test_native_password(ask: Ask, maria: MariaDB) -> None:
    """`mysql_native_password` works with and without TLS."""
    for tls in ("off", "prefer"):
        assert ask(f"mysql://app:{IN_URL}@{maria.place}#tls={tls}").ready
        assert ask(f"mysql://app:{IN_URL}x@{maria.place}#tls={tls}").cause == "auth-refused"
    assert works(maria)


@pytest.mark.smoke
@pytest.mark.parametrize("user", ["app", "sha"])
def test_sha2_without_tls(ask: Ask, mysql: MySQL, user: str) -> None:
    """Without TLS, the login methods `caching_sha2_password` and `sha256_password` encrypt the
    password with the server's RSA key."""
    target = f"mysql://{user}:{IN_URL}@{mysql.place}#tls=off"
    assert ask(target.replace("lang", "kurz")).cause == "auth-refused"
    assert ask(target).ready
    assert works(mysql, user)


@pytest.mark.parametrize("user", ["app", "sha"])
def test_sha2_over_tls(ask: Ask, mysql: MySQL, user: str) -> None:
    """Over TLS, the login methods `caching_sha2_password` and `sha256_password` send the password
    itself.

    They do so even if the certificate is not trusted.
    """
    target = f"mysql://{user}:{IN_URL}@{mysql.place}"
    assert ask(target.replace("lang", "kurz")).cause == "auth-refused"
    assert ask(target).ready
    assert works(mysql, user, ssl_disabled=False)


def test_sha2_through_a_unix_socket(ask: Ask, mysql: MySQL) -> None:
    """Through a Unix socket, the login methods `caching_sha2_password` and `sha256_password` send
    the password itself."""
    assert ask(f"mysql://app:{IN_URL}@local#unix-socket={mysql.socket}").ready


def test_a_cached_login(ask: Ask, mysql: MySQL, monkeypatch: pytest.MonkeyPatch) -> None:
    """The server caches logins with `caching_sha2_password`.

    The second login therefore needs neither the server's RSA key nor TLS.
    """
    packets: list[bytes] = []
    receive = Client.receive

    def record(client: Client, limit: int = MAX_RESULT_BYTES) -> bytes:
        packets.append(receive(client, limit))
        return packets[-1]

    monkeypatch.setattr(Client, "receive", record)
    for needs_key in (True, False):
        packets.clear()
        assert ask(f"mysql://app:{IN_URL}@{mysql.place}#tls=off").ready
        assert any(b"BEGIN PUBLIC KEY" in packet for packet in packets) == needs_key


@pytest.mark.smoke
def test_rsa_without_the_extra(ask: Ask, mysql: MySQL, monkeypatch: pytest.MonkeyPatch) -> None:
    """If the server requires RSA, the verdict shows how to install it. TLS needs no extra."""
    monkeypatch.setattr(extras, "find_spec", lambda _: None)
    for user in ("app", "sha"):
        target = f"mysql://{user}:{IN_URL}@{mysql.place}"
        verdict = ask(f"{target}#tls=off#role=primary")
        assert verdict.cause == "unsupported"
        assert "pip install 'service-precheck[crypto]'" in verdict.hint
        assert ask(target).ready


def test_a_password_longer_than_the_key(ask: Ask, mysql: MySQL) -> None:
    """If a password is too long for the server's RSA key, the login needs TLS."""
    target = f"mysql://lengthy:{'x' * 250}@{mysql.place}"
    verdict = ask(f"{target}#tls=off")
    assert verdict.login_unchecked
    assert "it can encrypt at most 213 bytes" in verdict.seen
    assert ask(target).ready


def test_empty_passwords(ask: Ask, mysql: MySQL) -> None:
    """An account with the login method `sha256_password` can have an empty password."""
    for tls in ("off", "prefer"):
        assert ask(f"mysql://nothing@{mysql.place}#tls={tls}").ready
        assert ask(f"mysql://sha@{mysql.place}#tls={tls}").cause == "auth-refused"


def test_a_certificate_that_was_not_verified(
    ask: Ask, maria: MariaDB, authority: Authority, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If OpenSSL has not verified the server's certificate, the probe does not trust it."""
    records = mysql_tls._records
    # The verifier gets the message ServerHello (2), but not the message with the certificate.
    monkeypatch.setattr(
        mysql_tls, "_records", lambda kind, message: records(kind, message) if kind == 2 else b""
    )
    target = f"mysql://app:{IN_URL}@{maria.place}"
    verdict = ask(f"{target}#ca={authority.file}")
    assert verdict.cause == "tls-untrusted"
    assert verdict.seen == f"the certificate of {maria.place} was not verified"
    assert ask(f"{target}#insecure").ready


def test_no_clear_text_with_insecure(ask: Ask, maria: MariaDB) -> None:
    """Some login methods send the password in clear text.

    With `insecure`, the probe does not use them.
    """
    verdict = ask(f"mysql://pam:{IN_URL}@{maria.place}#insecure")
    assert verdict.login_unchecked
    assert "requires the password in clear text" in verdict.seen


def test_clear_text(ask: Ask, maria: MariaDB, authority: Authority) -> None:
    """Some login methods send the password in clear text.

    The probe uses them only if the server's certificate is trusted.
    """
    target = f"mysql://pam:{IN_URL}@{maria.place}#on-auth-refused=fail"
    for tls in ("off", "prefer"):
        verdict = ask(f"{target}#tls={tls}")
        assert verdict.cause == "unsupported"
        assert "requires the password in clear text (mysql_clear_password)" in verdict.seen
        assert "#tls=require" in verdict.hint
    assert ask(f"{target}#ca={authority.file}").ready


def test_two_methods(ask: Ask, maria: MariaDB) -> None:
    """If an account has two login methods and the probe supports only one of them, it uses that
    one."""
    assert ask(f"mysql://two:{IN_URL}@{maria.place}").ready
    verdict = ask(f"mysql://two:{IN_URL}x@{maria.place}")
    assert verdict.cause == "auth-refused"
    assert "1045" in verdict.seen


def test_old_password(ask: Ask, maria: MariaDB) -> None:
    """The probe does not support passwords in the format that MySQL used before version 4.1."""
    verdict = ask(f"mysql://old:x@{maria.place}#on-auth-refused=fail")
    assert verdict.cause == "unsupported", verdict
    assert "mysql_old_password" in verdict.seen
    assert "set the account's password again" in verdict.hint


def test_unix_user(ask: Ask, maria: MariaDB) -> None:
    """An account with the login method `unix_socket` accepts the Unix user of the same name through
    the socket.

    It accepts nobody over TCP.
    """
    assert ask(f"mysql://root@localhost#unix-socket={maria.socket}").ready
    verdict = ask(f"mysql://root@{maria.place}")
    assert verdict.cause == "auth-refused"
    assert "1698" in verdict.seen
    assert "Unix user" in verdict.hint


def test_unknown_account_with_error_1698(ask: Ask, maria: MariaDB) -> None:
    """For an unknown name, MariaDB imitates one of its accounts.

    This may be one with `unix_socket`.
    """
    verdicts = (ask(f"mysql://unknown{at}:wrong@{maria.place}") for at in range(200))
    verdict = next(candidate for candidate in verdicts if "error 1698" in candidate.seen)
    assert "the account may not exist" in verdict.hint


@pytest.mark.parametrize("product", ["maria", "mysql"])
def test_accounts_that_require_tls(ask: Ask, request: pytest.FixtureRequest, product: str) -> None:
    """An account that requires TLS accepts no login without TLS."""
    server: MariaDB = request.getfixturevalue(product)
    target = f"mysql://secure:{IN_URL}@{server.place}"
    assert ask(target).ready
    assert works(server, "secure", ssl_disabled=False)
    verdict = ask(f"{target}#tls=off")
    assert verdict.cause == "auth-refused"
    assert "if the account requires TLS" in verdict.hint
    assert not works(server, "secure")


def test_a_client_certificate(ask: Ask, maria: MariaDB, authority: Authority) -> None:
    """An account that requires a client certificate accepts no login without one."""
    mine = authority.client()
    target = f"mysql://shown:{IN_URL}@{maria.place}#ca={authority.file}"
    assert ask(target).cause == "auth-refused"
    assert ask(f"{target}#cert={mine.chain}#key={mine.key}").ready
    assert ask(f"{target}#cert={mine.chain}").cause == "local"


@pytest.mark.parametrize("product", ["maria", "mysql"])
def test_a_server_that_requires_tls(ask: Ask, request: pytest.FixtureRequest, product: str) -> None:
    """If the server requires TLS and the target turns it off, the hint explains that.

    A target without a user is ready despite `tls=off`.
    """
    server: MariaDB = request.getfixturevalue(product)
    server.sql("SET GLOBAL require_secure_transport = ON")
    try:
        assert ask(f"mysql://app:{IN_URL}@{server.place}").ready
        verdict = ask(f"mysql://app:{IN_URL}@{server.place}#tls=off")
        # For a login without TLS, MariaDB returns the same error as for a wrong password.
        code, cause = ("1045", "auth-refused") if product == "maria" else ("3159", "forbidden")
        assert verdict.cause == cause, verdict
        assert code in verdict.seen
        assert "TLS" in verdict.hint
        assert not works(server)
        assert ask(f"mysql://{server.place}").ready
    finally:
        server.sql("SET GLOBAL require_secure_transport = OFF")


def test_trust(ask: Ask, maria: MariaDB, authority: Authority) -> None:
    """With `tls=require`, the server's certificate must be trusted and contain the right name.

    It must also be valid for as long as `min-days` requires.
    """
    login = f"mysql://app:{IN_URL}@"
    ca = f"#ca={authority.file}"
    assert ask(f"{login}{maria.place}{ca}").ready
    assert ask(f"{login}localhost:{maria.port}{ca}#min-days=10").ready
    causes = {
        "#tls=require": "tls-untrusted",
        f"{ca}#server-name=other.example": "tls-name",
        f"{ca}#min-days=9999": "tls-expired",
        "#ca=/none.pem": "local",
    }
    for options, cause in causes.items():
        for user in (login, "mysql://"):
            assert ask(f"{user}{maria.place}{options}").cause == cause
    assert ask(f"{login}{maria.place}#insecure").ready
    public = "/etc/ssl/certs/ca-certificates.crt"
    assert not works(maria, ssl_disabled=False, ssl_ca=public, ssl_verify_cert=True)
    assert works(maria, ssl_disabled=False, ssl_ca=str(authority.file), ssl_verify_identity=True)


def test_the_generated_certificate(ask: Ask, mysql: MySQL) -> None:
    """MySQL generates a certificate for itself.

    The probe trusts this certificate if the target sets `ca` to the generated file `ca.pem`, and
    `server-name` to the name in the certificate.
    """
    ca = f"#ca={mysql.folder}/data/ca.pem"
    target = f"mysql://app:{IN_URL}@{mysql.place}"
    assert ask(f"{target}#tls=require").cause == "tls-untrusted"
    assert ask(f"{target}{ca}").cause == "tls-name"
    name = "MySQL_Server_9.7.4_Auto_Generated_Server_Certificate"
    assert ask(f"{target}{ca}#server-name={name}").ready


@pytest.mark.parametrize(
    ("mode", "cause"),
    [
        ("DISABLED", "auth-refused"),
        ("PREFERRED", None),
        ("REQUIRED", None),
        ("VERIFY_CA", "tls-untrusted"),
        ("verify_identity", "tls-untrusted"),
    ],
)
def test_ssl_mode(ask: Ask, maria: MariaDB, mode: str, cause: str | None) -> None:
    """In an application's URI, `ssl-mode` sets the TLS mode.

    The probe ignores the other parameters.
    """
    query = f"?charset=utf8mb4&ssl-mode={mode}"
    assert ask(f"mysql://secure:{IN_URL}@{maria.place}{query}").cause == cause
    assert ask(f"mysql://secure:{IN_URL}@{maria.place}{query}#tls=prefer").ready


def test_a_server_without_tls(ask: Ask) -> None:
    """If the target requires TLS and the server does not support it, the target is not ready."""
    with MariaDB() as bare:
        bare.sql(*ACCOUNTS[:1])
        for target in (f"app:{IN_URL}@{bare.place}", bare.place):
            verdict = ask(f"mysql://{target}#tls=require")
            assert verdict.cause == "tls-plaintext"
            assert verdict.seen == f"{bare.place} does not offer TLS"
            assert verdict.retry_after is not None
            assert ask(f"mysql://{target}?ssl-mode=REQUIRED").cause == "tls-plaintext"
            assert ask(f"mysql://{target}").ready


def test_a_connection_string_of_dotnet(maria: MariaDB, ask: Ask) -> None:
    """The gate logs in with MySqlConnector's string, over TLS."""
    string = f"Server=127.0.0.1;Port={maria.port};Uid=secure;SslMode=Required"
    assert ask(f"{string};Pwd={PASSWORD}").cause is None
    assert ask(f"{string};Pwd=wrong").cause == "auth-refused"


def test_verify_ca(ask: Ask, mysql: MySQL, authority: Authority) -> None:
    """VERIFY_CA accepts MySQL's generated certificate, but only from its own authority."""
    url = f"mysql://app:{IN_URL}@{mysql.place}?ssl-mode=VERIFY_CA&ssl-ca="
    own = mysql.folder / "data/ca.pem"
    for ca, cause in ((own, None), (authority.file, "tls-untrusted")):
        verdict = ask(f"{url}{ca}")
        assert (verdict.cause, verdict.login_unchecked) == (cause, False)
        assert verdict.ready == works(
            mysql, ssl_disabled=False, ssl_ca=str(ca), ssl_verify_cert=True
        )
    verdict = ask(f"{url}{own}".replace("VERIFY_CA", "VERIFY_IDENTITY"))
    assert verdict.cause == "tls-name"
    assert "Auto_Generated_Server_Certificate" in verdict.seen


def test_ed25519(maria: MariaDB) -> None:
    """No number of attempts locks an account that allows two failed logins."""
    maria.sql("CREATE USER ed@'%' IDENTIFIED VIA ed25519 USING PASSWORD('tulip7')")
    maria.sql("SET GLOBAL max_password_errors = 2")
    url = f"mysql://ed:tulip7@{maria.place}"
    try:
        for _ in range(5):
            assert check(f"{url}#role=primary").states[0].cause == "unsupported"
        assert wait(f"{url}#successes=5", timeout=30).states[0].login_unchecked
        words = ["mariadb", "--no-defaults", f"--host={maria.host}", f"--port={maria.port}"]
        subprocess.run([*words, "--user=ed", "--password=tulip7", "--execute=DO 1"], check=True)
    finally:
        maria.sql("SET GLOBAL max_password_errors = DEFAULT", "DROP USER ed@'%'")


def test_the_first_login_without_tls() -> None:
    """After a restart, the server's cache is empty. The gate agrees with PyMySQL.

    A target that forbids the key is ready once another login has filled the cache.
    """
    with MySQL("--tls-version=") as server:
        server.sql(ACCOUNTS[0])
        url = f"mysql://app:{IN_URL}@{server.place}"
        assert check(f"{url}#no-key-retrieval").states[0].cause == "auth-refused"
        (state,) = check(f"{url}#role=primary").states
        assert (state.ready, state.login_unchecked) == (True, False)
        assert check(f"{url}#no-key-retrieval#role=primary").ready
        assert works(server)
        assert check(url.replace("lang", "kurz")).states[0].cause == "auth-refused"
        assert not works(server, password="kurz")


def test_late_users_with_a_forbidden_key(gate: Callable[..., Gate]) -> None:
    """For an unknown user, MySQL 8.0 asks for a random login method. Two of three need the key."""
    users = [f"late{number}" for number in range(12)]
    with MySQL8() as server:
        server.sql("CREATE DATABASE shop", "CREATE TABLE shop.orders (id INT)")
        url = f"jdbc:mysql://{server.place}/shop?useSSL=false&password=tulip7"
        gates = [gate("env(URL)#table=orders", env={"URL": f"{url}&user={user}"}) for user in users]
        for waiting in gates:
            waiting.wait_output("auth-refused")
        assert any("which the target forbids" in waiting.stderr for waiting in gates)
        for user in users:
            server.sql(
                f"CREATE USER {user} IDENTIFIED WITH mysql_native_password BY 'tulip7'",
                f"GRANT SELECT ON shop.* TO {user}",
            )
        assert [waiting.wait().status for waiting in gates] == [0] * len(users)
        assert works(server, user=users[0], password="tulip7")


def test_an_unknown_user_with_the_method_of_another_account(ask: Ask) -> None:
    """MariaDB picks that account by the user's name. The reason names both possibilities."""
    with MariaDB("--plugin-load-add=auth_ed25519") as server:
        server.sql("CREATE USER ed@'%' IDENTIFIED VIA ed25519 USING PASSWORD('tulip7')")
        known = ask(f"mysql://ed:tulip7@{server.place}")
        unknown = [ask(f"mysql://user{number}:tulip7@{server.place}") for number in range(30)]
    assert "a user that does not exist" in known.login_reason
    outcomes = {verdict.cause or verdict.login_reason for verdict in unknown}
    assert outcomes == {"auth-refused", known.login_reason}
