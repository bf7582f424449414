"""Tests of the MySQL probe with real MySQL and MariaDB servers.

A target must be ready exactly when an application that uses PyMySQL can use the server.
"""

from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pymysql
import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.fixtures import Enter
from harness.process import Gate
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MySQL
from harness.tls import Authority
from service_precheck.targets.options.security import USER_ALONE
from tests.protocols.mysql.checks import not_ready

pytestmark = pytest.mark.xdist_group("mysql")

ACCOUNTS = (
    "CREATE DATABASE shop",
    "CREATE TABLE shop.orders (id INT PRIMARY KEY)",
    "CREATE TABLE shop.migrations (version INT PRIMARY KEY)",
    "INSERT INTO shop.migrations VALUES (1), (2), (42)",
    "CREATE USER app@'%' IDENTIFIED BY 'geheim-17'",
    "GRANT ALL ON shop.* TO app@'%'",
    "GRANT ALL ON later.* TO app@'%'",
    "CREATE USER poor@'%' IDENTIFIED BY 'geheim-17'",
    "CREATE USER open@'%'",
    "CREATE USER secure@'%' IDENTIFIED BY 'geheim-17' REQUIRE SSL",
    "CREATE USER shown@'%' IDENTIFIED BY 'geheim-17' REQUIRE X509",
    "CREATE USER one@'%' IDENTIFIED BY 'geheim-17' WITH MAX_USER_CONNECTIONS 1",
    "CREATE USER gone@'%' IDENTIFIED BY 'geheim-17' PASSWORD EXPIRE",
    "CREATE USER shut@'%' IDENTIFIED BY 'geheim-17' ACCOUNT LOCK",
)


def readable(authority: Authority, *names: str) -> list[str]:
    """Issue a certificate, and return the options with which a server uses it.

    Even an unprivileged server can read the certificate's files.
    """
    made = authority.issue(*names)
    authority.folder.chmod(0o755)
    made.key.chmod(0o644)
    return [f"--ssl-ca={authority.file}", f"--ssl-cert={made.chain}", f"--ssl-key={made.key}"]


@pytest.fixture(scope="module")
def maria(authority: Authority) -> Iterator[MariaDB]:
    """A MariaDB server with TLS, accounts and tables."""
    with MariaDB(*readable(authority), "--plugin-maturity=unknown") as server:
        server.sql(*ACCOUNTS)
        yield server


@pytest.fixture(scope="module")
def mysql() -> Iterator[MySQL]:
    """A MySQL server with accounts, tables and the certificate that it has generated."""
    with MySQL() as server:
        server.sql(*ACCOUNTS)
        yield server


@pytest.fixture(params=["maria", "mysql"])
def db(request: pytest.FixtureRequest) -> MariaDB:
    """Run each test with MariaDB, and then with MySQL."""
    server: MariaDB = request.getfixturevalue(request.param)
    return server


def driver(server: MariaDB, *statements: str, **login: Any) -> bool:
    """Return True if an application that uses PyMySQL can log in and execute these statements."""
    where = {"host": server.host, "port": server.port, "password": "geheim-17"}
    try:
        with closing(server.connect(**{**where, "user": "app", **login})) as connection:
            with connection.cursor() as cursor:
                for statement in statements or ("SELECT 1",):
                    cursor.execute(statement)
    except pymysql.MySQLError:
        return False
    return True


def test_versions(maria: MariaDB, mysql: MySQL) -> None:
    """The documentation lists the versions that these tests use."""
    check_version("mysql", maria.version)
    check_version("mysql", mysql.version)


@pytest.mark.smoke
def test_login(ask: Ask, db: MariaDB) -> None:
    """A server that accepts the login is ready. The verdict names its product."""
    verdict = ask(f"mysql://app:geheim-17@{db.place}")
    assert verdict.ready
    assert driver(db)
    assert verdict.seen == f"{db.place} accepts the login and answers a query ({db.version})"


def test_no_login(ask: Ask, db: MariaDB) -> None:
    """If a target has no user, it is ready when the server can handle logins."""
    verdict = ask(f"mysql://{db.place}")
    assert verdict.ready
    assert verdict.seen == f"{db.place} handles logins ({db.version}; no credentials given)"


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("user", "password"), [("app", "wrong"), ("app", ""), ("nobody", "geheim-17"), ("nobody", "")]
)
def test_refused_login(ask: Ask, db: MariaDB, user: str, password: str) -> None:
    """If the password is wrong or the user is unknown, the cause is `auth-refused`."""
    verdict = ask(f"mysql://{user}:{password}@{db.place}")
    not_ready(verdict, "auth-refused", "1045: Access denied", "" if password else str(USER_ALONE))
    assert not driver(db, user=user, password=password)


