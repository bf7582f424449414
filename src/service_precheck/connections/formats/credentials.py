"""Find the end of the credentials in a URL, and so the start of its hosts.

RFC 3986 ends the credentials at the last `@` before the first `/` or `?`. But people paste
passwords without encoding them, and base64 contains slashes. So if a further `@` follows, there is
a second reading, in which the password runs on to that `@`. The wrong reading would send a part of
the password to the log and to DNS. We choose one only if the other is implausible:

| the text after `://` | the standard's reading | the second reading | result |
|---|---|---|---|
| `app:ab/cd@db` | has the port `ab` | is SQLAlchemy's | the second reading |
| `db:5432/shop?user=a@b` | has the `@` in a usual place | | the standard's |
| `app:12/cd@db` | has the `@` in a database | | an error |
| `db:/shop?user=a@b` | has no valid port | has parameters in the password | an error |

Only the URLs of databases can have the second reading. Each reading has one function that accepts
it: `_has_pasted_password` and `_is_standard_plausible`. If neither does, the URL is an error. So a
stricter function can only reject more URLs, but a laxer one may leak a password. The property
tests in `test_userinfo.py` look for both faults.
"""

import re
from typing import NamedTuple

from service_precheck.connections.kinds import Format, Kind, is_dialect
from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.core.secret_names import password_start

UNENCODED = InvalidInput(
    "the user or password seems to contain an @, /, ? or # that is not encoded",
    "write %40 for each @ except the one before the host, and in the credentials %2F for /, "
    "%3F for ? and %23 for #; or use #password-file=PATH",
    part="@",
)
FOR_EACH_HOST = InvalidInput(
    "the URL seems to contain credentials for each of several hosts",
    "write the credentials once, before the first host; in a password, write @ as %40",
    part="@",
)
_SQL = ("postgresql", "mysql")


class _Standard(NamedTuple):
    """A URL as RFC 3986 reads it. `credentials` ends with its `@`, and `tail` follows the hosts."""

    credentials: str
    hosts: str
    tail: str


def hosts_start(url: str, kind: Kind) -> int:
    """Return the position of the hosts in the text after `://`. Raises UsageError if in doubt."""
    if "@" not in url:
        return 0
    standard = _read_standard(url, kind)
    start = len(standard.credentials)
    if "@" not in standard.tail:
        return start
    if _is_database(kind) and _has_pasted_password(standard):
        return url.index("@") + 1
    driver_disagrees = _is_for_sqlalchemy(kind) and _start_for_sqlalchemy(url) != start
    if driver_disagrees or not _is_standard_plausible(standard, kind):
        raise UsageError(UNENCODED)
    return start


def _read_standard(url: str, kind: Kind) -> _Standard:
    ends = "[/?;]" if kind.format is Format.SQL_SERVER else "[/?]"
    authority = re.split(ends, url, maxsplit=1)[0]
    userinfo, at, hosts = authority.rpartition("@")
    return _Standard(userinfo + at, hosts, url.removeprefix(authority))


def _has_pasted_password(url: _Standard) -> bool:
    """Return True if the URL has one `@`, and no port follows its first colon."""
    if url.credentials or url.tail.count("@") != 1 or not is_cut_password(url.hosts):
        return False
    password = url.hosts.partition(":")[2] + url.tail.partition("@")[0]
    return not _has_parameters(password)


def is_cut_password(authority: str) -> bool:
    """Return True for `app:ab`, but not for `db:5432`, `a:1,b` or `[::1]`."""
    return bool(re.match(r"[^:\[]*:(?!\d{1,5}(?:,|\Z))", authority))


def _has_parameters(password: str) -> bool:
    """Return True for `/shop?user=a`, which rather follows a port that is empty or mistyped."""
    return bool(re.search(r"(?:^\?|/[^/?]*+\?).*=", password) or password_start(password))


