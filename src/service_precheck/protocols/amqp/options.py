"""The options of `amqp:` and `amqps:` targets."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from service_precheck.core.text import percent_decoded
from service_precheck.targets.security import (
    LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    TLS_OPTIONS,
    check_login,
    check_needs_login,
    check_unknown_tls,
)
from service_precheck.targets.target import Option, Target, second_query, unknown_notes
from service_precheck.targets.values import FLAG, TEXT, choice

OPTIONS = (
    *LOGIN_OPTIONS,
    ON_AUTH_REFUSED,
    Option("queue", TEXT, "a queue that must exist", many=True),
    Option("exchange", TEXT, "an exchange that must exist", many=True),
    Option("alarms", FLAG, "wait while a memory or disk alarm blocks publishers", False),
)
TLS_ONLY = (
    Option(
        "mechanism",
        choice("plain", "external"),
        "plain: log in with user and password; external: log in with the client's certificate",
        "plain",
    ),
    *TLS_OPTIONS,
)
# RabbitMQ's own clients accept this parameter in the URL of a broker.
QUERY = ("auth_mechanism",)
# These parameters do not change whether a client can use the broker, so the gate ignores them.
_HARMLESS = ("channel_max", "connection_timeout", "heartbeat")
# These options need a login, because a broker does not show queues, exchanges and alarms without
# one.
_NEED_LOGIN = ("queue", "exchange", "alarms")


@dataclass(frozen=True)
class Spec:
    """The requirements of an `amqp:` target.

    With `external`, the target logs in with the client's certificate.
    """

    user: str
    external: bool
    vhost: str
    queues: tuple[str, ...]
    exchanges: tuple[str, ...]
    alarms: bool

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        # RabbitMQ's clients accept several mechanisms in a URL. One of them must be `external`.
        in_url = any(
            name.lower() in QUERY and value.lower() == "external"
            for name, value in target.parameters
        )
        secure = bool(target.scheme.plain)
        return cls(
            user=target.login_user,
            external=secure and (in_url or target.text("mechanism") == "external"),
            # Like RabbitMQ's clients, take the path without its first slash.
            vhost=percent_decoded(target.path[1:]) or "/",
            queues=target.texts("queue"),
            exchanges=target.texts("exchange"),
            alarms=target.flag("alarms"),
        )


def notes(target: Target) -> tuple[str, ...]:
    """Return notes about the parameters that the gate ignores."""
    found = unknown_notes(dict(target.unknown_parameters((*QUERY, *_HARMLESS))), target.query)
    mechanisms = {value.lower() for name, value in target.parameters if name.lower() in QUERY}
    if any(mechanisms) and "plain" not in mechanisms and not Spec.from_target(target).external:
        reason = "it supports only plain, and external with amqps://"
        return (*found, f"the gate ignores ?auth_mechanism=, because {reason}")
    return found


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    if mistake := second_query(target.query):
        return (mistake,)
    unknown = target.unknown_parameters((*QUERY, *_HARMLESS))
    spec = Spec.from_target(target)
    path = "a vhost" if spec.vhost != "/" else ""
    errors = [
        *check_login(target, user_alone=spec.external),
        *check_needs_login(target, _NEED_LOGIN, path, certificate=spec.external),
    ]
    if not target.scheme.plain:
        errors += check_unknown_tls(target.scheme, unknown)
    vhost = target.path[1:]
    # Celery writes the default vhost, which is named `/`, with a second slash: `amqp://broker//`.
    if "/" in vhost and vhost != "/":
        errors.append(f"the vhost contains a slash; write /{vhost.replace('/', '%2F')}")
    names = [
        ("the vhost", spec.vhost),
        *(("#queue=", name) for name in spec.queues),
        *(("#exchange=", name) for name in spec.exchanges),
    ]
    errors += [
        f"{what} is longer than 255 bytes; use a shorter name"
        for what, name in names
        if len(name.encode("utf-8", "surrogateescape")) > 255
    ]
    if spec.external:
        if not target.text("cert"):
            errors.append("the mechanism external needs a client certificate; add #cert=PATH")
        if spec.user:
            errors.append(
                "the mechanism external takes the user from the certificate; remove the user"
            )
    return tuple(errors)