def test_account_without_password(ask: Ask, db: MariaDB) -> None:
    """An account without a password refuses a login that has one."""
    assert ask(f"mysql://open@{db.place}").ready
    not_ready(ask(f"mysql://open:geheim-17@{db.place}"), "auth-refused", "1045")


def test_password_file(ask: Ask, db: MariaDB, folder: Path) -> None:
    """The target's password may come from a file.

    If the file is missing, the probe does not connect.
    """
    file = folder / "password"
    target = f"mysql://{db.place}#user=app#password-file={file}"
    seen = db.status("Connections")
    not_ready(ask(target), "local", "No such file")
    assert int(db.status("Connections")["Connections"]) == int(seen["Connections"]) + 1
    file.write_text("geheim-17\n")
    assert ask(target).ready


def test_expired_password(ask: Ask, db: MariaDB) -> None:
    """If the user's password has expired, the cause is `auth-refused`.

    Some servers would accept the login, but only to change the password.
    """
    verdict = ask(f"mysql://gone:geheim-17@{db.place}")
    not_ready(
        verdict, "auth-refused", "182" if db.version.startswith("Maria") else "1862", "ALTER USER"
    )
    assert not driver(db, user="gone")


def test_locked_account(ask: Ask, db: MariaDB) -> None:
    """If the account is locked, the cause is `auth-refused`."""
    not_ready(ask(f"mysql://shut:geheim-17@{db.place}"), "auth-refused", "locked")
    assert not driver(db, user="shut")


def test_database(ask: Ask, db: MariaDB) -> None:
    """If the database is missing, the cause is `no-such-database`.

    The target is ready once the database exists.
    """
    later = f"mysql://app:geheim-17@{db.place}/later"
    not_ready(ask(later), "no-such-database", "1049")
    assert not driver(db, database="later")
    db.sql("CREATE DATABASE later")
    assert ask(later).seen == f"{db.place} has the database later ({db.version})"
    assert driver(db, database="later")
    db.sql("DROP DATABASE later")
    not_ready(ask(f"mysql://poor:geheim-17@{db.place}/shop"), "forbidden", "1044", "GRANT")
    assert not driver(db, user="poor", database="shop")


def test_odd_names(ask: Ask, db: MariaDB) -> None:
    """The names of databases and tables may contain special characters, because the probe quotes
    them in SQL."""
    db.sql("CREATE DATABASE `a b-ü`", "CREATE TABLE `a b-ü`.`x``; SELECT 1` (id INT)")
    try:
        target = f"mysql://root@local/a%20b-%C3%BC#unix-socket={db.socket}#table=x`; SELECT 1"
        assert ask(target).ready
        not_ready(ask(f"{target}1"), "missing-object", "1146")
    finally:
        db.sql("DROP DATABASE `a b-ü`")


def test_table(ask: Ask, db: MariaDB) -> None:
    """With `table`, the table must exist, and the user must be able to read it.

    The table may be empty.
    """
    of = f"mysql://app:geheim-17@{db.place}"
    verdict = ask(f"{of}/shop#table=orders#table=shop.migrations")
    assert verdict.ready
    assert "has the table orders, has the table shop.migrations" in verdict.seen
    assert ask(f"{of}#table=shop.orders").ready
    not_ready(ask(f"{of}/shop#table=customers"), "missing-object", "1146")
    poor = f"mysql://poor:geheim-17@{db.place}#table=shop.orders"
    not_ready(ask(poor), "forbidden", "1142", "GRANT SELECT")
    assert not driver(db, "SELECT 1 FROM shop.orders", user="poor")


def test_a_view_without_its_definer(ask: Ask, db: MariaDB) -> None:
    """For such a view, the server returns the same error as for a wrong password.

    But the login has succeeded.
    """
    db.sql(
        "CREATE USER author",
        "GRANT SELECT ON shop.* TO author",
        "CREATE DEFINER = author VIEW shop.orphan AS SELECT * FROM shop.orders",
        "DROP USER author",
    )
    try:
        for option in ("table=orphan", "query=SELECT 1 FROM orphan"):
            verdict = ask(f"mysql://app:geheim-17@{db.place}/shop#{option}")
            not_ready(verdict, "forbidden", "1045", "DEFINER")
    finally:
        db.sql("DROP VIEW shop.orphan")


