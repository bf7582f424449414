"""Services with their own protocols: the cost of an attempt, and the delay after a service starts.

The gate competes with wait4x, and with the usual Python driver.
The driver retries every second, as in a typical home-made init container.
"""

import contextlib
import random
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

from harness import brokers, clickhouse
from harness.protocols.amqp.server import RabbitMQ
from harness.protocols.kafka.server import Kafka
from harness.protocols.mongodb.server import MongoDB
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from harness.protocols.stack import Stack
from harness.tls import Authority

from .competitors import GATE, WAIT4X, InstalledPrograms
from .cost import measured
from .launch import Failed, Launcher
from .results import MEBI, MILLI, Goal, Row

DRIVER = "Python driver"
TLS_GOAL = Goal(6.0, WAIT4X)
PASSWORD = "bench-pass-word"
# PostgreSQL's default authentication methods.
SCRAM = "local all all trust", "host all all 127.0.0.1/32 scram-sha-256"
# Creates the account for MySQL and MariaDB.
SHOP = (
    "CREATE DATABASE shop",
    f"CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'",
    "GRANT SELECT ON shop.* TO app@'%'",
)
# This script calls `ask()` until it raises no exception. Another script, which defines `ask()` with
# a driver, comes before it.
LOOP = """
import time
while True:
    try:
        ask()
        break
    except Exception:
        time.sleep(1)
"""


# Some drivers wait for a server themselves. This check fails immediately if nothing listens on the
# port.
PORT_CHECK = """
import socket
def listens():
    socket.create_connection(("127.0.0.1", PORT), 1).close()
"""


# The servers, as the titles of the results name them.
TITLES = {
    "mysql": "a MariaDB server",
    "postgresql": "a PostgreSQL server",
    "redis": "a Redis server",
    "rabbitmq": "a RabbitMQ server",
    "mongodb": "a MongoDB server",
    "kafka": "a Kafka broker",
    "mysql-tls": "a MySQL server over TLS",
    "postgresql-tls": "a PostgreSQL server over TLS",
    "nats-tls": "a NATS server over TLS",
    "mqtt-tls": "an MQTT broker over TLS",
    "clickhouse-tls": "a ClickHouse server over TLS",
}


class Service:
    """One service: how to start and stop it, and the command line of each program."""

    def __init__(
        self,
        server: AbstractContextManager[Any],
        target: str,
        wait4x: tuple[str, str],
        driver: str,
        *,
        no_retries: str = "",
        prepare: Callable[[Any], object] = lambda _: None,
        stop: Callable[[Any], object] = lambda server: server.stop(),
        launch: Callable[[Any], object] = lambda server: server.launch(),
    ) -> None:
        self.server = server
        self.stop = stop
        self.launch = launch
        self.prepare = prepare
        self._target = target
        self._wait4x = wait4x
        self._driver = driver
        self._no_retries = no_retries or driver

    def script(self, port: int) -> str:
        """Return a script that defines `ask()`, using the driver as people usually do."""
        return self._driver.replace("PORT", str(port))

    def watching(self, port: int) -> str:
        """Return a script whose `ask()` fails immediately if the service is not ready, without
        retries."""
        return PORT_CHECK.replace("PORT", str(port)) + self._no_retries.replace("PORT", str(port))

    def words(self, installed: InstalledPrograms, port: int) -> dict[str, list[str]]:
        """Return the command line of each program."""
        checker, target = self._wait4x
        targets = {GATE: self._target, WAIT4X: target}
        found = {
            name: command(targets[name].replace("PORT", str(port)))
            for name, command in installed.of(checker, *targets).items()
        }
        found[DRIVER] = [sys.executable, "-I", "-c", self.script(port) + LOOP]
        return found


