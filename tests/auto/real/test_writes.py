"""`auto` is ready at a real server exactly if its own client can write. The gate never does."""

import pymysql
import pytest
import redis

from harness.attempts import ask_with, built, verdict_on
from harness.ports import free_port
from harness.process import CLI, run
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL
from harness.protocols.postgresql.pgbouncer import PgBouncer
from harness.protocols.postgresql.server import PostgreSQL, works
from harness.protocols.redis.server import Redis
from harness.tls import Authority
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.reading import expanded, parse_all
from service_precheck.system import clock

INSERT = "INSERT INTO orders VALUES (1)"


def ask(url, **more):
    return ask_with("auto", SERVER_URL=url, **more)


def at_port(default, port):
    """Return the verdict on a written `HOST:PORT` for a server that listens elsewhere."""
    target = built(f"127.0.0.1:{default}", {}).replace(port=port)
    return verdict_on(target, Attempt(clock.monotonic() + 5, Shared()))


@pytest.fixture(scope="module")
def postgresql():
    with PostgreSQL() as server:
        for user in ("app", "maker CREATEDB", "viewer", "frozen"):
            server.sql(f"CREATE USER {user} PASSWORD 'tulip7'")
        server.sql("ALTER USER frozen SET default_transaction_read_only = on")
        server.sql("CREATE DATABASE shop OWNER app")
        server.sql("CREATE DATABASE bare")
        server.sql("REVOKE CREATE ON SCHEMA public FROM public", "bare")
        server.sql("CREATE TABLE orders (id int); GRANT ALL ON orders TO app, frozen", "shop")
        yield server


def pg(server, user="app", database="shop"):
    return f"postgresql://{user}:tulip7@{server.address}/{database}"


@pytest.mark.smoke
def test_postgresql_rejects_writes(postgresql):
    """The way out in the hint works, and so does a name that marks a replica."""
    assert ask(pg(postgresql)).ready
    assert works(pg(postgresql), INSERT)
    assert ask(pg(postgresql, "frozen")).cause == "read-only"
    assert not works(pg(postgresql, "frozen"), INSERT)
    with postgresql.standby() as standby:
        verdict = ask(pg(standby))
        assert verdict.cause == "read-only"
        assert not works(pg(standby), INSERT)
        assert ask_with(verdict.hint.rpartition(" ")[2], SERVER_URL=pg(standby)).ready
        assert ask_with("auto", READ_DB_URL=pg(standby)).ready
        assert ask(pg(standby, database="")).cause == "read-only"
        assert not ask(pg(standby, "maker", "absent")).client_may_fix
        assert at_port(5432, standby.port).ready


def test_postgresql_touches_no_table(postgresql):
    """A migration's lock does not hold the gate."""
    with postgresql.connect(database="shop") as migration, migration.transaction():
        migration.execute("LOCK TABLE orders")
        assert ask(pg(postgresql)).ready


def test_an_empty_database(postgresql):
    """A user who may only read is ready once there are tables, or beside the owner's login."""
    url = pg(postgresql, "viewer", "bare")
    assert ask(url).cause == "missing-object"
    assert not works(url, "CREATE TABLE t ()")
    assert ask(pg(postgresql, "viewer")).ready
    both = {"A_URL": url, "B_URL": pg(postgresql, "maker", "bare")}
    for target in expanded(parse_all([("auto", "")], both), both).members:
        assert verdict_on(target, Attempt(clock.monotonic() + 5, Shared())).ready


def test_a_missing_database_in_postgresql(postgresql):
    """The gate asks for the privilege, and creates nothing."""
    assert ask(pg(postgresql, "maker", "absent")).client_may_fix
    assert not ask(pg(postgresql, "app", "absent")).client_may_fix
    assert not works(pg(postgresql, "maker", "absent"))


def test_a_pooler(postgresql):
    """It may forbid transactions, and its console answers no question."""
    settings = "pool_mode = statement", "stats_users = app"
    with PgBouncer({"shop": postgresql}, {"app": "tulip7"}, *settings) as pooler:
        for database in ("shop", "pgbouncer"):
            assert ask(f"postgresql://app:tulip7@127.0.0.1:{pooler.port}/{database}").ready


