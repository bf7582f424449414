"""The options and requirements of a `redis:` or `rediss:` target."""

import re
from collections.abc import Iterator

from service_precheck.connections.connection import Connection
from service_precheck.core.errors import InvalidInput
from service_precheck.core.secrets import Password, keep_secret
from service_precheck.core.text import percent_decoded
from service_precheck.targets.option import AnyOption, Option
from service_precheck.targets.options import security
from service_precheck.targets.options.readiness import DATABASE, IS_SENTINEL, LINK, ROLE, SENTINEL
from service_precheck.targets.target import Target
from service_precheck.targets.values import FLAG, SECRET_PATH, TEXT, VARIABLE, ValueKind

CLUSTER = Option(
    "cluster", FLAG, "the server is in a cluster that works and serves every slot", False
)
KEY = Option("key", TEXT, "a key that must exist", "")
SENTINEL_USER = Option(
    "sentinel-user", security.USER_NAME, "the user to log in to the sentinel as", ""
)
SENTINEL_PASSWORD_FILE = Option(
    "sentinel-password-file", SECRET_PATH, "a file with the sentinel's password", ""
)
SENTINEL_PASSWORD_ENV = Option(
    "sentinel-password-env", VARIABLE, "a variable with the sentinel's password", ""
)
SENTINEL_PASSWORD = Option(
    "sentinel-password", ValueKind("TEXT", keep_secret), "the sentinel's password", "", secret=True
)
OPTIONS = (
    *security.CREDENTIAL_OPTIONS,
    security.ON_AUTH_REFUSED,
    DATABASE,
    ROLE.replace(meaning="primary: the server takes writes; replica: it follows a primary"),
    LINK,
    CLUSTER,
    KEY,
    SENTINEL,
    IS_SENTINEL,
    SENTINEL_USER,
    SENTINEL_PASSWORD_FILE,
    SENTINEL_PASSWORD_ENV,
    SENTINEL_PASSWORD,
    security.UNIX_SOCKET,
)


def database(target: Target) -> int | None:
    """Return the number of the target's database, or None if it is not valid."""
    text = percent_decoded(target.path.strip("/")) or "0"
    return int(text) if re.fullmatch(r"[0-9]{1,9}", text) else None


def sentinel_login(target: Target) -> Target | None:
    """Return a target whose login is the sentinel's own, or None if the sentinel has none."""
    values = {
        security.USER: target[SENTINEL_USER],
        security.PASSWORD_FILE: target[SENTINEL_PASSWORD_FILE],
        security.PASSWORD_ENV: target[SENTINEL_PASSWORD_ENV],
    }
    given = tuple((option.name, value) for option, value in values.items() if value)
    password = Password(target[SENTINEL_PASSWORD])
    return Target(target.scheme, password=password, given=given) if given or password else None


def checks_only_sentinel(target: Target) -> bool:
    """Return True for a sentinel without the name of a primary."""
    return target[IS_SENTINEL] and not target[SENTINEL]


def notes(target: Target) -> tuple[str, ...]:
    """Return a note if the gate cannot find the primary behind a sentinel."""
    if checks_only_sentinel(target):
        return ("the gate checks only the sentinel; to check its primary, add #sentinel=NAME",)
    return ()


def follow(target: Target, connection: Connection) -> Target:
    """Return the target with the options that a driver's URL implies."""
    return (
        target.with_default(SENTINEL, connection.primary_name)
        .with_default(IS_SENTINEL, connection.is_sentinel and not connection.primary_name)
        .with_default(SENTINEL_USER, connection.sentinel_user)
        .with_default(SENTINEL_PASSWORD, connection.sentinel_password.reveal())
    )


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    yield from security.check_credentials(target, user_alone=True, password_alone=True)
    if database(target) is None:
        yield InvalidInput("the database is not a number", "use a number, as in redis://cache/3")
    if target[LINK] and target[ROLE] == "primary":
        yield InvalidInput("#link does not work with #role=primary", "use #role=replica")
    if target[SENTINEL]:
        options: dict[str, AnyOption] = {
            "#link": LINK,
            "#cluster": CLUSTER,
            "#unix-socket=": security.UNIX_SOCKET,
        }
        others = [text for text, option in options.items() if target.is_set(option)]
        if target[ROLE] == "replica":
            others.append("#role=replica")
        for name in others:
            yield InvalidInput(f"{name} does not work with #sentinel=", "remove one of them")
    elif sentinel_login(target):
        yield InvalidInput(
            "the sentinel's credentials need the primary's name", "add #sentinel=NAME"
        )
    for option in (ROLE, KEY, LINK, CLUSTER):
        if checks_only_sentinel(target) and target.is_set(option):
            yield InvalidInput(f"#{option.name} needs the primary's name", "add #sentinel=NAME")
    if sum(map(target.has, (SENTINEL_PASSWORD, SENTINEL_PASSWORD_FILE, SENTINEL_PASSWORD_ENV))) > 1:
        yield InvalidInput("the sentinel has more than one password", "keep one of them")
    if target.scheme.plain:
        yield from security.check_data_key(target)
        if target[security.UNIX_SOCKET]:
            yield InvalidInput("#unix-socket= does not work with TLS", "use redis://")
