"""Targets and checks for the entries of DATABASES.

Our probes explain a failure much better than an exception's type does. But a driver may take a part
of its settings from elsewhere, or treat certificates differently. Then Django itself connects.
"""

import os
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from django.db import Error, connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.migrations.loader import MigrationLoader

from service_precheck.connections.connection import Connection, Parts
from service_precheck.connections.demands import may_demand
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.reader import interpret
from service_precheck.connections.services import libpq
from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked

MAX_NAMED_MIGRATIONS = 5
# The drivers' parameters that decide whether a connection works. We understand these.
BASIC = ("host", "port", "user", "password", "dbname")
POSTGRESQL = (*BASIC, "hostaddr", "options", "target_session_attrs")
MYSQL = (*BASIC, "unix_socket", "ssl_mode", "ssl_disabled")
# Only the drivers understand these.
POSTGRESQL_OPAQUE = (
    "passfile",
    "sslpassword",
    "sslnegotiation",
    "krbsrvname",
    "assume_role",
)
MYSQL_OPAQUE = ("read_default_file", "read_default_group", "auth_plugin", "passwd", "db")


def database_connection(alias: str) -> Connection | None:
    """Return a database's settings, or None if only its driver knows how to connect."""
    connection = connections.create_connection(alias)
    if not connection.get_connection_params.__module__.startswith("django."):
        # Such an engine may fetch a new password for each connection.
        return None
    config = connection.settings_dict
    if not str(config["PASSWORD"]).isprintable():
        return None
    keys = zip(BASIC, ("HOST", "PORT", "USER", "PASSWORD", "NAME"), strict=True)
    basic = {parameter: config[key] for parameter, key in keys if config[key]}
    options = {key: value for key, value in config["OPTIONS"].items() if value}
    if connection.vendor == "postgresql":
        return _postgresql(options | basic)
    return _mysql(basic | options) if connection.vendor == "mysql" else None


def _postgresql(parameters: Mapping[str, Any]) -> Connection | None:
    # See "Environment Variables" in libpq's documentation.
    given = {
        key: str(value)
        for key in (*POSTGRESQL, *libpq.VARIABLES, *POSTGRESQL_OPAQUE)
        if (value := parameters.get(key) or os.environ.get(f"PG{key.replace('_', '').upper()}"))
    }
    if not given.keys() >= {"host", "user", "dbname"} or given.keys() & POSTGRESQL_OPAQUE:
        return None
    if libpq.unsupported({}, given):
        return None
    if "password" not in given and os.path.exists(os.path.expanduser("~/.pgpass")):
        return None
    if "," in given["host"] and "/" in given["host"]:
        return None
    # With only one of the two, libpq's rules for certificates differ from ours.
    if given.get("sslmode", "").startswith("verify") != ("sslrootcert" in given):
        return None
    return _interpreted("postgresql", given)


def _mysql(parameters: Mapping[str, Any]) -> Connection | None:
    given = {key: str(parameters[key]) for key in MYSQL if key in parameters}
    if "database" in parameters:
        given["dbname"] = str(parameters["database"])
    if given.get("host", "").startswith("/"):
        given.setdefault("unix_socket", given.pop("host"))
    # For mysqlclient, `localhost` means the socket that it was compiled with.
    has_address = "unix_socket" in given or given.get("host", "localhost") != "localhost"
    # Each driver has its own rules for certificates.
    is_opaque = any(
        key.startswith(("ssl", *MYSQL_OPAQUE)) or may_demand(key, parameters[key])
        for key in parameters.keys() - MYSQL
    )
    if is_opaque or not has_address or "user" not in given:
        return None
    return _interpreted("mysql", given)


def _interpreted(scheme: str, parameters: Mapping[str, str]) -> Connection:
    """Django passes the same parameters to its drivers that their URLs have."""
    return interpret(Parts(Kind(Format.URL, scheme), parameters=(*parameters.items(),)), os.environ)


def _sqlite_file(connection: BaseDatabaseWrapper) -> Path | None:
    if connection.vendor != "sqlite" or connection.is_in_memory_db():
        return None
    name = str(connection.settings_dict["NAME"])
    return Path(unquote(urlsplit(name).path) if name.startswith("file:") else name).absolute()


def check_connection(alias: str) -> bool:
    """Return True if a new connection works. Raises NotReady."""
    with _own_connection(alias) as connection:
        file = _sqlite_file(connection)
        if file and not file.exists() and os.access(file.parent, os.W_OK):
            # The application's first connection will create the file. Ours must not.
            return True
        with connection.cursor() as cursor:
            if file:
                cursor.execute("PRAGMA schema_version")
        return bool(connection.is_usable())


def check_migrations(alias: str) -> None:
    """Raise NotReady unless all migrations are applied. This only reads."""
    with _own_connection(alias) as connection:
        file = _sqlite_file(connection)
        loader = MigrationLoader(None if file and not file.exists() else connection)
    missing = sorted(map(".".join, loader.graph.nodes.keys() - loader.applied_migrations.keys()))
    if missing:
        names = ", ".join(missing[:MAX_NAMED_MIGRATIONS])
        if others := missing[MAX_NAMED_MIGRATIONS:]:
            names += f" and {len(others)} more"
        raise blocked(Cause.NOT_READY, f"not applied: {names}", "run manage.py migrate")


@contextmanager
def _own_connection(alias: str) -> Iterator[BaseDatabaseWrapper]:
    """Yield the connection of a check's thread, which bypasses the application's pool."""
    connection = connections[alias]
    config = connection.settings_dict
    options = {key: value for key, value in config["OPTIONS"].items() if key != "pool"}
    connection.settings_dict = config | {"OPTIONS": options}
    # Our own queries are not calls of the application.
    connection.precheck_owned = True
    try:
        with closing(connection):
            yield connection
    except Error as error:
        seen = f"Django's connection failed with {type(error.__cause__ or error).__name__}"
        hint = f"to see the driver's message, run manage.py showmigrations --database {alias}"
        raise blocked(Cause.NOT_READY, seen, hint) from None
