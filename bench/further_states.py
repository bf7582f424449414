"""Ten further states of real servers, chosen by a model without sight of the gate's rules.

Each service has one state that looks odd but works, and one in which writes fail at an open port.
"""

import shlex
import shutil
import signal
import sys
from collections.abc import Iterator
from dataclasses import replace

from harness.protocols.amqp.server import RabbitMQ
from harness.protocols.mongodb.server import MongoDB, initiate
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis

from .server_states import (
    HOST,
    MYSQL_SHOP,
    PASSWORD,
    Checks,
    State,
    create_shop,
    healthy,
    mysql,
    postgresql,
    redis,
)


def python(script: str) -> str:
    """Return a shell command that runs a Python script."""
    return shlex.join((sys.executable, "-c", script))


def postgresql_states() -> Iterator[State]:
    """Yield PostgreSQL after a switchover, and after the loss of its synchronous standby."""
    with PostgreSQL() as server:
        create_shop(server)
        with server.standby() as standby:
            one = postgresql(server.port, tls="sslmode=disable&target_session_attrs=read-write")
            url = one.url.replace(server.address, f"{standby.address},{server.address}")
            # wait4x's driver accepts several hosts only as parameters.
            hosts = f"&host={HOST},{HOST}&port={standby.port},{server.port}"
            checks = replace(
                one,
                url=url,
                wait4x=one.wait4x.replace(server.address, "") + hosts,
                wait4x_options=" --expect-table orders",
                client=one.client.replace(one.url, url),
            )
            yield healthy("PostgreSQL: first of two hosts is a standby", checks)
        server.sql("ALTER SYSTEM SET synchronous_standby_names = '*'")
        server.stop()
        server.start()
        server.wait_until(server.answers)
        yield State("PostgreSQL: synchronous standby lost", postgresql(server.port))


def mariadb_states() -> Iterator[State]:
    """Yield MariaDB with a user that has only a role, and with a password that has expired."""
    with MariaDB() as server:
        server.sql(
            *MYSQL_SHOP,
            "CREATE ROLE writer",
            "GRANT SELECT, INSERT ON shop.* TO writer",
            f"CREATE USER member@'%' IDENTIFIED BY '{PASSWORD}'",
            "GRANT writer TO member@'%'",
            "SET DEFAULT ROLE writer FOR member@'%'",
        )
        yield healthy("MariaDB: INSERT granted through a role", mysql(server.port, "member"))
        server.sql("ALTER USER app@'%' PASSWORD EXPIRE")
        yield State("MariaDB: password expired", mysql(server.port))


def redis_states() -> Iterator[State]:
    """Yield a full Redis cache, and a Redis that refuses writes because it cannot save."""
    cache = "--maxmemory", "3mb", "--maxmemory-policy", "allkeys-lru"
    with Redis("--requirepass", PASSWORD, *cache) as server, server.client(PASSWORD) as admin:
        for number in range(5000):
            admin.set(f"key-{number}", "x" * 1000)
        server.daemon.wait_until(lambda: admin.info("stats")["evicted_keys"] > 0)
        yield healthy("Redis: full cache that evicts keys", redis(server.port))
    with Redis("--requirepass", PASSWORD, "--save", "3600 1") as server:
        shutil.rmtree(server.folder)
        server.tell("BGSAVE", password=PASSWORD)
        server.daemon.wait_until(lambda: "Background saving error" in server.log)
        yield State("Redis: snapshot failed", redis(server.port))


def mongodb(port: int, url: str) -> Checks:
    """Return the checks for an application that inserts documents."""
    database = f"import pymongo; pymongo.MongoClient({url!r}).shop"
    return Checks(
        port,
        url=url,
        gate_options="#role=primary",
        wait4x=f"mongodb {url}",
        wait4x_options="",
        usual=python(f"{database}.command('ping')"),
        client=python(f"{database}.orders.insert_one({{}})"),
    )


def mongodb_states() -> Iterator[State]:
    """Yield a replica set that has lost a member, and one that blocks writes as at a full disk."""
    with MongoDB(set_name="rs0") as a, MongoDB(set_name="rs0") as b, MongoDB(set_name="rs0") as c:
        initiate(a, b, c)
        url = f"mongodb://{c.place},{b.place},{a.place}/shop?replicaSet=rs0&w=majority"
        with a.client(w=3, socketTimeoutMS=30_000) as admin:
            admin.shop.orders.insert_one({})
        c.stop(signal.SIGKILL)
        yield healthy("MongoDB: first of three members is down", mongodb(a.port, url))
    with MongoDB(set_name="rs0") as server:
        initiate(server)
        server.run("setUserWriteBlockMode", **{"global": True})
        url = f"mongodb://{server.place}/shop?replicaSet=rs0"
        yield State("MongoDB: user writes blocked", mongodb(server.port, url))


def rabbitmq(server: RabbitMQ, user: str) -> Checks:
    """Return the checks for an application that publishes to `orders` and awaits the confirm."""
    url = f"amqp://{user}:{PASSWORD}@{server.place}/%2F"
    connect = f"import pika; connection = pika.BlockingConnection(pika.URLParameters({url!r}))"
    channel = "channel = connection.channel(); channel.confirm_delivery()"
    publish = "channel.basic_publish('', 'orders', b'1', mandatory=True)"
    return Checks(
        server.port,
        url=url,
        gate_options="",
        wait4x=f"rabbitmq {url}",
        wait4x_options="",
        usual=python(f"{connect}; connection.close()"),
        client=python(f"{connect}; {channel}; {publish}"),
    )


def rabbitmq_states() -> Iterator[State]:
    """Yield RabbitMQ with a restricted user, and with too little free disk space."""
    with RabbitMQ() as server:
        server.user("app", PASSWORD)
        server.user("publisher", PASSWORD, rights=("^$", "^amq.default$", "^$"))
        with server.connect() as admin:
            admin.channel().queue_declare("orders", durable=True)
        yield healthy("RabbitMQ: user may only publish", rabbitmq(server, "publisher"))
        server.eval(f"rabbit_disk_monitor:set_disk_free_limit({2**60})")
        server.daemon.wait_until(lambda: "disk" in server.eval("rabbit_alarm:get_alarms()"))
        yield State("RabbitMQ: disk alarm", rabbitmq(server, "app"))


SERVICES = (postgresql_states, mariadb_states, redis_states, mongodb_states, rabbitmq_states)
