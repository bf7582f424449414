"""Tests of `redis:` and `rediss:` with single Redis and Valkey servers. redis-py must agree with
the verdicts."""

import contextlib
import re
import shlex
import subprocess
import threading
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest
import redis

from harness.attempts import Ask, ask_with
from harness.facts import check_version
from harness.fixtures import Enter
from harness.netns import NetworkNamespace
from harness.opening import opened
from harness.ports import free_port
from harness.process import Gate, need
from harness.protocols.redis.server import Redis
from harness.tls import Authority
from tests.protocols.redis.checks import BOTH, rights, works, writes

pytestmark = pytest.mark.xdist_group("redis")


@pytest.fixture(scope="module")
def plain() -> Iterator[Redis]:
    """Return a server without a password. It also listens on a Unix socket."""
    with Redis("--unixsocket", f"/tmp/bed-redis-{free_port()}.sock") as server:
        yield server


@pytest.fixture(scope="module")
def guarded() -> Iterator[Redis]:
    """Return a server with a password. Its user `app` has another password."""
    with Redis("--requirepass", "wide-open") as server:
        server.client("wide-open").acl_setuser(
            "app", enabled=True, passwords=["+app-secret"], keys=["*"], commands=["+@all"]
        )
        yield server


# -- a running server


@pytest.mark.smoke
@BOTH
def test_ready(make: type[Redis], ask: Ask) -> None:
    """A running server is ready and takes writes. The documentation lists its version."""
    with make() as server:
        assert ask(f"redis://{server.place}").seen == f"{server.place} answers PING"
        verdict = ask(f"redis://{server.place}#role=primary")
        found = re.fullmatch(rf"{server.place} takes writes \((\w+ [0-9.]+)\)", verdict.seen)
        assert verdict.ready
        assert found
        assert writes(server.client())
        check_version("redis", found[1])
        check_version("rediss", found[1])


@BOTH
def test_killed_and_back(make: type[Redis], gate: Callable[..., Gate], ask: Ask) -> None:
    """After a server is killed, the cause is `refused`.

    When the server is back, the gate opens, and the driver works.
    """
    with make() as server:
        assert ask(f"redis://{server.place}").ready
        server.kill()
        assert ask(f"redis://{server.place}").cause == "refused"
        assert not writes(server.client())
        started = gate("--output", "json", "-v", f"redis://{server.place}#role=primary")
        started.wait_output("refused")
        server.start()
        assert opened(started, lambda: writes(server.client())) <= {"refused"}


def test_restarted(gate: Callable[..., Gate], plain: Redis) -> None:
    """The gate opens when a stopped server starts again."""
    plain.stop()
    started = gate("--output", "json", "-v", f"redis://{plain.place}#role=primary")
    started.wait_output("refused")
    plain.start()
    opened(started, lambda: writes(plain.client()))


def test_hangs(plain: Redis, ask: Ask) -> None:
    """If a server hangs, the cause is `no-reply`. The server is ready as soon as it continues."""
    plain.daemon.pause()
    try:
        assert ask(f"redis://{plain.place}", timeout=0.3).cause == "no-reply"
    finally:
        plain.daemon.resume()
    assert ask(f"redis://{plain.place}").ready


def test_unix_socket(plain: Redis, ask: Ask, folder: Path) -> None:
    """The probe connects to a Unix socket instead of the host.

    If the socket is missing, the cause is `missing-object`.
    """
    path = plain.client().config_get("unixsocket")["unixsocket"]
    verdict = ask(f"redis://localhost#role=primary#unix-socket={path}")
    assert verdict.ready
    assert verdict.seen == f"{path} takes writes (Redis 7.0.15)"
    assert ask(f"redis://localhost#unix-socket={folder}/none").cause == "missing-object"


