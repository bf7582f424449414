"""Real servers whose ports are open, both usable and not, and how each program checks them.

The service's own client decides whether a server is usable: it must be able to write, or to get the
real HTTP response. The strict options are the same in all states of a service.
"""

import shlex
import shutil
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from tempfile import NamedTemporaryFile

from cryptography import x509

from harness.ports import free_port
from harness.protocols.mongodb.server import MongoDB
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL
from harness.protocols.postgresql.pgbouncer import PgBouncer
from harness.protocols.postgresql.pgpool import pgpool
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from harness.tls import Authority
from harness.webservers import Nginx
from tools.servers import chroot

HOST = "127.0.0.1"
PASSWORD, WRONG_PASSWORD = "bench-pass-word", "old-pass-word"
TABLE, INSERT = "CREATE TABLE orders (id int)", "INSERT INTO orders VALUES (1)"
SQL_OPTIONS = "#role=primary#table=orders#privilege=insert"
MYSQL_SHOP = (
    *("CREATE DATABASE shop", "USE shop", TABLE),
    f"CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'",
    "GRANT SELECT, INSERT ON *.* TO app@'%'",
)


@dataclass(frozen=True)
class Checks:
    """How each program checks one server.

    url: the application's URL of the server, which the gate gets in a variable.
    wait4x: the arguments that wait4x needs to reach the server.
    gate_options, wait4x_options: the text that follows a target for the strictest check.
    usual: the command that people put in a shell loop.
    client: a shell command that succeeds if an application could work.
    reset: undoes what an earlier program has done to the server.
    """

    port: int
    url: str
    gate_options: str
    wait4x: str
    wait4x_options: str
    usual: str
    client: str
    reset: Callable[[], object] = lambda: None

    def without_options(self) -> Checks:
        """Return the checks for a target that has no role and no table."""
        return replace(self, gate_options="", wait4x_options="")


@dataclass(frozen=True)
class State:
    """A server's state, which lasts until the generator of the states continues."""

    title: str
    checks: Checks
    is_usable: bool = False


def healthy(title: str, checks: Checks) -> State:
    """Return a state in which the application works."""
    return State(title, checks, is_usable=True)


def postgresql(
    port: int,
    user: str = "app",
    password: str = PASSWORD,
    database: str = "shop",
    tls: str = "sslmode=disable",
) -> Checks:
    """Return the checks for an application that writes to the table `orders`."""
    url = f"postgresql://{user}:{password}@{HOST}:{port}/{database}?{tls}"
    return Checks(
        port,
        url=url,
        gate_options=SQL_OPTIONS,
        wait4x=f"postgresql {url}",
        wait4x_options="&target_session_attrs=primary --expect-table orders",
        usual=f"pg_isready -h {HOST} -p {port} -U {user} -d {database}",
        client=f"psql '{url}' -c '{INSERT}'",
    )


def without_credentials(port: int) -> Checks:
    """Return the checks of PostgreSQL for somebody who lacks the application's password."""
    checks = postgresql(port).without_options()
    return replace(checks, url=f"postgresql://{HOST}:{port}", wait4x=f"tcp {HOST}:{port}")


def create_shop(server: PostgreSQL) -> None:
    """Create the application's user and table."""
    server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
    server.sql("CREATE DATABASE shop")
    for database in ("postgres", "shop"):
        server.sql(f"{TABLE}; GRANT ALL ON orders TO app", database)


def postgresql_states() -> Iterator[State]:
    """Yield the states of PostgreSQL."""
    with Authority() as authority, PostgreSQL(authority=authority) as server:
        create_shop(server)
        server.sql(f"CREATE USER reader PASSWORD '{PASSWORD}'")
        server.sql("GRANT SELECT ON orders TO reader", "shop")
        port = server.port
        yield healthy("PostgreSQL: healthy", postgresql(port))
        with server.standby("hot_standby = off", awaited=False) as standby:
            yield State("PostgreSQL: recovering", postgresql(standby.port))
        yield State("PostgreSQL: wrong password", postgresql(port, password=WRONG_PASSWORD))
        yield State("PostgreSQL: database missing", postgresql(port, database="absent"))
        yield State("PostgreSQL: table missing", postgresql(port, database="template1"))
        with server.standby() as standby:
            yield State("PostgreSQL: read-only replica", postgresql(standby.port))
        yield State("PostgreSQL: INSERT not granted", postgresql(port, "reader"))

        issued = authority.issue_without_san("project:instance")
        server.stop()
        (server.data / "server.crt").write_bytes(issued.chain.read_bytes())
        (server.data / "server.key").write_bytes(issued.key.read_bytes())
        server.start()
        server.wait_until(server.answers)
        checks = postgresql(port, tls=f"sslmode=verify-ca&sslrootcert={authority.file}")
        yield healthy("PostgreSQL: certificate for another name", checks)


