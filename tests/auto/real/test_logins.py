"""Both forms log in to real servers with separate settings, and agree with the servers' clients."""

import os
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pika.exceptions
import pytest
import redis

from harness import clickhouse
from harness.attempts import ask_with, single
from harness.fixtures import Enter
from harness.process import CLI, Gate, run
from harness.protocols.amqp.server import RabbitMQ
from harness.protocols.mongodb.server import MongoDB, client, reads
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL, works
from harness.protocols.redis.server import NAME, Redis, Sentinel
from harness.protocols.s3.server import MinIO
from harness.tls import Authority
from service_precheck import Monitor
from service_precheck.core.causes import Cause
from service_precheck.targets.waivers import SkipReason
from tests.monitor.running import until
from tests.protocols.elasticsearch.opensearch_security import SecuredOpenSearch

PASSWORD = "p@ss/w#rd 17"


def login(prefix: str, address: str, **more: str) -> dict[str, str]:
    """Return the variables for a server. The first one has its address."""
    values = {"HOST": address, "USER": "app", "PASSWORD": PASSWORD, **more}
    return {f"{prefix}_{ending}": value for ending, value in values.items()}


def cause(variables: dict[str, str]) -> str | None:
    """Return the cause on which both forms agree. If they are ready, they have logged in."""
    forms = ("auto", f"env({next(iter(variables))})")
    first, second = (ask_with(form, **variables) for form in forms)
    assert first.cause == second.cause, (first, second)
    assert not first.login_unchecked
    assert not second.login_unchecked
    return first.cause


@pytest.mark.smoke
def test_postgresql(tmp_path: Path) -> None:
    """The gate waits for the user and for a named database, but not for the default one."""
    with PostgreSQL() as server:
        variables = login("POSTGRES", server.address)
        place = f"host=127.0.0.1 port={server.port} user=app password='{PASSWORD}' dbname="
        assert (cause(variables), works(f"{place}postgres")) == ("auth-refused", False)
        server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        assert (cause(variables), works(f"{place}postgres")) == (None, True)
        assert ask_with("env(POSTGRES_HOST)#role=primary", **variables).ready
        assert not ask_with("env(POSTGRES_HOST)#role=replica", **variables).ready

        variables["POSTGRES_DB"] = "shop"
        assert (cause(variables), works(f"{place}shop")) == ("no-such-database", False)
        proposed = ask_with("auto", **variables).hint.rpartition(" ")[2]
        assert ask_with(proposed, **variables).ready
        server.sql("CREATE DATABASE shop OWNER app")
        (tmp_path / "password").write_text(variables.pop("POSTGRES_PASSWORD"))
        assert cause(variables | {"POSTGRES_PASSWORD_FILE": f"{tmp_path}/password"}) is None


def test_a_password_with_another_prefix() -> None:
    """The gate opens with a warning, and the target in it waits for the user."""
    with PostgreSQL() as server:
        variables = login("POSTGRES", server.address)
        variables["DB_HOST"] = variables.pop("POSTGRES_HOST")
        done = run("auto", env=variables)
        assert done.status == 0
        (warning,) = (line for line in done.stderr.splitlines() if " warning: " in line)
        proposed = warning.rpartition(" ")[2].replace("USER_VARIABLE", "POSTGRES_USER")
        targets = ("auto", proposed.replace("PASSWORD_VARIABLE", "POSTGRES_PASSWORD"))
        assert "[auth-refused]" in run("check", *targets, command=CLI, env=variables).stdout
        server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        done = run(*targets, env=variables)
        assert (done.status, "warning" in done.stderr) == (0, False)


def test_hints_name_the_setting(enter: Enter) -> None:
    """The user has written no target, so advice about its scheme or its options would not help."""
    for prefix, address in (
        ("POSTGRES", enter(PostgreSQL()).address),
        ("MYSQL", enter(MariaDB()).place),
    ):
        verdict = ask_with("auto", **login(prefix, address, PASSWORD=""))
        assert verdict.hint.startswith(f"the password in {prefix}_PASSWORD is empty")
    cache = enter(Redis("--requirepass", PASSWORD))
    for form in ("auto", "env(REDIS_HOST)"):
        verdict = ask_with(form, **login("REDIS", cache.place, TLS="true"))
        assert "REDIS_TLS" in verdict.hint
        assert "redis://" not in verdict.hint