@pytest.mark.parametrize("written", ["/3", "/?db=3", "/5?db=3", "/%33"])
def test_database(plain: Redis, ask: Ask, written: str) -> None:
    """The path of the target or `?db=` selects the database, as in redis-py."""
    client = redis.Redis.from_url(f"redis://{plain.place}{written}")
    client.set("of-three", "here")
    verdict = ask(f"redis://{plain.place}{written}#key=of-three")
    assert verdict.ready
    assert verdict.seen == f"{plain.place} has database 3 and has the key of-three"
    assert ask(f"redis://{plain.place}#key=of-three").cause == "missing-object"


def test_no_such_database(plain: Redis, ask: Ask) -> None:
    """If the server has no database with this number, the cause is `no-such-database`."""
    verdict = ask(f"redis://{plain.place}/16")
    assert verdict.cause == "no-such-database"
    assert "DB index is out of range" in verdict.seen
    assert not works(redis.Redis.from_url(f"redis://{plain.place}/16").ping)


def test_key(plain: Redis, ask: Ask) -> None:
    """With `key`, the target is ready when the key exists. The key can have any type and name."""
    name = "jobs: ready/\N{SNOWMAN}#1"
    written = name.replace("#", "%23").replace("\N{SNOWMAN}", "%E2%98%83")
    target = f"redis://{plain.place}#key={written}"
    verdict = ask(target)
    assert verdict.cause == "missing-object"
    assert verdict.seen == f"{plain.place} has no key {name}"
    plain.client().hset(name, "a", "b")
    assert ask(target).seen == f"{plain.place} has the key {name}"
    plain.client().delete(name)


# -- logins


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("login", "options", "known"),
    [
        (":wide-open@", "", True),
        ("default:wide-open@", "", True),
        ("", "#password-file={file}", True),
        ("", "#user=default#password-env=REDIS_PASSWORD", True),
        ("app@", "#password-file={app}", True),
        ("app:app-secret@", "", True),
        (":another@", "", False),
        ("app:wide-open@", "", False),
        ("nobody:wide-open@", "", False),
        ("app@", "", False),
    ],
)
def test_logins(
    guarded: Redis,
    ask: Ask,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    login: str,
    options: str,
    known: bool,
) -> None:
    """A target may contain the password or take it from elsewhere, with or without a user.

    The right password works, and a wrong one leads to `auth-refused`.
    """
    (tmp_path / "password").write_text("wide-open\n")
    (tmp_path / "app").write_text("app-secret\n")
    monkeypatch.setenv("REDIS_PASSWORD", "wide-open")
    options = options.format(file=tmp_path / "password", app=tmp_path / "app")
    verdict = ask(f"redis://{login}{guarded.place}{options}")
    assert verdict.cause == (None if known else "auth-refused")
    if not options:
        assert works(redis.Redis.from_url(f"redis://{login}{guarded.place}").ping) is known
    if not known:
        assert "WRONGPASS invalid username-password pair or user is disabled." in verdict.seen
        for secret in ("wide-open", "another"):
            assert secret not in verdict.seen


@pytest.mark.parametrize("word", ["wide-open", "another"])
def test_a_password_without_a_colon(guarded: Redis, word: str) -> None:
    """Like Lettuce and Symfony, redis-cli takes the word before the host for the password."""
    url = f"redis://{word}@{guarded.place}"
    command = [need("redis-cli", "redis-tools"), "-u", url, "PING"]
    connects = "PONG" in subprocess.run(command, capture_output=True, text=True, timeout=30).stdout
    assert connects == (word == "wide-open")
    for text in ("auto", "env(REDIS_URL)", url):
        verdict = ask_with(text, REDIS_URL=url)
        assert verdict.cause == (None if connects else "auth-refused")
        assert word not in verdict.seen + verdict.hint
    assert "wide-open" not in str(guarded.tell("ACL", "LOG", password="wide-open"))


def test_a_name_in_the_path(guarded: Redis) -> None:
    """redis-py ignores it, and so does the gate."""
    url = f"redis://:wide-open@{guarded.place}/messages"
    assert works(redis.Redis.from_url(url).ping)
    for text in ("auto", "env(REDIS_URL)", url):
        verdict = ask_with(text, REDIS_URL=url)
        assert verdict.ready
        assert verdict.seen.startswith(f"{guarded.place} accepts the password")


