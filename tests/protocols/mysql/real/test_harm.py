"""Tests that probing does no harm: MySQL and MariaDB do not block the client's address, and log
nothing.

For each address, a server counts the connections that end without a login. After
`max_connect_errors` of them, it blocks the address. The default is 100, and these tests set 10. A
server blocks only remote addresses that have a host name.
"""

import time
from collections.abc import Callable, Iterator
from functools import partial

import pymysql
import pytest

from harness.attempts import Ask, ask_auto, guessed, verdict_on
from harness.netns import Etc, NetworkNamespace
from harness.process import Gate
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import Hosts, MySQL
from harness.tls import Authority
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt, Shared

pytestmark = pytest.mark.xdist_group("mysql")

ADDRESS = "10.53.0.2"
POD = "10.54.0.2"
HOSTS = f"127.0.0.1 localhost\n{ADDRESS} client.example\n{POD} pod.example\n"
ACCOUNTS = (
    "CREATE USER app@'%' IDENTIFIED BY 'geheim-17'",
    "GRANT SELECT ON mysql.* TO app@'%'",
)


@pytest.fixture(scope="module")
def elsewhere() -> Iterator[tuple[NetworkNamespace, Etc]]:
    """A network in which clients have a remote address with a host name."""
    with NetworkNamespace(ADDRESS) as netns, Etc("", HOSTS) as etc:
        yield netns, etc


@pytest.fixture(scope="module")
def maria(elsewhere: tuple[NetworkNamespace, Etc], authority: Authority) -> Iterator[MariaDB]:
    """A MariaDB server with an untrusted certificate.

    It blocks a client's address after ten errors.
    """
    made = authority.issue()
    authority.folder.chmod(0o755)
    made.key.chmod(0o644)
    options = ("--max-connect-errors=10", f"--ssl-cert={made.chain}", f"--ssl-key={made.key}")
    with MariaDB(
        *options, "--plugin-load-add=auth_ed25519", host=ADDRESS, inside=elsewhere
    ) as server:
        server.sql(*ACCOUNTS, "CREATE USER ed@'%' IDENTIFIED VIA ed25519 USING PASSWORD('x')")
        yield server


@pytest.fixture(scope="module")
def mysql(elsewhere: tuple[NetworkNamespace, Etc]) -> Iterator[MySQL]:
    """A MySQL server that blocks a client's address after ten errors."""
    with MySQL("--max-connect-errors=10", host=ADDRESS, inside=(*elsewhere, Hosts())) as server:
        server.sql(*ACCOUNTS)
        yield server


@pytest.fixture(params=["maria", "mysql"])
def db(request: pytest.FixtureRequest) -> MariaDB:
    """Run each test with MariaDB, and then with MySQL."""
    server: MariaDB = request.getfixturevalue(request.param)
    return server


Probe = Callable[[str, int], Verdict]


@pytest.fixture
def probe(elsewhere: tuple[NetworkNamespace, Etc], ask: Ask) -> Probe:
    """Return a function that probes a target several times.

    The probes come from the address that the server may block.
    """

    def many(target: str, times: int) -> Verdict:
        verdicts = elsewhere[0].inside(lambda: [ask(target) for _ in range(times)])
        assert len({verdict.cause for verdict in verdicts}) == 1, verdicts[-1]
        return verdicts[0]

    return many


def aborted(server: MariaDB) -> dict[str, str]:
    return server.status("Aborted_clients", "Aborted_connects")


def test_an_address_can_be_blocked(
    probe: Probe, elsewhere: tuple[NetworkNamespace, Etc], db: MariaDB
) -> None:
    """A server blocks an address after several connections without a login.

    The hint shows how to unblock it.
    """
    for _ in range(11):
        with elsewhere[0].connect(ADDRESS, db.port) as connection:
            connection.recv(100)
    db.status("Connections")
    verdict = probe(f"mysql://app:geheim-17@{db.place}", 1)
    assert verdict.cause == "forbidden", verdict
    assert "1129: Host 'client.example' is blocked" in verdict.seen.replace(
        "10.53.0.2", "client.example"
    )
    assert "FLUSH HOSTS" in verdict.hint
    assert probe(f"mysql://{db.place}", 1).cause == "forbidden"
    assert_auto_waits(elsewhere[0], db, "is blocked")
    unblock(db)
    assert probe(f"mysql://app:geheim-17@{db.place}", 1).ready


