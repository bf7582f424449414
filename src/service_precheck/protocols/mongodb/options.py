"""The requirements of a `mongodb:` target, from its options and its connection string.

See "Connection String URI Format" in MongoDB's documentation, and "URI Options" and
"Authentication" in the specifications for MongoDB drivers. The gate ignores parameters that do not
decide whether a driver can connect, such as `w`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from service_precheck.core.text import percent_decoded
from service_precheck.targets import security
from service_precheck.targets.target import Option, Target, second_query, unknown_notes
from service_precheck.targets.values import FLAG, NUMBER, PATH, TEXT, choice

from .member import MAX_MEMBERS, HostPort, Role, comparable

# The parameters that the gate uses. Drivers ignore the case of their names, and so does the gate.
QUERY = (
    "authMechanism",
    "authSource",
    "directConnection",
    "readPreference",
    "replicaSet",
    "ssl",
    "tls",
)
# These parameters do not change whether a driver can connect, so the gate ignores them.
_HARMLESS = (
    *("appName", "compressors", "connectTimeoutMS", "heartbeatFrequencyMS", "journal"),
    *("maxIdleTimeMS", "maxPoolSize", "minPoolSize", "readConcernLevel", "retryReads"),
    *("retryWrites", "serverSelectionTimeoutMS", "socketTimeoutMS", "timeoutMS", "w", "wTimeoutMS"),
)
MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-1", "PLAIN")
OPTIONS = (
    *security.LOGIN_OPTIONS,
    security.ON_AUTH_REFUSED,
    Option("role", choice("primary", "secondary"), "the role that at least one member must have"),
    Option(
        "replica-set", TEXT, "the name that the replica set must have; ?replicaSet= does the same"
    ),
    Option("min-members", NUMBER, "the minimum number of primary and secondary members"),
    Option(
        "srv",
        FLAG,
        "find the hosts in the SRV record of this name; mongodb+srv:// does the same",
        False,
    ),
    Option("unix-socket", PATH, "a Unix socket to connect to instead of the host"),
    security.TLS,
    *security.TLS_OPTIONS,
)
# The gate does not support these parameters. Each has an option that replaces it.
_REPLACED = {
    "tlsCAFile": "#ca=PATH",
    "tlsCertificateKeyFile": "#cert=PATH",
    "tlsInsecure": "#insecure",
    "tlsAllowInvalidCertificates": "#insecure",
    "tlsAllowInvalidHostnames": "#server-name=NAME",
}

# The role that each value of `readPreference` requires in a replica set.
_PREFERENCES = {
    "primary": Role.PRIMARY,
    "primaryPreferred": "",
    "secondary": Role.SECONDARY,
    "secondaryPreferred": "",
    "nearest": "",
}


@dataclass(frozen=True)
class Spec:
    """The requirements of a `mongodb:` target.

    Texts are empty and numbers are 0 where the target sets none.

    `hosts` contains the hosts in the target. If `direct` is true, the probe connects only to the
    target's one host, and not to other members of its replica set. `source` is the database that
    contains the user. `mechanism` is empty if the server may choose the login mechanism.

    `role` is the role that a member of a replica set must have. Unless `has_role_option` is true,
    it comes from the read preference, and does not apply to other servers.
    """

    hosts: tuple[HostPort, ...]
    set_name: str
    role: str
    has_role_option: bool
    min_members: int
    direct: bool
    user: str
    source: str
    mechanism: str
    tls: bool

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        query = _parameters(target)
        mechanism = query.get("authmechanism", "").upper()
        # Like drivers, use authSource, or else the database in the path, or else the default of the
        # mechanism. For PyMongo, a dot in the path starts the name of a collection.
        database = percent_decoded(target.path.removeprefix("/")).partition(".")[0]
        source = query.get("authsource", "") or database
        user = target.login_user
        direct = query.get("directconnection") == "true" or bool(target.text("unix-socket"))
        # With a login, the target requires the same as a driver. A direct connection has no
        # preference.
        preference = query.get("readpreference", "primary") if user and not direct else ""
        return cls(
            hosts=tuple(comparable(*host) for host in target.hosts),
            set_name=target.text("replica-set") or query.get("replicaset", ""),
            role=target.text("role") or _PREFERENCES.get(preference, ""),
            has_role_option=bool(target.text("role")),
            min_members=int(target.number("min-members") or 0),
            direct=direct,
            user=user,
            source=source or ("$external" if mechanism == "PLAIN" else "admin"),
            mechanism="" if mechanism == "DEFAULT" else mechanism,
            tls=security.wants_tls(target) or "true" in (query.get("tls"), query.get("ssl")),
        )

    @property
    def uses_discovery(self) -> bool:
        """True if the probe finds members as drivers do.

        Drivers use the names in the configuration of the replica set.
        """
        return not self.direct and bool(self.user or self.set_name or self.role or self.min_members)

    @property
    def accepts_standalone(self) -> bool:
        """False if the target has a login and several hosts.

        Drivers then ignore a standalone server.
        """
        return not self.user or len(self.hosts) == 1


def _parameters(target: Target) -> dict[str, str]:
    """Return the parameters of the target's query, with their names in lower case."""
    return {name.lower(): value for name, value in target.parameters}


