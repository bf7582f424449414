"""Decide whether the userinfo (`USER:PASSWORD`) in a driver's URL has only one reading.

For the gate, the userinfo ends at the last `@` before the first `/`, `?` or `#`. Some drivers end
it elsewhere, and so may the author of a password that is not encoded.
"""

from service_precheck.core.errors import UsageError, invalid
from service_precheck.targets import schemes
from service_precheck.targets.options.security import UNENCODED_CREDENTIALS

_SQL = ("postgresql", "mysql")
_S3 = ("s3", "s3s")
_WITH_DRIVERS = (*schemes.DRIVERS, *_S3)


def without_wrapper(scheme: str) -> str:
    """Return a database's scheme without the prefix of Celery, kombu or django-prometheus."""
    for prefix in ("db+", "sqla+", "sqlalchemy+", "prometheus_"):
        scheme = scheme.removeprefix(prefix)
    return scheme


def precedes_url(text: str, marks: str = ",;| ") -> bool:
    """Return True if a URL follows one of the `marks`, as in `/health,http://b/health`."""
    before, separator, _ = text.partition("://")
    start = max(map(before.rfind, marks))
    return bool(separator) and start >= 0 and before[start + 1 :].isalnum()


def check_unambiguous(text: str) -> tuple[str, ...]:
    """Raise UsageError if a URL's userinfo may end elsewhere. Return notes if drivers differ."""
    start, separator, rest = text.partition("://")
    url = rest.partition("#")[0]
    if not separator or "#" in start or precedes_url(url):
        return ()
    authority = url.partition("/")[0].partition("?")[0]
    userinfo = authority.rpartition("@")[0]
    if not _has_further_at(text, authority) and "+" not in userinfo:
        return ()
    # In Go's DSNs, the password ends at the network.
    if "tcp(" in rest or "unix(" in rest:
        return ()
    if "," in userinfo.partition("@")[2]:
        # In `app:X@a,app:Y@b`, the first host would become a part of the password.
        advice = "write the credentials once, before the first host; in a password, write @ as %40"
        raise invalid(
            "the URL seems to contain credentials for each of several hosts", advice, part="@"
        )

    prefix, _, scheme = start.lower().rpartition(":")
    # Java's drivers usually get the credentials in parameters.
    if prefix.startswith("jdbc"):
        return ()
    name = schemes.canonical(without_wrapper(scheme).partition("+")[0])
    if _is_for_sqlalchemy(name, scheme):
        differs = _userinfo_for_sqlalchemy(url) != userinfo
    elif name in _WITH_DRIVERS:
        # MongoDB's drivers reject such credentials.
        differs = name == "mongodb" and "@" in userinfo
    else:
        return ()
    if differs or _is_cut(name, authority, rest.removeprefix(authority)):
        raise UsageError(UNENCODED_CREDENTIALS)
    return _notes(name, userinfo)


def _has_further_at(text: str, authority: str) -> bool:
    """Return True if a text has an `@` besides the one that ends its userinfo."""
    if "@" in authority:
        return text.count("@") > 1
    return "@" in text


def _is_for_sqlalchemy(name: str, scheme: str) -> bool:
    """Return True for a scheme such as `oracle`, `mysql+pymysql` or Celery's `db+mysql`."""
    if name in _SQL:
        return bool(scheme.partition("+")[2])
    return name not in _WITH_DRIVERS and schemes.is_dialect(scheme)


def _notes(name: str, userinfo: str) -> tuple[str, ...]:
    """Return how some drivers read the userinfo, if the URL does not name its driver."""
    if name in _SQL and "@" in userinfo.partition(":")[2]:
        # Those of Go and Node read it as the gate does.
        drivers = "libpq and SQLAlchemy end" if name == "postgresql" else "SQLAlchemy ends"
        return (f"{drivers} the password at its first @; write %40 in a password",)
    if name == "mongodb" and "+" in userinfo:
        # Percent-encoding gives a + no special meaning.
        return (
            "unlike the gate, PyMongo reads a + in the credentials as a space; write %2B or %20",
        )
    return ()


def _userinfo_for_sqlalchemy(url: str) -> str:
    """Return SQLAlchemy's userinfo: any `@` ends a password, but the user may contain one."""
    user, colon, rest = url.partition(":")
    if colon and "/" not in user and "@" in rest:
        return f"{user}:{rest.partition('@')[0]}"
    return user.partition("/")[0].rpartition("@")[0]


def _is_cut(name: str, authority: str, tail: str) -> bool:
    """Return True if an `@` in the `tail` may end a password that starts in the authority."""
    if "@" not in tail or ":" not in authority:
        return False
    hosts = authority.rpartition("@")[2]
    if name in _S3:
        # The name of an object may contain an @, but not that of a bucket. At AWS, the bucket may
        # be in the host.
        bucket = tail.partition("#")[0].lstrip("/").partition("/")[0]
        return "@" in bucket and ".amazonaws." not in hosts.lower()
    if any(map(_has_invalid_port, hosts.split(","))):
        return True
    url, *options = tail.split("#")
    path, _, query = url.partition("?")
    if any(map(_is_rest_of_password, (*query.split("&"), *options))):
        return True
    if "/" not in path and _has_path_after_at(query):
        return True
    return "@" in path


def _has_invalid_port(host: str) -> bool:
    _, colon, port = host.rpartition("]")[2].partition(":")
    return bool(colon) and not port.isdecimal()


def _is_rest_of_password(pair: str) -> bool:
    """The name of a real parameter or option is a word."""
    if "@" not in pair:
        return False
    key = pair.partition("=")[0]
    return not key.replace("-", "_").replace(".", "_").isidentifier()


def _has_path_after_at(query: str) -> bool:
    """Return True for the query in `app:12?a=b@db/shop`."""
    before, _, after = query.partition("&")[0].partition("@")
    if before.startswith("password="):
        return False
    return "/" in after and "/" not in before
