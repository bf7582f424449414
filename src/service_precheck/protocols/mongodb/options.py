"""The requirements of a `mongodb:` target, from its options and its connection string.

See "Connection String URI Format" in MongoDB's documentation, and "URI Options" and
"Authentication" in the specifications for MongoDB drivers. The gate ignores parameters that do not
decide whether a driver can connect, such as `w`.
"""

from collections.abc import Iterable, Iterator

from service_precheck.connections.connection import Connection
from service_precheck.connections.services import mongodb
from service_precheck.core.errors import InvalidInput
from service_precheck.core.text import percent_decoded
from service_precheck.targets.option import Option
from service_precheck.targets.options import security
from service_precheck.targets.options.readiness import DATABASE, MIN_MEMBERS, ROLE, SRV
from service_precheck.targets.requirements import Must
from service_precheck.targets.target import Target
from service_precheck.targets.values import TEXT, ValueKind, choice

from .member import MAX_MEMBERS, Role

# The gate can log in with these.
MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-1", "PLAIN")
REPLICA_SET = Option(
    "replica-set", TEXT, "the name that the replica set must have; ?replicaSet= does the same", ""
)
OPTIONS = (
    *security.CREDENTIAL_OPTIONS,
    security.ON_AUTH_REFUSED,
    DATABASE.replace(meaning="the database that has the user, unless the URL has ?authSource="),
    security.MECHANISM.replace(
        kind=ValueKind("NAME", choice(*mongodb.MECHANISMS).read),
        meaning="the login mechanism, as in ?authMechanism=; the gate logs in only with SCRAM "
        "and PLAIN",
    ),
    ROLE.replace(
        kind=choice("primary", "secondary"), meaning="the role that at least one member must have"
    ),
    REPLICA_SET,
    MIN_MEMBERS,
    SRV,
    security.UNIX_SOCKET,
    security.TLS,
    *security.TLS_OPTIONS,
)

# The role that each value of `readPreference` requires in a replica set.
_PREFERENCES = {
    "primary": Role.PRIMARY,
    "primaryPreferred": "",
    "secondary": Role.SECONDARY,
    "secondaryPreferred": "",
    "nearest": "",
}


class Spec:
    """The requirements of a `mongodb:` target. Where it sets none, texts are "" and numbers 0."""

    def __init__(self, target: Target) -> None:
        query = _parameters(target)
        self.hosts = tuple((host.lower(), port) for host, port in target.hosts)
        self.set_name = target[REPLICA_SET] or query.get("replicaset", "")
        self.min_members = target[MIN_MEMBERS] or 0
        self.tls = security.wants_tls(target)
        self.user = target.login_user
        self.mechanism = target[security.MECHANISM]
        # Some mechanisms take the user from a certificate or from the environment.
        self.has_login = bool(self.user or self.mechanism)
        # Drivers look for the user in authSource, or else in the database in the path, or else in
        # the default of the mechanism. For PyMongo, a dot in the path starts a collection's name.
        database = percent_decoded(target.path.removeprefix("/")).partition(".")[0]
        default = "$external" if self.mechanism == "PLAIN" else "admin"
        self.source = query.get("authsource") or database or default
        self.load_balanced = query.get("loadbalanced") == "true"
        # A direct connection ignores the other members of the set, and has no read preference.
        self.direct = query.get("directconnection") == "true" or bool(target[security.UNIX_SOCKET])
        # With credentials, the target requires the same as a driver. Unlike `#role=`, the
        # preference applies only to the members of a replica set.
        has_preference = self.has_login and not self.direct
        preference = query.get("readpreference", "primary") if has_preference else ""
        self.role = target[ROLE] or _PREFERENCES.get(preference, "")
        self.has_role_option = bool(target[ROLE])
        # If true, the probe finds members as drivers do: by their names in the set's configuration.
        is_demanding = self.has_login or self.set_name or self.role or self.min_members
        self.uses_discovery = bool(is_demanding) and not self.direct
        # Java's driver connects directly to a single host, but most others do not.
        is_single = len(self.hosts) == 1 and not (self.set_name or self.min_members or target[SRV])
        self.may_be_direct = (
            Must.ANSWER_DIRECTLY in target.must and is_single and "directconnection" not in query
        )
        # With several hosts, drivers ignore a standalone server.
        self.accepts_standalone = not self.has_login or len(self.hosts) == 1


def _parameters(target: Target) -> dict[str, str]:
    """Return the parameters of the target's query, with their names in lower case."""
    return {name.lower(): value for name, value in target.parameters}


def follow(target: Target, connection: Connection) -> Target:
    """Return the target with the options that a driver's URL implies."""
    target = target.with_default(SRV, connection.is_srv)
    return target.with_default(security.MECHANISM, connection.mechanism)


def check(target: Target) -> Iterable[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    spec = Spec(target)
    return (*_check_query(target, spec), *_check_hosts(target, spec), *_check_login(target, spec))


def _check_query(target: Target, spec: Spec) -> Iterator[InvalidInput]:
    query = _parameters(target)
    if query.get("directconnection", "true") not in ("true", "false"):
        yield InvalidInput("the value of ?directConnection= is unknown", "use true or false")
    for name in ("authSource", "replicaSet"):
        if query.get(name.lower()) == "":
            yield InvalidInput(f"?{name}= is empty", "add a value, or remove the parameter")
    if "%00" in target.path + target.query:
        yield InvalidInput("the database or a parameter contains a NUL character", "remove %00")
    if spec.user and query.get("readpreference", "primary") not in _PREFERENCES:
        yield InvalidInput(
            "the value of ?readPreference= is unknown", f"use one of {', '.join(_PREFERENCES)}"
        )
    if query.get("replicaset", spec.set_name) != spec.set_name:
        yield InvalidInput(
            "#replica-set= and ?replicaSet= name different sets", "remove one of them"
        )


def _check_hosts(target: Target, spec: Spec) -> Iterator[InvalidInput]:
    if len(spec.hosts) > MAX_MEMBERS:
        yield InvalidInput(f"the target has {len(spec.hosts)} hosts", f"use at most {MAX_MEMBERS}")
    if spec.direct and (len(spec.hosts) > 1 or spec.min_members > 1):
        option = "#unix-socket=" if target[security.UNIX_SOCKET] else "?directConnection=true"
        yield InvalidInput(
            f"{option} checks one server only", "write one host, without #min-members="
        )
    if target[SRV] and len(spec.hosts) > 1:
        yield InvalidInput("#srv finds the hosts in DNS", "write one name")


def _check_login(target: Target, spec: Spec) -> Iterator[InvalidInput]:
    # Drivers accept a URL whose user has no password, and some mechanisms need none.
    is_optional = bool(target.user) or spec.mechanism not in ("", *MECHANISMS)
    yield from security.check_credentials(target, user_alone=is_optional)