def assert_auto_waits(netns: NetworkNamespace, server: MariaDB, words: str) -> None:
    """Assert that PyMySQL cannot connect, and that `auto` waits, whichever protocol it guesses."""
    with pytest.raises(pymysql.OperationalError, match=words):
        netns.inside(partial(pymysql.connect, host=ADDRESS, port=server.port, user="app"))
    for name in ("MYSQL_HOST", "DB_HOST", "POSTGRES_HOST"):
        verdict = netns.inside(partial(ask_auto, **{name: server.place}))
        assert not verdict.ready, name
        assert words in verdict.seen or name == "POSTGRES_HOST"


def unblock(server: MariaDB) -> None:
    server.sql(
        "TRUNCATE TABLE performance_schema.host_cache"
        if isinstance(server, MySQL)
        else "FLUSH HOSTS"
    )


@pytest.mark.parametrize("login", ["app:geheim-17@", ""], ids=["login", "no login"])
def test_a_thousand_probes(probe: Probe, db: MariaDB, login: str) -> None:
    """After a thousand probes, the server does not block the address.

    This is true for targets with a login and without one.
    """
    before, log = aborted(db), len(db.log)
    assert probe(f"mysql://{login}{db.place}", 1000).ready
    unblocked(probe, db)
    if login:
        assert aborted(db) == before
        assert db.log[log:] == ""
    else:
        # If a target has no login, the server counts each probe as a refused login.
        assert aborted(db)["Aborted_clients"] == before["Aborted_clients"]
        assert all("service-precheck" in x or "sha256" in x for x in db.log[log:].splitlines())


def unblocked(probe: Probe, server: MariaDB) -> None:
    """Assert that the server accepts logins from the probe's address, and has counted no errors for
    it."""
    assert probe(f"mysql://app:geheim-17@{server.place}#tls=off", 1).ready
    if isinstance(server, MySQL):
        counted = "SELECT SUM(sum_connect_errors) FROM performance_schema.host_cache"
        assert server.sql(counted) == [(0,)]


@pytest.mark.parametrize(
    ("target", "cause"),
    [
        ("app:wrong@{}", "auth-refused"),
        ("app:wrong@{}#tls=off", "auth-refused"),
        ("app:geheim-17@{}#tls=require", "tls-untrusted"),
        ("app:geheim-17@{}#ca=/none.pem", "local"),
        ("{}#tls=require", "tls-untrusted"),
        ("app:geheim-17@{}#insecure#min-days=9999", "tls-expired"),
        ("app:geheim-17@{}/none", "forbidden"),
        ("app:geheim-17@{}/mysql#table=none", "missing-object"),
        ("app:geheim-17@{}#query=SELECT 1 FROM mysql.user WHERE user = 'none'", "missing-object"),
        ("app:geheim-17@{}#role=replica", "forbidden"),
    ],
)
def test_targets_that_are_not_ready(probe: Probe, db: MariaDB, target: str, cause: str) -> None:
    """Even if a target never becomes ready, the server does not block the probe's address."""
    before = aborted(db)
    assert probe(f"mysql://{target.format(db.place)}", 15).cause == cause
    probe(f"mysql://app:geheim-17@{db.place}#tls=off", 1)
    assert aborted(db)["Aborted_clients"] == before["Aborted_clients"]
    unblocked(probe, db)


@pytest.fixture(scope="module")
def pod(elsewhere: tuple[NetworkNamespace, Etc]) -> Iterator[NetworkNamespace]:
    """A second network namespace, from which clients reach the servers."""
    with NetworkNamespace(POD) as netns:
        netns.link(elsewhere[0])
        yield netns


def test_an_unsupported_login(pod: NetworkNamespace, ask: Ask, maria: MariaDB) -> None:
    """200 gates open without a login, although the server blocks an address after port checks."""
    url = f"mysql://ed:x@{maria.place}"
    verdicts = pod.inside(lambda: [ask(url) for _ in range(200)])
    assert all(verdict.ready and verdict.login_unchecked for verdict in verdicts), verdicts[-1].seen
    for _ in range(11):
        with pod.connect(ADDRESS, maria.port) as connection:
            connection.recv(100)
    maria.status("Connections")
    assert "1129" in pod.inside(lambda: ask(url)).seen
    unblock(maria)


