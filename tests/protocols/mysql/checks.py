"""Helpers for the tests of MySQL and MariaDB: accounts, writes by an application, and
assertions."""

import time
from collections.abc import Callable
from contextlib import closing

import pymysql

from harness.protocols.mysql.mariadb import MariaDB
from service_precheck.core.verdict import Verdict

ACCOUNTS = (
    "CREATE DATABASE shop",
    "CREATE TABLE shop.orders (id INT PRIMARY KEY)",
    "CREATE USER app@'%' IDENTIFIED BY 'geheim-17'",
    "GRANT ALL ON shop.* TO app@'%'",
    "CREATE USER watch@'%' IDENTIFIED BY 'geheim-17'",
)


def not_ready(verdict: Verdict, cause: str, seen: str = "", hint: str = "") -> None:
    """Assert that a verdict has this cause.

    Its text must contain `seen`, and its hint must contain `hint`.
    """
    assert verdict.cause == cause, verdict
    assert seen in verdict.seen
    assert hint in verdict.hint


def until(condition: Callable[[], bool]) -> None:
    """Wait until a condition is true."""
    end = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < end, "not within 20 s"
        time.sleep(0.02)


def inserts(server: MariaDB, number: int) -> bool:
    """Return True if an application that uses PyMySQL can insert a row."""
    login = {"host": server.host, "port": server.port, "user": "app", "password": "geheim-17"}
    try:
        with closing(server.connect(**login, autocommit=True)) as connection:
            connection.cursor().execute(f"INSERT INTO shop.orders VALUES ({number})")
    except pymysql.MySQLError:
        return False
    return True