def test_a_string_of_dotnet_for_either_database() -> None:
    """The gate logs in to the kind of database that is there."""
    text = "Host=127.0.0.1;Port={};Username=app;Password=tulip7;Database={}"
    with PostgreSQL() as postgresql, MariaDB() as mariadb:
        postgresql.sql("CREATE USER app PASSWORD 'tulip7'")
        mariadb.sql("CREATE USER app IDENTIFIED BY 'tulip7'")
        for port, database in ((postgresql.port, "postgres"), (mariadb.port, "information_schema")):
            assert cause({"ConnectionStrings__Shop": text.format(port, database)}) is None


def test_a_password_with_a_line_break() -> None:
    """`echo | base64` causes it, and nobody sees it in the Secret."""
    with PostgreSQL() as server:
        server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        variables = login("POSTGRES", server.address, PASSWORD=f"{PASSWORD}\n")
        written = f"postgresql://app@{server.address}/postgres#password-env=POSTGRES_PASSWORD"
        place = f"host=127.0.0.1 port={server.port} dbname=postgres user=app"
        assert not works(f"{place} password='{PASSWORD}\n'")
        for target in (written, "auto", "env(POSTGRES_HOST)"):
            done = run("check", target, command=CLI, env=variables)
            assert (done.status, "hint: the password ends with a line" in done.stdout) == (1, True)


def test_postgresql_with_a_false_certificate(authority: Authority) -> None:
    """The server never sees the user, unless the settings name its authority."""
    with PostgreSQL("log_connections=on", authority=authority) as server:
        variables = login("POSTGRES", server.address, SSLMODE="verify-full")
        assert ask_with("env(POSTGRES_HOST)", **variables).cause == "tls-untrusted"
        done = run("auto", env=variables)
        assert (done.status, done.stderr.count("the gate does not log in")) == (0, 1)
        assert "env(POSTGRES_HOST)#ca=PATH" in done.stderr
        assert '"app"' not in server.log
        assert cause(variables | {"POSTGRES_SSL_CA": str(authority.file)}) == "auth-refused"
        assert '"app"' in server.log


def test_postgresql_without_the_tls_that_another_setting_demands() -> None:
    """Like libpq, the gate never lets this server see the user."""
    with PostgreSQL("log_connections=on") as server:
        url = f"postgres://app:pw@{server.address}/postgres?sslmode=verify-full"
        parts = login("DB", server.address, TYPE="postgres")
        assert not works(url)
        both = parts | {"DATABASE_URL": url}
        done = run("--timeout=2s", "auto", "env(DATABASE_URL)#role=primary", env=both)
        assert done.status == 124
        for variables in (both, parts | {"PG_SSL": "true"}):
            done = run("auto#ignore=DATABASE_URL", env=variables)
            assert done.status == 0
            assert done.stderr.count("the gate does not log in") == 1
        assert '"app"' not in server.log
        # The same log shows a login.
        assert cause(parts) == "auth-refused"
        assert '"app"' in server.log


def test_a_healthy_postgresql_with_contradicting_settings() -> None:
    """The gate opens at once, and the lax target from its warning logs in."""
    with PostgreSQL() as server:
        server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        assert works(
            f"host=127.0.0.1 port={server.port} user=app password='{PASSWORD}' dbname=postgres"
        )
        variables = login("POSTGRES", server.address, SSL="false", SSL_MODE="require")
        done = run("auto", env=variables)
        assert done.status == 0
        assert "env(POSTGRES_HOST)#tls=prefer" in done.stderr
        assert "accepts the login" in ask_with("env(POSTGRES_HOST)#tls=prefer", **variables).seen


@pytest.mark.smoke
def test_mysql() -> None:
    """A start with the right login costs the server no failed login."""
    with MariaDB() as server:
        server.sql(f"CREATE USER app IDENTIFIED BY '{PASSWORD}'", "GRANT ALL ON shop.* TO app")
        variables = login("MYSQL", server.place)
        before = server.status("Aborted_connects", "Access_denied_errors")
        assert cause(variables) is None
        assert server.status("Aborted_connects", "Access_denied_errors") == before
        variables["MYSQL_DATABASE"] = "shop"
        assert cause(variables) == "no-such-database"
        assert ask_with("env(MYSQL_HOST)#database=information_schema", **variables).ready