def test_a_forbidden_key(probe: Probe, elsewhere: tuple[NetworkNamespace, Etc]) -> None:
    """If the target forbids the server's key, the server does not block the probe's address."""
    without = ("--tls-version=", "--max-connect-errors=10")
    with MySQL(*without, host=ADDRESS, inside=(*elsewhere, Hosts())) as server:
        server.sql(*ACCOUNTS, "CREATE USER sha@'%' IDENTIFIED WITH sha256_password BY 'geheim-17'")
        for user in ("app", "sha"):
            login = f"mysql://{user}:geheim-17@{server.place}"
            assert probe(f"{login}?allowPublicKeyRetrieval=false", 15).cause == "auth-refused"
            verdict = probe(login, 1)
            assert (verdict.ready, verdict.login_unchecked) == (True, False)
        assert aborted(server)["Aborted_clients"] == "0"
        unblocked(probe, server)


def test_a_server_that_hangs_for_a_while(
    elsewhere: tuple[NetworkNamespace, Etc], probe: Probe, db: MariaDB, gate: Callable[..., Gate]
) -> None:
    """If gates wait while a server hangs, the server does not block the address of the gates.

    The gates open when the server continues.
    """
    before = aborted(db)
    text = f"mysql://app:geheim-17@{db.place}#attempt-timeout=1s"
    db.daemon.pause()
    try:
        gates = [gate("--output", "json", "-v", text, inside=elsewhere) for _ in range(3)]
        for waiting in gates:
            waiting.wait_output('"attempts":3')
    finally:
        db.daemon.resume()
    for waiting in gates:
        assert waiting.wait().status == 0
    # The server may continue just before the deadline of an attempt, which cuts that login short.
    # A gate that gave up its connection after each attempt would cause at least three errors.
    errors = sum(int(count) - int(before[name]) for name, count in aborted(db).items())
    assert errors <= len(gates)
    unblocked(probe, db)


def test_attempts_without_time(
    elsewhere: tuple[NetworkNamespace, Etc], probe: Probe, db: MariaDB, gate: Callable[..., Gate]
) -> None:
    """If attempts are too short for a login, the server does not block the gate's address."""
    text = f"mysql://app:geheim-17@{db.place}#attempt-timeout=1ms"
    assert gate("--timeout", "6s", text, inside=elsewhere).wait().status in (0, 124)
    unblocked(probe, db)


def test_an_address_without_an_account(ask: Ask, elsewhere: tuple[NetworkNamespace, Etc]) -> None:
    """If the server has no account for the client's address, the hint shows how to create one."""
    with MariaDB(host=ADDRESS, inside=elsewhere) as server:
        for login in ("app:geheim-17@", ""):
            target = f"mysql://{login}{server.place}"
            verdict = elsewhere[0].inside(lambda target=target: ask(target))  # type: ignore[misc]
            assert verdict.cause == "forbidden"
            assert "1130: Host 'client.example' is not allowed to connect" in verdict.seen
            assert "CREATE USER" in verdict.hint
        assert_auto_waits(elsewhere[0], server, "is not allowed to connect")


def test_auto_finishes_the_handshake(
    probe: Probe, elsewhere: tuple[NetworkNamespace, Etc], db: MariaDB
) -> None:
    """Many gates do not get the address blocked, although the settings show only a port."""
    assert elsewhere[0].inside(lambda: all(ask_auto(DB_HOST=db.place).ready for _ in range(30)))
    unblocked(probe, db)


def test_auto_learns_the_protocol(
    probe: Probe, elsewhere: tuple[NetworkNamespace, Etc], db: MariaDB
) -> None:
    """A monitor that has guessed the wrong protocol aborts only its first handshake."""
    target = guessed(POSTGRES_HOST=db.place)
    states: dict[type, object] = {}
    for _ in range(30):
        attempt = Attempt(time.monotonic() + 5, Shared())
        attempt.states = states
        assert elsewhere[0].inside(partial(verdict_on, target, attempt)).ready
    unblocked(probe, db)


@pytest.mark.parametrize("form", ["{}", "tcp://{}", "tcp://{}#each"])
def test_a_port_finishes_the_handshake(form: str, probe: Probe, db: MariaDB) -> None:
    """A monitor or a repeated check of the port does not get the address blocked."""
    # This is not MySQL's own port, so the default would not wait for a late greeting.
    assert probe(f"{form.format(db.place)}#settle=3s", 30).ready
    unblocked(probe, db)
