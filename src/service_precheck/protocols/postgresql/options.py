"""The options of a `postgresql:` target, and the checks that concern several of them at once."""

from collections.abc import Iterator

from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.core.text import percent_decoded
from service_precheck.probe_steps.aws import AWS_IAM, AWS_REGION
from service_precheck.probe_steps.migrations.needs import MIGRATION_OPTIONS
from service_precheck.targets.drivers import libpq
from service_precheck.targets.options import security
from service_precheck.targets.options.schema import COLUMN, PRIVILEGE
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import (
    DURATION,
    FLAG,
    LINE,
    PATH,
    TABLE,
    TEXT,
    ValueKind,
    choice,
)

_READING = ("select", "with", "values", "table", "show", "(")


def _read_query(text: str) -> str:
    # Even in a read-only transaction, COPY can run programs, and CALL and DO can run anything.
    if not text.lower().lstrip().startswith(_READING):
        allowed = "SELECT, WITH, VALUES, TABLE or SHOW"
        raise invalid(f"{text!r} is not a read-only query", f"start it with {allowed}")
    return text


OPTIONS = (
    Option(
        "role",
        choice("primary", "replica"),
        "primary: the server takes writes; replica: it is a standby that serves reads",
    ),
    Option(
        "max-lag", DURATION, "how far a standby may be behind its primary; a primary always passes"
    ),
    Option(
        "table",
        TABLE,
        "a table or view that must exist and that the user may read: NAME or SCHEMA.NAME",
        many=True,
    ),
    COLUMN,
    PRIVILEGE,
    Option(
        "extension", LINE, "an extension that must have been created in the database", many=True
    ),
    *MIGRATION_OPTIONS,
    Option(
        "query",
        ValueKind("SQL", _read_query),
        "a query that must return a row; a single NULL, false or 0 does not count",
    ),
    Option("search-path", LINE, "the schemas in which the application looks for its tables"),
    Option("options", TEXT, "settings for the session, as in libpq: -c role=reader"),
    *security.CREDENTIAL_OPTIONS,
    Option(
        "require-auth",
        choice(*libpq.LOGIN_METHODS),
        "a login method that the server may choose; without this option, it may choose any",
        many=True,
    ),
    Option(
        "channel-binding",
        FLAG,
        "log in only with SCRAM-SHA-256-PLUS, which proves that nobody intercepts TLS",
        False,
    ),
    AWS_IAM,
    AWS_REGION,
    security.ON_AUTH_REFUSED,
    Option(
        "unix-socket",
        PATH,
        "a Unix socket to connect to instead of the host, or the directory that contains it",
    ),
    security.STARTTLS,
    security.MIN_TLS,
    *security.TLS_OPTIONS,
)
NEED_LOGIN = (
    *("aws-iam", "role", "max-lag", "table", "column", "privilege", "extension"),
    *("migration", "migration-dir", "query"),
)


class Spec:
    """The requirements of a `postgresql:` target. Texts are empty where it sets none."""

    def __init__(self, target: Target) -> None:
        self.user = target.login_user
        # As in libpq, the default is the database with the user's name.
        self.database = percent_decoded(target.path.removeprefix("/")) or self.user
        self.role = target.text("role")
        self.max_lag = target.number("max-lag")
        self.search_path = target.text("search-path")
        self.query = target.text("query")
        # Further parameters for the start of the session.
        self.session = {"options": target.text("options")} if target.text("options") else {}
        self.socket = target.text("unix-socket")
        if self.socket and ".s.PGSQL." not in self.socket:
            self.socket = f"{self.socket.rstrip('/')}/.s.PGSQL.{target.port}"
        # PostgreSQL does not offer TLS on Unix sockets.
        self.tls = (
            "off"
            if self.socket
            else "require"
            if security.wants_tls(target)
            else target.text("tls")
        )
        self.allows_plaintext = self.tls != "require" and not target.flag("channel-binding")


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
    if target.flag("channel-binding") and spec.tls == "off":
        yield InvalidInput(
            "channel binding needs TLS", "use TLS over TCP, or do not require channel binding"
        )
    has_nul = "\0" in spec.query + target.text("options")
    if has_nul or not all(map(str.isprintable, (spec.database, *target.texts("table")))):
        yield InvalidInput("the database or an option contains a control character", "remove it")
