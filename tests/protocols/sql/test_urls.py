"""The URLs of SQLAlchemy's dialects, and the JDBC URLs of SQL Server and Oracle."""

import sys
from pathlib import Path

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.protocols.sql.probe import QUERY
from service_precheck.reading import parse, parse_all
from service_precheck.targets.target import Target

MSSQL, ORACLE = "mssql+pymssql://", "oracle+oracledb://"
JDBC, THIN = "jdbc:sqlserver://", "jdbc:oracle:thin:"
VERIFIED = "?encryption=require#ca=system"


def read(text: str, **environment: str) -> Target:
    target = parse(text, environment)
    assert isinstance(target, Target)
    return target


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        (
            f"{JDBC}db;DatabaseName=a b;user=u;password={{;}}}}%@}};",
            "u:;}%25%40@db:1433/a%20b" + VERIFIED,
        ),
        (f"{JDBC}db\\EXPRESS", "db\\EXPRESS/" + VERIFIED),
        (f"{JDBC};serverName=::1;portNumber=7;instanceName=x", "[::1]:7/" + VERIFIED),
        (f"{JDBC}db:7;encrypt=true", "db:7/?encryption=require#ca=system"),
        (f"{JDBC}db:7;encrypt=true#ca=/ca", "db:7/?encryption=require#ca=/ca"),
        (f"{JDBC}db:7;trustServerCertificate=true", "db:7/?encryption=require"),
        ("sqlserver://u:p%2F@db?database=shop&encrypt=disable", "u:p%2F@db:1433/shop"),
        ("sqlserver://db:7/shop", "db:7/shop"),
        ("sqlserver://db:7/EXPRESS?database=shop", "db:7/shop"),
        ("sqlserver://db:7/shop?TrustServerCertificate=false", "db:7/shop" + VERIFIED),
        ("sqlserver://db:7;initial catalog=shop;uid=u;pwd=p", "u:p@db:7/shop" + VERIFIED),
        (f"{MSSQL}db/x?driver=SQL Server&a=b", "db/x?driver=SQL%20Server&a=b"),
        (f"{THIN}@prod?wallet_password=p", "/?wallet_password=p&dsn=prod"),
        (f"{MSSQL}db,7/shop", "db:7/shop"),
        (f"{MSSQL}[::1]/shop", "[::1]/shop"),
        (f"{THIN}@db:7:XE", "db:7/XE"),
        (f'{THIN}u/"p@/"@//db/shop', "u:p%40%2F@db:1521/?service_name=shop"),
        (f"{THIN}@db:7/shop?user=u&password=p+", "u:p+@db:7/?service_name=shop"),
        (f"{THIN}@prod?TNS_ADMIN=/tns", "/?config_dir=%2Ftns&dsn=prod"),
        (f"{THIN}@tcps://db:7/shop", "db:7/?dsn=tcps%3A%2F%2Fdb%3A7%2Fshop"),
    ],
)
def test_translation(url: str, expected: str) -> None:
    """Each URL becomes the SQLAlchemy URL with the same meaning."""
    assert read(url).spelled() == (ORACLE if url.startswith(THIN) else MSSQL) + expected


def test_descriptors() -> None:
    """The gate itself connects to a descriptor's host only if it is the only one."""
    address = "(ADDRESS = (PROTOCOL=tcp)(HOST = db)(PORT = 7))"
    assert read(f"{THIN}@(DESCRIPTION={address})").hosts == (("db", 7),)
    assert read(f"{THIN}@(DESCRIPTION={address}{address})").hosts == ()


@pytest.mark.parametrize(
    "url",
    [f"{JDBC}db;password=$(PW);user=u", f"{JDBC}db;password={{$(PW)}}", f"{THIN}u/$(PW)@db/x"],
)
def test_password_in_a_variable(url: str) -> None:
    """No character of a password counts as syntax."""
    password = '{a}};b=@/#%41 "$x?'
    assert read(url, PW=password).password.reveal() == password


