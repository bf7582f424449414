"""The security demands in the parameters of PostgreSQL's drivers.

First, `_as_libpq` translates the parameters of any driver into those of libpq. Then the module
`libpq` combines these with variables such as PGSSLMODE, and returns the demands. So a new driver
needs only a translation.

As in libpq, a missing parameter falls back on its variable, but an empty one does not.
"""

import os
from collections.abc import Mapping

from service_precheck.connections.connection import Remedy, Unsupported
from service_precheck.connections.demands import OFF, Demands, Tls, cannot_honour
from service_precheck.connections.kinds import Format, Kind
from service_precheck.connections.parameters import Parameters
from service_precheck.core.errors import ErrorKind

from . import libpq

_VERIFYING = ("verify-ca", "verify-full")


def take_demands(
    kind: Kind, given: Parameters, environment: Mapping[str, str], *, is_socket: bool
) -> tuple[Demands, list[str]]:
    """Remove the parameters for security. Return the demands, and the notes for the log."""
    named_check = _named_check(kind, given, environment)
    own = _as_libpq(kind, given)
    demands, without_variables = libpq.demands(environment, own), libpq.demands({}, own)
    follows_variables = demands != without_variables
    if is_socket:
        # PostgreSQL does not offer TLS on Unix sockets, and its drivers ignore the mode there.
        demands = demands._replace(tls=Tls.UNSPECIFIED, sslcert="", sslkey="")
    elif demands.tls >= Tls.ENCRYPTED:
        # The default file counts only now, because it must not turn TLS on.
        defaults = {"PGSSLROOTCERT": _default_file(environment, "root.crt")}
        demands = libpq.demands({**defaults, **environment}, own)
    demands = demands._replace(named_check=named_check)
    if demands.sslcert and not demands.sslkey:
        demands = demands._replace(sslkey=_default_file(environment, "postgresql.key"))
    if (
        own.get("sslkey")
        and not demands.sslcert
        and demands.tls is Tls.UNSPECIFIED
        and not is_socket
    ):
        # node-postgres turns TLS on for a key alone.
        given.reject_demand("?sslkey= has no certificate", "add sslcert=PATH", Remedy.TLS_MODE)
    _reject_unsupported(given, demands.sslkey, libpq.unsupported(environment, own))
    if not follows_variables:
        return demands, []
    names = ", ".join(filter(environment.get, libpq.VARIABLES.values()))
    note = f"for settings that the target omits, the gate follows {names}"
    return demands._replace(
        is_inherited=without_variables.tls is Tls.UNSPECIFIED,
        inherits_sslcert=bool(demands.sslcert) and not without_variables.sslcert,
    ), [note]


def _named_check(kind: Kind, given: Parameters, environment: Mapping[str, str]) -> Tls:
    if given.get("sslaccept") == "strict":
        return Tls.VERIFIED
    reads_variables = kind.format not in (Format.JDBC, Format.R2DBC, Format.DOTNET)
    default = environment.get("PGSSLMODE", "") if reads_variables else ""
    mode = (given.get("sslmode") or given.get("ssl") or default).lower().replace("_", "-")
    return libpq.MODES[mode] if mode in _VERIFYING else Tls.UNSPECIFIED


def _default_file(environment: Mapping[str, str], name: str) -> str:
    """Return the path of a file that libpq uses by default, or "" if it does not exist."""
    home = environment.get("HOME")
    path = f"{home}/.postgresql/{name}"
    return path if home and os.path.isfile(path) else ""


def _reject_unsupported(given: Parameters, key: str, settings: list[str]) -> None:
    if key.endswith((".pk8", ".der", ".p12", ".pfx")):
        problem = "the gate cannot read the key in ?sslkey=, because it is not a PEM file"
        given.reject_demand(problem, "add #cert=PATH#key=PATH with PEM files", unless=Remedy.KEY)
    for setting in settings:
        error = cannot_honour(setting)
        if setting in libpq.VARIABLES.values():
            error = error._replace(kind=ErrorKind.VARIABLE)
        given.unsupported += (Unsupported(error, is_doubt=True),)


