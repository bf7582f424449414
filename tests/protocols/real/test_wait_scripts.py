"""The page "Replace a wait script": both commands succeed in the same states of real
servers.

Each test takes a line from the page, replaces the addresses in it, and runs both sides.
`harness/wait_scripts.py` explains how to provide the optional programs.
The lines for Kubernetes are in `tests/cluster`.
"""

import socket
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from harness.http_servers import ScriptedHTTP, redirect, respond
from harness.nameservers import Bind
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.process import need, need_root
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from harness.sockets import Server, hang
from harness.wait_scripts import (
    BOTH,
    NEITHER,
    ONLY_GATE,
    ONLY_OLD,
    PLAIN,
    Line,
    Side,
    expect,
    for_lines,
)

pytestmark = [pytest.mark.xdist_group("wait_scripts"), pytest.mark.timeout(300)]


def shell(command: str, side: Side = PLAIN) -> None:
    """Run a shell command that must succeed."""
    with side.start("bash", "-c", command) as program:
        done = program.wait(200)
    assert done.status == 0, done


def at(line: Line, port: int) -> Line:
    """Return a line for a database on this port of this machine."""
    hosts = {"-h db": "-h 127.0.0.1", "-h cache": "-h 127.0.0.1"}
    hosts |= {"db:": "127.0.0.1:", "cache:": "127.0.0.1:"}
    return line.swap(hosts | dict.fromkeys(("3306", "5432", "6379"), str(port)))


@pytest.fixture(scope="module")
def mariadb() -> Iterator[MariaDB]:
    with MariaDB() as server:
        server.sql("CREATE USER app@'%' IDENTIFIED BY 'right'")
        yield server


@pytest.fixture(scope="module")
def postgresql() -> Iterator[PostgreSQL]:
    with PostgreSQL() as server:
        server.sql("CREATE USER app PASSWORD 'right'")
        yield server


@for_lines("nslookup", "getent")
def test_names(line: Line) -> None:
    """`nslookup` and `getent` need a name that exists."""
    need_root("a network with its own DNS server")
    settings = resolv_conf("127.0.0.1", search=["shop.svc"])
    with NetworkNamespace() as netns, Bind("shop.svc", port=53, place=netns) as server:
        for outcome in (NEITHER, BOTH):
            # Two programs cannot mount the same `Etc` at the same time.
            with Etc(settings) as ours, Etc(settings) as theirs:
                expect(
                    outcome, line, side=Side(inside=[netns, ours]), old=Side(inside=[netns, theirs])
                )
            server.add("db.shop.svc", "A", "10.0.0.1")


@for_lines("nc ", "wait-for-it.sh", "dockerize", "wait4x tcp", "WAIT_HOSTS")
def test_ports(line: Line) -> None:
    """The tools for ports need all their ports to be open."""
    with Server(hang, opened=False) as db, Server(hang, opened=False) as cache:
        side = Side({"DB_HOST": "127.0.0.1", "DB_PORT": str(db.port)})
        swaps = {"db:5432": db.address, "db 5432": f"127.0.0.1 {db.port}"}
        swaps["cache:6379"] = cache.address
        if line.program == "wait-for-it.sh":
            swaps[line.program] = need("wait-for-it", "wait-for-it")
        has_cache = "cache" in line.old
        line = line.swap(swaps)
        # wait-for-it prints nothing after an attempt, so it must reach its timeout.
        expect(NEITHER, line.swap({"-t 30": "-t 2"}), side=side)
        db.open()
        if has_cache:
            expect(NEITHER, line, side=side)
            cache.open()
        expect(BOTH, line, side=side)


@for_lines("curl http", "curl -f", "wget")
def test_status(line: Line) -> None:
    """`curl -f` and `wget` need a response without an error.

    `curl -L` and `wget` follow redirects to other servers.
    """
    fails, follows = not line.old.startswith("curl http"), line.old.startswith(("curl -fL", "wget"))
    with ScriptedHTTP() as web, ScriptedHTTP() as other:
        line = line.swap({"http://api:8080": web.url})
        web.on("/health", respond(503, b"healthy"))
        expect(NEITHER if fails else BOTH, line)
        web.on("/health", respond(200, b"healthy"))
        expect(BOTH, line)
        web.on("/health", redirect(f"{other.url}/health"))
        other.on("/health", respond(503, b""))
        expect(NEITHER if follows else BOTH, line)
        other.on("/health", respond(200, b""))
        expect(BOTH, line)


@for_lines("wait4x http")
def test_exact_status(line: Line) -> None:
    """If wait4x expects the status 204, then 200 is not enough."""
    with ScriptedHTTP() as web:
        line = line.swap({"http://api:8080": web.url})
        for status, outcome in ((503, NEITHER), (200, NEITHER), (204, BOTH)):
            web.on("/health", respond(status, b""))
            expect(outcome, line)


@for_lines("curl -s")
def test_text(line: Line) -> None:
    """`grep` needs a text in the response, and also finds it within another word."""
    with ScriptedHTTP() as web:
        line = line.swap({"http://api:8080": web.url})
        web.on("/health", respond(200, b"starting"))
        expect(NEITHER, line)
        web.on("/health", respond(200, b"healthy"))
        expect(BOTH, line)
        web.on("/health", respond(200, b'{"status": "unhealthy"}'))
        expect(BOTH, line)
        expect(ONLY_OLD, line.swap({"#contains=": "#json=status:"}))