def _is_standard_plausible(url: _Standard, kind: Kind) -> bool:
    """Return True if the ports are valid, and each later `@` is where such URLs often have one.

    The first row that applies decides:

    | URL | an `@` may be | plausible | not plausible |
    |---|---|---|---|
    | SQL Server's | after a `=` | `db;user id=a@b` | `sa:12;x@db` |
    | Redis', without a colon | in a value | `cache?password=a@b` | `ab?cd@cache` |
    | any other without a colon | anywhere | `db/a@b` | |
    | a database's | in a value | `db:1/shop?user=a@b` | `app:12/x@db`, `app:12?a=b@db/shop` |
    | S3's, with a bucket in its path | after the bucket | `s3:1/bucket/a@b` | `key:12/x@s3` |
    | any other | in the path, or after a `=` | `api:1/@scope` | `app:12?x@api` |
    """
    authority = url.credentials + url.hosts
    path, _, query = url.tail.partition("?")
    if not _has_valid_ports(url.hosts):
        return False
    if kind.format is Format.SQL_SERVER:
        return "@" not in url.tail.partition("=")[0]
    if ":" not in authority:
        # Only in Redis' URLs, a password needs no colon.
        return kind.service != "redis" or _is_in_values(query)
    if _is_database(kind) or (kind.format is Format.JDBC and ":" in url.credentials):
        is_before_path = not path and re.match(r"(?!password=)[^&/@]*@[^&]*/", query)
        return "@" not in path and _is_in_values(query) and not is_before_path
    if kind.scheme in ("s3", "s3s") and ".amazonaws." not in authority.lower():
        bucket = url.tail.lstrip("/").partition("/")[0]
        return "@" not in bucket
    return "@" not in query.partition("=")[0]


def _has_valid_ports(hosts: str) -> bool:
    # MySQL's driver for Java and Oracle's describe a host in parentheses.
    ports = (host.rpartition("]")[2].partition(":") for host in hosts.split(","))
    return "(" in hosts or all(port.isdecimal() for _, colon, port in ports if colon)


def _is_in_values(query: str) -> bool:
    """Return True if each `@` follows the name of a parameter and a `=`."""
    return all(re.match(r"[^\W\d][\w.-]*=", pair) for pair in query.split("&") if "@" in pair)


def _is_database(kind: Kind) -> bool:
    """Return True if a URL is for a driver that takes the credentials before the host."""
    return not kind.prefix.startswith("jdbc:") and bool(kind.service or is_dialect(kind.scheme))


def _is_for_sqlalchemy(kind: Kind) -> bool:
    """Return True for a scheme such as `oracle`, `mysql+pymysql` or Celery's `db+mysql`."""
    if kind.format is not Format.URL:
        return False
    return "+" in kind.prefix if kind.scheme in _SQL else is_dialect(kind.scheme)


def _start_for_sqlalchemy(url: str) -> int:
    """In SQLAlchemy, any `@` ends a password, but the user may contain one."""
    user, colon, rest = url.partition(":")
    if colon and "/" not in user and "@" in rest:
        return url.index("@", len(user)) + 1
    return user.partition("/")[0].rfind("@") + 1


def problems(userinfo: str, kind: Kind) -> tuple[InvalidInput, ...]:
    """Return an error if the driver would end credentials with an `@` in them elsewhere."""
    if "@" not in userinfo:
        return ()
    if "," in userinfo.partition("@")[2]:
        # In `app:X@a,app:Y@b`, the first host would become a part of the password.
        return (FOR_EACH_HOST,)
    is_in_password = "@" in userinfo.partition(":")[2]
    if kind.service == "mongodb" or (is_in_password and _is_for_sqlalchemy(kind)):
        return (UNENCODED,)
    return ()


def notes(userinfo: str, kind: Kind) -> tuple[str, ...]:
    """Return how some drivers read the credentials, if the URL does not name its driver."""
    if kind.scheme in _SQL and kind.format is not Format.JDBC and "@" in userinfo.partition(":")[2]:
        # Those of Go and Node read it as the gate does.
        drivers = "libpq and SQLAlchemy end" if kind.scheme == "postgresql" else "SQLAlchemy ends"
        return (f"{drivers} the password at its first @; write %40 in a password",)
    may_be_for_libpq = kind.scheme == "postgresql" and kind.format is not Format.JDBC
    if may_be_for_libpq and not _is_for_sqlalchemy(kind) and " " in userinfo:
        # SQLAlchemy keeps it, as the gate does.
        return ("libpq drops or rejects a space in the credentials; remove it, or write %20",)
    if kind.service == "mongodb" and "+" in userinfo:
        # Percent-encoding gives a + no special meaning.
        return (
            "unlike the gate, PyMongo reads a + in the credentials as a space; write %2B or %20",
        )
    return ()