def test_verdict_names_the_login(guarded: Redis, ask: Ask) -> None:
    """The verdict names the user whose login the probe has used."""
    seen = ask(f"redis://app:app-secret@{guarded.place}#role=primary").seen
    assert seen == f"{guarded.place} accepts the login of app and takes writes (Redis 7.0.15)"
    assert (
        ask(f"redis://:wide-open@{guarded.place}").seen == f"{guarded.place} accepts the password"
    )


def test_without_a_login(guarded: Redis, ask: Ask) -> None:
    """If the server requires a login, a target without one is not ready.

    Such a server sends the same reply while it loads its data. An empty password is not a login.
    """
    options = ("", "/3", "#role=primary", "#role=replica", "#link", "#cluster", "#key=a")
    for rest in (f":@{guarded.place}", *(f"{guarded.place}{more}" for more in options)):
        verdict = ask(f"redis://{rest}")
        assert verdict.cause == "auth-required"
        assert "NOAUTH Authentication required." in verdict.seen
        assert "#password-file=PATH" in verdict.hint
        assert "HOST:PORT" in verdict.hint


def test_any_password(guarded: Redis, ask: Ask, tmp_path: Path) -> None:
    """A password may contain any characters, even line breaks.

    From the content of the password file, the probe removes only the final line break.
    """
    password = "pä ss\t\"*2'\r\n$wörd"
    guarded.tell("ACL", "SETUSER", "poet", "on", f">{password}", "+ping", password="wide-open")
    (tmp_path / "password").write_bytes(f"{password}\n".encode())
    verdict = ask(f"redis://poet@{guarded.place}#password-file={tmp_path}/password")
    assert verdict.seen == f"{guarded.place} accepts the login of poet"


def test_refusals_lock_no_account(guarded: Redis, ask: Ask) -> None:
    """The right password still works after many wrong ones. Discovered targets report this, too."""
    for _ in range(100):
        assert ask(f"redis://app:wrong@{guarded.place}").locks_no_account
    variables = {"REDIS_HOST": guarded.place, "REDIS_PASSWORD": "wrong"}
    assert ask_with("env(REDIS_HOST)", **variables).locks_no_account
    assert works(guarded.client("app-secret", "app").ping)


def test_disabled_user(guarded: Redis, ask: Ask) -> None:
    """If the user is disabled, the cause is `auth-refused`.

    The target is ready once somebody enables the user.
    """
    words = ("ACL", "SETUSER", "sleeper")
    guarded.tell(*words, "off", "nopass", "+ping", password="wide-open")
    assert ask(f"redis://sleeper:x@{guarded.place}").cause == "auth-refused"
    guarded.tell(*words, "on", password="wide-open")
    assert ask(f"redis://sleeper:x@{guarded.place}").ready
    assert ask(f"redis://sleeper@{guarded.place}").ready


@BOTH
def test_no_password_configured(make: type[Redis], enter: Enter, ask: Ask) -> None:
    """If the server requires no password, a target with a login is ready, and the verdict mentions
    the needless login."""
    server = enter(make())
    verdict = ask(f"redis://:too-early@{server.place}#role=primary")
    assert verdict.ready
    assert verdict.seen.startswith(
        f"{server.place} requires no password (the target has one) and takes writes ("
    )
    assert writes(server.client("too-early"))
    assert ask(f"redis://default:too-early@{server.place}").ready
    assert ask(f"redis://app:too-early@{server.place}").cause == "auth-refused"


