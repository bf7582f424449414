"""Wrong verdicts: real servers whose ports are open, both usable and not.

The service's own client decides whether a server is usable: it must be able to write, or to get the
real HTTP response. Each program has one command line for all states of a service. The gate and
wait4x get their strictest options for this job, and the gate also runs without options.
"""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass

from tests.helpers.ports import free_port
from tests.helpers.webservers import Nginx
from tests.protocols.mysql.mariadb import MariaDB
from tests.protocols.postgresql.pgbouncer import PgBouncer
from tests.protocols.postgresql.server import PostgreSQL
from tests.protocols.redis.server import Redis

from .competitors import GATE, HTTP, WAIT4X, InstalledPrograms
from .launch import Failed, Launcher
from .results import Row
from .services import PASSWORD

PLAIN, USUAL, PORT_CHECK = "without options", "usual command", "nc -z"
HOST, WRONG_PASSWORD = "127.0.0.1", "old-pass-word"
# A program that has not succeeded after this time reports "not ready".
WAIT_SECONDS = 5
# The exit statuses of the gate and wait4x for "ready" and "not ready". Others mean an error here.
STATUSES = dict.fromkeys((GATE, PLAIN, WAIT4X), (0, 1, 124))
TABLE, INSERT = "CREATE TABLE orders (id int)", "INSERT INTO orders VALUES (1)"


@dataclass(frozen=True)
class Checks:
    """How each program checks one server.

    `options` follow the gate's `url`. `wait4x` starts with the checker. `client` is a shell command
    that succeeds if an application could work.
    """

    port: int
    url: str
    options: str
    wait4x: str
    usual: str
    client: str


@dataclass(frozen=True)
class State:
    """A server's state, which lasts until the generator of the states continues."""

    title: str
    checks: Checks
    is_usable: bool = False


def postgresql(
    port: int, user: str = "app", password: str = PASSWORD, database: str = "shop"
) -> Checks:
    """Return the checks for an application that writes to the table `orders`."""
    url = f"postgresql://{user}:{password}@{HOST}:{port}/{database}"
    return Checks(
        port,
        url,
        "#role=primary#table=orders",
        f"postgresql {url}?sslmode=disable --expect-table orders",
        f"pg_isready -h {HOST} -p {port} -U {user} -d {database}",
        f"psql {url} -c '{INSERT}'",
    )


def postgresql_states() -> Iterator[State]:
    """Yield the states of PostgreSQL, and of PgBouncer in front of it."""
    with PostgreSQL() as server:
        for user in ("app", "reader"):
            server.sql(f"CREATE USER {user} PASSWORD '{PASSWORD}'")
        server.sql("CREATE DATABASE shop")
        for database in ("postgres", "shop"):
            server.sql(f"{TABLE}; GRANT ALL ON orders TO app", database)
        server.sql("GRANT SELECT ON orders TO reader", "shop")
        port = server.port
        yield State("PostgreSQL: healthy", postgresql(port), is_usable=True)
        with server.standby("hot_standby = off", awaited=False) as standby:
            yield State("PostgreSQL: recovering", postgresql(standby.port))
        yield State("PostgreSQL: wrong password", postgresql(port, password=WRONG_PASSWORD))
        yield State("PostgreSQL: database missing", postgresql(port, database="absent"))
        yield State("PostgreSQL: table missing", postgresql(port, database="template1"))
        with server.standby() as standby:
            yield State("PostgreSQL: read-only replica", postgresql(standby.port))
        yield State("PostgreSQL: INSERT not granted", postgresql(port, "reader"))
        # Without this common setting, PgBouncer rejects wait4x's driver.
        setting = "ignore_startup_parameters = extra_float_digits"
        with PgBouncer({"shop": server, "dead": free_port()}, {"app": PASSWORD}, setting) as pooler:
            yield State("PgBouncer: healthy", postgresql(pooler.port), is_usable=True)
            yield State("PgBouncer: dead backend", postgresql(pooler.port, database="dead"))


def mysql(port: int, user: str = "app", password: str = PASSWORD, database: str = "shop") -> Checks:
    """Return the checks for an application that writes to the table `orders`."""
    login = f"--no-defaults -h {HOST} -P {port} -u {user} -p{password}"
    return Checks(
        port,
        f"mysql://{user}:{password}@{HOST}:{port}/{database}",
        "#role=primary#table=orders",
        f"mysql {user}:{password}@tcp({HOST}:{port})/{database} --expect-table orders",
        f"mysqladmin {login} ping",
        f"mysql {login} {database} -e '{INSERT}'",
    )


