"""The options of a `kafka:` target."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Self

from service_precheck.targets import security
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import NUMBER, Kind, Wrong, choice

# The supported login mechanisms, from the strongest to the weakest.
MECHANISMS = ("SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN")


def _read_topic(text: str) -> str:
    # Kafka itself applies these rules (`Topic.validate`).
    if not re.fullmatch(r"[A-Za-z0-9._-]{1,249}", text) or text in (".", ".."):
        rule = "use 1 to 249 letters, digits, dots, underscores or hyphens"
        raise Wrong(f"{text!r} is not a valid topic name; {rule}")
    return text


OPTIONS = (
    Option("topic", Kind("TOPIC", _read_topic), "a topic that must exist", many=True),
    Option("partitions", NUMBER, "the minimum number of partitions of each topic"),
    Option(
        "min-isr",
        NUMBER,
        "the minimum number of in-sync replicas of each partition that must answer",
    ),
    Option(
        "brokers",
        NUMBER,
        "the minimum number of brokers that must answer at their advertised addresses",
    ),
    *security.LOGIN_OPTIONS,
    Option(
        "mechanism",
        choice(*MECHANISMS),
        "the login mechanism (default: the strongest that the broker accepts)",
    ),
    security.ON_AUTH_REFUSED,
    security.TLS,
    *security.TLS_OPTIONS,
)


@dataclass(frozen=True)
class Spec:
    """The requirements of a `kafka:` target.

    The numbers are minimums, or 0 where the target sets none. `mechanism` is empty if the gate may
    choose the login mechanism.
    """

    topics: tuple[str, ...]
    partitions: int
    min_isr: int
    brokers: int
    user: str
    mechanism: str

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        return cls(
            topics=target.texts("topic"),
            partitions=int(target.number("partitions") or 0),
            min_isr=int(target.number("min-isr") or 0),
            brokers=int(target.number("brokers") or 0),
            user=target.text("user") or target.user,
            mechanism=target.text("mechanism"),
        )


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    spec = Spec.from_target(target)
    errors = [*security.check_login(target)]
    if target.query:
        errors.append(
            "a kafka: target has no parameters; remove the ? and the text after it, "
            "and write #tls for TLS"
        )
    if spec.mechanism and not spec.user:
        errors.append("#mechanism= needs a user; add #user=NAME")
    errors += [
        f"#{name}= needs a topic; add #topic=NAME"
        for name, value in (("partitions", spec.partitions), ("min-isr", spec.min_isr))
        if value and not spec.topics
    ]
    errors += [
        f"#topic={name} is repeated; remove the copy"
        for name in dict.fromkeys(spec.topics)
        if spec.topics.count(name) > 1
    ]
    if target.path not in ("", "/"):
        errors.append(f"a kafka: target has no path; use #topic={target.path.strip('/')}")
    return tuple(errors)