def pooler_states() -> Iterator[State]:
    """Yield the states of PgBouncer and Pgpool-II in front of PostgreSQL."""
    users = {"app": PASSWORD}
    with PostgreSQL() as server:
        create_shop(server)

        def pgbouncer(*settings: str) -> PgBouncer:
            # Without this common setting, PgBouncer rejects some versions of wait4x's driver.
            tolerant = "ignore_startup_parameters = extra_float_digits"
            return PgBouncer({"shop": server, "dead": free_port()}, users, tolerant, *settings)

        with pgbouncer("stats_users = app") as pooler:
            yield healthy("PgBouncer: healthy", postgresql(pooler.port))
            yield State("PgBouncer: dead backend", postgresql(pooler.port, database="dead"))
            console = postgresql(pooler.port, database="pgbouncer").without_options()
            client = console.client.replace(INSERT, "SHOW VERSION")
            yield healthy("PgBouncer: console", replace(console, client=client))
        with pgbouncer("auth_type = plain") as pooler:
            checks = postgresql(pooler.port, tls="sslmode=prefer")
            yield healthy("PgBouncer: password in clear text", checks)
        with pgbouncer("pool_mode = statement") as pooler:
            yield healthy("PgBouncer: statement mode", postgresql(pooler.port))
        with pgbouncer("auth_type = trust") as pooler:
            yield healthy("PgBouncer: trust, no credentials", without_credentials(pooler.port))
        with pgpool(server, users) as address:
            port = int(address.rpartition(":")[2])
            yield healthy("Pgpool-II: no credentials", without_credentials(port))

        server.sql(f"CREATE USER lookup SUPERUSER PASSWORD '{PASSWORD}'")
        hba = server.data / "pooler_hba.conf"
        hba.write_text("host all all 0.0.0.0/0 md5\n")
        lookup = "auth_type = hba", f"auth_hba_file = {hba}", "auth_user = lookup"
        all_databases = "[databases]", f"* = host={HOST} port={server.port}"
        with PgBouncer({}, {"lookup": PASSWORD}, *lookup, *all_databases) as pooler:
            yield healthy("PgBouncer: auth_user, no credentials", without_credentials(pooler.port))


def mysql(port: int, user: str = "app", password: str = PASSWORD, database: str = "shop") -> Checks:
    """Return the checks for an application that writes to the table `orders`."""
    login = f"--no-defaults -h {HOST} -P {port} -u {user} -p{password}"
    return Checks(
        port,
        url=f"mysql://{user}:{password}@{HOST}:{port}/{database}",
        gate_options=SQL_OPTIONS,
        wait4x=f"mysql {user}:{password}@tcp({HOST}:{port})/{database}?tls=preferred",
        wait4x_options="&rejectReadOnly=true --expect-table orders",
        usual=f"mysqladmin {login} ping",
        client=f"mysql {login} {database} -e '{INSERT}'",
    )


def mariadb_states() -> Iterator[State]:
    """Yield the states of MariaDB."""
    with MariaDB() as server:
        server.sql(
            *MYSQL_SHOP,
            "INSTALL SONAME 'auth_ed25519'",
            f"CREATE USER modern@'%' IDENTIFIED VIA ed25519 USING PASSWORD('{PASSWORD}')",
            "GRANT SELECT, INSERT ON *.* TO modern@'%'",
        )
        port = server.port
        yield healthy("MariaDB: healthy", mysql(port))
        yield healthy("MariaDB: ed25519 login", mysql(port, "modern"))
        yield State("MariaDB: wrong password", mysql(port, password=WRONG_PASSWORD))
        yield State("MariaDB: database missing", mysql(port, database="absent"))
        server.sql("SET GLOBAL read_only = ON")
        yield State("MariaDB: read-only", mysql(port))
        server.sql("SET GLOBAL read_only = OFF")
        with server.connect() as backup:
            backup.query("FLUSH TABLES WITH READ LOCK")
            yield State("MariaDB: locked for backup", mysql(port))