def test_refused_login_ends_or_waits(
    guarded: Redis, gate: Callable[..., Gate], tmp_path: Path
) -> None:
    """With `on-auth-refused=fail`, a refused login ends the gate.

    Without it, the gate waits, and opens once the password file contains the right password.
    """
    password = tmp_path / "password"
    password.write_text("outdated")
    target = f"redis://{guarded.place}#user=app#password-file={password}"
    assert gate(f"{target}#on-auth-refused=fail").wait().status == 1
    waiting = gate("-v", target)
    waiting.wait_output("auth-refused")
    password.write_text("app-secret")
    assert waiting.wait().status == 0


# -- rights


@pytest.mark.parametrize(
    ("options", "rows"),
    [
        ("", ["every target"]),
        ("/2", ["every target", "a database other than 0"]),
        ("#role=primary", ["every target", "`role`, `link`"]),
        ("#key=jobs:ready", ["every target", "`key=jobs:ready`"]),
    ],
)
@BOTH
def test_least_rights(
    make: type[Redis], enter: Enter, ask: Ask, options: str, rows: list[str]
) -> None:
    """The permissions in the documentation are enough.

    If an option lacks one of them, the cause is `forbidden`, and the hint shows how to grant it.
    """
    server = enter(make())
    server.client().set("jobs:ready", "1")
    login = f"redis://probe:pw@{server.place}{options}"
    words = rights(*rows)

    def allow(granted: list[str]) -> None:
        server.tell("ACL", "SETUSER", "probe", "reset", "on", ">pw", "resetchannels", *granted)

    allow(words)
    assert ask(login).ready
    for missing in words:
        allow([word for word in words if word != missing])
        verdict = ask(login)
        if missing == "+ping" and options != "#role=primary":
            assert verdict.ready
            continue
        assert verdict.cause == "forbidden"
        assert "NOPERM" in verdict.seen
        assert verdict.hint == f"run ACL SETUSER probe {shlex.quote(missing)}"
        server.tell("ACL", "SETUSER", "probe", missing)
        assert ask(login).ready


# -- the start-up window


def filled(make: type[Redis], enter: Enter, keys: int = 4000) -> Redis:
    """Return a stopped server that needs about two seconds to load its data when it starts."""
    slow = ("--key-load-delay", "500", "--loading-process-events-interval-bytes", "1024")
    server = enter(make("--rdbcompression", "no", *slow))
    server.client().eval(
        f"for i=1,{keys} do redis.call('set','k'..i,string.rep('x',100)) end return 1", 0
    )
    server.client().save()
    server.stop()
    return server


@pytest.mark.smoke
@BOTH
def test_loading(make: type[Redis], enter: Enter, gate: Callable[..., Gate], ask: Ask) -> None:
    """While a server loads its data, the cause is `starting`, and the verdict shows the progress.

    When the server has loaded all data, the gate opens.
    """
    server = filled(make, enter)
    started = gate("--output", "json", "-v", f"redis://{server.place}#key=k4000")
    started.wait_output("refused")
    server.start()
    started.wait_output("starting")
    verdict = ask(f"redis://{server.place}")
    assert verdict.cause == "starting"
    assert re.search(
        r"LOADING \w+ is loading the dataset in memory \([0-9.]+% loaded", verdict.seen
    )
    assert not works(server.client().ping)
    seen = opened(started, lambda: works(lambda: server.client().exists("k4000")))
    assert {"refused", "starting"} <= seen <= {"refused", "starting", "no-reply"}


def test_loading_without_rights(enter: Enter, ask: Ask) -> None:
    """While a server loads its data, the verdict shows the progress only if the user may run
    INFO."""
    server = filled(Redis, enter)
    server.start()
    server.daemon.wait_until(lambda: ask(f"redis://{server.place}").cause == "starting")
    words = ("probe", "reset", "on", ">pw", *rights("every target"))
    assert server.tell("ACL", "SETUSER", *words) == "OK"
    verdict = ask(f"redis://probe:pw@{server.place}")
    assert verdict.cause == "starting"
    assert verdict.seen == (
        f"{server.place} answered PING with LOADING Redis is loading the dataset in memory"
    )


# -- what prevents writes


