"""The probe for SQLAlchemy's dialects, compared with Firebird's own client."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.firebird import PASSWORD, Firebird
from harness.process import Gate, run


@pytest.fixture(scope="module")
def server() -> Iterator[Firebird]:
    with Firebird() as started:
        assert started.works("CREATE VIEW recent AS SELECT * FROM orders;")
        yield started


@pytest.mark.parametrize(
    ("login", "table", "cause"),
    [
        ({}, "orders", None),
        ({}, "RECENT", None),
        ({}, "absent", "missing-object"),
        ({"password": "wrong-canary"}, "orders", "auth-refused"),
        ({"database": "absent"}, "orders", "no-such-database"),
        ({"user": "guest"}, "orders", "forbidden"),
    ],
)
def test_agrees_with_the_client(
    server: Firebird, ask: Ask, login: dict[str, str], table: str, cause: str | None
) -> None:
    """The target is ready exactly if the client can read the table."""
    verdict = ask(f"{server.url(**login)}#table={table}", 30)
    assert verdict.cause == cause, verdict
    assert server.works(f"SELECT * FROM {table};", **login) is verdict.ready


def test_waits_for_the_start(server: Firebird, tmp_path: Path) -> None:
    """The gate waits for the server, the password and the table. Then the client works."""
    secret = tmp_path / "password"
    secret.write_text("old-canary")
    server.daemon.stop()
    with Gate(f"{server.url(password='')}#password-file={secret}#table=late") as gate:
        gate.wait_output("refused")
        assert not server.works()
        server.daemon.start()
        gate.wait_output("auth-refused")
        secret.write_text(PASSWORD)
        gate.wait_output("missing-object")
        assert server.works("CREATE TABLE late (id INT);")
        assert gate.wait().status == 0
        assert server.works("SELECT * FROM late;")
        assert "canary" not in gate.stdout + gate.stderr


def test_password_from_a_variable(server: Firebird) -> None:
    """The options can supply the whole login."""
    target = f"firebird+firebird://127.0.0.1:{server.port}/shop#user=app#password-env=DB"
    assert run(target, env={"DB": PASSWORD}).status == 0


def test_changes_nothing(server: Firebird, ask: Ask) -> None:
    """A probe creates no database, and rolls back what a procedure has written."""
    file = server.folder / "new.fdb"
    assert ask(server.url(database=str(file)), 30).cause == "no-such-database"
    assert not file.exists()
    assert server.works(
        "SET TERM ^; CREATE PROCEDURE writes RETURNS (id INT) AS BEGIN "
        "INSERT INTO orders VALUES (1); id = 1; SUSPEND; END^ SET TERM ;^"
    )
    assert ask(f"{server.url()}?autocommit=true#query=SELECT id FROM writes", 30).ready
    assert "returns 0" in ask(f"{server.url()}#query=SELECT count(*) FROM orders", 30).seen