def test_a_url_without_a_password(postgresql):
    """The application may have one elsewhere, unless the URL has an empty place for it."""
    absent = ask(f"postgresql://app@{postgresql.address}/shop")
    assert absent.ready
    assert "there is no password" in absent.warning
    assert ask(f"postgresql://app:@{postgresql.address}/shop").cause == "auth-refused"
    with PostgreSQL(hba=("local all all trust", "host all all 127.0.0.1/32 trust")) as trusting:
        assert ask(f"postgresql://postgres@{trusting.address}/shop").cause == "no-such-database"


def test_postgresql_that_is_starting(postgresql):
    """Its port is already open."""
    with postgresql.standby("hot_standby = off", awaited=False) as standby:
        standby.wait_until(standby.listens)
        assert at_port(5432, standby.port).cause == "starting"


def test_the_named_authority():
    """The gate waits if the file refutes the certificate. Without a file, it cannot know."""
    with Authority() as own, Authority() as other, PostgreSQL(authority=own) as server:
        server.sql("CREATE USER app PASSWORD 'tulip7'")
        url = f"{pg(server, database='postgres')}?sslmode=verify-full"
        assert ask(f"{url}&sslrootcert={own.file}").ready
        assert ask(f"{url}&sslrootcert={other.file}").cause == "tls-untrusted"
        assert not works(f"{url}&sslrootcert={other.file}")
        assert ask(url).login_unchecked


def test_tls_without_a_password(postgresql):
    """The application cannot connect to a server without TLS, whatever its login is."""
    assert ask(f"postgresql://{postgresql.address}?sslmode=require").cause == "tls-plaintext"
    with Redis() as server:
        assert not ask_with("auto", REDIS_HOST=server.place, REDIS_TLS="true").ready
        assert ask_with("auto", REDIS_HOST=server.place, REDIS_TLS="false").ready


def can_insert(server, user):
    try:
        with server.connect(user=user, password="tulip7", database="shop") as connection:
            connection.query(INSERT)
    except pymysql.MySQLError:
        return False
    return True


@pytest.mark.parametrize("product", [MariaDB, MySQL])
def test_mysql(product):
    """An administrator may write under `read_only`."""
    with product() as server:
        server.sql("CREATE DATABASE shop", "CREATE TABLE shop.orders (id int)")
        grants = {"app": "SELECT, INSERT ON *.*", "boss": "ALL ON *.*", "maker": "ALL ON `new%`.*"}
        for user, grant in grants.items():
            server.sql(f"CREATE USER {user} IDENTIFIED BY 'tulip7'", f"GRANT {grant} TO {user}")

        def verdict(user, database="shop"):
            return ask(f"mysql://{user}:tulip7@{server.place}/{database}")

        assert verdict("app").ready
        assert verdict("maker", "new_shop").client_may_fix
        assert verdict("app", "new_shop").cause == "no-such-database"
        assert not verdict("app", "new_shop").client_may_fix
        assert not server.sql("SHOW DATABASES LIKE 'new%'")
        server.sql("SET GLOBAL read_only = ON")
        assert verdict("app").cause == "read-only"
        assert not can_insert(server, "app")
        assert verdict("maker", "new_shop").cause == "read-only"
        assert verdict("boss").ready
        assert can_insert(server, "boss")
        server.sql("SET GLOBAL read_only = OFF", "SET GLOBAL TRANSACTION READ ONLY")
        assert verdict("app").cause == "read-only"
        assert not can_insert(server, "app")


def can_set(server):
    try:
        return bool(server.tell("SET", "a", "b"))
    except redis.RedisError:
        return False


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("settings", "cause", "may_fix"),
    [
        ({}, None, False),
        ({"maxmemory": 1}, "alarm", True),
        ({"min-replicas-to-write": 1}, "read-only", False),
    ],
)
def test_redis(settings, cause, may_fix):
    """A written port never asks about writes."""
    with Redis() as server:
        for name, value in settings.items():
            server.tell("CONFIG", "SET", name, value)
        verdict = ask(f"redis://{server.place}")
        assert verdict.cause == cause
        assert verdict.client_may_fix == may_fix
        assert server.tell("DBSIZE") == 0
        assert can_set(server) == verdict.ready
        assert at_port(6379, server.port).ready


