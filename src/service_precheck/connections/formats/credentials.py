"""Find the end of the credentials in a URL. No other module cuts a URL at an `@`.

RFC 3986 ends them at the last `@` before the first `/` or `?`. But people paste passwords without
encoding them, and base64 contains slashes. Two rules deal with that:

1. If a database's URL has one `@`, and no port follows its first colon, the password is everything
   up to the `@`. The standard has no valid reading for `app:ab/cd@db`, and SQLAlchemy reads it so.
2. If a port does follow, as in `app:12/cd@db`, both readings are possible. Such a URL is an error,
   because the wrong reading would send a part of the password to the log and to DNS.
"""

import re

from service_precheck.connections.kinds import Format, Kind, is_dialect
from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.core.secret_names import password_start

UNENCODED = InvalidInput(
    "the user or password seems to contain an @, /, ? or # that is not encoded",
    "write %40 for each @ except the one before the host, and in the credentials %2F for /, "
    "%3F for ? and %23 for #; or use #password-file=PATH",
    part="@",
)
_FOR_EACH_HOST = InvalidInput(
    "the URL seems to contain credentials for each of several hosts",
    "write the credentials once, before the first host; in a password, write @ as %40",
    part="@",
)
_SQL = ("postgresql", "mysql")


def hosts_start(url: str, kind: Kind) -> int:
    """Return the position of the hosts in the text after `://`. Raises UsageError if in doubt."""
    if "@" not in url:
        return 0
    ends = "/?;" if kind.format is Format.SQL_SERVER else "/?"
    authority = re.split(f"[{ends}]", url, maxsplit=1)[0]
    start = authority.rfind("@") + 1
    tail = url.removeprefix(authority)
    if "@" not in tail:
        return start
    if _is_database(kind) and url.count("@") == 1 and _ends_inside_password(authority):
        userinfo = url.partition("@")[0]
        # In `db:$PORT/shop?password=a@b`, the new host would be a part of the real password.
        if not password_start(userinfo):
            return len(userinfo) + 1
    if _may_end_later(authority, tail, kind):
        raise UsageError(UNENCODED)
    if _is_for_sqlalchemy(kind) and _start_for_sqlalchemy(url) != start:
        raise UsageError(UNENCODED)
    return start


def _is_database(kind: Kind) -> bool:
    """Return True if a URL is for a driver that takes the credentials before the host."""
    return not kind.prefix.startswith("jdbc:") and bool(kind.service or is_dialect(kind.scheme))


def _ends_inside_password(authority: str) -> bool:
    """Return True if the first colon is not followed by a port, and is not in an IPv6 address."""
    return bool(re.match(r"[^:\[]*:(?!\d{1,5}(?:,|\Z))", authority))


def _may_end_later(authority: str, tail: str, kind: Kind) -> bool:
    """Return True if an `@` in the `tail` may end a password that starts in the authority."""
    hosts = authority.rpartition("@")[2]
    path, _, query = tail.partition("?")
    if kind.format is Format.SQL_SERVER and ";" in tail:
        # Its properties may contain any text.
        return False
    if any(map(_has_invalid_port, hosts.split(","))) and "(" not in hosts:
        return True
    if _is_database(kind):
        # Redis' URLs may have a password without a colon, as in `redis://ab?cd@cache`.
        may_have_password = ":" in authority or kind.service == "redis"
        if may_have_password and any(map(_is_rest_of_password, query.split("&"))):
            return True
        return ":" in authority and ("@" in path or (not path and _has_path_after_at(query)))
    if ":" not in authority:
        return False
    if kind.scheme in ("s3", "s3s") and ".amazonaws." not in hosts.lower():
        # The name of an object may contain an @, but not that of a bucket.
        return "@" in tail.lstrip("/").partition("/")[0]
    is_after_password = ":" in authority.removesuffix(hosts)
    if kind.format is Format.JDBC and is_after_password and "@" in path:
        return True
    return "@" in query.partition("=")[0]


def _has_invalid_port(host: str) -> bool:
    _, colon, port = host.rpartition("]")[2].partition(":")
    return bool(colon) and not port.isdecimal()


def _is_rest_of_password(parameter: str) -> bool:
    """The name of a real parameter is a word."""
    name = parameter.partition("=")[0]
    return "@" in parameter and not name.replace("-", "_").replace(".", "_").isidentifier()


def _has_path_after_at(query: str) -> bool:
    """Return True for the query in `app:12?a=b@db/shop`."""
    before, _, after = query.partition("&")[0].partition("@")
    return "/" in after and "/" not in before and not before.startswith("password=")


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
        return (_FOR_EACH_HOST,)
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
    if kind.service == "mongodb" and "+" in userinfo:
        # Percent-encoding gives a + no special meaning.
        return (
            "unlike the gate, PyMongo reads a + in the credentials as a space; write %2B or %20",
        )
    return ()