@for_lines("mysqladmin")
def test_mysqladmin(line: Line, mariadb: MariaDB) -> None:
    """`mysqladmin ping` accepts a wrong password, and `curl` never accepts MySQL. The gate gets
    both right."""
    expect(NEITHER, at(line, 1))
    line = at(line, mariadb.port)
    expect(BOTH, line)
    login = Line(f"{line.old} -u app -pwrong", f"{line.new}#user=app#password-env=WRONG")
    expect(ONLY_OLD, login, side=Side({"WRONG": "wrong"}))
    expect(ONLY_GATE, replace(line, old=f"curl -m 5 http://127.0.0.1:{mariadb.port}"))


@for_lines("mysql ")
def test_mysql(line: Line, mariadb: MariaDB) -> None:
    """`mysql` needs the right password."""
    line = at(line, mariadb.port)
    expect(NEITHER, line, side=Side({"DB_PASSWORD": "wrong"}))
    expect(BOTH, line, side=Side({"DB_PASSWORD": "right"}))


@for_lines("pg_isready")
def test_pg_isready(line: Line, postgresql: PostgreSQL) -> None:
    """`pg_isready` accepts a database that does not exist. The gate does not, if it has a user."""
    expect(NEITHER, at(line, 1))
    line = at(line, postgresql.port)
    expect(BOTH, line)
    login = Line(f"{line.old} -U app -d missing", f"{line.new}/missing#user=app#password-env=RIGHT")
    expect(ONLY_OLD, login, side=Side({"RIGHT": "right"}))


@for_lines("psql")
def test_psql(line: Line, postgresql: PostgreSQL) -> None:
    """`psql` needs its database and the right password."""
    line, right = at(line, postgresql.port), Side({"PGPASSWORD": "right"})
    expect(NEITHER, line, side=right)
    postgresql.sql("CREATE DATABASE shop")
    expect(BOTH, line, side=right)
    expect(NEITHER, line, side=Side({"PGPASSWORD": "wrong"}))


@for_lines("redis-cli")
def test_redis(line: Line) -> None:
    """`redis-cli ping` needs a server that runs.

    Unlike the gate, it accepts a wrong or missing password.
    """
    has_password, right = "-a" in line.old, Side({"DB_PASSWORD": "right"})
    with Redis() as server:
        line = at(line, server.port)
        if has_password:
            server.tell("CONFIG", "SET", "requirepass", "right")
            expect(ONLY_OLD, line, side=Side({"DB_PASSWORD": "wrong"}))
        expect(BOTH, line, side=right)
        if not has_password:
            server.tell("CONFIG", "SET", "requirepass", "right")
            expect(ONLY_OLD, line)
        server.kill()
        expect(NEITHER, line, side=right)


@for_lines("test -e", "test -f", "test -d", "test -s", "test ! -f")
def test_file(line: Line, folder: Path) -> None:
    """`test` and the gate distinguish a missing path, a folder, an empty file and a file with
    content."""
    test = line.old.removeprefix("test ").partition(" /")[0]
    line = line.swap({"/shared": str(folder)})
    path = folder / "done"
    expect(BOTH if test == "! -f" else NEITHER, line)
    path.mkdir()
    # The result of `test -s` for a folder depends on the file system.
    if test != "-s":
        expect(NEITHER if test == "-f" else BOTH, line)
    path.rmdir()
    path.touch()
    expect(BOTH if test in ("-e", "-f") else NEITHER, line)
    path.write_text("x")
    expect(BOTH if test in ("-e", "-f", "-s") else NEITHER, line)


@for_lines("test -S")
def test_socket(line: Line, folder: Path) -> None:
    """`test -S` also succeeds if the server has crashed, because its socket still exists."""
    line = line.swap({"/run": str(folder)})
    expect(NEITHER, line)
    with Server(hang, path=folder / "app.sock"):
        expect(BOTH, line)
    with socket.socket(socket.AF_UNIX) as crashed:
        crashed.bind(str(folder / "app.sock"))
    expect(ONLY_OLD, line)


def installed(line: Line) -> Line:
    """Return a line that runs a program of the tests' own Python."""
    return line.swap({"/usr/local/bin": str(Path(sys.executable).parent)})


@for_lines("python manage.py")
def test_django(line: Line, folder: Path) -> None:
    """Django's own check succeeds after the migrations."""
    (folder / "manage.py").write_text(
        "import sys\n"
        "from django.conf import settings\n"
        "from django.core.management import execute_from_command_line\n"
        "database = {'ENGINE': 'django.db.backends.sqlite3', 'NAME': 'shop.db'}\n"
        "apps = ['django.contrib.contenttypes']\n"
        "settings.configure(DATABASES={'default': database}, INSTALLED_APPS=apps)\n"
        "execute_from_command_line(sys.argv)\n"
    )
    side = Side(cwd=folder)
    expect(NEITHER, installed(line), side=side)
    shell("python manage.py migrate", side)
    expect(BOTH, installed(line), side=side)


@for_lines("alembic")
def test_alembic(line: Line, folder: Path) -> None:
    """Alembic's own check succeeds after the last migration."""
    side = Side(cwd=folder)
    shell("alembic init migrations", side)
    settings = folder / "alembic.ini"
    example = "driver://user:pass@localhost/dbname"
    settings.write_text(settings.read_text().replace(example, "sqlite:///shop.db"))
    for name, before in (("first", None), ("second", "first")):
        (folder / "migrations" / "versions" / f"{name}.py").write_text(
            f"revision, down_revision = {name!r}, {before!r}\ndef upgrade(): pass\n"
        )
    shell("alembic upgrade first", side)
    expect(NEITHER, installed(line), side=side)
    shell("alembic upgrade second", side)
    expect(BOTH, installed(line), side=side)
