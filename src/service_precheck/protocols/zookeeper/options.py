"""The options of a `zookeeper:` target, and the checks that concern several of them at once."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from service_precheck.core.text import percent_decoded
from service_precheck.net.addresses import is_address
from service_precheck.targets.security import (
    COLON_IN_USER,
    LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    TLS,
    TLS_OPTIONS,
    check_login,
)
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import NUMBER, TEXT, choice

OPTIONS = (
    Option(
        "mode",
        choice("any", "leader", "follower", "observer", "standalone"),
        "the mode that the server must be in",
        "any",
    ),
    Option("voters", NUMBER, "how many voters (leaders and followers) of one ensemble must serve"),
    Option("path", TEXT, "a znode that must exist; you can also write it after the hosts"),
    *LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    TLS,
    *TLS_OPTIONS,
)


@dataclass(frozen=True)
class Spec:
    """The requirements of a `zookeeper:` target.

    `path` and `user` may be empty, and `voters` may be 0.
    """

    mode: str
    path: str
    user: str
    voters: int

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        after_hosts = percent_decoded(target.path) if target.path != "/" else ""
        return cls(
            mode=target.text("mode"),
            path=target.text("path") or after_hosts,
            user=target.login_user,
            voters=int(target.number("voters") or 0),
        )


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    mistakes = list(check_login(target))
    spec = Spec.from_target(target)
    if target.text("path") and target.path not in ("", "/"):
        mistakes.append(
            "the target has two paths: after the hosts and as #path=; remove one of them"
        )
    elif spec.path:
        mistakes += _check_path(spec.path)
    if target.query:
        mistakes.append("a ZooKeeper target has no query; remove the part after ?")
    if spec.voters and spec.mode != "any":
        mistakes.append(
            "#voters= counts all leaders and followers, so it cannot be combined with #mode=; "
            "remove one of them"
        )
    # A host name may have the addresses of several servers, so check the number only if all hosts
    # are addresses.
    names = len(target.hosts)
    if spec.voters > names and all(is_address(host) for host, _ in target.hosts):
        few = f"#voters={spec.voters} needs {spec.voters} servers, but the target has {names}"
        mistakes.append(f"{few}; add hosts, or use a lower number")
    if ":" in spec.user:
        mistakes.append(COLON_IN_USER)
    return tuple(mistakes)


def _check_path(path: str) -> list[str]:
    """Return the mistakes in the path of a znode.

    The rules are the most important ones of ZooKeeper's `PathUtils.validatePath`.
    """
    if not path.isprintable():
        return ["the path contains a control character; remove it"]
    if not path.startswith("/"):
        return [f"the path must start at the root; write /{path}"]
    parts = path[1:].split("/")
    if path != "/" and not all(parts):
        right = "/" + "/".join(part for part in parts if part)
        return [f"the path {path!r} has an empty part; write {right}"]
    if {".", ".."} & set(parts):
        return [f"the path {path!r} contains . or ..; write the path from the root"]
    return []
