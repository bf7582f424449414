"""Decide whether the login in a driver's URL has only one reading.

For the gate, the login ends at the last `@` before the first `/`, `?` or `#`. Some drivers end it
elsewhere, and so may the author of a password that is not encoded.
"""

from service_precheck.targets import schemes
from service_precheck.targets.options.security import ENCODE_LOGIN, UNENCODED_LOGIN
from service_precheck.targets.problems import rejected

_SQL = ("postgresql", "mysql")
_AMQP = ("amqp", "amqps")
_S3 = ("s3", "s3s")
_WITH_DRIVERS = ("clickhouse", *_SQL, *_AMQP, *_S3, "mongodb", "redis", "rediss")


def precedes_url(text: str, marks: str = ",;| ") -> bool:
    """Return True if a URL follows one of the `marks`, as in `/health,http://b/health`."""
    before, separator, _ = text.partition("://")
    start = max(map(before.rfind, marks))
    return bool(separator) and start >= 0 and before[start + 1 :].isalnum()


def check_unambiguous(text: str) -> tuple[str, ...]:
    """Raise Rejected if a URL's login may end elsewhere. Return notes if some drivers differ."""
    start, separator, rest = text.partition("://")
    url = rest.partition("#")[0]
    authority = url.partition("/")[0].partition("?")[0]
    login = authority.rpartition("@")[0]
    is_plain = text.count("@") <= ("@" in authority) and "+" not in login
    if is_plain or not separator or "#" in start or precedes_url(url):
        return ()
    prefix, _, start = start.lower().rpartition(":")
    name, _, driver = start.removeprefix("db+").partition("+")
    name = schemes.canonical(name)
    # In Go's DSNs, the password ends at the network.
    if "tcp(" in rest or "unix(" in rest:
        return ()
    if "," in login.partition("@")[2]:
        # In `app:X@a,app:Y@b`, the first host would become a part of the password.
        advice = "write one login, before the first host; in a password, write @ as %40"
        raise rejected("the URL seems to contain a login for each of several hosts", advice, "@")
    # Java's drivers usually get the login in parameters.
    is_dialect = name not in _WITH_DRIVERS and schemes.is_dialect(start)
    if not (is_dialect or name in _WITH_DRIVERS) or prefix.startswith("jdbc"):
        return ()
    if is_dialect or (name in _SQL and (driver or start.startswith("db+"))):
        differs = _login_for_sqlalchemy(url) != login
    else:
        # MongoDB's drivers reject such a login.
        differs = name == "mongodb" and "@" in login
    if differs or _is_cut(name, authority, rest[len(authority) :]):
        raise rejected(UNENCODED_LOGIN, ENCODE_LOGIN, "@")
    if name in _SQL and "@" in login.partition(":")[2]:
        # The URL does not name its driver, and those of Go and Node read it as the gate does.
        drivers = "libpq and SQLAlchemy end" if name == "postgresql" else "SQLAlchemy ends"
        return (f"{drivers} the password at its first @; write %40 in a password",)
    if name == "mongodb" and "+" in login:
        # The URL does not name its driver, and percent-encoding gives a + no special meaning.
        return ("unlike the gate, PyMongo reads a + in the login as a space; write %2B or %20",)
    return ()


def _login_for_sqlalchemy(url: str) -> str:
    """Return the login for SQLAlchemy: any `@` ends a password, but the user may contain one."""
    user, colon, rest = url.partition(":")
    if colon and "/" not in user and "@" in rest:
        return f"{user}:{rest.partition('@')[0]}"
    return user.partition("/")[0].rpartition("@")[0]


def _is_cut(name: str, authority: str, tail: str) -> bool:
    """Return True if an `@` in the `tail` may end a password that starts in the authority."""
    if "@" not in tail or ":" not in authority:
        return False
    login, _, hosts = authority.rpartition("@")
    if name in _S3:
        # The name of an object may contain an @, but not that of a bucket. At AWS, the bucket may
        # be in the host.
        bucket = tail.partition("#")[0].lstrip("/").partition("/")[0]
        return "@" in bucket and ".amazonaws." not in hosts.lower()
    for host in hosts.split(","):
        _, colon, port = host.rpartition("]")[2].partition(":")
        if colon and not port.isdecimal():
            return True
    url, *options = tail.split("#")
    path, _, query = url.partition("?")
    for pair in (*query.split("&"), *options):
        key = pair.partition("=")[0]
        # The name of a real parameter or option is a word.
        if "@" in pair and not key.replace("-", "_").replace(".", "_").isidentifier():
            return True
    before, _, after = query.partition("&")[0].partition("@")
    if "/" in after and "/" not in path + before and not before.startswith("password="):
        # The path comes only after the @, as in `app:12?a=b@db/shop`.
        return True
    # The name of a virtual host may contain an @. After a login, so may that of a MySQL database.
    is_name = name in _AMQP or (name == "mysql" and bool(login))
    return "@" in path and (not is_name or "/" in path.partition("@")[2])
