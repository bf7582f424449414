"""With `auto`, real applications start only after their user and their database exist."""

import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.process import CLI, Gate, need, run
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from tools.servers import maven

APPLICATIONS = Path(__file__).with_name("applications")
PASSWORD = "kettle-17"
# Each application prints this word, which is the result of its query.
GREETING = "WELCOME"
# The seconds that each step may take on an overloaded machine.
PATIENCE = 120

# The causes that the gate reports, in order, each with the statement that fixes it.
POSTGRESQL_STEPS = {
    "auth-refused": f"CREATE USER shopper PASSWORD '{PASSWORD}'",
    "no-such-database": "CREATE DATABASE shop OWNER shopper",
}
MARIADB_STEPS = {
    "auth-refused": f"CREATE USER shopper IDENTIFIED BY '{PASSWORD}'",
    "forbidden": "GRANT ALL ON shop.* TO shopper",
    "no-such-database": "CREATE DATABASE shop",
}


def assert_only_login_waits(
    application: list[str], env: dict[str, str], sql: Callable[[str], object], steps: dict[str, str]
) -> None:
    """Check that the application fails after `auto#login=false`, but succeeds by default."""
    control = run("auto#login=false", "--", *application, command=CLI, env=env, timeout=PATIENCE)
    assert control.status == 1, control
    # Both servers name the user that they refuse. The gate has not sent this name.
    assert "shopper" in control.stderr, control

    with Gate("--", *application, command=CLI, env=env) as gate:
        for cause, statement in steps.items():
            gate.wait_output(cause, PATIENCE)
            sql(statement)
        done = gate.wait(PATIENCE)
    assert done.status == 0, done
    assert GREETING in done.stdout.splitlines(), done
    assert PASSWORD not in control.stdout + control.stderr + done.stdout + done.stderr


def test_spring_boot() -> None:
    """The gate combines a JDBC URL with the credentials in Spring Boot's two other variables."""
    jars = maven.folder("spring-boot") / "libs"
    if not jars.exists():
        pytest.skip("needs Spring Boot (python -m tools.install services)")
    java = need("java", "default-jdk-headless")
    application = [java, "-cp", f"{jars}/*", str(APPLICATIONS / "Shop.java")]
    with PostgreSQL() as server:
        env = {
            "SPRING_DATASOURCE_URL": f"jdbc:postgresql://{server.address}/shop",
            "SPRING_DATASOURCE_USERNAME": "shopper",
            "SPRING_DATASOURCE_PASSWORD": PASSWORD,
        }
        assert_only_login_waits(application, env, server.sql, POSTGRESQL_STEPS)


@pytest.mark.smoke
def test_django() -> None:
    """The gate logs in with the five variables of cookiecutter-django."""
    application = [sys.executable, str(APPLICATIONS / "shop.py")]
    with PostgreSQL() as server:
        env = {
            "POSTGRES_HOST": "127.0.0.1",
            "POSTGRES_PORT": str(server.port),
            "POSTGRES_DB": "shop",
            "POSTGRES_USER": "shopper",
            "POSTGRES_PASSWORD": PASSWORD,
        }
        assert_only_login_waits(application, env, server.sql, POSTGRESQL_STEPS)


def test_active_record() -> None:
    """The gate logs in to MariaDB, although neither the variables nor the port identify it."""
    application = [need("/usr/bin/ruby", "ruby"), str(APPLICATIONS / "shop.rb")]
    with MariaDB() as server:
        env = {
            "DB_HOST": server.host,
            "DB_PORT": str(server.port),
            "DB_NAME": "shop",
            "DB_USER": "shopper",
            "DB_PASSWORD": PASSWORD,
        }
        assert_only_login_waits(application, env, server.sql, MARIADB_STEPS)
