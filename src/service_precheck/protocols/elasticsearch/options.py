"""The options of an `elasticsearch:` target."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from service_precheck.targets.proxies import PROXY
from service_precheck.targets.security import (
    COLON_IN_USER,
    LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    TLS,
    TLS_OPTIONS,
    TOKEN_FILE,
    check_login,
)
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import FLAG, NUMBER, SECRET_PATH, TEXT, choice

OPTIONS = (
    *LOGIN_OPTIONS,
    Option("api-key-file", SECRET_PATH, "a file that contains the encoded API key to log in with"),
    TOKEN_FILE,
    ON_AUTH_REFUSED,
    PROXY,
    Option(
        "status",
        choice("yellow", "green"),
        "yellow: all primary shards must be active; green: all replica shards must be active as "
        "well",
        "yellow",
    ),
    Option("nodes", NUMBER, "the minimum number of nodes in the cluster"),
    Option(
        "index",
        TEXT,
        "an index, alias or pattern that must exist; it also limits #status= to the matching "
        "shards",
        many=True,
    ),
    Option(
        "writable",
        FLAG,
        "wait while a block prevents writes to the cluster, or to an index in #index=",
        False,
    ),
    TLS,
    *TLS_OPTIONS,
)


@dataclass(frozen=True)
class Spec:
    """The requirements of an `elasticsearch:` target.

    `nodes` is the smallest number of nodes, or 0 if the target does not set one.
    """

    indexes: tuple[str, ...]
    status: str
    nodes: int
    writable: bool

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        return cls(
            indexes=target.texts("index"),
            status=target.text("status"),
            nodes=int(target.number("nodes") or 0),
            writable=target.flag("writable"),
        )


def is_pattern(name: str) -> bool:
    """Return whether a value of #index= is a pattern, and not the name of an index or an alias."""
    return "*" in name or name == "_all"


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    errors = [*check_login(target)]
    if target.query:
        errors.append(
            "an elasticsearch: target has no parameters; remove the ? and the text after it, "
            "and write #tls for TLS"
        )
    user = target.login_user
    if ":" in user:
        errors.append(COLON_IN_USER)
    if bool(user) + bool(target.text("token-file")) + bool(target.text("api-key-file")) > 1:
        errors.append(
            "the target has more than one login; keep only the user, #api-key-file= or #token-file="
        )
    if "/_" in target.path:
        errors.append(
            "the gate chooses the page itself; remove the path, or use http:// for this page"
        )
    for name in target.texts("index"):
        if "," in name:
            options = "".join(f"#index={part}" for part in name.split(","))
            errors.append(f"#index= takes one name; write {options}")
    return tuple(errors)
