"""Recognise the format of a string, and the service that it is for."""

import re
from enum import Enum, auto
from typing import NamedTuple

from service_precheck.catalogue.services import SERVICES
from service_precheck.core.errors import InvalidInput

from . import dialects


class Format(Enum):
    """The syntax of a string."""

    BARE = auto()  # db:5432
    URL = auto()  # postgresql+psycopg://app@db/shop
    JDBC = auto()  # jdbc:postgresql://db/shop?user=app
    R2DBC = auto()  # r2dbc:pool:postgresql://app@db/shop
    LIBPQ = auto()  # host=db dbname=shop
    PDO = auto()  # mysql:host=db;dbname=shop
    GO = auto()  # app@tcp(db:3306)/shop, to which golang-migrate adds mysql://
    DOTNET = auto()  # Host=db;Database=shop
    DOTNET_REDIS = auto()  # cache:6379,ssl=true
    SQL_SERVER = auto()  # jdbc:sqlserver://db;databaseName=shop
    ORACLE = auto()  # jdbc:oracle:thin:@//db:1521/shop


class Kind(NamedTuple):
    """What the start of a string says.

    scheme: in lower case, without a driver or an alias. It is "" if the string does not show one.
    driver: the word after the `+` in a URL's scheme, or the driver's name in Java, or "".
    prefix: the text that says all this, such as `jdbc:p6spy:postgresql:` or `http://`.
    """

    format: Format
    scheme: str = ""
    driver: str = ""
    prefix: str = ""

    @property
    def service(self) -> str:
        """The module under `services` that knows the parameters, or "" if there is none."""
        if self.format in (Format.URL, Format.JDBC, Format.R2DBC):
            return _SERVICES.get(self.scheme, "")
        return self.scheme


def _aliases() -> dict[str, str]:
    schemes = (pair for service in SERVICES for pair in service.schemes.items())
    return {alias: scheme for scheme, aliases in schemes for alias in aliases} | dialects.ALIASES


# The scheme for each alias.
ALIASES = _aliases()
# The module under `services` for each scheme in the URLs of drivers.
_SERVICES = {
    **dict.fromkeys(("amqp", "amqps"), "amqp"),
    "clickhouse": "clickhouse",
    "memcached": "memcached",
    **dict.fromkeys(("mongodb", "mongodb+srv"), "mongodb"),
    "mysql": "mysql",
    "nats": "nats",
    "postgresql": "postgresql",
    **dict.fromkeys(("redis", "rediss", "sentinel"), "redis"),
    # django-environ adds the major version to the scheme, and an s for TLS.
    **{
        f"elasticsearch{version}{tls}": "elasticsearch"
        for version in ("", "2", "5", "7")
        for tls in ("", "s")
    },
}
_PDO = {"mysql": "mysql", "pgsql": "postgresql"}
# Celery's library kombu has default credentials for these schemes.
_OF_KOMBU = ("librabbitmq", "pyamqp")
# libpq's connection strings start with one of these.
_LIBPQ = ("host", "hostaddr", "port", "dbname", "user", "password", "sslmode", "application_name")
_SQLITE = ("sqlite", "sqlite3", "sqlite+aiosqlite", "sqlite+pysqlite", "spatialite")
# Most targets do not need these patterns, so `re` compiles them at their first use.
_DOTNET = r"dotnet:[A-Za-z]+:|(?=(?i:trusted_)?[A-Za-z][A-Za-z -]*=[^;]*;)"
_DOTNET_REDIS = (
    r"dotnet:redis:|(?=(?![\w.-]++:\d*+[^, ])[\w.:\[\] -]++,(?>(?:[\w.:\[\] -]*+,)*)[\w%$ ]+=)"
)
SEVERAL_URLS = InvalidInput(
    "this text contains several URLs",
    "write one target per argument or line, or any(A, B) if one is enough",
    part="://",
)


def canonical(scheme: str) -> str:
    """Return the scheme's own name for an alias, and any other name unchanged."""
    return ALIASES.get(scheme, scheme)