@contextlib.contextmanager
def unable_to_save(server: Redis) -> Iterator[None]:
    """Put a folder in place of the server's dump file, so that the server cannot save its data."""
    admin = server.client()
    (server.folder / "dump.rdb").unlink(missing_ok=True)
    (server.folder / "dump.rdb").mkdir()
    admin.config_set("save", "3600 1")
    admin.bgsave()
    server.daemon.wait_until(lambda: admin.info("persistence")["rdb_last_bgsave_status"] == "err")
    yield
    (server.folder / "dump.rdb").rmdir()
    admin.bgsave()
    server.daemon.wait_until(lambda: admin.info("persistence")["rdb_last_bgsave_status"] == "ok")


@BOTH
def test_misconf(make: type[Redis], enter: Enter, ask: Ask) -> None:
    """After a server has failed to save its data (MISCONF), targets with `role=primary` are not
    ready.

    Other targets are ready, and their verdicts mention the problem.
    """
    server = enter(make())
    client = server.client()
    client.set("here", "1")
    with unable_to_save(server):
        assert not writes(client)
        assert works(lambda: client.get("here"))
        verdict = ask(f"redis://{server.place}#key=here")
        assert verdict.ready
        assert verdict.seen.startswith(f"{server.place} rejects writes for now (MISCONF ")
        verdict = ask(f"redis://{server.place}#role=primary")
        assert verdict.cause == "alarm"
        assert "MISCONF" in verdict.seen
        assert "disk" in verdict.hint
    assert ask(f"redis://{server.place}#role=primary").ready
    assert writes(client)


def fill(client: redis.Redis, expire: int) -> None:
    """Write to the server until its memory is full. Each write needs 500 kB."""
    for number in range(20):
        if not works(partial(client.setrange, f"fill{number}", 500_000, "x")):
            return
        if expire:
            client.expire(f"fill{number}", expire)


@pytest.mark.parametrize(
    ("policy", "expire", "full"),
    [
        ("noeviction", 0, True),
        ("volatile-lru", 0, True),
        ("volatile-lru", 1000, False),
        ("allkeys-lru", 0, False),
    ],
)
@BOTH
def test_full_memory(
    make: type[Redis], enter: Enter, ask: Ask, policy: str, expire: int, full: bool
) -> None:
    """If the server's memory is full and it cannot evict keys, a target with `role=primary` is not
    ready.

    The cause is `alarm`.
    """
    server = enter(make("--maxmemory", "3mb", "--maxmemory-policy", policy))
    client = server.client()
    fill(client, expire)
    assert writes(client) is not full
    verdict = ask(f"redis://{server.place}#role=primary")
    assert verdict.cause == ("alarm" if full else None)
    assert ask(f"redis://{server.place}").ready
    if full:
        assert f"its maxmemory-policy {policy} evicts nothing" in verdict.seen
        client.config_set("maxmemory", "20mb")
        assert ask(f"redis://{server.place}#role=primary").ready


def test_busy(enter: Enter, ask: Ask) -> None:
    """While an endless script blocks the server, the cause is `overloaded`.

    The server is ready once somebody kills the script.
    """
    server = enter(Redis("--busy-reply-threshold", "50"))
    stuck = threading.Thread(
        target=lambda: works(lambda: server.client().eval("while true do end", 0))
    )
    stuck.start()
    server.daemon.wait_until(lambda: not works(server.client().ping))
    verdict = ask(f"redis://{server.place}")
    assert verdict.cause == "overloaded"
    assert "BUSY Redis is busy running a script" in verdict.seen
    server.client().script_kill()
    stuck.join()
    assert ask(f"redis://{server.place}").ready