def notes(target: Target) -> tuple[str, ...]:
    """Return a note about the parameters that the gate ignores."""
    unknown = target.unknown_parameters((*QUERY, *_HARMLESS, *_REPLACED))
    return unknown_notes(dict(unknown), target.query)


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    if mistake := second_query(target.query):
        return (mistake,)
    unknown = target.unknown_parameters((*QUERY, *_HARMLESS, *_REPLACED))
    spec, query = Spec.from_target(target), _parameters(target)
    # If the gate does not support the login mechanism, the user may not need a password.
    supported = spec.mechanism in ("", *MECHANISMS)
    mistakes = [*security.check_login(target, user_alone=not supported)]
    if not (spec.tls or target.flag("srv") or "false" in (query.get("tls"), query.get("ssl"))):
        mistakes += security.check_unknown_tls(target.scheme, unknown)
    mistakes += [
        f"?{name}= is not supported; use {option}"
        for name, option in _REPLACED.items()
        if query.get(name.lower(), "false") != "false"
    ]
    mistakes += [
        f"the value of ?{name}= is unknown; use true or false"
        for name in ("tls", "ssl", "directConnection")
        if query.get(name.lower(), "true") not in ("true", "false")
    ]
    mistakes += [
        f"?{name}= is empty; add a value, or remove the parameter"
        for name in ("authSource", "replicaSet")
        if query.get(name.lower()) == ""
    ]
    if "%00" in target.path + target.query:
        mistakes.append("the database or a parameter contains a NUL character; remove %00")
    if ";" in target.query:
        # PyMongo accepts it between parameters, but other drivers do not.
        mistakes.append(
            "the URL's query contains a semicolon; write & between parameters, or %3B in a value"
        )
    if spec.user and query.get("readpreference", "primary") not in _PREFERENCES:
        mistakes.append(
            f"the value of ?readPreference= is unknown; use one of {', '.join(_PREFERENCES)}"
        )
    if spec.tls and "false" in (query.get("tls"), query.get("ssl")):
        mistakes.append(
            "?tls=false turns TLS off, but another option requires it; remove one of them"
        )
    if target.text("replica-set") and query.get("replicaset", spec.set_name) != spec.set_name:
        mistakes.append("#replica-set= and ?replicaSet= name different sets; remove one of them")
    if len(target.hosts) > MAX_MEMBERS:
        mistakes.append(f"the target has {len(target.hosts)} hosts; use at most {MAX_MEMBERS}")
    if spec.direct and (len(target.hosts) > 1 or spec.min_members > 1):
        option = "#unix-socket=" if target.text("unix-socket") else "?directConnection=true"
        mistakes.append(f"{option} checks one server only; write one host, without #min-members=")
    if target.flag("srv") and len(target.hosts) > 1:
        mistakes.append("#srv finds the hosts in DNS; write one name")
    return (*mistakes, *_check_mechanism(spec))


def _check_mechanism(spec: Spec) -> list[str]:
    if spec.mechanism and spec.mechanism not in MECHANISMS:
        others = f"use {', '.join(MECHANISMS[:-1])} or {MECHANISMS[-1]}"
        return [f"?authMechanism={spec.mechanism} is not supported; {others}, or remove the login"]
    mistakes = []
    if spec.mechanism and not spec.user:
        mistakes.append("?authMechanism= needs a user; add #user=NAME")
    if spec.mechanism == "PLAIN" and not spec.tls:
        mistakes.append("?authMechanism=PLAIN sends the password unencrypted; add #tls")
    return mistakes
