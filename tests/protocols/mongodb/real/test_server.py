"""Tests of `mongodb:` with a real standalone server. PyMongo must agree with the verdicts."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from cryptography import x509

from harness.attempts import Ask, ask_with
from harness.facts import check_version
from harness.opening import opened
from harness.process import Gate
from harness.protocols.mongodb.server import MongoDB, client, writes
from harness.sockets import Server, close
from harness.tls import Authority

pytestmark = pytest.mark.xdist_group("mongodb")

ROOT = ("root", "root-secret")


@pytest.fixture(scope="module")
def plain() -> Iterator[MongoDB]:
    """Return a standalone server that requires no login."""
    with MongoDB() as server:
        yield server


@pytest.fixture(scope="module")
def guarded() -> Iterator[MongoDB]:
    """Return a server with users for each login mechanism."""
    with MongoDB(login=ROOT) as server:
        server.add_user("old", "old-secret", "SCRAM-SHA-1")
        server.add_user("new", "new-secret", "SCRAM-SHA-256")
        server.add_user("both", "ſüß²", "SCRAM-SHA-1", "SCRAM-SHA-256")
        server.add_user("odd", "100%: @/?#,=", "SCRAM-SHA-256")
        server.add_user("local", "local-secret", "SCRAM-SHA-256", database="shop")
        yield server


# -- a running server


def test_ready(plain: MongoDB, ask: Ask) -> None:
    """If a target has no user, it is ready when the server replies.

    The verdict adds that no login was given.
    """
    verdict = ask(f"mongodb://{plain.place}")
    assert verdict.ready
    assert (
        verdict.seen
        == f"{plain.place} is a standalone server and answers commands (no credentials given)"
    )
    assert writes(plain.client())
    check_version("mongodb", f"MongoDB {plain.run('buildInfo')['version']}")


@pytest.mark.parametrize(
    ("written", "cause"),
    [
        ("#role=primary", None),
        ("#role=secondary", "not-ready"),
        ("#replica-set=rs0", "missing-object"),
        ("#min-members=1", "too-few"),
    ],
)
def test_standalone(plain: MongoDB, ask: Ask, written: str, cause: str | None) -> None:
    """A standalone server accepts writes, but is not a member of a replica set."""
    verdict = ask(f"mongodb://{plain.place}{written}")
    assert verdict.cause == cause
    assert "a standalone server" in verdict.seen


def test_unix_socket(plain: MongoDB, ask: Ask) -> None:
    """With `unix-socket`, the probe connects to this socket instead of the host.

    If the socket is missing, the cause is `missing-object`.
    """
    verdict = ask(f"mongodb://localhost#role=primary#unix-socket={plain.unix_socket}")
    assert verdict.ready
    assert verdict.seen.startswith(
        f"{plain.unix_socket} is a standalone server and reports that it takes writes"
    )
    assert ask(f"mongodb://localhost#unix-socket={plain.unix_socket}x").cause == "missing-object"


# -- logins


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("userinfo", "rest", "mechanism"),
    [
        ("old:old-secret", "", "SCRAM-SHA-1"),
        ("old:old-secret", "?authMechanism=SCRAM-SHA-1", "SCRAM-SHA-1"),
        ("new:new-secret", "", "SCRAM-SHA-256"),
        ("new:new-secret", "?authMechanism=DEFAULT", "SCRAM-SHA-256"),
        ("new:new-secret", "admin", "SCRAM-SHA-256"),
        ("new:new-secret", "anything?authSource=admin", "SCRAM-SHA-256"),
        ("both:s%C3%BC%C3%9F2", "", "SCRAM-SHA-256"),
        ("both:%C5%BF%C3%BC%C3%9F%C2%B2", "?authMechanism=SCRAM-SHA-1", "SCRAM-SHA-1"),
        ("odd:100%25%3A%20%40%2F%3F%23%2C%3D", "", "SCRAM-SHA-256"),
        ("local:local-secret", "shop", "SCRAM-SHA-256"),
        ("local:local-secret", "?authSource=shop", "SCRAM-SHA-256"),
        # The server refuses these logins, and the driver cannot log in with them either.
        ("new:old-secret", "", ""),
        ("nobody:new-secret", "", ""),
        ("new:new-secret", "shop", ""),
        ("local:local-secret", "", ""),
    ],
)
def test_login(guarded: MongoDB, ask: Ask, userinfo: str, rest: str, mechanism: str) -> None:
    """The probe uses the same login mechanism and database as the driver.

    If a login works for the driver, it works for the probe, and the other way round.
    """
    url = f"mongodb://{userinfo}@{guarded.place}/{rest}"
    verdict = ask(f"{url}#role=primary")
    assert writes(client(url)) == verdict.ready
    if mechanism:
        assert verdict.seen.endswith(f"takes writes and accepts the login ({mechanism})")
    else:
        assert verdict.cause == "auth-refused"
        assert "error 18 AuthenticationFailed" in verdict.seen
        assert verdict.locks_no_account


def test_wrong_mechanism(guarded: MongoDB, ask: Ask) -> None:
    """If the user may not use the login mechanism in the target, the cause is `unsupported`.

    The verdict quotes the server's message.
    """
    url = f"mongodb://old:old-secret@{guarded.place}/?authMechanism=SCRAM-SHA-256"
    verdict = ask(url)
    assert verdict.cause == "unsupported"
    assert "error 334 MechanismUnavailable: Unable to use SCRAM-SHA-256" in verdict.seen
    assert not writes(client(url))


def test_login_by_file(guarded: MongoDB, ask: Ask, tmp_path: Path) -> None:
    """The probe reads the password file again at each attempt."""
    path = tmp_path / "password"
    path.write_text("wrong\n")
    target = f"mongodb://{guarded.place}#user=new#password-file={path}"
    assert ask(target).cause == "auth-refused"
    path.write_text("new-secret\n")
    assert ask(target).ready


def test_without_login(guarded: MongoDB, ask: Ask) -> None:
    """A target without a login is ready even if the server requires one.

    The verdict mentions this requirement.
    """
    verdict = ask(f"mongodb://{guarded.place}")
    assert verdict.ready
    assert verdict.seen.endswith("(no credentials given)")


def test_refused_login_is_final(guarded: MongoDB, gate: Callable[..., Gate]) -> None:
    """With `on-auth-refused=fail` a refused login ends the gate at once."""
    done = gate(f"mongodb://new:wrong-secret@{guarded.place}/#on-auth-refused=fail").wait()
    assert done.status == 1
    assert "auth-refused" in done.stderr
    assert "wrong-secret" not in done.stderr + done.stdout


# -- TLS


def test_tls(authority: Authority, ask: Ask) -> None:
    """Logins also work over TLS.

    If the server's certificate is not trusted, the cause is `tls-untrusted`.
    """
    with MongoDB(authority=authority, login=ROOT) as server:
        url = f"mongodb://root:root-secret@localhost:{server.port}/"
        verdict = ask(f"{url}?tls=true#ca={authority.file}#role=primary")
        assert verdict.seen.endswith("takes writes and accepts the login (SCRAM-SHA-256)")
        assert writes(client(f"{url}?tls=true", tlsCAFile=str(authority.file)))
        assert ask(f"{url}?ssl=true").cause == "tls-untrusted"
        assert not writes(client(f"{url}?ssl=true"))
        plainly = ask(url)
        assert plainly.cause == "closed-early"
        assert "#tls" in plainly.hint


def test_client_certificate(authority: Authority, ask: Ask) -> None:
    """If a server requires a client certificate, the probe sends the one in the target."""
    with MongoDB(authority=authority, demand=True) as server:
        target = f"mongodb://localhost:{server.port}/#ca={authority.file}"
        verdict = ask(target)
        assert verdict.cause == "closed-early"
        assert "#cert=" in verdict.hint
        shown = authority.client()
        verdict = ask(f"{target}#cert={shown.chain}#key={shown.key}")
        assert verdict.ready, verdict.seen


def test_tls_at_a_plain_port(plain: MongoDB, ask: Ask) -> None:
    """If only the target uses TLS, the server closes the connection, and the hint suggests removing
    `tls`."""
    verdict = ask(f"mongodb://{plain.place}#insecure")
    assert verdict.cause == "closed-early"
    assert "remove #tls" in verdict.hint


def test_proxy_with_nothing_behind(ask: Ask) -> None:
    """If the server behind a proxy is down, the proxy closes each connection, and the cause is
    `closed-early`.
    """
    with Server(close) as proxy:
        assert ask(f"mongodb://{proxy.address}").cause == "closed-early"


def test_hangs(plain: MongoDB, ask: Ask) -> None:
    """If a server hangs, the cause is `no-reply`, and the driver fails as well."""
    plain.pause()
    try:
        assert ask(f"mongodb://{plain.place}", timeout=0.3).cause == "no-reply"
        assert not writes(plain.client())
    finally:
        plain.resume()
    assert ask(f"mongodb://{plain.place}").ready


# -- starts and restarts


def test_restart(guarded: MongoDB, gate: Callable[..., Gate], ask: Ask) -> None:
    """While a server is down or starts, the cause is `refused`.

    The gate opens when the driver can log in and write, not earlier.
    """
    target = f"mongodb://root:root-secret@{guarded.place}/#role=primary"
    assert ask(target).ready
    guarded.stop(9)
    assert ask(target).cause == "refused"
    started = gate("--output", "json", "-v", target)
    started.wait_output("refused")
    guarded.start()
    assert opened(started, lambda: writes(guarded.client())) == {"refused"}


# -- no harm


def test_a_thousand_probes(guarded: MongoDB, ask: Ask) -> None:
    """After a thousand attempts, the log contains only the usual lines about connections and
    logins."""
    before = len(guarded.log)
    for number in range(1000):
        login = "new:new-secret@" if number % 10 == 0 else ""
        assert ask(f"mongodb://{login}{guarded.place}/#role=primary").ready
    guarded.wait_until(lambda: guarded.log[before:].count("Connection ended") >= 1000)
    lines = [json.loads(line) for line in guarded.log[before:].splitlines()]
    # Leave out what drivers in earlier tests still cause, and what only a busy machine causes.
    accepted = [line for line in lines if line["msg"] == "Connection accepted"]
    connections = {f"conn{line['attr']['connectionId']}" for line in accepted}
    assert {line["msg"] for line in lines if line["ctx"] in connections} - {"Slow query"} == {
        "Connection not authenticating",
        "Received first command on ingress connection since session start or auth handshake",
        "Successfully authenticated",
        "Auth metrics report",
        "Connection ended",
    }
    assert writes(guarded.client())


def test_x509(authority: Authority, tmp_path: Path, ask: Ask) -> None:
    """The application's URL works as it is. The gate uses its TLS files, but does not log in."""
    issued, both = authority.client("app.example"), tmp_path / "client.pem"
    both.write_bytes(issued.chain.read_bytes() + issued.key.read_bytes())
    user = x509.load_pem_x509_certificate(issued.chain.read_bytes()).subject.rfc4514_string()
    with MongoDB(authority=authority, login=("root", "tulip7")) as server, Authority() as other:
        with server.client() as admin:
            admin["$external"].command("createUser", user, roles=[{"role": "root", "db": "admin"}])
        url = f"mongodb://{server.place}/?authMechanism=MONGODB-X509&tls=true"
        url += f"&tlsCertificateKeyFile={both}&tlsCAFile="
        with client(f"{url}{authority.file}") as driver:
            assert writes(driver)
        verdict = ask(f"{url}{authority.file}#role=primary")
        assert (verdict.ready, verdict.login_unchecked) == (True, True)
        assert ask(f"{url}{other.file}").cause == "tls-untrusted"


def test_a_server_with_only_sha_256(ask: Ask) -> None:
    """It answers an unknown user with error 334, but the gate still finds the user in `admin`."""
    with MongoDB("--setParameter=authenticationMechanisms=SCRAM-SHA-256", login=ROOT) as server:
        variables = {
            "MONGO_HOST": server.place,
            "MONGO_DATABASE": "shop",
            "MONGO_USER": ROOT[0],
            "MONGO_PASSWORD": ROOT[1],
        }
        for text in ("auto", "env(MONGO_HOST)"):
            assert "accepts the login" in ask_with(text, **variables).seen
            assert ask_with(text, **variables | {"MONGO_USER": "nobody"}).cause == "auth-refused"
        url = f"mongodb://{':'.join(ROOT)}@{server.place}/shop"
        assert not writes(client(url))
        assert "?authSource=admin" in ask(url).hint
        assert writes(client(f"{url}?authSource=admin"))
        assert ask(f"{url}?authSource=admin").ready
