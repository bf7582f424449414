"""The options of `amqp:` and `amqps:` targets."""

from collections.abc import Iterator

from service_precheck.connections.connection import Connection
from service_precheck.core.errors import InvalidInput
from service_precheck.core.text import percent_decoded
from service_precheck.targets.option import Option
from service_precheck.targets.options import security
from service_precheck.targets.options.readiness import DATABASE
from service_precheck.targets.options.security import MECHANISM
from service_precheck.targets.spelling import quoted
from service_precheck.targets.target import Target
from service_precheck.targets.values import FLAG, TEXT, choice

from . import messages

QUEUE = Option("queue", TEXT, "a queue that must exist", many=True)
EXCHANGE = Option("exchange", TEXT, "an exchange that must exist", many=True)
ALARMS = Option("alarms", FLAG, "wait while a memory or disk alarm blocks publishers", False)
OPTIONS = (
    *security.CREDENTIAL_OPTIONS,
    security.ON_AUTH_REFUSED,
    DATABASE.replace(meaning="the vhost to use instead of the one in the URL or in the settings"),
    QUEUE,
    EXCHANGE,
    ALARMS,
)
TLS_ONLY = (
    MECHANISM.replace(
        kind=choice("plain", "external"),
        meaning="plain: log in with user and password; external: log in with the client's "
        "certificate",
        default="plain",
    ),
    *security.TLS_OPTIONS,
)
# RabbitMQ's own clients accept this parameter in the URL of a broker.
QUERY = ("auth_mechanism",)
# A broker does not show queues, exchanges and alarms without credentials.
NEED_LOGIN = (QUEUE, EXCHANGE, ALARMS)


def vhost(target: Target) -> str:
    """Return the target's vhost. Like RabbitMQ's clients, take the path without its first slash."""
    return percent_decoded(target.path[1:]) or "/"


def possible_vhosts(target: Target) -> list[str]:
    """Return the target's vhost, and then the first part of its path, which some drivers take."""
    first = percent_decoded(target.path.strip("/").partition("/")[0])
    return [vhost(target)] if first in ("", vhost(target)) else [vhost(target), first]


def follow(target: Target, connection: Connection) -> Target:
    """Return the target with the unencoded slashes of its URL, unless an option names the vhost."""
    if not connection.segments or "/".join(connection.segments) != connection.database:
        return target
    return target.replace(
        path="".join(f"/{quoted(part, b'/?@ $')}" for part in connection.segments)
    )


def is_external(target: Target) -> bool:
    """Return True if the target logs in with the client's certificate."""
    return bool(target.scheme.plain) and "external" in (*_in_url(target), target[MECHANISM])


def _in_url(target: Target) -> set[str]:
    """Return the login mechanisms in the URL. RabbitMQ's clients accept several."""
    return {value.lower() for name, value in target.parameters if name.lower() in QUERY}


def notes(target: Target) -> tuple[str, ...]:
    """Return a note if the gate cannot check the target's vhost."""
    return () if is_external(target) else security.note_unchecked_database(target, "vhost")


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    external = is_external(target)
    # Drivers accept a URL whose user has no password.
    yield from security.check_credentials(target, user_alone=external or bool(target.user))
    if not external:
        yield from security.check_needs_credentials(target, NEED_LOGIN)
    if _in_url(target) and _in_url(target).isdisjoint(("plain", "amqplain")) and not external:
        yield InvalidInput(
            "the gate does not support this ?auth_mechanism=",
            "use plain, or external with amqps://",
        )
    names = [("the vhost", vhost(target))]
    names += [(f"#{kind.name}=", name) for kind in (QUEUE, EXCHANGE) for name in target[kind]]
    for what, name in names:
        if len(messages.raw(name)) > 255:
            yield InvalidInput(f"{what} is longer than 255 bytes", "use a shorter name")
    if external and not target[security.CERT]:
        yield InvalidInput("the mechanism external needs a client certificate", "add #cert=PATH")
    if external and target.login_user:
        yield InvalidInput(
            "the mechanism external takes the user from the certificate", "remove the user"
        )