def test_query(ask: Ask, db: MariaDB) -> None:
    """`query` waits until the query returns a row."""
    of = f"mysql://app:geheim-17@{db.place}/shop"
    verdict = ask(f"{of}#query=SELECT 1 FROM migrations WHERE version = 42")
    assert verdict.ready
    assert "returns a row for the query" in verdict.seen
    missing = f"{of}#query=SELECT 1 FROM migrations WHERE version = 43"
    not_ready(ask(missing), "missing-object", "returns no row for the query")
    not_ready(ask(f"{of}#query=SELECT later FROM migrations"), "missing-object", "1054")
    index = f"{of}#query=SELECT 1 FROM migrations FORCE INDEX (later)"
    not_ready(ask(index), "missing-object", "1176")


@pytest.mark.parametrize(
    ("path", "query", "code", "hint"),
    [
        ("/shop", "SELECT FROM WHERE", "1064", ""),
        ("", "SELECT 1 FROM migrations", "1046", "mysql://HOST/DATABASE"),
        ("/shop", "SELECT version FROM migrations a JOIN migrations b", "1052", ""),
        ("/shop", "SELECT (SELECT 1, 2)", "1241", ""),
        ("/shop", "SELECT 1 FROM migrations WHERE COUNT(*) > 1", "1111", ""),
        ("/shop", "SELECT 1 FROM migrations a JOIN migrations a", "1066", ""),
    ],
)
def test_an_invalid_query(
    ask: Ask, db: MariaDB, path: str, query: str, code: str, hint: str
) -> None:
    """An invalid query ends the gate, because waiting cannot fix it."""
    verdict = ask(f"mysql://app:geheim-17@{db.place}{path}#query={query}")
    not_ready(verdict, "failed", f"returned error {code}: ", hint)
    assert verdict.final
    assert not driver(db, query, database=path[1:] or None)


def test_a_subquery_with_two_rows(ask: Ask, db: MariaDB) -> None:
    """The gate keeps waiting, because the query may work with other data."""
    query = "SELECT 1 WHERE 1 = (SELECT version FROM migrations LIMIT 2)"
    verdict = ask(f"mysql://app:geheim-17@{db.place}/shop#query={query}")
    not_ready(verdict, "not-ready", "returned error 1242: ")
    assert not verdict.final


def test_a_table_as_a_query(ask: Ask, maria: MariaDB, mysql: MySQL) -> None:
    """MySQL accepts the statement TABLE in `query`. MariaDB does not have this statement."""
    query = "mysql://app:geheim-17@{}/shop#query=TABLE migrations"
    assert ask(query.format(mysql.place)).ready
    not_ready(ask(query.format(maria.place)), "failed", "1064")


@pytest.mark.parametrize(
    "query",
    [
        "WITH a AS (SELECT 1) DELETE FROM migrations",
        "SELECT written()",
    ],
)
def test_nothing_is_written(ask: Ask, db: MariaDB, query: str) -> None:
    """The query in `query` cannot write, not even in a function or a WITH clause."""
    db.sql(
        "SET GLOBAL log_bin_trust_function_creators = 1",
        "CREATE FUNCTION shop.written() RETURNS INT BEGIN DELETE FROM shop.migrations; RETURN 1; "
        "END",
    )
    try:
        assert not ask(f"mysql://app:geheim-17@{db.place}/shop#query={query}").ready
        assert db.sql("SELECT COUNT(*) FROM shop.migrations") == [(3,)]
    finally:
        db.sql("DROP FUNCTION shop.written")


@pytest.mark.parametrize(
    ("value", "found"),
    [
        ("EXISTS (SELECT 1 WHERE 1 = 0)", "0"),
        ("count(*) > 0 WHERE 1 = 0", "0"),
        ("count(*) WHERE 1 = 0", "0"),
        ("0.00", "0"),
        ("NULL", "NULL"),
        ("b'0'", "false"),
        ("b'0000000000000000'", "false"),
        ("b'0000000100000000'", ""),
        ("b'0000000000100000'", ""),
        *((value, "") for value in ("1 = 1", "10", "0.01", "'0.0.0'", "''", "0, NULL")),
    ],
)
def test_query_with_a_single_value(ask: Ask, db: MariaDB, value: str, found: str) -> None:
    """A row does not count if it is a single NULL, false or 0."""
    verdict = ask(f"mysql://app:geheim-17@{db.place}/shop#query=SELECT {value}")
    assert verdict.ready == (not found)
    if found:
        assert verdict.cause == "missing-object"
        assert verdict.seen == f"{db.place} returns {found} for the query"


