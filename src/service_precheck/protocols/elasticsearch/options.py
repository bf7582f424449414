"""The options of an `elasticsearch:` target."""

from collections.abc import Iterator

from service_precheck.connections.connection import Connection
from service_precheck.core.errors import InvalidInput
from service_precheck.targets.option import Option
from service_precheck.targets.options import security
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.target import Target
from service_precheck.targets.values import FLAG, NUMBER, SECRET_PATH, TEXT, choice

API_KEY_FILE = Option(
    "api-key-file", SECRET_PATH, "a file that contains the encoded API key to log in with", ""
)
PREFIX = Option("prefix", TEXT, "the path under which a reverse proxy serves the API", "")
STATUS = Option(
    "status",
    choice("yellow", "green"),
    "yellow: all primary shards must be active; green: all replica shards must be active as well",
    "yellow",
)
NODES = Option("nodes", NUMBER, "the minimum number of nodes in the cluster")
INDEX = Option(
    "index",
    TEXT,
    "an index, alias or pattern that must exist; it also limits #status= to the matching shards",
    many=True,
)
WRITABLE = Option(
    "writable",
    FLAG,
    "wait while a block prevents writes to the cluster, or to an index in #index=",
    False,
)
OPTIONS = (
    *security.CREDENTIAL_OPTIONS,
    API_KEY_FILE,
    security.TOKEN_FILE,
    security.ON_AUTH_REFUSED,
    PROXY,
    PREFIX,
    STATUS,
    NODES,
    INDEX,
    WRITABLE,
    security.TLS,
    *security.TLS_OPTIONS,
)


def is_pattern(name: str) -> bool:
    """Return whether a value of #index= is a pattern, and not the name of an index or an alias."""
    return "*" in name or name == "_all"


def follow(target: Target, connection: Connection) -> Target:
    """Return the target with the options that a driver's URL implies."""
    return target.with_default(PREFIX, connection.prefix)


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    yield from security.check_credentials(target)
    if ":" in target.login_user:
        yield security.COLON_IN_USER
    logins = (target.login_user, target[security.TOKEN_FILE], target[API_KEY_FILE])
    given_logins = [login for login in logins if login]
    if len(given_logins) > 1:
        advice = "keep only the user, #api-key-file= or #token-file="
        yield InvalidInput("the target has more than one kind of credentials", advice)
    for name in target[INDEX]:
        if "," in name:
            names = name.replace(",", "#index=")
            yield InvalidInput("#index= takes one name", f"write #index={names}")