def test_a_replica_of_redis():
    """It is ready as a replica once it has had the data, even after it has lost its primary."""
    port = free_port()
    with Redis("--replicaof", "127.0.0.1", str(port)) as replica:
        url, as_replica = f"redis://{replica.place}", f"redis://{replica.place}#role=replica"
        assert ask(url).cause == "read-only"
        assert not can_set(replica)
        assert ask_with(as_replica).cause == "starting"
        with Redis("--repl-diskless-sync", "no", port=port):
            replica.daemon.wait_until(lambda: ask_with(f"{as_replica}#link").ready)
        replica.daemon.wait_until(lambda: not ask_with(f"{as_replica}#link").ready)
        assert ask_with(as_replica).ready
        replica.tell("CONFIG", "SET", "replica-read-only", "no")
        assert ask(url).ready
        assert can_set(replica)


def test_a_new_cluster_of_redis():
    """A Job may be waiting to form it."""
    with Redis("--cluster-enabled", "yes", "--cluster-port", str(free_port())) as node:
        assert at_port(6379, node.port).awaits_cluster


def beside_auto(options, url):
    """Return the status and the output of `check` for `auto` and a target that replaces it."""
    env = {"SERVER_URL": url, "PW": "tulip7"}
    done = run("check", "auto", f"env(SERVER_URL){options}", env=env, command=CLI)
    return done.status, done.stdout


@pytest.mark.smoke
@pytest.mark.parametrize("options", ["#column=orders.id", "#query=SELECT 1", "#database=postgres"])
def test_asking_for_more_at_a_standby(postgresql, options):
    """The gate holds there, as with plain `auto`, and the way out in the hint works."""
    assert beside_auto(options, pg(postgresql))[0] == 0
    with postgresql.standby() as standby:
        status, output = beside_auto(options, pg(standby))
        assert status == 1
        assert "add the target env(SERVER_URL)" in output
        for way_out in ("env(SERVER_URL)", "auto#ignore=SERVER_URL"):
            targets = ("auto", way_out, f"env(SERVER_URL){options}")
            assert run("check", *targets, env={"SERVER_URL": pg(standby)}, command=CLI).status == 0


@pytest.mark.parametrize("kind", [MariaDB, MySQL])
def test_asking_for_more_at_a_read_only_mysql(kind):
    """The read-only session for the schema does not change the answer."""
    with kind() as server:
        server.sql("CREATE DATABASE shop", "CREATE TABLE shop.orders (id int)")
        server.sql("CREATE USER app IDENTIFIED BY 'tulip7'", "GRANT ALL ON shop.* TO app")
        url = f"mysql://app:tulip7@{server.place}/shop"
        assert "takes writes" in beside_auto("#table=orders", url)[1]
        server.sql("SET GLOBAL read_only = 1")
        assert "read-only" in beside_auto("#table=orders", url)[1]


def test_the_gates_own_read_only_user(postgresql):
    """Its own setting does not count, but those of the database and the server do."""
    postgresql.sql("CREATE DATABASE archive OWNER app")
    postgresql.sql("ALTER DATABASE archive SET default_transaction_read_only = on")
    archive = pg(postgresql, database="archive")
    assert "read-only" in beside_auto("#user=viewer#password-env=PW", archive)[1]
    assert beside_auto("#user=frozen#password-env=PW", pg(postgresql))[0] == 0
    with postgresql.standby() as standby:
        assert "read-only" in beside_auto("#user=frozen#password-env=PW", pg(standby))[1]


def test_a_timeout_for_writes_skips_no_option():
    """MySQL's probe asks about writes as soon as it misses the database."""
    with MariaDB("--read-only") as server:
        server.sql("CREATE USER app IDENTIFIED BY 'tulip7'", "GRANT ALL ON shop.* TO app")
        env = {"DATABASE_URL": f"mysql://app:tulip7@{server.place}/shop"}
        targets = ("auto#timeout=1s", "env(DATABASE_URL)#table=orders")
        assert run("--timeout=4s", *targets, env=env).status == 124
        server.sql("CREATE DATABASE shop", "CREATE TABLE shop.orders (id int)")
        assert run("--timeout=30s", *targets, env=env).status == 0