def test_query_with_bits(ask: Ask, db: MariaDB) -> None:
    """MariaDB sends the maximum of a BIT column as digits, but its type is still BIT. A 0 must not
    count."""
    target = f"mysql://app:geheim-17@{db.place}/shop#query=SELECT"
    db.sql("CREATE TABLE shop.bits (zero BIT(8), flags BIT(16)) SELECT 0 AS zero, 48 AS flags")
    try:
        not_ready(ask(f"{target} MAX(zero) FROM bits"), "missing-object", "for the query")
        assert ask(f"{target} flags <> 0 FROM bits").ready
    finally:
        db.sql("DROP TABLE shop.bits")


def test_a_locked_table(ask: Ask, db: MariaDB) -> None:
    """If a table is locked, the attempt ends at its deadline, and leaves no query waiting on the
    server."""
    target = f"mysql://app:geheim-17@{db.place}/shop#table=orders"
    aborted = db.status("Aborted_clients")
    with db.connect() as holder, holder.cursor() as cursor:
        cursor.execute("LOCK TABLES shop.orders WRITE")
        not_ready(ask(target, timeout=2.5), "not-ready", f"{db.place} returned error 1205")
        not_ready(ask(target, timeout=1.0), "no-reply", f"{db.place} ")
        count = "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'app'"
        db.daemon.wait_until(lambda: db.sql(count) == [(0,)])
        cursor.execute("UNLOCK TABLES")
    assert ask(target).ready
    assert db.status("Aborted_clients") == aborted


def test_a_long_query_ends_with_the_attempt(ask: Ask, db: MariaDB) -> None:
    """If a query takes longer than the attempt, the server itself ends the query."""
    query = "SELECT COUNT(*) FROM information_schema.columns a, information_schema.columns b, "
    query += (
        "information_schema.columns c WHERE a.column_name > HEX(CONCAT(b.column_name, "
        "c.column_name))"
    )
    verdict = ask(f"mysql://app:geheim-17@{db.place}/shop#query={query}", timeout=2.5)
    not_ready(verdict, "no-reply", "1969" if db.version.startswith("Maria") else "3024")


@pytest.mark.parametrize("value", ["SLEEP(30)", "SLEEP(30) = 0", "GET_LOCK('migrate', 30)"])
def test_an_interrupted_query_proves_nothing(ask: Ask, db: MariaDB, value: str) -> None:
    """If the timeout interrupts a function, the value that it returns does not count."""
    with db.connect() as holder, holder.cursor() as cursor:
        cursor.execute("SELECT GET_LOCK('migrate', 5)")
        verdict = ask(f"mysql://app:geheim-17@{db.place}/shop#query=SELECT {value}", timeout=1.0)
    not_ready(verdict, "no-reply")


def test_an_error_after_the_first_row(ask: Ask, db: MariaDB) -> None:
    """The server stops after one row, unless the query has a LIMIT. Then an error in a later row
    counts."""
    numbers = "(SELECT 0 AS n UNION ALL SELECT 1000) AS numbers"
    target = f"mysql://app:geheim-17@{db.place}/shop#query=SELECT EXP(n) FROM {numbers}"
    assert ask(target).ready
    verdict = ask(f"{target} LIMIT 2")
    assert not verdict.ready
    assert "1690" in verdict.seen


def test_an_error_with_a_value(ask: Ask, db: MariaDB) -> None:
    """The verdict does not contain an error's message if it may quote a row."""
    of = f"mysql://app:geheim-17@{db.place}/shop"
    query = "SELECT 1 FROM shop.migrations WHERE shop.refuse(version)"
    db.sql(
        "CREATE FUNCTION shop.refuse(a TEXT) RETURNS INT NO SQL "
        "BEGIN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = a; RETURN 1; END",
        f"CREATE VIEW shop.broken AS {query}",
    )
    for option in (f"#query={query}", "#table=broken"):
        assert ask(of + option).seen == f"{db.place} returned error 1644: the query failed"
    verdict = ask(f"{of}#query=SELECT EXP(1000 * version) FROM migrations")
    not_ready(verdict, "not-ready", "1690: the query failed", "run the query")