def mysql_states() -> Iterator[State]:
    """Yield the states of MySQL."""
    with MySQL() as server, NamedTemporaryFile() as ca:
        server.sql(*MYSQL_SHOP)
        # The gate runs in its image, and sees only the temporary files of this machine.
        shutil.copyfile(server.folder / "data/ca.pem", ca.name)
        checks = mysql(server.port)
        url = f"{checks.url}?ssl-mode=VERIFY_CA&ssl-ca={ca.name}"
        yield healthy("MySQL: generated certificate", replace(checks, url=url))
    with MySQL("--tls-version=") as server:
        server.sql(*MYSQL_SHOP)
        checks = mysql(server.port)
        # MariaDB's client cannot encrypt a password with the server's key.
        client = f"chroot {chroot.SID.folder} {checks.client} --get-server-public-key"
        # As after a restart, the server must not remember an earlier login.
        checks = replace(checks, client=client, reset=partial(server.sql, "FLUSH PRIVILEGES"))
        yield healthy("MySQL: first login, without TLS", checks)


def mongodb_states() -> Iterator[State]:
    """Yield a MongoDB whose user logs in with a certificate."""
    with Authority() as authority, MongoDB(authority=authority, login=("root", PASSWORD)) as server:
        issued, both = authority.client("app.example"), authority.folder / "app.pem"
        both.write_bytes(issued.chain.read_bytes() + issued.key.read_bytes())
        user = x509.load_pem_x509_certificate(issued.chain.read_bytes()).subject.rfc4514_string()
        with server.client() as admin:
            admin["$external"].command("createUser", user, roles=[{"role": "root", "db": "admin"}])
        url = f"mongodb://{server.place}/?authMechanism=MONGODB-X509&tls=true"
        url += f"&tlsCertificateKeyFile={both}&tlsCAFile={authority.file}"

        def driver(call: str) -> str:
            script = f"import pymongo; pymongo.MongoClient({url!r}).shop.{call}"
            return shlex.join((sys.executable, "-c", script))

        checks = Checks(
            server.port,
            url=url,
            gate_options="#role=primary",
            wait4x=f"mongodb {url}",
            wait4x_options="",
            usual=driver("command('ping')"),
            client=driver("orders.insert_one({})"),
        )
        yield healthy("MongoDB: X.509 login", checks)


def redis(port: int, password: str = PASSWORD, user: str = "default") -> Checks:
    """Return the checks for an application that sets keys."""
    url = f"redis://{user}:{password}@{HOST}:{port}"
    # Without -e, redis-cli succeeds even if the server returns an error.
    client = f"redis-cli -e -u {url}"
    return Checks(
        port,
        url=url,
        gate_options="#role=primary",
        wait4x=f"redis {url}",
        wait4x_options="",
        usual=f"{client} ping",
        client=f"{client} set a b",
    )


def redis_states() -> Iterator[State]:
    """Yield the states of Redis."""
    # With these options, the server needs minutes to load its keys, and replies meanwhile.
    slow = "--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024"
    with Redis("--requirepass", PASSWORD, *slow) as server, server.client(PASSWORD) as admin:
        checks = redis(server.port)
        yield healthy("Redis: healthy", checks)
        admin.acl_setuser(
            "app",
            enabled=True,
            passwords=[f"+{PASSWORD}"],
            keys=["*"],
            categories=["+read", "+write"],
        )
        yield healthy("Redis: user without PING", redis(server.port, user="app"))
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
    """Yield the states of a web server."""
    for title, reply in (
        ("healthy", "return 200 shop"),
        ("status 503", "return 503"),
        ("placeholder with status 200", "return 200 maintenance"),
    ):
        with Nginx(f"location / {{ {reply}; }}") as server:
            url = f"{server.url}/"
            curl = f"curl -f --noproxy {HOST} {url}"
            checks = Checks(
                server.port,
                url=url,
                gate_options="#contains=shop",
                wait4x=f"http {url}",
                wait4x_options=" --expect-status-code 200 --expect-body-regex shop",
                usual=curl,
                client=f"{curl} | grep shop",
            )
            yield State(f"nginx: {title}", checks, is_usable=title == "healthy")


DATABASES = (
    postgresql_states,
    pooler_states,
    mariadb_states,
    mysql_states,
    mongodb_states,
    redis_states,
)
