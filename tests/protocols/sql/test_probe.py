"""The probe with SQLite, and with another package's dialect that misbehaves."""

import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.process import run

pytestmark = pytest.mark.slow

PRECHECK = (str(Path(sys.executable).with_name("precheck")),)

DIALECT = """
import os, threading, time
from sqlalchemy.dialects.sqlite.pysqlite import dialect

class Odd(dialect):
    def create_connect_args(self, url):
        self.url = url
        return [":memory:"], {}

    def do_ping(self, connection):
        os.write(1, b"noise" * 100_000)
        os.write(2, b"noise")
        threading.Thread(target=time.sleep, args=(600,)).start()
        if self.url.host == "crash":
            os._exit(0)
        if self.url.host == "import":
            import absent_driver
        if self.url.host == "echo":
            raise ValueError(f"bad {self.url.password} and s3c")
        return self.url.host == "good" and "autocommit" not in self.url.query
"""


@pytest.mark.parametrize(
    ("host", "status", "text"),
    [
        ("good", 0, "ping"),
        ("bad", 1, "ping failed"),
        ("crash", 1, "process ended"),
        ("import", 1, "pip install"),
        ("echo", 1, "bad *** and ***"),
    ],
)
def test_installed_dialect(tmp_path: Path, host: str, status: int, text: str) -> None:
    """The dialect's ping decides. Neither the driver's output nor a password appears."""
    (tmp_path / "odd.py").write_text(DIALECT)
    (info := tmp_path / "odd-1.dist-info").mkdir()
    (info / "entry_points.txt").write_text("[sqlalchemy.dialects]\nodd.db = odd:Odd\n")
    target = f"odd+db://app:canary@{host}?autocommit=true&odbc_connect=A%3D1%3BPWD%3Ds3c"
    done = run("check", target, command=PRECHECK, env={"PYTHONPATH": str(tmp_path)})
    output = " ".join((done.stdout + done.stderr).split())
    assert done.status == status
    assert text in output
    assert not any(word in output for word in ("noise", "canary", "s3c"))


@pytest.mark.parametrize(
    ("options", "cause"),
    [
        ("#table=main.order#query=SELECT 'drop; :a %25' AS last_update;", None),
        ('#table=[main].[order]#table="order"', None),
        ("#table=main.absent", "missing-object"),
        ('#query=SELECT * FROM "order"', "missing-object"),
        ("#query=SELECT 0.0", "missing-object"),
    ],
)
def test_tables_and_queries(tmp_path: Path, ask: Ask, options: str, cause: str | None) -> None:
    """Tables may have a schema, and queries follow the rule of the other SQL schemes."""
    with closing(sqlite3.connect(tmp_path / "db")) as database:
        database.execute('CREATE TABLE "order" (id INT)')
    assert ask(f"sqlite:///{tmp_path}/db{options}", 30).cause == cause


def test_files(tmp_path: Path, ask: Ask) -> None:
    """A probe does not create a missing file, and rejects a file that is not a database."""
    file = tmp_path / "db"
    for url in (f"sqlite:///{file}", f"sqlite:///file:{file}?uri=true&mode=rwc"):
        assert ask(f"{url}#table=a", 30).cause == "no-such-database"
    assert not file.exists()
    file.write_text("garbage" * 100)
    assert ask(f"sqlite:///{file}#table=a", 30).cause == "not-ready"


HIDING_DIALECT = """
import sqlite3
from sqlalchemy.dialects.sqlite.pysqlite import dialect

class Hiding(dialect):
    name = "oracle"

    def create_connect_args(self, url):
        self.code = url.database
        return [":memory:"], {}

    def do_execute(self, *arguments):
        raise sqlite3.ProgrammingError(self.code)

    do_execute_no_params = do_execute

    def has_table(self, *arguments, **options):
        return False
"""


@pytest.mark.parametrize(
    ("code", "option", "text"),
    [
        ("ORA-00942", "#table=locks", "so it is gone"),
        ("ORA-00942", "#table=other.locks", "may not read it, so it may still be there"),
        ("ORA-00942", "#query=SELECT 1 FROM lokcs", "ORA-00942, so it may still be there"),
        ("229", "#table=locks", "229, so it may still be there"),
    ],
)
def test_a_hidden_table_is_not_gone(tmp_path: Path, code: str, option: str, text: str) -> None:
    """Neither a missing permission nor a wrong name in a query makes `not(...)` ready."""
    (tmp_path / "odd.py").write_text(HIDING_DIALECT)
    (info := tmp_path / "odd-1.dist-info").mkdir()
    (info / "entry_points.txt").write_text("[sqlalchemy.dialects]\nodd.db = odd:Hiding\n")
    target = f"not(odd+db://db/{code}{option}#attempt-timeout=50s)"
    done = run("check", target, command=PRECHECK, env={"PYTHONPATH": str(tmp_path)})
    assert text in " ".join(done.stdout.split())


def test_sqlite_leaves_no_log_behind(tmp_path: Path, ask: Ask) -> None:
    """An application with another user could not write to these files. An open log counts."""
    file = tmp_path / "shop.db"
    with closing(sqlite3.connect(file)) as application:
        application.executescript("PRAGMA journal_mode=wal; CREATE TABLE orders (id)")
        assert ask(f"sqlite:///{file}#table=orders", 30).ready
    assert ask(f"sqlite:///{file}#table=orders", 30).ready
    assert list(tmp_path.iterdir()) == [file]