def kind_of(text: str) -> Kind:
    """Return the kind of a string. Anything that has no other format is `BARE`."""
    if "=" in text and _starts_like_libpq(text) and "://" not in text.partition("=")[0]:
        return Kind(Format.LIBPQ, "postgresql")
    if "=" in text or text.startswith("dotnet:"):
        if found := re.match(_DOTNET_REDIS, text):
            return Kind(Format.DOTNET_REDIS, prefix=found[0])
        if found := re.match(_DOTNET, text):
            return Kind(Format.DOTNET, prefix=found[0])
    start, slashes, rest = text.partition("://")
    if slashes and start in ("jdbc:sqlserver", "sqlserver"):
        return Kind(Format.SQL_SERVER, "mssql", prefix=start + slashes)
    if text.startswith("jdbc:oracle:"):
        return Kind(Format.ORACLE, "oracle")
    if start.startswith(("jdbc:", "r2dbc:", "r2dbcs:")) and (kind := _java_kind(text)):
        return kind
    return _url_kind(start, rest) if slashes else _kind_without_slashes(text)


def _starts_like_libpq(text: str) -> bool:
    return text.partition("=")[0].strip() in _LIBPQ and ";" not in text.split(maxsplit=1)[0]


def _java_kind(text: str) -> Kind | None:
    words = text.split(":", 3)[:-1]
    # Some drivers wrap another one, as in `jdbc:p6spy:postgresql://db/shop`.
    for count, driver in enumerate(words[1:], 2):
        if canonical(driver) in _SERVICES:
            api = Format.JDBC if words[0] == "jdbc" else Format.R2DBC
            return Kind(api, canonical(driver), driver, ":".join(words[:count]) + ":")
    return None


def _url_kind(start: str, rest: str) -> Kind:
    prefix = f"{start}://"
    name = _without_wrapper(start.lower())
    if name in _OF_KOMBU:
        return Kind(Format.URL, "amqp", "kombu", prefix)
    scheme, _, driver = (name, "", "") if name in _SERVICES else name.partition("+")
    if scheme == "mysql" and _has_go_network(rest):
        return Kind(Format.GO, "mysql", driver, prefix)
    if canonical(scheme) in _SERVICES:
        return Kind(Format.URL, canonical(scheme), driver, prefix)
    return Kind(Format.URL, canonical(start.lower()), prefix=prefix)


def _kind_without_slashes(text: str) -> Kind:
    name, _, rest = text.partition(":")
    if name in _PDO and re.match(r"[; ]*[\w ]+=", rest):
        return Kind(Format.PDO, _PDO[name], prefix=f"{name}:")
    if _has_go_network(text) and " " not in text.partition("(")[0]:
        return Kind(Format.GO, "mysql")
    return Kind(Format.BARE)


def _has_go_network(text: str) -> bool:
    return text.startswith(("tcp(", "unix(")) or "@tcp(" in text or "@unix(" in text


def _without_wrapper(scheme: str) -> str:
    """Return a database's scheme without the prefix of Celery, kombu or django-prometheus."""
    for prefix in ("db+", "sqla+", "sqlalchemy+", "prometheus_"):
        scheme = scheme.removeprefix(prefix)
    return scheme


def is_sqlite(text: str) -> bool:
    """Return True for a URL like `sqlite:///shop.db`, `sqlite3:shop.db` or `jdbc:sqlite:shop`."""
    scheme, _, rest = text.lower().removeprefix("jdbc:").partition(":")
    is_host = not rest or rest[0].isdecimal()
    return _without_wrapper(scheme) in _SQLITE and not is_host and not precedes_url(rest)


def precedes_url(text: str, marks: str = ",;| ") -> bool:
    """Return True if a URL follows one of the `marks`, as in `/health,http://b/health`."""
    before, separator, _ = text.partition("://")
    start = max(map(before.rfind, marks))
    return bool(separator) and start >= 0 and before[start + 1 :].isalnum()


def is_dialect(scheme: str) -> bool:
    """Return True for a well-known or installed dialect of SQLAlchemy without a probe of ours."""
    name = canonical(scheme)
    has_probe = any(service.probe and name in service.schemes for service in SERVICES)
    if has_probe or canonical(scheme.partition("+")[0]) in _SERVICES:
        return False
    return name in dialects.KNOWN or dialects.is_installed(scheme)
