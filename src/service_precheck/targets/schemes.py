"""The scheme table: which module implements which scheme.

A module is loaded when a target needs it. Installed packages can add schemes with an entry point in
the group `service_precheck.schemes`. They are searched only for a scheme that is not built in.
"""

from __future__ import annotations

from dataclasses import replace
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING

from . import dialects
from .target import Scheme

if TYPE_CHECKING:
    from importlib.metadata import EntryPoint


# Each scheme and its module under `protocols`. A module may have several schemes.
BUILT_IN = {
    "dns": "dns",
    "tcp": "tcp",
    "tls": "tls",
    "http": "http.probe",
    "https": "http.probe",
    "unix": "unix",
    "file": "file",
    "exec": "exec",
    "mysql": "mysql.probe",
    "postgresql": "postgresql.probe",
    "redis": "redis.probe",
    "rediss": "redis.probe",
    "mongodb": "mongodb.probe",
    "zookeeper": "zookeeper.probe",
    "etcd": "etcd.probe",
    "kafka": "kafka.probe",
    "cassandra": "cassandra.probe",
    "amqp": "amqp.probe",
    "amqps": "amqp.probe",
    "nats": "nats.probe",
    "mqtt": "mqtt",
    "mqtts": "mqtt",
    "elasticsearch": "elasticsearch.probe",
    "influxdb": "http.influxdb",
    "clickhouse": "http.clickhouse",
    "s3": "s3.probe",
    "s3s": "s3.probe",
    "grpc": "grpc.probe",
    "grpcs": "grpc.probe",
    "temporal": "grpc.temporal",
    "kube": "kube.probe",
}

# Other common names of schemes. The output shows the scheme's own name.
ALIASES = {
    "postgres": "postgresql",
    # Django, Rails and Phoenix have names of their own.
    "ecto": "postgresql",
    "postgis": "postgresql",
    "mysql2": "mysql",
    "mysqli": "mysql",
    "mariadb": "mysql",
    "valkey": "redis",
    "valkeys": "rediss",
    "ch": "clickhouse",
    "clickhousedb": "clickhouse",
    "opensearch": "elasticsearch",
    # Celery calls AMQP by the names of its drivers.
    "pyamqp": "amqp",
    "librabbitmq": "amqp",
}
# Celery's library kombu has a default login for these schemes.
OF_KOMBU = ("librabbitmq", "pyamqp")
# The modules under `protocols` that read the URLs of drivers.
DRIVERS = {
    **dict.fromkeys(("amqp", "amqps", *OF_KOMBU), "amqp.urls"),
    "clickhouse": "http.clickhouse",
    "mongodb+srv": "mongodb.urls",
    "mysql": "mysql.urls",
    "nats": "nats.urls",
    "postgresql": "postgresql.urls",
    "redis": "redis.urls",
    "rediss": "redis.urls",
}
ENTRY_POINTS = "service_precheck.schemes"


class Unusable(Exception):
    """Raised with the reason if the installed package that adds a scheme does not load."""


def canonical(name: str) -> str:
    """Return the scheme's own name for an alias, and any other name unchanged."""
    return ALIASES.get(name, name)


def protocol(module: str) -> ModuleType:
    """Load a module under `protocols`, such as `redis.urls`, because a target needs it."""
    return import_module(f"service_precheck.protocols.{module}")


def load(name: str) -> Scheme | None:
    """Return the scheme with this name, or None if there is none. Raises Unusable."""
    scheme = built_in(name) or _from_entry_points(name)
    if scheme is None and is_dialect(name):
        scheme = replace(protocol("sql.probe").SCHEME, name=name)
    return scheme


def is_dialect(name: str) -> bool:
    """Return True for a well-known or installed dialect of SQLAlchemy without a probe of ours."""
    if canonical(name) in BUILT_IN or canonical(name.partition("+")[0]) in DRIVERS:
        return False
    return name in dialects.KNOWN or any(
        entry.name.replace(".", "+") == name for entry in _entry_points("sqlalchemy.dialects")
    )


def built_in(name: str) -> Scheme | None:
    """Return the built-in scheme with this name or alias, or None if there is none."""
    name = canonical(name)
    if name not in BUILT_IN:
        return None
    schemes: tuple[Scheme, ...] = protocol(BUILT_IN[name]).SCHEMES
    return next(scheme for scheme in schemes if scheme.name == name)


def names() -> tuple[str, ...]:
    """Return the names of all schemes, those of installed packages included."""
    return (*BUILT_IN, "mssql", "oracle", *sorted(entry.name for entry in _entry_points()))


def package_of(name: str) -> str:
    """Return the name of the installed package that adds the scheme with this name."""
    entry = next(entry for entry in _entry_points() if entry.name == name)
    return entry.dist.name if entry.dist is not None else entry.module


def _entry_points(group: str = ENTRY_POINTS) -> tuple[EntryPoint, ...]:
    from importlib.metadata import entry_points  # noqa: PLC0415 only for other packages

    return tuple(entry_points(group=group))


def _from_entry_points(name: str) -> Scheme | None:
    if not (entry := next((entry for entry in _entry_points() if entry.name == name), None)):
        return None
    try:
        found = entry.load()
    except Exception as error:
        raise Unusable(f"{type(error).__name__}: {error}") from error
    if not isinstance(found, Scheme):
        raise Unusable(f"{entry.value} is not a Scheme")
    return found
