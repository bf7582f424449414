"""SQLAlchemy's dialects: which schemes name one, and which packages they need."""

import sys
from functools import cache

from service_precheck.system.extras import SQL, Images, Requirement

_IN_FULL_IMAGE = ("pymssql", "oracledb")
# The package and the module that each well-known scheme needs. The parser accepts these schemes on
# every machine, and others only if their dialect is installed.
KNOWN = {
    name: Requirement(package, module, Images.FULL if package in _IN_FULL_IMAGE else Images.NONE)
    for names, package, module in (
        ("mssql mssql+pymssql", "pymssql", "pymssql"),
        ("mssql+pyodbc", "pyodbc", "pyodbc"),
        ("mssql+aioodbc", "aioodbc", "aioodbc"),
        ("mssql+mssqlpython", "mssql-python", "mssql_python"),
        ("oracle oracle+oracledb oracle+oracledb_async", "oracledb", "oracledb"),
        ("oracle+cx_oracle", "cx_Oracle", "cx_Oracle"),
        ("sqlite+aiosqlite", "aiosqlite", "aiosqlite"),
        ("db2 db2+ibm_db ibm_db_sa", "ibm-db-sa", "ibm_db_sa"),
        ("duckdb", "duckdb-engine", "duckdb_engine"),
        ("firebird firebird+firebird", "sqlalchemy-firebird", "sqlalchemy_firebird"),
        ("hana hana+hdbcli", "sqlalchemy-hana", "sqlalchemy_hana"),
        ("snowflake", "snowflake-sqlalchemy", "snowflake"),
        ("trino", "trino", "trino"),
    )
    for name in names.split()
} | dict.fromkeys(("sqlite", "sqlite+pysqlite"), SQL)
# The names of Django's libraries for these dialects.
ALIASES = {"mssqlms": "mssql", "oraclegis": "oracle", "spatialite": "sqlite"}


def example(name: str) -> str:
    """Return a typical target for a dialect."""
    if name.startswith(("sqlite", "duckdb")):
        return f"{name}:////data/orders.db#table=orders"
    database = "?service_name=orders" if name.startswith("oracle") else "orders"
    return f"{name}://app@db/{database}#password-file=/run/secrets/db"


def is_installed(name: str) -> bool:
    """Return True if an installed package adds a dialect with this scheme."""
    return name in _installed(tuple(sys.path))


@cache
def _installed(_path: tuple[str, ...]) -> set[str]:
    """Return the dialects on this `sys.path`. The search reads a file of each package there."""
    from importlib.metadata import entry_points  # noqa: PLC0415 only for other packages

    return {entry.name.replace(".", "+") for entry in entry_points(group="sqlalchemy.dialects")}