def test_many_and_long_rows(ask: Ask, db: MariaDB) -> None:
    """The probe reads the whole result of a query, even if it has many rows or very long ones."""
    of = f"mysql://app:geheim-17@{db.place}/shop#query="
    aborted = db.status("Aborted_clients")
    assert ask(f"{of}SHOW VARIABLES").ready
    assert ask(f"{of}SELECT a.version FROM migrations a, migrations b").ready
    assert ask(f"{of}SELECT REPEAT('a', 2000000)").ready
    # Each of these rows fills one packet and needs a second one, which is short or empty.
    db.sql("SET GLOBAL max_allowed_packet = 1 << 26")
    for length in (1 << 24, (1 << 24) - 5):
        assert ask(f"{of}SELECT REPEAT('a', {length})").ready
    assert aborted == db.status("Aborted_clients")


@pytest.mark.parametrize("variable", ["read_only", "transaction_read_only"])
def test_read_only(ask: Ask, db: MariaDB, variable: str) -> None:
    """With `role=primary`, a server is not ready if `read_only` is on, or if its sessions are
    read-only by default."""
    if variable.startswith("tran") and "MariaDB" in db.version:
        variable = "tx_read_only"
    of = f"mysql://app:geheim-17@{db.place}/shop"
    write = "INSERT INTO orders VALUES (1)"
    undo = "DELETE FROM orders"
    assert "takes writes" in ask(f"{of}#role=primary").seen
    assert driver(db, write, undo, database="shop")
    db.sql(f"SET GLOBAL {variable} = 1")
    try:
        not_ready(ask(f"{of}#role=primary"), "read-only", f"rejects writes: {variable} is on")
        assert not driver(db, write, database="shop")
        assert ask(of).ready
    finally:
        db.sql(f"SET GLOBAL {variable} = 0")


def test_read_only_session(ask: Ask, db: MariaDB) -> None:
    """With `role=primary`, a server is not ready if `init_connect` makes each session read-only."""
    db.sql("SET GLOBAL init_connect = 'SET SESSION TRANSACTION READ ONLY'")
    try:
        verdict = ask(f"mysql://app:geheim-17@{db.place}#role=primary")
        not_ready(verdict, "read-only", "_read_only is on")
        assert not driver(db, "DELETE FROM shop.orders")
    finally:
        db.sql("SET GLOBAL init_connect = ''")


@pytest.mark.parametrize(
    ("kind", "level", "writes"), [(MariaDB, 4, True), (MariaDB, 5, False), (MySQL, 1, False)]
)
def test_forced_recovery(ask: Ask, kind: type[MariaDB], level: int, writes: bool) -> None:
    """With `role=primary`, a server is not ready if its level of `innodb_force_recovery` prevents
    writes."""
    with kind() as server:
        server.sql(*ACCOUNTS)
        server.restart_with(f"--innodb-force-recovery={level}")
        verdict = ask(f"mysql://app:geheim-17@{server.place}#role=primary")
        assert verdict.ready == driver(server, "INSERT INTO shop.orders VALUES (1)") == writes
        if not writes:
            not_ready(verdict, "read-only", f"innodb_force_recovery is {level}", "restart")


def test_init_connect_fails(ask: Ask, db: MariaDB) -> None:
    """If the statements in `init_connect` fail, the cause is `not-ready`."""
    db.sql("SET GLOBAL init_connect = 'SELECT * FROM shop.nowhere'")
    try:
        not_ready(ask(f"mysql://app:geheim-17@{db.place}"), "not-ready", "1184", "init_connect")
        assert not driver(db)
    finally:
        db.sql("SET GLOBAL init_connect = ''")


@pytest.mark.parametrize("charset", ["utf16", "utf16le", "utf32", "NULL"])
def test_results_in_another_character_set(ask: Ask, db: MariaDB, charset: str) -> None:
    """The verdict does not depend on the character set that `init_connect` chooses for results."""
    target = f"mysql://app:geheim-17@{db.place}"
    db.sql(f"SET GLOBAL init_connect = 'SET character_set_results = {charset}'")
    try:
        for value in ("COUNT(*) FROM shop.orders WHERE 0", "CONVERT('off' USING utf32)", "b'0'"):
            not_ready(ask(f"{target}#query=SELECT {value}"), "missing-object", "for the query")
        assert ask(f"{target}#role=primary#query=SELECT 10").ready
    finally:
        db.sql("SET GLOBAL init_connect = ''")