def _as_libpq(kind: Kind, given: Parameters) -> dict[str, str]:
    """Remove any driver's parameters for security, and return those of libpq that mean the same."""
    # This comes first, because it looks at the mode as the user wrote it.
    factory = _take_factory(kind, given)
    mode = _take_mode(kind, given)
    own = {
        name: given.pop(spelling)
        for name in libpq.VARIABLES
        for spelling in (name, name.replace("_", ""))
        if spelling in given
    }
    if mode:
        own["sslmode"] = mode
    if "sslaccept" in given:
        own = _for_prisma(own, given.pop("sslaccept"))
    return _for_pgjdbc(own, factory, is_jdbc=kind.format is Format.JDBC)


def _take_mode(kind: Kind, given: Parameters) -> str:
    """Return the mode from `sslmode`, or else from the scheme, or else from `ssl`, or else ""."""
    mode, ssl = given.pop("sslmode", "").lower().replace("_", "-"), given.pop("ssl", None)
    if mode:
        if mode not in libpq.MODES:
            given.reject_demand("the TLS mode is unknown", f"use one of {', '.join(libpq.MODES)}")
        return mode
    if kind.prefix.startswith("r2dbcs:"):
        return "verify-full"
    return "" if ssl is None else _mode_for_ssl(kind, ssl.lower(), given)


def _mode_for_ssl(kind: Kind, ssl: str, given: Parameters) -> str:
    """Return the `sslmode` that a value of `ssl` means for a driver."""
    if ssl in libpq.MODES:
        return ssl
    if kind.format in (Format.JDBC, Format.R2DBC):
        return "" if ssl in OFF else "verify-full"
    if ssl not in ("true", "1", "false", "0", ""):
        given.reject_demand("the value of ?ssl= is unknown", "use true or false")
    # libpq would accept any certificate, but node-postgres and Ecto do not.
    return "disable" if ssl in OFF else "verify-full"


def _for_prisma(own: dict[str, str], sslaccept: str) -> dict[str, str]:
    """Return the parameters as Prisma means them. Its `sslcert` is the server's authority."""
    is_lax = sslaccept == "accept_invalid_certs" and own.get("sslmode") not in _VERIFYING
    translated = own | {"sslmode": "no-verify" if is_lax else "verify-full"}
    if "sslcert" in translated:
        translated.setdefault("sslrootcert", translated.pop("sslcert"))
    return translated


def _for_pgjdbc(own: dict[str, str], factory: dict[str, str], *, is_jdbc: bool) -> dict[str, str]:
    """Return the parameters as pgJDBC means them, with those that stand for its `sslfactory`."""
    mode = own.get("sslmode", "")
    if is_jdbc:
        # pgJDBC does not read PGSSLNEGOTIATION, and older servers would refuse what it asks for.
        own = {"sslnegotiation": ""} | own
    if is_jdbc and mode and mode not in _VERIFYING:
        # Unlike libpq, pgJDBC ignores the file in these modes.
        own = own | {"sslrootcert": ""}
    return own if mode == "disable" else own | factory


def _take_factory(kind: Kind, given: Parameters) -> dict[str, str]:
    """Remove pgJDBC's `sslfactory` if we know its class, and return libpq's equivalent."""
    factory = given.get("sslfactory", "").removeprefix("org.postgresql.ssl.")
    argument = given.get("sslfactoryarg", "")
    if factory == "NonValidatingFactory":
        # Only pgJDBC lets a factory weaken a named mode. `ssl=true` does not name one.
        written = given.get("sslmode") or given.get("ssl", "")
        must_verify = written.lower().startswith("verify") and kind.format is not Format.JDBC
        same = {} if must_verify else {"sslmode": "no-verify"}
    elif factory == "DefaultJavaSSLFactory":
        same = {"sslrootcert": "system"}
    elif factory == "SingleCertValidatingFactory" and argument.startswith("file:"):
        same = {"sslrootcert": given.pop("sslfactoryarg").removeprefix("file:")}
    elif factory in ("LibPQFactory", "jdbc4.LibPQFactory"):
        same = {}
    else:
        return {}
    del given["sslfactory"]
    return same
