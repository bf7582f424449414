"""Tests of logins, TLS and pg_hba.conf. A target must be ready exactly when psycopg can log in."""

import hashlib
import hmac
import subprocess
from base64 import b64encode
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import psycopg
import pytest

from harness.attempts import Ask
from harness.process import Gate, need
from harness.protocols.postgresql.server import HBA, PostgreSQL, works
from harness.sockets import Server, hang, say
from harness.tls import TLS, Authority
from service_precheck.core.secrets import MAX_UNMASKED_LENGTH
from service_precheck.targets.options.security import USER_ALONE
from tests.protocols.rogue_servers import relay_to_postgresql

pytestmark = pytest.mark.xdist_group("postgresql")

WORD = "kettle-of-fish"
# SASLprep replaces the ligature with two letters, and removes the soft hyphen.
ODD_WORD = "of\ufb01ce\u00ad-\u2168"
# The login method of each user. The server rejects all other users.
LINES = (
    "local all postgres trust",
    "local all peer_only peer",
    "local all clear password",
    "host all trusted 127.0.0.1/32 trust",
    "host all old 127.0.0.1/32 md5",
    "host all clear 127.0.0.1/32 password",
    "host all directory 127.0.0.1/32 ldap ldapserver=127.0.0.1 ldapport=1 ldapprefix=cn=",
    "hostssl all sealed 127.0.0.1/32 scram-sha-256",
    "hostnossl all open 127.0.0.1/32 scram-sha-256",
    "hostssl all bearer 127.0.0.1/32 cert",
    "host all rejected 127.0.0.1/32 reject",
    "host all app,odd,few,slow,service-precheck,nobody,reader 127.0.0.1/32 scram-sha-256",
)


@pytest.fixture(scope="module")
def server(authority: Authority) -> Iterator[PostgreSQL]:
    """A server with TLS and a user for each login method."""
    with PostgreSQL(hba=LINES, authority=authority) as made:
        for name in ("trusted", "app", "clear", "sealed", "open", "bearer", "peer_only"):
            made.sql(f"CREATE ROLE {name} LOGIN PASSWORD '{WORD}'")
        made.sql(f"CREATE ROLE odd LOGIN PASSWORD '{ODD_WORD}'")
        made.sql(f"SET password_encryption = md5; CREATE ROLE old LOGIN PASSWORD '{WORD}'")
        made.sql(f"CREATE ROLE few LOGIN CONNECTION LIMIT 0 PASSWORD '{WORD}'")
        made.sql("CREATE DATABASE shop")
        yield made


@pytest.fixture(scope="module")
def plain() -> Iterator[PostgreSQL]:
    """A server without TLS."""
    with PostgreSQL(hba=(*LINES[:3], "host all clear 127.0.0.1/32 password", *HBA)) as made:
        made.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'")
        made.sql(f"CREATE ROLE clear LOGIN PASSWORD '{WORD}'")
        yield made


USERS = {
    "trusted": None,
    "app": None,
    "odd": None,
    "old": None,
    "clear": None,
    "sealed": None,
    "open": None,
    "nobody": "auth-refused",
    "rejected": "auth-refused",
    "unheard": "auth-refused",
    "directory": "auth-refused",
    "bearer": "tls-client-cert",
    "few": "overloaded",
}


def test_a_password_that_is_the_users_name(server: PostgreSQL, ask: Ask) -> None:
    """The server's message about `app:app` contains the user's name.

    No mask reveals that the password is the same word.
    """
    verdict = ask(f"postgresql://app:app@127.0.0.1:{server.port}/shop")
    assert verdict.cause == "auth-refused"
    assert 'password authentication failed for user "app"' in verdict.seen
    assert "***" not in verdict.seen


@pytest.mark.smoke
@pytest.mark.parametrize("name", USERS)
def test_logins(server: PostgreSQL, ask: Ask, name: str, tmp_path: Path) -> None:
    """Each login method leads to the expected cause.

    psycopg can log in exactly when the target is ready.
    """
    secret = tmp_path / "password"
    secret.write_text((ODD_WORD if name == "odd" else WORD) + "\n")
    where = f"{name}@{server.address}/postgres"
    verdict = ask(f"postgresql://{where}#password-file={secret}")
    assert verdict.cause == USERS[name]
    password = secret.read_text().strip()
    conninfo = psycopg.conninfo.make_conninfo(f"postgresql://{where}", password=password)
    assert works(conninfo) == verdict.ready