def mysql_states() -> Iterator[State]:
    """Yield the states of MariaDB."""
    with MariaDB() as server:
        server.sql(
            *("CREATE DATABASE shop", "USE shop", TABLE, "INSTALL SONAME 'auth_ed25519'"),
            f"CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'",
            f"CREATE USER modern@'%' IDENTIFIED VIA ed25519 USING PASSWORD('{PASSWORD}')",
            "GRANT SELECT, INSERT ON *.* TO app@'%', modern@'%'",
        )
        port = server.port
        yield State("MariaDB: healthy", mysql(port), is_usable=True)
        yield State("MariaDB: healthy, ed25519 login", mysql(port, "modern"), is_usable=True)
        yield State("MariaDB: wrong password", mysql(port, password=WRONG_PASSWORD))
        yield State("MariaDB: database missing", mysql(port, database="absent"))
        server.sql("SET GLOBAL read_only = ON")
        yield State("MariaDB: read-only", mysql(port))
        server.sql("SET GLOBAL read_only = OFF")
        with server.connect() as backup:
            backup.query("FLUSH TABLES WITH READ LOCK")
            yield State("MariaDB: locked for backup", mysql(port))


def redis(port: int, password: str = PASSWORD) -> Checks:
    """Return the checks for an application that sets keys."""
    url = f"redis://:{password}@{HOST}:{port}"
    # Without -e, redis-cli succeeds even if the server returns an error.
    client = f"redis-cli -e -h {HOST} -p {port} -a {password}"
    return Checks(port, url, "#role=primary", f"redis {url}", f"{client} ping", f"{client} set a b")


def redis_states() -> Iterator[State]:
    """Yield the states of Redis."""
    # With these options, the server needs minutes to load its keys, and replies meanwhile.
    slow = "--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024"
    with Redis("--requirepass", PASSWORD, *slow) as server, server.client(PASSWORD) as admin:
        checks = redis(server.port)
        yield State("Redis: healthy", checks, is_usable=True)
        yield State("Redis: wrong password", redis(server.port, WRONG_PASSWORD))
        login = "--requirepass", PASSWORD, "--masterauth", PASSWORD
        with Redis(*login, "--replicaof", HOST, str(server.port)) as replica:
            yield State("Redis: read-only replica", redis(replica.port))
        admin.mset({f"key-{number}": "x" * 100 for number in range(30_000)})
        admin.config_set("maxmemory", "2mb")
        yield State("Redis: out of memory", checks)
        admin.config_set("rdbcompression", "no")
        admin.save()
        server.stop()
        server.start()
        server.daemon.wait_until(lambda: "Loading RDB" in server.log)
        yield State("Redis: loading", checks)


def http_states() -> Iterator[State]:
    """Yield the states of a web server. No program gets a text to look for."""
    for title, reply in (
        ("healthy", "return 200 shop"),
        ("status 503", "return 503"),
        ("placeholder with status 200", "return 200 maintenance"),
    ):
        with Nginx(f"location / {{ {reply}; }}") as server:
            url = f"{server.url}/"
            wait4x = f"http {url} --expect-status-code 200"
            usual = f"curl -f --noproxy {HOST} {url}"
            checks = Checks(server.port, url, "", wait4x, usual, f"{usual} | grep shop")
            yield State(f"nginx: {title}", checks, is_usable=title == "healthy")


def verdicts(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Yield a row for each state, with 1 for each program whose verdict is wrong."""
    services = (postgresql_states, mysql_states, redis_states, http_states)
    with Launcher() as launcher:
        for states in (http_states,) if quick else services:
            for state in states():
                yield judged(state, installed, launcher)


def judged(state: State, installed: InstalledPrograms, launcher: Launcher) -> Row:
    """Run all programs at the same time. Raise `Failed` if the state is not as intended."""
    confirm(state)
    runs = {
        name: launcher.start(words) for name, words in commands(state.checks, installed).items()
    }
    wrong = {}
    for name, run in runs.items():
        if launcher.ended(run).status not in STATUSES.get(name, range(126)):
            raise Failed(f"{state.title}: {name} ended with {run.status}: {launcher.tail()}")
        wrong[name] = [float((run.status == 0) != state.is_usable)]
    confirm(state)
    kind = "usable" if state.is_usable else "unusable"
    return Row(f"verdicts/{kind}/{state.title}", state.title, "wrong verdicts", wrong)


def commands(checks: Checks, installed: InstalledPrograms) -> dict[str, list[str]]:
    """Return the command line of each program."""
    limit = ["--timeout", f"{WAIT_SECONDS}s"]
    found = {}
    for gate in installed.of(HTTP, GATE).values():
        found[GATE] = gate(*limit, checks.url + checks.options)
        found[PLAIN] = gate(*limit, checks.url)
    for wait4x in installed.of(HTTP, WAIT4X).values():
        found[WAIT4X] = [wait4x(checks.url)[0], *checks.wait4x.split(), *limit]
    found[USUAL] = ["timeout", str(WAIT_SECONDS), *shlex.split(checks.usual)]
    found[PORT_CHECK] = ["nc", "-z", HOST, str(checks.port)]
    return found


def confirm(state: State) -> None:
    """Raise `Failed` unless the service's own client confirms the state."""
    words = ["timeout", str(WAIT_SECONDS), "sh", "-c", state.checks.client]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if (done.returncode == 0) != state.is_usable:
        raise Failed(f"{state.title}: the client ended with {done.returncode}: {done.stderr}")
