"""The options of etcd targets, their validation, and `Spec`, which reads a target."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from service_precheck.targets.proxies import PROXY
from service_precheck.targets.security import (
    LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    TLS,
    TLS_OPTIONS_BESIDE_KEY,
    check_data_key,
    check_login,
)
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import FLAG, TEXT

OPTIONS = (
    Option(
        "member",
        FLAG,
        "every host must serve clients and be a voting member of the same cluster",
        False,
    ),
    Option("alarms", FLAG, "wait while the cluster has an alarm (NOSPACE or CORRUPT)", False),
    Option("key", TEXT, "a key that must exist"),
    *LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    PROXY,
    TLS,
    *TLS_OPTIONS_BESIDE_KEY,
)


@dataclass(frozen=True)
class Spec:
    """The requirements of an `etcd:` target. `key` and `user` may be empty."""

    member: bool
    compares_clusters: bool
    alarms: bool
    key: str
    user: str

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        member = target.flag("member")
        return cls(
            member=member,
            compares_clusters=member and len(target.hosts) > 1,
            alarms=target.flag("alarms"),
            key=target.text("key"),
            user=target.login_user,
        )


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    mistakes = [*check_login(target), *check_data_key(target)]
    if target.path not in ("", "/") or target.query:
        example = "NAME" if target.query else target.path
        mistakes.append(f"etcd has no databases or parameters; use #key={example} to check a key")
    if any(name != "h2" for name in target.texts("alpn")):
        mistakes.append("etcd uses only HTTP/2 (h2); remove #alpn=")
    return tuple(mistakes)