@pytest.mark.parametrize("name", ["app", "odd", "old", "clear", "sealed", "open"])
def test_wrong_password(server: PostgreSQL, ask: Ask, name: str) -> None:
    """With every login method, a wrong password leads to `auth-refused` and the server's
    message."""
    verdict = ask(f"postgresql://{name}:wrong-word@{server.address}/postgres")
    assert verdict.cause == "auth-refused"
    assert f'FATAL 28P01: password authentication failed for user "{name}"' in verdict.seen


@pytest.mark.parametrize(
    ("name", "locks_no_account"),
    [("app", True), ("old", True), ("nobody", True), ("clear", False), ("directory", False)],
)
def test_refusals_that_lock_no_account(
    server: PostgreSQL, ask: Ask, name: str, locks_no_account: bool
) -> None:
    """A client cannot tell the method `password` from LDAP, which locks accounts."""
    verdict = ask(f"postgresql://{name}:wrong-word@{server.address}/postgres")
    assert verdict.cause == "auth-refused"
    assert verdict.locks_no_account == locks_no_account


def test_a_late_user(plain: PostgreSQL, gate: Callable[..., Gate]) -> None:
    """The pauses stay short, and the refusals do not keep psycopg out."""
    url = f"postgresql://late:{WORD}@{plain.address}/postgres"
    waiting = gate("-v", "--output=json", "auto", env={"DATABASE_URL": url})
    # With the long pauses, the seventh attempt would come after a minute.
    waiting.wait_output('"attempts":7', timeout=45)
    assert not works(url)
    plain.sql(f"CREATE ROLE late LOGIN PASSWORD '{WORD}'")
    assert waiting.wait().status == 0
    assert works(url)


def test_too_many_rounds(server: PostgreSQL, ask: Ask) -> None:
    """If a login needs too many hash iterations, the gate skips it.

    psycopg can log in nevertheless.
    """
    salted = hashlib.pbkdf2_hmac("sha256", WORD.encode(), b"salt-salt-salt-s", 1_000_001)
    stored = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    signing = hmac.digest(salted, b"Server Key", "sha256")
    salt, key, proof = (b64encode(item).decode() for item in (b"salt-salt-salt-s", stored, signing))
    verifier = f"SCRAM-SHA-256$1000001:{salt}${key}:{proof}"
    server.sql(f"CREATE ROLE slow LOGIN PASSWORD '{verifier}'")
    target = f"postgresql://slow:{WORD}@{server.address}/shop"
    # The driver's timeout includes all these iterations.
    assert works(target, timeout=50)
    assert ask(target).ready
    verdict = ask(f"{target}#channel-binding")
    assert verdict.cause == "unsupported"
    assert "requires 1000001 iterations in the SCRAM login" in verdict.seen
    assert "lower the server's" in verdict.hint


@pytest.mark.parametrize("name", ["app", "odd", "old", "clear"])
def test_password_is_missing(
    server: PostgreSQL, ask: Ask, gate: Callable[..., Gate], name: str
) -> None:
    """If the server requires a password and the target has none, the verdict reports that.

    The server logs nothing. With `on-auth-refused=fail`, the gate ends.
    """
    since = len(server.log)
    target = f"postgresql://{name}@{server.address}/postgres"
    verdict = ask(target)
    assert verdict.cause == "auth-refused"
    assert (
        f"requires a password for {'***' if len(name) > MAX_UNMASKED_LENGTH else name} ("
        in verdict.seen
    )
    assert verdict.hint.startswith(USER_ALONE.correction)
    assert gate(f"{target}#on-auth-refused=fail").wait().status == 1
    assert server.logged(since) == ""


def test_passwords_from_files_and_variables(
    server: PostgreSQL, gate: Callable[..., Gate], tmp_path: Path
) -> None:
    """The password may come from an environment variable or a file.

    With `on-auth-refused=fail`, a wrong password ends the gate.
    """
    target = f"postgresql://{server.address}/shop#user=app"
    assert gate(f"{target}#password-env=WORD", env={"WORD": WORD}).wait().status == 0
    (tmp_path / "word").write_text("wrong-word")
    done = gate(f"{target}#password-file={tmp_path}/word#on-auth-refused=fail").wait()
    assert done.status == 1
    assert "28P01" in done.stderr
    assert "wrong-word" not in done.stderr


def test_clear_text_needs_privacy(plain: PostgreSQL, ask: Ask) -> None:
    """The probe sends a password in clear text only over TLS, through a Unix socket, or with
    `tls=off`."""
    target = f"postgresql://clear:{WORD}@{plain.address}/postgres"
    verdict = ask(target)
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    assert "clear text" in verdict.seen
    for more in ("#tls=off", "?sslmode=disable", f"#unix-socket={plain.path}"):
        assert "answers queries" in ask(target + more).seen


