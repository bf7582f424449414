"""The options of a `kafka:` target."""

import re
from collections.abc import Iterator

from service_precheck.core.errors import InvalidInput, invalid
from service_precheck.targets.option import Option
from service_precheck.targets.options import proxies, security
from service_precheck.targets.options.readiness import BROKERS
from service_precheck.targets.target import Target
from service_precheck.targets.values import NUMBER, PATH, TEXT, ValueKind, choice

# The login mechanisms for passwords, from the strongest to the weakest.
MECHANISMS = ("SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN")
BEARER = "OAUTHBEARER"
_EXTENSION = re.compile(r"(?!auth=)[A-Za-z]+=[ -~]+")


def _read_topic(text: str) -> str:
    # Kafka itself applies these rules (`Topic.validate`).
    if not re.fullmatch(r"[A-Za-z0-9._-]{1,249}", text) or text in (".", ".."):
        rule = "use 1 to 249 letters, digits, dots, underscores or hyphens"
        raise invalid(f"{text!r} is not a valid topic name", rule)
    return text


def _read_url(text: str) -> str:
    from .token_url import endpoint  # noqa: PLC0415 loads h11

    endpoint(text)
    return text


SCOPE = Option("scope", TEXT, "a scope to request the token for", many=True)
AUDIENCE = Option("audience", TEXT, "the audience to request the token for", "")
TOKEN_CA = Option("token-ca", PATH, "a file of CA certificates for the token endpoint", "")
_FOR_ENDPOINT = (
    SCOPE,
    AUDIENCE,
    TOKEN_CA,
    proxies.PROXY.replace(meaning="a proxy for the token endpoint, but not for the brokers"),
)
TOPIC = Option("topic", ValueKind("TOPIC", _read_topic), "a topic that must exist", many=True)
PARTITIONS = Option("partitions", NUMBER, "the minimum number of partitions of each topic")
MIN_ISR = Option(
    "min-isr", NUMBER, "the minimum number of in-sync replicas of each partition that must answer"
)
TOKEN_URL = Option(
    "token-url",
    ValueKind("https://HOST/PATH", _read_url),
    "the OAuth endpoint from which the gate requests a token",
    "",
    secret=True,
)
EXTENSION = Option(
    "extension", ValueKind("NAME=VALUE", str), "a SASL extension to send with the token", many=True
)
OPTIONS = (
    TOPIC,
    PARTITIONS,
    MIN_ISR,
    BROKERS,
    *security.CREDENTIAL_OPTIONS,
    security.TOKEN_FILE,
    TOKEN_URL,
    *_FOR_ENDPOINT,
    EXTENSION,
    security.MECHANISM.replace(
        kind=choice(*MECHANISMS, BEARER),
        meaning="the login mechanism (default: the strongest that the broker accepts)",
    ),
    security.ON_AUTH_REFUSED,
    security.TLS,
    *security.TLS_OPTIONS,
)


class Spec:
    """The requirements of a `kafka:` target. The numbers are minimums, or 0 where it sets none."""

    def __init__(self, target: Target) -> None:
        self.topics = target[TOPIC]
        self.partitions = target[PARTITIONS] or 0
        self.min_isr = target[MIN_ISR] or 0
        self.brokers = target[BROKERS] or 0
        self.user = target.login_user
        has_token = target[security.TOKEN_FILE] or target[TOKEN_URL]
        # Empty if the gate may choose.
        self.mechanism = BEARER if has_token else target[security.MECHANISM]


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    spec = Spec(target)
    yield from security.check_credentials(target)
    yield from _check_token(target, spec)
    if target.query:
        yield InvalidInput(
            "a kafka: target has no parameters", "remove them, and write #tls for TLS"
        )
    if target.path not in ("", "/"):
        yield InvalidInput("a kafka: target has no path", f"use #topic={target.path.strip('/')}")
    if spec.mechanism in MECHANISMS and not spec.user:
        yield InvalidInput("#mechanism= needs a user", "add #user=NAME")
    for option in (PARTITIONS, MIN_ISR):
        if target[option] and not spec.topics:
            yield InvalidInput(f"#{option.name}= needs a topic", "add #topic=NAME")
    for name in spec.topics:
        if spec.topics.count(name) > 1:
            yield InvalidInput(f"#topic={name} is repeated", "remove the copy")


def _check_token(target: Target, spec: Spec) -> Iterator[InvalidInput]:
    file, url, mechanism = (
        target[security.TOKEN_FILE],
        target[TOKEN_URL],
        target[security.MECHANISM],
    )
    if not all(map(_EXTENSION.fullmatch, target[EXTENSION])):
        yield InvalidInput(
            "#extension= is not valid (RFC 7628)", "write one like #extension=logicalCluster=lkc-1"
        )
    if any(re.search(r", ?[A-Za-z]+=", text) for text in target[EXTENSION]):
        yield InvalidInput(
            "#extension= takes one extension", "write #extension=NAME=VALUE for each"
        )
    for row in _FOR_ENDPOINT:
        if target[row] and not url:
            yield InvalidInput(f"#{row.name}= needs a token endpoint", "add #token-url=URL")
    if not (file or url):
        if mechanism == BEARER or target[EXTENSION]:
            yield InvalidInput(
                f"{BEARER} and #extension= need a token", "add #token-file=PATH or #token-url=URL"
            )
    elif file and (url or spec.user):
        yield InvalidInput(
            "the target has both #token-file= and other credentials", "keep one of them"
        )
    elif url and not spec.user:
        yield InvalidInput(
            "#token-url= needs a client's ID and secret", "add #user=ID#password-file=PATH"
        )
    elif mechanism in MECHANISMS:
        yield InvalidInput(f"{mechanism} does not work with a token", "remove #mechanism=")
    elif not (mechanism or security.wants_tls(target)):
        yield InvalidInput(
            "the token needs TLS", f"add #tls, or #mechanism={BEARER} to send it unencrypted"
        )