def test_mysql_at_an_unknown_port() -> None:
    """While the gate waits, it tries PostgreSQL's protocol only once. MySQL limits such tries."""
    with MariaDB() as server:
        server.sql(f"CREATE USER app IDENTIFIED BY '{PASSWORD}'", "GRANT ALL ON shop.* TO app")
        variables = login("DB", server.host, PORT=str(server.port), NAME="shop")
        before = int(server.status("Aborted_connects")["Aborted_connects"])
        with Gate("env(DB_HOST)", env=variables) as gate:
            until(lambda: int(server.status("Com_change_db")["Com_change_db"]) > 5)
            server.sql("CREATE DATABASE shop")
            done = gate.wait()
        assert done.status == 0
        assert f"ready: app@{server.place}/shop: MySQL: {server.place}" in done.stderr
        assert "postgres" not in done.stderr.lower()
        assert "uses DB_HOST, DB_PORT, DB_USER, DB_PASSWORD, DB_NAME\n" in done.stderr
        assert int(server.status("Aborted_connects")["Aborted_connects"]) == before + 1


@pytest.mark.smoke
def test_redis(enter: Enter) -> None:
    """A separate password completes a URL, and sentinels lead to their primary."""
    server = enter(Redis())
    sentinel = enter(Sentinel(server))
    sentinels = {
        "REDIS_SENTINEL_NODES": f"sentinel://{sentinel.place}",
        "REDIS_SENTINEL_MASTER": NAME,
    }
    assert cause(sentinels) is None
    server.tell("CONFIG", "SET", "requirepass", PASSWORD)
    variables = {"REDIS_URL": f"redis://{server.place}", "REDIS_PASSWORD": PASSWORD}
    assert (cause(variables), server.client(PASSWORD).ping()) == (None, True)
    assert cause(variables | {"REDIS_PASSWORD": "wrong"}) == "auth-refused"
    with pytest.raises(redis.AuthenticationError):
        server.client("wrong").ping()
    server.stop()
    # The cause changes when the sentinel notices the outage.
    until(lambda: ask_with("auto", **sentinels).cause is Cause.NO_LEADER)
    assert cause(sentinels | {"REDIS_PASSWORD": PASSWORD}) == "no-leader"
    assert not ask_with("env(REDIS_HOST)", REDIS_HOST=server.place).ready


@pytest.mark.parametrize("target", ["auto", "env(REDIS_HOST)"])
def test_the_monitor(target: str, enter: Enter) -> None:
    """It notices that the server no longer accepts the application's password."""
    server = enter(Redis("--requirepass", PASSWORD))
    variables = {"REDIS_HOST": server.place, "REDIS_PASSWORD": PASSWORD}
    with patch.dict(os.environ, variables), closing(Monitor(target, every=0.1)) as monitor:
        name = "127.0.0.1" if target == "auto" else f"redis://:***@{server.place}/"
        monitor.start()
        until(lambda: monitor[name] is True)
        server.tell("CONFIG", "SET", "requirepass", "rotated", password=PASSWORD)
        until(lambda: monitor[name] is False)


def test_the_monitor_counts_only_the_product_that_answers() -> None:
    """Otherwise, the metrics would show refused logins that the server has never seen."""
    with MariaDB() as server:
        variables = login("DB", server.host, PORT=str(server.port))
        before = int(server.status("Access_denied_errors")["Access_denied_errors"])
        with patch.dict(os.environ, variables), closing(Monitor("env(DB_HOST)")) as monitor:
            monitor.start()
            until(lambda: any(state.attempts > 1 for state in monitor.states()))
            (dependency,) = monitor.health().dependencies
        refusals = int(server.status("Access_denied_errors")["Access_denied_errors"]) - before
        assert dict(dependency.failures)[Cause.AUTH_REFUSED] <= refusals
        assert dependency.probes == sum(count for _, count in dependency.failures)