@BOTH
def test_too_many_clients(make: type[Redis], enter: Enter, ask: Ask) -> None:
    """If all of a server's connections are in use, the cause is `overloaded`."""
    server = enter(make("--maxclients", "2"))
    clients = [server.client() for _ in range(2)]
    for client in clients:
        client.ping()
    # The server may send an error and close the connection while the probe is still sending. The
    # verdict must show that error.
    for _ in range(50):
        verdict = ask(f"redis://{server.place}#role=primary")
        assert verdict.cause == "overloaded"
        assert "max number of clients reached" in verdict.seen
    assert not works(server.client().ping)
    clients[0].close()
    server.daemon.wait_until(lambda: ask(f"redis://{server.place}").ready)


def test_protected_mode(enter: Enter, netns: NetworkNamespace, ask: Ask) -> None:
    """A server in protected mode refuses clients on other machines.

    For them, the cause is `forbidden`.
    """
    server = enter(Redis("--bind", "10.53.0.2 127.0.0.1", inside=(netns,)))
    verdict = netns.inside(lambda: ask(f"redis://10.53.0.2:{server.port}"))
    assert verdict.cause == "forbidden"
    assert "DENIED Redis is running in protected mode" in verdict.seen
    assert netns.inside(lambda: ask(f"redis://{server.place}")).ready


def test_renamed_command(enter: Enter, ask: Ask) -> None:
    """If the server does not know a command of the probe, the cause is `unsupported`, and the
    verdict names the command."""
    server = enter(Redis("--rename-command", "INFO", ""))
    assert ask(f"redis://{server.place}").ready
    verdict = ask(f"redis://{server.place}#role=primary")
    assert verdict.cause == "unsupported"
    assert "unknown command 'INFO'" in verdict.seen


def test_renamed_login(enter: Enter, ask: Ask) -> None:
    """If a server does not know the command AUTH, its error may repeat the password.

    The verdict masks the password.
    """
    server = enter(Redis("--rename-command", "AUTH", ""))
    verdict = ask(
        f"redis://app:pässwörd@{server.place}".replace("ä", "%C3%A4").replace("ö", "%C3%B6")
    )
    assert verdict.cause == "unsupported"
    assert verdict.seen == (
        f"{server.place} answered AUTH with ERR unknown command 'AUTH', with args beginning with: "
        "'app' '***'"
    )


# -- TLS


@pytest.fixture(scope="module")
def secure(authority: Authority) -> Iterator[Redis]:
    """Return a server that requires TLS and a client certificate."""
    certificate = authority.issue()
    port = free_port()
    words = {
        "tls-port": port,
        "tls-cert-file": certificate.chain,
        "tls-key-file": certificate.key,
        "tls-ca-cert-file": authority.file,
    }
    options = [word for name, value in words.items() for word in (f"--{name}", str(value))]
    with Redis("--port", "0", *options, port=port) as server:
        yield server


def test_tls(secure: Redis, authority: Authority, ask: Ask) -> None:
    """`rediss:` uses TLS and sends a client certificate, as the driver does."""
    shown = authority.client()
    options = f"#ca={authority.file}#cert={shown.chain}#cert-key={shown.key}"
    verdict = ask(f"rediss://localhost:{secure.port}/1#role=primary{options}")
    assert verdict.ready
    assert "takes writes (Redis 7.0.15)" in verdict.seen
    files = {"ssl_ca_certs": authority.file, "ssl_certfile": shown.chain, "ssl_keyfile": shown.key}
    client = redis.Redis.from_url(
        f"rediss://localhost:{secure.port}", **{name: str(file) for name, file in files.items()}
    )
    assert writes(client)
    client.close()


def test_tls_faults(secure: Redis, plain: Redis, authority: Authority, ask: Ask) -> None:
    """Three errors lead to three causes: a missing client certificate, an untrusted server, and
    the wrong scheme."""
    place = f"localhost:{secure.port}"
    assert ask(f"rediss://{place}#ca={authority.file}").cause == "tls-client-cert"
    assert ask(f"rediss://{place}").cause == "tls-untrusted"
    verdict = ask(f"redis://{place}")
    assert verdict.cause in ("closed-early", "protocol")
    verdict = ask(f"rediss://{plain.place}", timeout=0.5)
    assert verdict.cause in ("tls-plaintext", "no-reply")
    assert verdict.hint.endswith("use redis://")


