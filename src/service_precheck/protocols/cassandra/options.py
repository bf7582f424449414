"""The options of a `cassandra:` target, their validation, and `Spec`, which reads a target."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Self

from service_precheck.targets.security import (
    LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    TLS,
    TLS_OPTIONS,
    check_login,
)
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import Kind, Wrong, choice

from .client import LEVELS

_LEVEL = choice(*LEVELS)
_NAME = "use letters, digits and underscores"


def _is_name(text: str) -> bool:
    return bool(re.fullmatch(r"[A-Za-z0-9_]+", text))


def _read_table(text: str) -> str:
    if not _is_name(text):
        raise Wrong(f"{text!r} is not the name of a table; {_NAME}")
    return text


OPTIONS = (
    Option(
        "table",
        Kind("NAME", _read_table),
        "a table of the keyspace that must exist and that the user may read",
    ),
    Option(
        "consistency",
        # Cassandra's documentation writes the levels in capitals.
        Kind(_LEVEL.shape, lambda text: _LEVEL.read(text.lower().replace("-", "_"))),
        "the consistency level at which the table must be readable",
        "local_one",
    ),
    *LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    TLS,
    *TLS_OPTIONS,
)


@dataclass(frozen=True)
class Spec:
    """The requirements of a `cassandra:` target. All fields except `consistency` may be empty."""

    keyspace: str
    table: str
    consistency: str
    user: str

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        return cls(
            keyspace=target.path.strip("/"),
            table=target.text("table"),
            consistency=target.text("consistency"),
            user=target.login_user,
        )


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    spec = Spec.from_target(target)
    mistakes = [*check_login(target)]
    keyspace, separator, table = spec.keyspace.replace("/", ".").partition(".")
    if separator:
        right = f"write cassandra://HOST/{keyspace}#table={table}"
        mistakes.append(f"the path {target.path} names more than a keyspace; {right}")
    elif keyspace and not _is_name(keyspace):
        mistakes.append(f"{spec.keyspace!r} is not the name of a keyspace; {_NAME}")
    if spec.table and not spec.keyspace:
        example = f"cassandra://HOST/KEYSPACE#table={spec.table}"
        mistakes.append(f"#table= needs a keyspace; write it after the host, as in {example}")
    if not spec.table and any(name == "consistency" for name, _ in target.given):
        mistakes.append("#consistency= needs a table to read; add #table=NAME")
    if target.query:
        mistakes.append("a cassandra: target has no parameters; remove the text after the ?")
    return tuple(mistakes)
