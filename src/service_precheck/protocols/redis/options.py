"""The options and requirements of a `redis:` or `rediss:` target."""

import re
from collections.abc import Iterator

from service_precheck.core.errors import InvalidInput
from service_precheck.core.secrets import keep_secret
from service_precheck.core.text import percent_decoded
from service_precheck.targets.options import security
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import (
    FLAG,
    PATH,
    SECRET_PATH,
    TEXT,
    VARIABLE,
    ValueKind,
    choice,
)

OPTIONS = (
    *security.CREDENTIAL_OPTIONS,
    security.ON_AUTH_REFUSED,
    Option(
        "role",
        choice("primary", "replica"),
        "primary: the server takes writes; replica: it follows a primary",
    ),
    Option(
        "link",
        FLAG,
        "the server is a replica with a complete copy of the data and a working link to its "
        "primary",
        False,
    ),
    Option("cluster", FLAG, "the server is in a cluster that works and serves every slot", False),
    Option("key", TEXT, "a key that must exist"),
    Option(
        "sentinel",
        TEXT,
        "use the host as a sentinel, and check the primary that it watches under this name",
    ),
    Option("is-sentinel", FLAG, "the host must be a sentinel; sentinel:// does the same", False),
    Option("sentinel-user", security.USER, "the user to log in to the sentinel as"),
    Option("sentinel-password-file", SECRET_PATH, "a file with the sentinel's password"),
    Option("sentinel-password-env", VARIABLE, "a variable with the sentinel's password"),
    Option(
        "sentinel-password", ValueKind("TEXT", keep_secret), "the sentinel's password", secret=True
    ),
    Option("unix-socket", PATH, "a Unix socket to connect to instead of the host"),
)


def database(target: Target) -> int | None:
    """Return the number of the target's database, or None if it is not valid."""
    text = percent_decoded(target.path.strip("/")) or "0"
    return int(text) if re.fullmatch(r"[0-9]{1,9}", text) else None


def sentinel_login(target: Target) -> Target | None:
    """Return a target whose login is the sentinel's own, or None if the sentinel has none."""
    names = ("user", "password-file", "password-env")
    given = tuple((name, value) for name in names if (value := target.text(f"sentinel-{name}")))
    password = target.text("sentinel-password")
    return Target(target.scheme, password=password, given=given) if given or password else None


def checks_only_sentinel(target: Target) -> bool:
    """Return True for a sentinel without the name of a primary."""
    return target.flag("is-sentinel") and not target.text("sentinel")


def notes(target: Target) -> tuple[str, ...]:
    """Return a note if the gate cannot find the primary behind a sentinel."""
    if checks_only_sentinel(target):
        return ("the gate checks only the sentinel; to check its primary, add #sentinel=NAME",)
    return ()


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    yield from security.check_credentials(target, user_alone=True, password_alone=True)
    if database(target) is None:
        yield InvalidInput(
            "the database is not a number",
            "use a number, as in redis://cache/3, or remove the path if it is a prefix for keys",
        )
    if target.flag("link") and target.text("role") == "primary":
        yield InvalidInput("#link does not work with #role=primary", "use #role=replica")
    if target.text("sentinel"):
        options = ("#link", "#cluster", "#unix-socket=")
        others = [option for option in options if target.option(option.strip("#="))]
        if target.text("role") == "replica":
            others.append("#role=replica")
        for name in others:
            yield InvalidInput(f"{name} does not work with #sentinel=", "remove one of them")
    elif sentinel_login(target):
        yield InvalidInput(
            "the sentinel's credentials need the primary's name", "add #sentinel=NAME"
        )
    for name in ("role", "key", "link", "cluster"):
        if checks_only_sentinel(target) and target.is_set(name):
            yield InvalidInput(f"#{name} needs the primary's name", "add #sentinel=NAME")
    if sum(1 for name, _ in target.given if name.startswith("sentinel-password")) > 1:
        yield InvalidInput("the sentinel has more than one password", "keep one of them")
    if target.scheme.plain:
        yield from security.check_data_key(target)
        if target.text("unix-socket"):
            yield InvalidInput("#unix-socket= does not work with TLS", "use redis://")