@pytest.mark.parametrize(
    ("url", "advice"),
    [
        (f"{JDBC}db;password={{canary", "{ }"),
        (f"{JDBC}db;password=a;canary", "{ }"),
        (f"{JDBC}db;password=canary;encrypt=strict", "encrypt=true"),
        ("sqlserver://sa:12;canary=1@db", "%3B"),
        (f"{THIN}u/canary", "USER/PASSWORD@"),
        ("mssql://u:12/canary@db/shop", "%2F"),
        ("mssql://u:a@canary/b@db/shop", "%40"),
        ("mssql://db#query=SELECT 1.COMMIT", "single SELECT"),
        ("mssql://db#query=SELECT 1 KILL 55", "single SELECT"),
        ("mssql://db#query=SELECT 1 /* /* */ ' */ COMMIT --'", "single SELECT"),
        ("mssql://db#query=SELECT 1 AS [a]]'] COMMIT --'", "single SELECT"),
        ("sqlite://#table=a", "names no file"),
        ("sqlite://app.db#table=a", "sqlite:///FILE"),
        ("duckdb:///:memory:", "names no file"),
        ("mssql://u:canary@/shop", "host is missing"),
        ("cockroachdb://u:canary@db", "pip install 'service-precheck[sql]'"),
        ("trino://db#query=SELECT ARRAY[ARRAY[1]]; COMMIT; SELECT ARRAY[1]", "single SELECT"),
        ("mssql://u:canary@db/shop?encrypt=true", "sqlserver://"),
        ("oracle://db#ca=/ca", "only for pymssql"),
        ("orcale://u:canary@db", "did you mean oracle://"),
        ("mssql+pymsql://u:canary@db", "did you mean mssql+pymssql://"),
        ("postgersql://u:canary@db", "did you mean postgresql://"),
        ("htpp://u:canary@api", "did you mean http://"),
        ("exasol+websocket://u:canary@db", "pip install 'service-precheck[sql]'"),
        ("mssql://db#query=CREATE TABLE t (id INT)", "single SELECT"),
        ("mssql://db#query=SELECT 1; VACUUM", "single SELECT"),
        ("mssql://db#query=SELECT 1DELETE FROM t", "single SELECT"),
        ("mssql://db#query=SELECT 1 AS [a'] COMMIT --'", "single SELECT"),
    ],
)
def test_errors(url: str, advice: str) -> None:
    """An error contains advice, but no password."""
    with pytest.raises(UsageError) as raised:
        read(url)
    assert advice in str(raised.value)
    assert "canary" not in str(raised.value)


def test_own_probes() -> None:
    """PostgreSQL and MySQL never need a driver."""
    assert read("postgresql+pg8000://u@db/x").scheme.name == "postgresql"
    assert read("mariadb+pymysql://u@db/x").scheme.name == "mysql"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("url", "module", "package"),
    [
        (f"{JDBC}db", "sqlalchemy", "'service-precheck[sql]'"),
        ("oracle://db", "oracledb", "oracledb"),
        ("mssql://db/x?driver=FreeTDS", "pyodbc", "pyodbc"),
        ("firebird://db/x", "sqlalchemy_firebird", "sqlalchemy-firebird"),
    ],
)
def test_missing_package(
    url: str, module: str, package: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only probing needs the packages. The error names the command and the image."""
    monkeypatch.setitem(sys.modules, module, None)
    read(url)
    with pytest.raises(UsageError, match="service-precheck:full") as raised:
        parse_all([(url, "")], {})
    assert f"pip install {package}" in str(raised.value)


@pytest.mark.parametrize(
    "query",
    [
        "SELECT 1 FROM v$pdbs WHERE open_mode = 'READ WRITE'",
        "SELECT create_date, step2update, t1.commit, [delete] FROM t1 WITH (NOLOCK)",
        ";WITH a AS (SELECT 1 x) SELECT * FROM a",
        "/* don't drop */ SELECT truncate(1.5); -- update",
    ],
)
def test_reading_queries(query: str) -> None:
    """Names, texts and comments may resemble statements that write."""
    assert read(f"mssql://db#query={query}")[QUERY] == query.lstrip(";")


@pytest.mark.slow
def test_missing_default_driver(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """CockroachDB's dialect does not install its driver, and the URL need not name it."""
    (info := tmp_path / "roach-1.dist-info").mkdir()
    (info / "entry_points.txt").write_text("[sqlalchemy.dialects]\ncockroachdb = roach:Dialect\n")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setitem(sys.modules, "psycopg2", None)
    with pytest.raises(UsageError, match="pip install psycopg2"):
        parse_all([("cockroachdb://db/x", "")], {})
