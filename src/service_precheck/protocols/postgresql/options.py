"""The options of a `postgresql:` target, and the checks that concern several of them at once."""

from collections.abc import Iterator

from service_precheck.connections.connection import Connection
from service_precheck.connections.services import libpq
from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.core.text import percent_decoded
from service_precheck.migrations.options import MIGRATION_OPTIONS, with_migration_table
from service_precheck.targets.option import Option
from service_precheck.targets.options import security
from service_precheck.targets.options.readiness import DATABASE, MAX_LAG, ROLE
from service_precheck.targets.options.schema import (
    COLUMN,
    MIGRATION,
    MIGRATION_DIR,
    PRIVILEGE,
    TABLE,
)
from service_precheck.targets.options.security import AWS_IAM, AWS_REGION
from service_precheck.targets.target import Target
from service_precheck.targets.values import FLAG, LINE, TEXT, ValueKind, choice

_READING = ("select", "with", "values", "table", "show", "(")


def _read_query(text: str) -> str:
    # Even in a read-only transaction, COPY can run programs, and CALL and DO can run anything.
    if not text.lower().lstrip().startswith(_READING):
        allowed = "SELECT, WITH, VALUES, TABLE or SHOW"
        raise invalid(f"{text!r} is not a read-only query", f"start it with {allowed}")
    return text


EXTENSION = Option(
    "extension", LINE, "an extension that must have been created in the database", many=True
)
QUERY = Option(
    "query",
    ValueKind("SQL", _read_query),
    "a query that must return a row; a single NULL, false or 0 does not count",
    "",
)
SEARCH_PATH = Option(
    "search-path", LINE, "the schemas in which the application looks for its tables", ""
)
SESSION_OPTIONS = Option(
    "options", TEXT, "settings for the session, as in libpq: -c role=reader", ""
)
REQUIRE_AUTH = Option(
    "require-auth",
    choice(*libpq.LOGIN_METHODS),
    "a login method that the server may choose; without this option, it may choose any",
    many=True,
)
CHANNEL_BINDING = Option(
    "channel-binding",
    FLAG,
    "log in only with SCRAM-SHA-256-PLUS, which proves that nobody intercepts TLS",
    False,
)
TLS_FIRST = Option(
    "tls-first", FLAG, "start TLS without asking the server, as sslnegotiation=direct does", False
)
OPTIONS = (
    ROLE.replace(
        kind=choice("primary", "replica", "read-only", "not-standby"),
        meaning=f"{ROLE.meaning}; read-only: it rejects writes, even as a primary; "
        "not-standby: it is a primary, even if it rejects writes",
    ),
    MAX_LAG,
    DATABASE,
    TABLE,
    COLUMN,
    PRIVILEGE,
    EXTENSION,
    *MIGRATION_OPTIONS,
    QUERY,
    SEARCH_PATH,
    SESSION_OPTIONS,
    *security.CREDENTIAL_OPTIONS,
    REQUIRE_AUTH,
    CHANNEL_BINDING,
    AWS_IAM,
    AWS_REGION,
    security.ON_AUTH_REFUSED,
    security.UNIX_SOCKET.replace(
        meaning="a Unix socket to connect to instead of the host, or the directory that contains it"
    ),
    security.STARTTLS,
    TLS_FIRST,
    security.MIN_TLS,
    security.SSLCERT,
    security.SSLKEY,
    *security.TLS_OPTIONS,
)
_SCHEMA = (TABLE, COLUMN, PRIVILEGE, EXTENSION, MIGRATION, MIGRATION_DIR, QUERY)
NEED_LOGIN = (AWS_IAM, ROLE, MAX_LAG, *_SCHEMA)


class Spec:
    """The requirements of a `postgresql:` target. Texts are empty where it sets none."""

    def __init__(self, target: Target) -> None:
        self.user = target.login_user
        # As in libpq, the default is the database with the user's name.
        self.database = percent_decoded(target.path.removeprefix("/")) or self.user
        self.role = target[ROLE]
        self.max_lag = target[MAX_LAG]
        self.search_path = target[SEARCH_PATH]
        self.query = target[QUERY]
        # Further parameters for the start of the session.
        self.session = {"options": target[SESSION_OPTIONS]} if target[SESSION_OPTIONS] else {}
        self.socket = target[security.UNIX_SOCKET]
        if self.socket and ".s.PGSQL." not in self.socket:
            self.socket = f"{self.socket.rstrip('/')}/.s.PGSQL.{target.port}"
        # PostgreSQL does not offer TLS on Unix sockets.
        self.tls = "off" if self.socket else security.starttls_mode(target)
        self.allows_plaintext = self.tls != "require" and not target[CHANNEL_BINDING]


def follow(target: Target, connection: Connection) -> Target:
    """Return the target with the options that a driver's URL implies."""
    target = (
        target.with_default(CHANNEL_BINDING, connection.demands.channel_binding)
        .with_default(REQUIRE_AUTH, connection.demands.login_methods)
        .with_default(SESSION_OPTIONS, connection.session_options)
        .with_default(SEARCH_PATH, connection.search_path)
        .with_default(ROLE, connection.role)
    )
    if connection.demands.tls_first and security.allows_requiring_tls(target):
        target = security.requiring_tls(target)
        # A router chooses the server by its name, even if nobody checks the certificate.
        target = target.with_default(security.SERVER_NAME, connection.demands.server_name)
        target = target.with_default(TLS_FIRST, True)
    return with_migration_table(target, connection.migration_table)


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    spec = Spec(target)
    yield from security.check_credentials(target, user_alone=True)
    yield from security.check_needs_credentials(target, NEED_LOGIN)
    if spec.role == "primary" and spec.max_lag is not None:
        yield InvalidInput("#max-lag= does not work with #role=primary", "use #role=replica")
    if spec.socket and security.wants_tls(target):
        yield InvalidInput(
            "PostgreSQL does not offer TLS on Unix sockets", "remove the TLS options"
        )
    if target[CHANNEL_BINDING] and spec.tls == "off":
        yield InvalidInput(
            "channel binding needs TLS", "use TLS over TCP, or do not require channel binding"
        )
    if target[TLS_FIRST] and spec.tls != "require":
        yield InvalidInput("#tls-first needs TLS", "add #tls=require or #insecure")
    has_nul = "\0" in spec.query + target[SESSION_OPTIONS]
    if has_nul or not all(map(str.isprintable, (spec.database, *target[TABLE]))):
        yield InvalidInput("the database or an option contains a control character", "remove it")