def test_unsupported_methods(ask: Ask) -> None:
    """If the server requires an unsupported login method, the gate skips the login and names it."""
    requests = {
        "GSSAPI": (7).to_bytes(4, "big"),
        "SSPI": (9).to_bytes(4, "big"),
        "Kerberos V5": (2).to_bytes(4, "big"),
        "SCRAM-SHA-256-PLUS": (10).to_bytes(4, "big") + b"SCRAM-SHA-256-PLUS\0\0",
    }
    for name, body in requests.items():
        request = b"R" + (len(body) + 4).to_bytes(4, "big") + body
        with Server(say(request, hang)) as server:
            verdict = ask(f"postgresql://me:{WORD}@{server.address}#tls=off")
        assert (verdict.ready, verdict.login_unchecked) == (True, True)
        assert f"requires the login method {name}" in verdict.seen


def test_tls(server: PostgreSQL, plain: PostgreSQL, authority: Authority, ask: Ask) -> None:
    """The TLS mode comes from the target's options or from `sslmode`.

    `sslmode` has the same meaning as for psycopg.
    """
    ca = f"#ca={authority.file}"
    good = f"postgresql://app:{WORD}@{server.address}/shop"
    bare = f"postgresql://app:{WORD}@{plain.address}/postgres"
    assert "TLSv1.3" in ask(good + ca).seen
    assert "TLSv1.3" in ask(f"{good}#insecure").seen
    assert "TLS" not in ask(f"{good}#tls=off").seen
    assert ask(f"{good}#tls=require").cause == "tls-untrusted"
    assert ask(f"{good}{ca}#server-name=other.example").cause == "tls-name"
    assert ask(f"{good}{ca}#min-days=1000").cause == "tls-expired"
    for where, more in ((good, ""), (bare, ""), (good, ca), (bare, ca)):
        for mode in ("disable", "allow", "prefer", "require", "verify-ca", "verify-full"):
            if more and mode == "disable":
                continue
            text = f"{where}?sslmode={mode}"
            root = f"&sslrootcert={authority.file if more else '/nowhere'}"
            if more and mode in ("allow", "prefer"):
                # With `ca`, the probe requires a trusted certificate. In these modes, libpq does
                # not. So run libpq in a stricter mode.
                root += "&sslmode=verify-full"
            if not more and mode.startswith("verify"):
                assert not ask(text).ready
                continue
            assert ask(text + more).ready == works(text + (root if more else "")), text + more
    verdict = ask(f"{bare}?sslmode=require")
    assert verdict.cause == "tls-plaintext"
    assert "does not offer TLS" in verdict.seen


def test_client_certificate(server: PostgreSQL, authority: Authority, ask: Ask) -> None:
    """A client certificate is enough to log in as the user that it names.

    It does not work for another user.
    """
    bearer, other = authority.client("bearer"), authority.client("other")
    # libpq rejects a key file that other users can read.
    bearer.key.chmod(0o600)
    place = f"postgresql://bearer@{server.address}/shop"
    common = f"{place}#ca={authority.file}"
    assert ask(f"{common}#cert={bearer.chain}#key={bearer.key}").ready
    paths = f"sslcert={bearer.chain}&sslkey={bearer.key}"
    assert works(f"{place}?sslmode=require&{paths}")
    verdict = ask(common)
    assert verdict.cause == "tls-client-cert"
    assert "#cert=" in verdict.hint
    assert not works(f"{place}?sslmode=require")
    verdict = ask(f"{common}#cert={other.chain}#key={other.key}")
    assert verdict.cause == "auth-refused"
    assert "certificate authentication failed" in verdict.seen


def test_pg_hba(server: PostgreSQL, ask: Ask) -> None:
    """If pg_hba.conf has no rule for the client, the hint shows what to change."""
    sealed = f"postgresql://sealed:{WORD}@{server.address}/shop"
    assert ask(sealed).ready
    verdict = ask(f"{sealed}#tls=off")
    assert verdict.cause == "auth-refused"
    assert "28000: no pg_hba.conf entry" in verdict.seen
    assert "#tls=require" in verdict.hint
    assert works(f"{sealed}?sslmode=require")
    assert not works(f"{sealed}?sslmode=disable")
    verdict = ask(f"postgresql://open:{WORD}@{server.address}/shop#insecure")
    assert "SSL encryption" in verdict.seen
    assert not works(f"postgresql://open:{WORD}@{server.address}/shop?sslmode=require")
    verdict = ask(f"postgresql://unheard:{WORD}@{server.address}/shop")
    # The probe has tried to log in with TLS and then without it. The verdict is about the first
    # try.
    assert "SSL encryption" in verdict.seen
    assert "pg_hba.conf" in verdict.hint


