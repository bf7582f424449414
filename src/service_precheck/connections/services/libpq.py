"""The security demands in libpq's parameters and environment variables.

See "Parameter Key Words", "Environment Variables" and "SSL Support" in libpq's documentation.
"""

from collections.abc import Mapping

from service_precheck.connections.demands import Demands, Tls

# The variable for each parameter that concerns security. None of them contains a password.
VARIABLES = {
    "sslmode": "PGSSLMODE",
    "requiressl": "PGREQUIRESSL",
    "sslrootcert": "PGSSLROOTCERT",
    "sslcert": "PGSSLCERT",
    "sslkey": "PGSSLKEY",
    "sslcertmode": "PGSSLCERTMODE",
    "sslnegotiation": "PGSSLNEGOTIATION",
    "sslcrl": "PGSSLCRL",
    "sslcrldir": "PGSSLCRLDIR",
    "ssl_min_protocol_version": "PGSSLMINPROTOCOLVERSION",
    "channel_binding": "PGCHANNELBINDING",
    "require_auth": "PGREQUIREAUTH",
    "requirepeer": "PGREQUIREPEER",
    "gssencmode": "PGGSSENCMODE",
    "service": "PGSERVICE",
}
MODES = {
    "disable": Tls.OFF,
    "allow": Tls.PREFERRED,
    "prefer": Tls.PREFERRED,
    "require": Tls.ENCRYPTED,
    "no-verify": Tls.ENCRYPTED,  # only in node-postgres
    "verify-ca": Tls.VERIFIED_CA,
    "verify-full": Tls.VERIFIED,
}
# With a CA file, libpq checks the chain in these modes, but not the name.
_CHAIN_ONLY = ("require", "verify-ca")
# libpq refuses `sslnegotiation=direct` in these modes.
_MAYBE_PLAIN = (Tls.OFF, Tls.PREFERRED)
# The methods in `require_auth` with which the gate can log in, and the others.
LOGIN_METHODS = ("scram-sha-256", "md5", "password", "none")
_OTHER_METHODS = ("gss", "sspi", "oauth")
# The gate can honour only these values of these parameters.
_SUPPORTED = {
    "sslmode": tuple(MODES),
    "requiressl": ("0", "1"),
    "sslcertmode": ("allow", "disable"),
    "sslcrl": (),
    "sslcrldir": (),
    "ssl_min_protocol_version": ("tlsv1", "tlsv1.1", "tlsv1.2", "tlsv1.3"),
    "channel_binding": ("disable", "allow", "prefer", "require"),
    "requirepeer": (),
    "gssencmode": ("disable", "allow", "prefer"),
    # The service's file may contain any demand.
    "service": (),
}


def demands(environment: Mapping[str, str], parameters: Mapping[str, str]) -> Demands:
    """Return the demands of a client with these variables, and these parameters in its URL.

    As in libpq, each parameter replaces its variable. A variable never makes the gate less careful,
    so `PGSSLMODE=disable` leaves TLS unspecified. This function reads neither files nor the
    environment of the process.
    """
    own = dict(parameters)
    if own.get("requiressl") == "1":
        own.setdefault("sslmode", "require")
    if own.get("sslrootcert") and environment.get("PGSSLMODE") != "verify-ca":
        # A weaker mode in a variable must not turn the check off.
        own.setdefault("sslmode", "verify-full")
    given = _settings(environment, own)
    found = _tls_demands(given)
    if found.tls < Tls.ENCRYPTED and not own.get("sslmode"):
        found = Demands()
    if given["sslcertmode"].lower() != "disable":
        found = found._replace(sslcert=given["sslcert"], sslkey=given["sslkey"])
    return found._replace(
        tls_first=given["sslnegotiation"].lower() == "direct" and found.tls not in _MAYBE_PLAIN,
        tls_1_3=given["ssl_min_protocol_version"].lower() == "tlsv1.3",
        channel_binding=given["channel_binding"].lower() == "require",
        login_methods=_login_methods(given["require_auth"]),
    )


def unsupported(environment: Mapping[str, str], parameters: Mapping[str, str]) -> list[str]:
    """Return the settings whose values the gate cannot honour, as `?sslcrl=` or `PGSSLCRL`."""
    given = _settings(environment, parameters)
    names = [
        name for name, values in _SUPPORTED.items() if given[name].lower() not in ("", *values)
    ]
    if given["require_auth"] and not _login_methods(given["require_auth"]):
        names.append("require_auth")
    return [f"?{name}=" if name in parameters else VARIABLES[name] for name in names]


def _settings(environment: Mapping[str, str], parameters: Mapping[str, str]) -> dict[str, str]:
    return {name: parameters.get(name, environment.get(VARIABLES[name], "")) for name in VARIABLES}


def _tls_demands(given: Mapping[str, str]) -> Demands:
    """Return the mode of TLS, with the CA file that it uses."""
    mode, ca = given["sslmode"].lower(), given["sslrootcert"]
    if not mode and given["requiressl"] == "1":
        mode = "require"
    tls = MODES.get(mode, Tls.UNSPECIFIED)
    if ca == "system":
        # libpq refuses every weaker mode with this value.
        return Demands(Tls.VERIFIED)
    if tls is Tls.OFF:
        return Demands(tls)
    if ca and mode != "no-verify":
        # In the other modes, some drivers check the name.
        tls = Tls.VERIFIED_CA if mode in _CHAIN_ONLY else Tls.VERIFIED
        return Demands(tls, ca)
    if given["channel_binding"].lower() == "require":
        tls = max(tls, Tls.ENCRYPTED)
    return Demands(tls)


def _login_methods(text: str) -> tuple[str, ...]:
    """Return our methods that a list like `md5,none` or `!password` allows, if it is valid."""
    words = set(text.split(","))
    known = (*LOGIN_METHODS, *_OTHER_METHODS)
    if words.issubset(known):
        return tuple(method for method in LOGIN_METHODS if method in words)
    if words.issubset(f"!{method}" for method in known):
        return tuple(method for method in LOGIN_METHODS if f"!{method}" not in words)
    return ()
