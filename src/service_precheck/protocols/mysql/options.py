"""The options of a `mysql:` target, and the checks that concern several of them at once."""

from collections.abc import Iterator

from service_precheck.connections.connection import Connection
from service_precheck.connections.demands import Tls
from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.core.text import percent_decoded
from service_precheck.migrations.options import (
    MIGRATION_OPTIONS,
    MIGRATION_TABLE,
    waits_for_migrations,
    with_migration_table,
)
from service_precheck.targets.option import Option
from service_precheck.targets.options import security
from service_precheck.targets.options.readiness import DATABASE, MAX_LAG, ROLE
from service_precheck.targets.options.schema import (
    COLUMN,
    MIGRATION,
    MIGRATION_DIR,
    PRIVILEGE,
    TABLE,
    split_column,
)
from service_precheck.targets.options.security import AWS_IAM, AWS_REGION
from service_precheck.targets.target import Target
from service_precheck.targets.values import FLAG, ValueKind

_READING = ("select", "show", "with", "table", "values", "(")


def _read_query(text: str) -> str:
    if not text.lower().lstrip().startswith(_READING):
        allowed = "SELECT, SHOW, WITH, TABLE or VALUES"
        raise invalid(f"{text!r} is not a read-only query", f"start it with {allowed}")
    # Servers can write files even in a read-only transaction.
    into = text.lower().partition("into")[2]
    if "outfile" in into or "dumpfile" in into:
        raise invalid(f"{text!r} writes a file on the server", "remove the INTO clause")
    return text


QUERY = Option(
    "query",
    ValueKind("SQL", _read_query),
    "a query that must return a row; a single NULL, false or 0 does not count",
    "",
)
GALERA = Option(
    "galera", FLAG, "the server must be a synced node of a working Galera cluster", False
)
NO_KEY_RETRIEVAL = Option(
    "no-key-retrieval",
    FLAG,
    "without TLS, do not encrypt the password with a key that the server sends",
    False,
)
PASSWORD_PROOF = Option(
    "password-proof",
    FLAG,
    "the application lets MariaDB 11.4 or later prove its certificate with the password; "
    "skip the login if the certificate is not trusted",
    False,
)
OPTIONS = (
    *security.CREDENTIAL_OPTIONS,
    AWS_IAM,
    AWS_REGION,
    security.ON_AUTH_REFUSED,
    DATABASE,
    ROLE.replace(
        meaning="primary: the server takes writes; replica: it replicates from another server"
    ),
    MAX_LAG.replace(meaning="how far a replica may be behind its source; implies #role=replica"),
    TABLE.replace(
        meaning="a table that must exist and that the user may read: NAME or DATABASE.NAME"
    ),
    COLUMN,
    PRIVILEGE,
    *MIGRATION_OPTIONS,
    QUERY,
    GALERA,
    security.UNIX_SOCKET,
    security.STARTTLS,
    security.MIN_TLS,
    security.SSLCERT,
    security.SSLKEY,
    NO_KEY_RETRIEVAL,
    PASSWORD_PROOF,
    *security.TLS_OPTIONS,
)
# These options need a read-only session.
READ_SCHEMA = (TABLE, COLUMN, PRIVILEGE, MIGRATION, MIGRATION_DIR, QUERY)
NEED_LOGIN = (AWS_IAM, ROLE, MAX_LAG, *READ_SCHEMA, GALERA)


class Spec:
    """The values that a `mysql:` target implies. Texts are empty where it sets none."""

    def __init__(self, target: Target) -> None:
        self.database = percent_decoded(target.path.removeprefix("/"))
        self.max_lag = target[MAX_LAG]
        self.role = target[ROLE] or ("" if self.max_lag is None else "replica")
        self.tls = security.starttls_mode(target)
        if (
            self.tls == "prefer"
            and target[security.UNIX_SOCKET]
            and not target.has(security.STARTTLS)
        ):
            self.tls = "off"


def follow(target: Target, connection: Connection) -> Target:
    """Return the target with the options that a driver's URL implies."""
    demands = connection.demands
    target = target.with_default(
        NO_KEY_RETRIEVAL, demands.tls < Tls.ENCRYPTED and not demands.key_retrieval
    )
    if demands.tls >= Tls.VERIFIED_CA and not target.has(security.CA):
        target = target.with_default(PASSWORD_PROOF, demands.password_proof)
    if connection.creates_database and not waits_for_migrations(target):
        # The application creates the database, so the gate must not wait for it.
        target = target.replace(path="/")
    return with_migration_table(target, connection.migration_table)


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    spec = Spec(target)
    yield from security.check_credentials(target, user_alone=True)
    yield from security.check_needs_credentials(target, NEED_LOGIN)
    if target[security.ALPN]:
        yield InvalidInput("MySQL does not support ALPN", "remove #alpn=")
    if "\0" in spec.database:
        yield InvalidInput("the database contains a NUL character", "remove %00")
    if "/" in spec.database:
        yield InvalidInput("the database contains a slash", "write mysql://HOST/DATABASE")
    if spec.role == "primary" and spec.max_lag is not None:
        yield InvalidInput("#max-lag= does not work with #role=primary", "use #role=replica")
    if not spec.database:
        yield from _check_without_database(target)


def _check_without_database(target: Target) -> Iterator[InvalidInput]:
    for table in target[TABLE]:
        if "." not in table:
            yield InvalidInput(f"#table={table} needs a database", f"write #table=DATABASE.{table}")
    for column in target[COLUMN]:
        if "." not in split_column(column)[0]:
            yield InvalidInput(
                f"#column={column} needs a database", f"write #column=DATABASE.{column}"
            )
    if "create" in target[PRIVILEGE]:
        yield InvalidInput("#privilege=create needs a database", "write mysql://HOST/DATABASE")
    if waits_for_migrations(target) and "." not in target[MIGRATION_TABLE]:
        yield InvalidInput("a migration needs a database", "write mysql://HOST/DATABASE")