def test_unix_socket(server: PostgreSQL, ask: Ask) -> None:
    """A target can name a Unix socket or its directory.

    The login method `peer` needs no password there.
    """
    place = f"@db.invalid:{server.port}/postgres#unix-socket={server.folder}"
    assert str(server.path) in ask(f"postgresql://postgres{place}").seen
    exact = f"postgresql://clear:{WORD}@localhost/postgres#unix-socket={server.path}"
    assert ask(exact).ready
    verdict = ask(f"postgresql://peer_only{place}")
    assert verdict.cause == "auth-refused"
    assert "Peer authentication failed" in verdict.seen
    verdict = ask(f"postgresql://app@localhost/shop#unix-socket={server.folder}")
    assert verdict.cause == "missing-object"
    assert ".s.PGSQL.5432" in verdict.seen


@pytest.mark.parametrize(
    ("demand", "users"),
    [
        ("channel_binding=require", {"app"}),
        ("require_auth=scram-sha-256", {"app", "open"}),
        ("require_auth=md5,none", {"old", "trusted"}),
        ("require_auth=!password,!none", {"app", "open", "old"}),
    ],
)
def test_demands(demand: str, users: set[str], server: PostgreSQL, ask: Ask) -> None:
    """The gate accepts the same login methods as libpq."""
    for user in ("app", "open", "old", "clear", "trusted"):
        url = f"postgresql://{user}:{WORD}@{server.address}/shop?{demand}"
        assert ask(url).ready == works(url) == (user in users), user


@pytest.mark.smoke
def test_channel_binding_detects_a_relay(
    server: PostgreSQL, authority: Authority, ask: Ask
) -> None:
    """Somebody with another certificate cannot pass a bound login on to the real server."""
    with Server(partial(relay_to_postgresql, TLS(authority.issue()), server.port)) as relay:
        url = f"postgresql://app:{WORD}@{relay.address}/shop"
        assert ask(url).ready
        assert "channel binding check failed" in ask(f"{url}?channel_binding=require").seen


@pytest.mark.parametrize(
    ("key", "cause"),
    [
        ("rsa:2048 -sha384", None),
        ("rsa:2048 -sha1", None),
        ("rsa:2048 -sha512 -sigopt rsa_padding_mode:pss", None),
        ("ed25519", "unsupported"),
    ],
)
def test_channel_binding_with_other_signatures(
    key: str, cause: str | None, authority: Authority, ask: Ask
) -> None:
    """The certificate's signature determines the hash function."""
    with PostgreSQL(authority=authority) as own:
        own.sql(f"CREATE ROLE app LOGIN PASSWORD '{WORD}'")
        own.stop()
        request = f"req -x509 -nodes -subj /CN=db -keyout server.key -out server.crt -newkey {key}"
        subprocess.run([need("openssl", "openssl"), *request.split()], cwd=own.data, check=True)
        own.start()
        own.wait_until(own.answers)
        url = f"postgresql://app:{WORD}@{own.address}/postgres?channel_binding=require"
        assert ask(url).cause == cause
        assert works(url) == (cause is None)


def test_a_connection_string_of_dotnet(server: PostgreSQL, ask: Ask) -> None:
    """The gate logs in with Npgsql's string, over TLS."""
    string = f"Host=127.0.0.1;Port={server.port};Database=shop;Username=sealed;SSL Mode=Require"
    assert ask(f"{string};Password='{WORD}'").cause is None
    assert ask(f"{string};Password=wrong").cause == "auth-refused"


def test_a_certificate_for_another_name(authority: Authority, ask: Ask) -> None:
    """For each mode and CA file, the gate accepts a certificate like Cloud SQL's if libpq does."""
    hba = ("local all all trust", "host all all 127.0.0.1/32 trust")
    issued = authority.issue_without_san("project:instance")
    with PostgreSQL(hba=hba, authority=authority) as server, Authority() as other:
        server.stop()
        (server.data / "server.crt").write_bytes(issued.chain.read_bytes())
        (server.data / "server.key").write_bytes(issued.key.read_bytes())
        server.start()
        server.wait_until(server.answers)
        for mode, ca, cause in (
            ("verify-ca", authority, None),
            ("require", authority, None),
            ("verify-ca", other, "tls-untrusted"),
            ("require", other, "tls-untrusted"),
            ("verify-full", authority, "tls-name"),
        ):
            url = f"postgresql://postgres@{server.address}?sslmode={mode}&sslrootcert={ca.file}"
            verdict = ask(url)
            assert (verdict.cause, verdict.ready) == (cause, works(url)), url
            assert cause != "tls-name" or "project:instance" in verdict.seen