def test_no_galera(ask: Ask, db: MariaDB) -> None:
    """With `galera`, a server that does not belong to a cluster is not ready."""
    verdict = ask(f"mysql://app:geheim-17@{db.place}#galera")
    not_ready(verdict, "not-ready", f"{db.place} is not a node of a Galera cluster")


def test_super_read_only(ask: Ask, mysql: MySQL) -> None:
    """If the MySQL variable `super_read_only` is on, not even administrators can write.

    The verdict mentions this variable.
    """
    mysql.sql("SET GLOBAL super_read_only = 1")
    try:
        verdict = ask(f"mysql://app:geheim-17@{mysql.place}#role=primary")
        not_ready(verdict, "read-only", "super_read_only is on")
    finally:
        mysql.sql("SET GLOBAL super_read_only = 0", "SET GLOBAL read_only = 0")


def test_offline_mode(ask: Ask, mysql: MySQL) -> None:
    """A MySQL server in offline mode accepts only administrators, so it is not ready."""
    mysql.sql("SET GLOBAL offline_mode = 1")
    try:
        verdict = ask(f"mysql://app:geheim-17@{mysql.place}")
        not_ready(verdict, "not-ready", "3032", "offline_mode")
        assert not driver(mysql)
    finally:
        mysql.sql("SET GLOBAL offline_mode = 0")


def test_too_many_connections(ask: Ask, enter: Enter, db: MariaDB) -> None:
    """If a server has no free connection, the cause is `overloaded`.

    The limit may apply to the server or to the account.
    """
    # After a connection closes, the server still counts it for a moment.
    db.daemon.wait_until(lambda: db.status("Threads_connected") == {"Threads_connected": "1"})
    db.sql("SET GLOBAL max_connections = 10")
    try:
        connections = [db.connect() for _ in range(11)]
        verdict = ask(f"mysql://app:geheim-17@{db.place}")
        not_ready(verdict, "overloaded", "1040: Too many connections", "max_connections")
        not_ready(ask(f"mysql://{db.place}"), "overloaded", "1040")
        assert not driver(db)
        for client in connections:
            client.close()
    finally:
        db.sql("SET GLOBAL max_connections = 100")
    with closing(db.connect(user="one", password="geheim-17")):
        verdict = ask(f"mysql://one:geheim-17@{db.place}")
        not_ready(verdict, "overloaded", "1226", "MAX_USER_CONNECTIONS")


def test_unix_socket(ask: Ask, db: MariaDB, folder: Path) -> None:
    """A target can name a Unix socket. If the socket does not exist, the verdict reports that."""
    verdict = ask(f"mysql://app:geheim-17@localhost#unix-socket={db.socket}")
    assert verdict.ready
    assert verdict.seen.startswith(f"{db.socket} accepts the login")
    missing = ask(f"mysql://app:geheim-17@localhost#unix-socket={folder}/none")
    not_ready(missing, "missing-object", f"{folder}/none does not exist")


def test_bad_targets(gate: Callable[..., Gate]) -> None:
    """If several targets have errors, the gate reports all of them at once."""
    errors = {
        "mysql://me@h/a/b": "contains a slash",
        "mysql://a@h#role=primary#max-lag=3s": "#max-lag= does not work with #role=primary",
        "mysql://a@h#table=orders": "#table=DATABASE.orders",
        "mysql://a@h#query=DELETE FROM orders": "is not a read-only query",
        "mysql://a@h#query=SELECT 1 INTO OUTFILE '/tmp/x'": "writes a file",
        "mysql://a@h#query=SELECT 1 /*!50000INTO*/\nDumpFile '/tmp/x'": "writes a file",
        "mysql://a@h#role=master": "use primary or replica",
        "mysql://h#password-env=X": "#password-env= needs a user",
        "mysql://h#galera": "#galera needs a user",
        "mysql://a@h#tls=off#ca=/x": "turns TLS off, but another TLS option needs it",
    }
    done = gate(*errors).wait()
    assert done.status == 2
    for error in errors.values():
        assert error in done.stderr


def test_hangs(ask: Ask, maria: MariaDB) -> None:
    """A server that hangs accepts the connection but sends nothing, so the cause is `no-reply`."""
    maria.daemon.pause()
    try:
        not_ready(ask(f"mysql://app:geheim-17@{maria.place}", timeout=0.5), "no-reply")
    finally:
        maria.daemon.resume()
    assert ask(f"mysql://app:geheim-17@{maria.place}").ready
