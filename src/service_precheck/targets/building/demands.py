"""Turn the security demands of a connection into the options of a target.

The user's own options outrank the connection. The first row that applies decides on TLS:

| the user has written | the mode of TLS |
|---|---|
| `#tls=off`, `#tls=prefer`, `#tls=false` or `#unix-socket=` | only what the option says |
| `#insecure` | `ENCRYPTED` |
| `#tls`, `#tls=require` or `#server-name=` | `VERIFIED` |
| `#insecure=false`, `#verify-ca=false` or `#aws-iam` | `VERIFIED`, if the connection has TLS |
| `#ca=`, `#cert=`, `#alpn=` or `#min-days=` | `VERIFIED`, if only PGSSLMODE has chosen a mode |
| `#ca=`, `#verify-ca` or `#min-days=` | `VERIFIED`, unless the URL asks for `VERIFIED_CA` |
| none of these | that of the connection |
"""

from collections.abc import Iterator

from service_precheck.connections.connection import Connection
from service_precheck.connections.demands import Demands, Tls, cannot_honour, needed_tls
from service_precheck.connections.parameters import listed
from service_precheck.core.errors import InvalidInput
from service_precheck.targets.options.security import (
    ALPN,
    AWS_IAM,
    CA,
    CERT,
    CERT_KEY,
    INSECURE,
    KEY,
    MIN_DAYS,
    MIN_TLS,
    SERVER_NAME,
    SSLCERT,
    SSLKEY,
    STARTTLS,
    TLS,
    UNIX_SOCKET,
    VERIFY_CA,
)
from service_precheck.targets.target import Scheme, Target


def overridden(demands: Demands, written: Target) -> Demands:
    """Return the demands with the mode of TLS that applies beside the user's own options."""
    if not written.scheme.has(INSECURE):
        return demands
    tls = _chosen_mode(written)
    if tls is None and _is_made_stricter(demands, written):
        tls = Tls.VERIFIED
    if tls is None:
        tls = demands.tls
    else:
        demands = demands._replace(password_proof=False)
    if tls is Tls.VERIFIED_CA and not (written[CA] or demands.ca):
        # Anybody can get a certificate for some name from a public authority.
        tls = Tls.VERIFIED
    return demands._replace(tls=tls)


def _chosen_mode(written: Target) -> Tls | None:
    """Return the mode from the first three rows of the table, or None."""
    # Depending on the scheme, `#tls` is a flag or a word.
    switch = dict(written.given).get(TLS.name)
    if switch in (False, "off", "prefer") or written.has(UNIX_SOCKET):
        return Tls.UNSPECIFIED
    if written[INSECURE]:
        return Tls.ENCRYPTED
    return Tls.VERIFIED if switch or written.has(SERVER_NAME) else None


def _is_made_stricter(demands: Demands, written: Target) -> bool:
    """Return True if the next three rows of the table lead to `VERIFIED`."""
    forbids_less = (INSECURE.name, False) in written.given or (
        VERIFY_CA.name,
        False,
    ) in written.given
    if demands.tls > Tls.OFF and (forbids_less or written.is_set(AWS_IAM)):
        return True
    if demands.is_inherited and any(map(written.has, (CA, CERT, ALPN, MIN_DAYS))):
        # These options imply `#tls=require`, which PGSSLMODE must not weaken.
        return True
    return demands.tls is not Tls.VERIFIED_CA and any(
        map(written.is_set, (CA, VERIFY_CA, MIN_DAYS))
    )


def errors(connection: Connection, scheme: Scheme) -> Iterator[InvalidInput]:
    """Yield an error for each unknown parameter that may demand more than the target offers."""
    for parameter in connection.unknown:
        needed, shown = needed_tls(parameter.name, parameter.value), listed([parameter])
        if needed is None or (scheme.has_driver and needed is not Tls.UNSPECIFIED):
            yield cannot_honour(shown)
        elif needed > connection.demands.tls:
            problem = f"the gate does not know {shown}, which seems to require TLS"
            yield InvalidInput(problem, f"{_how_to_verify(scheme)}, or remove the parameter")


def _how_to_verify(scheme: Scheme) -> str:
    if scheme.has(TLS):
        return "add #tls" if scheme.option(TLS.name) is TLS else "add #tls=require"
    return "add #ca=PATH" if scheme.has(CA) else f"use {scheme.name}s://"


def honouring(demands: Demands, target: Target) -> Target:
    """Return a target with the options for these demands, where it has none of its own."""
    if not target.scheme.has(INSECURE):
        # The scheme has no TLS, or leaves it to a driver.
        return target
    target = _with_mode(demands.tls, _with_sslcert(demands, target))
    if demands.tls >= Tls.VERIFIED_CA:
        target = target.with_default(CA, demands.ca).with_default(SERVER_NAME, demands.server_name)
    if demands.tls >= Tls.ENCRYPTED:
        key = CERT_KEY if target.scheme.has(CERT_KEY) else KEY
        target = target.with_default(CERT, demands.cert).with_default(key, demands.key)
    if demands.tls is Tls.VERIFIED_CA:
        target = target.with_default(VERIFY_CA, True)
    return target.with_default(MIN_TLS, "1.3") if demands.tls_1_3 else target


def _with_sslcert(demands: Demands, written: Target) -> Target:
    """Return the target with a driver's `sslcert` and `sslkey`, unless they are of no use."""
    if not written.scheme.has(SSLCERT) or demands.cert or demands.tls is Tls.OFF:
        return written
    if written.has(CERT) or written.has(KEY):
        return written.with_default(CERT, demands.sslcert).with_default(KEY, demands.sslkey)
    # A file without a key may be an authority, which `#insecure` outranks.
    is_outranked = written[INSECURE] and not demands.sslkey
    if is_outranked or not demands.sslcert or written[STARTTLS] == "off" or written[UNIX_SOCKET]:
        return written
    return written.with_default(SSLCERT, demands.sslcert).with_default(SSLKEY, demands.sslkey)


def _with_mode(tls: Tls, target: Target) -> Target:
    if tls is Tls.ENCRYPTED:
        return target.with_default(INSECURE, True)
    is_implied = any(map(target.has, (CA, SERVER_NAME, MIN_DAYS)))
    if tls is Tls.UNSPECIFIED or is_implied or not target.scheme.has(TLS):
        return target
    if target.scheme.option(TLS.name) is TLS:
        return target.with_default(TLS, tls >= Tls.VERIFIED_CA)
    modes = {Tls.OFF: "off", Tls.PREFERRED: "prefer"}
    return target.with_default(STARTTLS, modes.get(tls, "require"))