def services() -> dict[str, Service]:
    """Return the services to measure, with credentials where users usually have them."""
    return {
        "mysql": Service(
            MariaDB(),
            f"mysql://app:{PASSWORD}@127.0.0.1:PORT/shop",
            ("mysql", f"app:{PASSWORD}@tcp(127.0.0.1:PORT)/shop"),
            "import pymysql\n"
            "def ask():\n"
            f"    pymysql.connect(host='127.0.0.1', port=PORT, user='app', password='{PASSWORD}',"
            " database='shop').close()\n",
            prepare=lambda server: server.sql(*SHOP),
        ),
        "postgresql": Service(
            PostgreSQL(hba=SCRAM),
            f"postgresql://app:{PASSWORD}@127.0.0.1:PORT/postgres",
            (
                "postgresql",
                f"postgres://app:{PASSWORD}@127.0.0.1:PORT/postgres?sslmode=disable",
            ),
            "import psycopg\n"
            "def ask():\n"
            f"    psycopg.connect('postgresql://app:{PASSWORD}@127.0.0.1:PORT/postgres').close()\n",
            prepare=lambda server: server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'"),
            launch=lambda server: server.start(),
        ),
        "redis": Service(
            Redis("--requirepass", PASSWORD),
            f"redis://:{PASSWORD}@127.0.0.1:PORT",
            ("redis", f"redis://:{PASSWORD}@127.0.0.1:PORT"),
            f"import redis\ndef ask():\n    redis.Redis(port=PORT, password='{PASSWORD}').ping()\n",
            launch=lambda server: server.start(),
        ),
        "rabbitmq": Service(
            RabbitMQ(),
            "amqp://guest:guest@127.0.0.1:PORT",
            ("rabbitmq", "amqp://guest:guest@127.0.0.1:PORT"),
            "import pika\n"
            "def ask():\n"
            "    pika.BlockingConnection(pika.URLParameters('amqp://guest:guest@127.0.0.1:PORT'))"
            ".close()\n",
        ),
        "mongodb": Service(
            MongoDB(),
            "mongodb://127.0.0.1:PORT",
            ("mongodb", "mongodb://127.0.0.1:PORT"),
            "import pymongo\n"
            "def ask():\n"
            "    url = 'mongodb://127.0.0.1:PORT/?serverSelectionTimeoutMS=1000'\n"
            "    with pymongo.MongoClient(url) as client:\n"
            "        client.admin.command('ping')\n",
            no_retries="import pymongo\n"
            "def ask():\n"
            "    listens()\n"
            "    url = 'mongodb://127.0.0.1:PORT/?serverSelectionTimeoutMS=100'\n"
            "    with pymongo.MongoClient(url) as client:\n"
            "        client.admin.command('ping')\n",
            launch=lambda server: server.start(),
        ),
        "kafka": Service(
            Kafka(),
            "kafka://127.0.0.1:PORT",
            ("kafka", "kafka://127.0.0.1:PORT"),
            "import kafka, logging\n"
            "logging.disable(logging.CRITICAL)\n"
            "def ask():\n"
            "    kafka.KafkaAdminClient(bootstrap_servers='127.0.0.1:PORT').close()\n",
            no_retries="import kafka, logging\n"
            "logging.disable(logging.CRITICAL)\n"
            "def ask():\n"
            "    listens()\n"
            "    kafka.KafkaAdminClient(bootstrap_servers='127.0.0.1:PORT').close()\n",
            launch=lambda server: server.begin(),
        ),
    }


def tls_services(authority: Authority) -> dict[str, Service]:
    """Return services with a login over TLS.

    No program checks the certificate, as is common inside a cluster.
    """
    return {
        "mysql-tls": Service(
            MySQL(),
            f"mysql://app:{PASSWORD}@127.0.0.1:PORT/shop",
            ("mysql", f"app:{PASSWORD}@tcp(127.0.0.1:PORT)/shop?tls=skip-verify"),
            "import pymysql\n"
            "def ask():\n"
            f"    pymysql.connect(host='127.0.0.1', port=PORT, user='app', password='{PASSWORD}',"
            " database='shop', ssl={'check_hostname': False}).close()\n",
            prepare=lambda server: server.sql(*SHOP),
        ),
        "postgresql-tls": Service(
            PostgreSQL(hba=SCRAM, authority=authority),
            f"postgresql://app:{PASSWORD}@127.0.0.1:PORT/postgres",
            (
                "postgresql",
                f"postgres://app:{PASSWORD}@127.0.0.1:PORT/postgres?sslmode=require",
            ),
            "import psycopg\n"
            "def ask():\n"
            f"    psycopg.connect('postgresql://app:{PASSWORD}@127.0.0.1:PORT/postgres').close()\n",
            prepare=lambda server: server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'"),
        ),
    }