def test_mongodb() -> None:
    """The user may be in the named database, or in `admin`. No setting need show the product."""
    with MongoDB(login=("root", "secret")) as server:
        variables = login("MONGO", server.place, DB="shop")
        url = f"mongodb://{server.place}/shop"
        assert cause(variables) == "auth-refused"
        with client(url, username="app", password=PASSWORD) as driver:
            assert not reads(driver)
        server.add_user("app", PASSWORD, "SCRAM-SHA-256", database="shop")
        with client(url, username="app", password=PASSWORD) as driver:
            assert (cause(variables), reads(driver)) == (None, True)
        assert cause(variables | {"MONGO_USER": "root", "MONGO_PASSWORD": "secret"}) is None
        verdict = ask_with("env(DB_HOST)", **login("DB", server.place))
        assert (verdict.ready, verdict.login_unchecked) == (True, True)


def test_rabbitmq(authority: Authority) -> None:
    """The gate waits for the user and the vhost. It sends no password to a port that needs TLS."""
    with RabbitMQ(authority=authority) as server:
        variables = login("RABBITMQ", server.place, VHOST="shop")
        assert cause(variables) == "auth-refused"
        with pytest.raises(pika.exceptions.ProbableAuthenticationError):
            server.connect("app", PASSWORD, "shop")
        server.vhost("shop")
        server.user("app", PASSWORD, "shop")
        assert cause(variables) is None
        server.connect("app", PASSWORD, "shop").close()
        variables["RABBITMQ_HOST"] = server.tls_place
        verdict = ask_with("env(RABBITMQ_HOST)", **variables)
        assert (verdict.ready, verdict.login_unchecked) == (True, True)
        assert cause(variables | {"RABBITMQ_SSL_CA_FILE": str(authority.file)}) is None


def test_opensearch(authority: Authority) -> None:
    """An HTTP URL gets the user, the password and the authority from other variables."""
    with SecuredOpenSearch(authority) as server:
        variables = login("OPENSEARCH", f"https://{server.place}", CA_CERT=str(authority.file))
        assert cause(variables) == "auth-refused"
        server.add("app", PASSWORD)
        assert cause(variables) is None


def test_clickhouse(authority: Authority, tmp_path: Path) -> None:
    """The gate logs in over HTTP. At the native port, it says that it has not."""
    with clickhouse.ClickHouse(tmp_path, authority.issue()) as server:
        server.wait_until(server.works)
        variables = login("CLICKHOUSE", f"http://127.0.0.1:{server.http}")
        assert (cause(variables), server.query("SELECT 1", password=PASSWORD)) == (
            "auth-refused",
            None,
        )
        variables["CLICKHOUSE_PASSWORD"] = clickhouse.PASSWORD
        assert cause(variables) is None
        assert cause(variables | {"CLICKHOUSE_DB": "shop"}) == "no-such-database"
        assert ask_with("env(CLICKHOUSE_HOST)#database=system", **variables).ready
        variables["CLICKHOUSE_HOST"] = f"127.0.0.1:{server.native}"
        verdict = ask_with("env(CLICKHOUSE_HOST)", **variables)
        assert (verdict.ready, verdict.login_unchecked) == (True, True)


def test_an_object_store() -> None:
    """A plain request for its address would get the status 403."""
    with MinIO() as server:
        variables = {"S3_ENDPOINT": f"http://{server.place}"}
        until(lambda: ask_with("env(S3_ENDPOINT)/", **variables).cause == "forbidden")
        until(lambda: ask_with("env(S3_ENDPOINT)", **variables).ready)


def test_a_database_that_a_second_account_creates() -> None:
    """The waiver has the causes with which MariaDB refuses a missing user or database."""
    with MariaDB() as server:
        variables = login("MYSQL", server.place, DATABASE="files") | {"DB_ROOT_PASSWORD": "x"}
        (waiver, *_) = single("auto", variables).waivers
        assert waiver.reason is SkipReason.SECOND_ACCOUNT
        assert cause(variables) in waiver.causes
        server.sql(f"CREATE USER app IDENTIFIED BY '{PASSWORD}'")
        assert cause(variables) in waiver.causes
        server.sql("CREATE DATABASE files", "GRANT ALL ON files.* TO app")
        assert cause(variables) is None