def test_too_many_clients_in_tls(secure: Redis, authority: Authority, ask: Ask) -> None:
    """If a server with TLS has no free connection, it closes new ones without an error.

    The cause is `closed-early`.
    """
    shown = authority.client()
    options = f"#ca={authority.file}#cert={shown.chain}#cert-key={shown.key}"
    client = redis.Redis(
        *("localhost", secure.port),
        ssl=True,
        ssl_ca_certs=str(authority.file),
        ssl_certfile=str(shown.chain),
        ssl_keyfile=str(shown.key),
    )
    client.config_set("maxclients", 1)
    assert ask(f"rediss://localhost:{secure.port}{options}").cause == "closed-early"
    client.config_set("maxclients", 100)
    assert ask(f"rediss://localhost:{secure.port}{options}").ready
    client.close()


# -- no harm


def test_a_thousand_probes(plain: Redis, ask: Ask) -> None:
    """A thousand probes write no data.

    They leave no line in the log, no open connection and no error in the statistics.
    """
    client = plain.client()
    client.set("there", "1")
    before, log = client.info(), plain.log
    for number in range(1000):
        assert ask(f"redis://{plain.place}/{number % 2}#role=primary").ready
    after = client.info()
    assert plain.log == log
    assert after["total_connections_received"] - before["total_connections_received"] >= 1000
    same = ("connected_clients", "rdb_changes_since_last_save", "total_error_replies", "db0")
    assert {name: after[name] for name in same} == {name: before[name] for name in same}
    commands = {
        name.removeprefix("cmdstat_")
        for name, value in after.items()
        if name.startswith("cmdstat_") and value != before.get(name)
    }
    assert commands <= {"ping", "info", "select"}


def test_refused_logins_share_one_log_entry(guarded: Redis, ask: Ask) -> None:
    """Many refused logins add only one entry to ACL LOG. The entry contains their number.

    Refused logins add nothing to the server's log file.
    """
    admin = guarded.client("wide-open")
    admin.acl_log_reset()
    log = guarded.log
    for _ in range(20):
        assert ask(f"redis://app:wrong@{guarded.place}").cause == "auth-refused"
    assert guarded.log == log
    assert [entry["count"] for entry in admin.acl_log()] == [20]


def test_a_connection_string_of_dotnet(guarded: Redis, ask: Ask) -> None:
    """The gate logs in with the string of StackExchange.Redis."""
    string = f"{guarded.place},abortConnect=false,user=app"
    assert ask(f"{string},password=app-secret").cause is None
    assert ask(f"{string},password=wrong").cause == "auth-refused"


@BOTH
@pytest.mark.parametrize("commands", [("+@read", "+@write"), ("+get", "+set")])
def test_a_user_without_ping(
    make: type[Redis], commands: tuple[str, ...], enter: Enter, ask: Ask
) -> None:
    """The application works without PING. Only an option makes the gate insist on a command."""
    server = enter(make())
    server.tell("ACL", "SETUSER", "app", "on", ">tulip7", "~shop:*", *commands)
    assert server.client("tulip7", "app").set("shop:a", 1)
    assert ask(f"redis://app:tulip7@{server.place}").ready
    assert ask(f"redis://app:tulip7@{server.place}#role=primary").cause == "forbidden"
    assert ask(f"redis://app:wrong@{server.place}").cause == "auth-refused"


def test_loading_with_a_user_without_ping(enter: Enter, ask: Ask) -> None:
    """The server forbids PING before it would report that it is loading. The gate still waits."""
    server = filled(Redis, enter)
    server.start()
    server.daemon.wait_until(lambda: ask(f"redis://{server.place}").cause == "starting")
    server.tell("ACL", "SETUSER", "app", "on", ">tulip7", "~*", "+@read", "+@write")
    assert ask(f"redis://app:tulip7@{server.place}").cause == "starting"