def tls_cost(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure the CPU time and peak memory of a login over TLS."""
    with Authority() as authority:
        yield from _costs(installed, tls_services(authority), TLS_GOAL, quick=quick)
        yield from _gate_only_costs(installed, authority, rounds=5 if quick else 25)


def _gate_only_costs(
    installed: InstalledPrograms, authority: Authority, rounds: int
) -> Iterator[Row]:
    """Measure the logins for which wait4x has no checker."""
    note = (
        "wait4x has no checker for NATS, MQTT and ClickHouse. In these rows, it logs in to MySQL."
    )
    mysql = tls_services(authority)["mysql-tls"]
    with mysql.server as server, _gate_only_targets(authority) as targets, Launcher() as launcher:
        mysql.prepare(server)
        commands = mysql.words(installed, server.port)
        del commands[DRIVER]
        for name, target in targets.items():
            commands[GATE] = (
                installed.competitors[GATE].command("", f"{target}#ca={authority.file}") or []
            )
            yield from _rows(name, *measured(launcher, commands, {}, rounds), TLS_GOAL, note=note)


@contextlib.contextmanager
def _gate_only_targets(authority: Authority) -> Iterator[dict[str, str]]:
    certificate = authority.issue()
    with (
        tempfile.TemporaryDirectory() as folder,
        brokers.Nats(Path(folder), brokers.LOGIN, certificate=certificate) as nats,
        brokers.Mosquitto(Path(folder), certificate=certificate) as mqtt,
        clickhouse.ClickHouse(Path(folder), certificate) as database,
    ):
        database.wait_until(database.works)
        yield {
            "nats-tls": f"nats://app:{brokers.PASSWORD}@{nats.wait_listening().place}",
            "mqtt-tls": f"mqtts://app:{brokers.PASSWORD}@{mqtt.wait_listening().place}",
            "clickhouse-tls": f"clickhouse://app:{clickhouse.PASSWORD}@127.0.0.1:{database.https}#tls",
        }


def _costs(
    installed: InstalledPrograms, chosen: dict[str, Service], *cpu_goals: Goal, quick: bool
) -> Iterator[Row]:
    rounds = 5 if quick else 25
    with Launcher() as launcher:
        for name, service in chosen.items():
            with service.server as server:
                service.prepare(server)
                cpu, peak = measured(launcher, service.words(installed, server.port), {}, rounds)
            yield from _rows(name, cpu, peak, *cpu_goals)


def _rows(
    name: str,
    cpu: dict[str, list[float]],
    peak: dict[str, list[float]],
    *goals: Goal,
    note: str = "",
) -> Iterator[Row]:
    title = TITLES[name]
    yield Row(f"services-cpu/{name}", f"CPU time to check {title}", "ms", cpu, *goals, note=note)
    yield Row(f"services-memory/{name}", f"peak memory to check {title}", "MiB", peak, note=note)


class Watch:
    """Tries the driver every few milliseconds, to find out when the service is first ready."""

    def __init__(self, script: str) -> None:
        made: dict[str, Any] = {}
        exec(script, made)
        self._ask: Callable[[], object] = made["ask"]
        self._seen = 0.0
        self._stop = False
        self._thread = threading.Thread(target=self._watch, daemon=True)
        self._thread.start()

    def _watch(self) -> None:
        while not self._stop:
            began = time.monotonic()
            with contextlib.suppress(Exception):
                self._ask()
                # The service became ready at the start of this attempt or soon after, because the
                # driver itself takes time.
                self._seen = began
                return
            time.sleep(0.005)

    def seen(self, timeout: float = 60.0) -> float:
        """Return the time at which the first successful attempt started."""
        self._thread.join(timeout)
        self._stop = True
        if not self._seen:
            raise Failed("the driver never succeeded")
        return self._seen


def delays(
    service: Service,
    server: Any,  # noqa: ANN401 each service has its own class
    launcher: Launcher,
    commands: Mapping[str, list[str]],
    env: Mapping[str, Mapping[str, str]],
    rounds: int,
) -> dict[str, list[float]]:
    """Restart a server several times while the programs wait. Return their delays in ms."""
    late: dict[str, list[float]] = {name: [] for name in commands}
    for _ in range(rounds):
        service.stop(server)
        runs = {
            name: launcher.started(launcher.start(words, env=env.get(name)))
            for name, words in commands.items()
        }
        time.sleep(random.uniform(2, 6))
        watch = Watch(service.watching(server.port))
        service.launch(server)
        seen = watch.seen()
        for name, run in runs.items():
            launcher.good(run)
            # If a program exits before the driver succeeds, its delay counts as zero.
            late[name].append(max(0.0, run.ended - seen) * MILLI)
    return late


def lateness(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure the time from the driver's first success to the exit of each program."""
    for name, service in services().items():
        with service.server as server, Launcher() as launcher:
            service.prepare(server)
            commands = service.words(installed, server.port)
            late = delays(service, server, launcher, commands, {}, 2 if quick else 6)
        yield Row(
            f"services-lateness/{name}",
            f"time to exit after {TITLES[name]} becomes ready",
            "ms",
            late,
            paired=False,
            note=(
                "The time starts when a Python driver, which tries every few milliseconds, "
                "first succeeds."
            ),
        )


def stack(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure the delay and the memory of one gate that waits for eight servers, started in random
    order."""
    rounds = 3 if quick else 20
    late: list[float] = []
    peaks: list[float] = []
    with Stack() as servers, Launcher() as launcher, tempfile.TemporaryDirectory() as scratch:
        words = (
            installed.competitors[GATE].command("", f"--from={servers.targets(Path(scratch))}")
            or []
        )
        for _ in range(rounds):
            run = launcher.started(launcher.start(words))
            servers.begin(random.Random())
            seen = servers.seen()
            launcher.good(run)
            servers.stop()
            for name, attempts in seen.items():
                if attempts.failed > run.ended:
                    raise Failed(f"the gate opened before {name} was ready for its driver")
            late.append(
                max(0.0, run.ended - max(attempts.begun for attempts in seen.values())) * MILLI
            )
            peaks.append(run.peak * MEBI)
    note = "The time starts when a Python driver can use the last server for the first time."
    goal = Goal(500, figure="max")
    yield Row(
        "stack-lateness",
        "time to exit after the last of 8 servers becomes ready",
        "ms",
        {GATE: late},
        goal,
        note=note,
    )
    yield Row(
        "stack-memory",
        "peak memory to wait for 8 servers",
        "MiB",
        {GATE: peaks},
    )
