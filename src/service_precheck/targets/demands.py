"""A client's security demands: the conditions that a server must meet to get the password.

The readers of drivers' URLs and `suggest` all describe them with `Demands`. The gate honours each
demand, or rejects the target.
"""

from dataclasses import dataclass
from enum import IntEnum

from .security import TLS
from .target import Scheme, quoted


class Tls(IntEnum):
    """How much TLS a client demands, from the least to the most."""

    UNSPECIFIED = 0
    OFF = 1
    PREFERRED = 2
    ENCRYPTED = 3  # with any certificate
    VERIFIED = 4  # with a trusted certificate for the server's name


@dataclass(frozen=True)
class Demands:
    """The security settings of a client. `Demands()` demands nothing.

    ca: the path of the certificates to trust instead of the system's. Only for `Tls.VERIFIED`.
    server_name: the name in the certificate, if it is not the host. Only for `Tls.VERIFIED`.
    cert, key: the paths of the client's certificate and key. They need at least `Tls.ENCRYPTED`.
    tls_1_3: True if the client refuses TLS 1.2. Only for PostgreSQL and MySQL.
    channel_binding: True if the login must be bound to the TLS connection. Only for PostgreSQL.
    login_methods: the allowed values of `#require-auth=`, or none for all. Only for PostgreSQL.
    unsupported: the names of the settings that the gate cannot honour. If there is one, the gate
        must not log in.
    """

    tls: Tls = Tls.UNSPECIFIED
    ca: str = ""
    server_name: str = ""
    cert: str = ""
    key: str = ""
    tls_1_3: bool = False
    channel_binding: bool = False
    login_methods: tuple[str, ...] = ()
    unsupported: tuple[str, ...] = ()

    @property
    def files(self) -> tuple[str, ...]:
        """The paths of the files that the gate needs to honour these demands."""
        return tuple(path for path in (self.ca, self.cert, self.key) if path)

    def options(self, scheme: Scheme) -> list[str]:
        """Return the options for a target, encoded and without `#`: `["tls=require", "ca=/ca"]`.

        Raises ValueError if a demand is unsupported, or if it needs TLS and `scheme` has none.
        """
        if self.unsupported:
            raise ValueError(f"no option honours {self.unsupported[0]}")
        values = {}
        if self.tls is Tls.VERIFIED:
            values["ca"] = self.ca
            values["server-name"] = self.server_name
        if self.tls >= Tls.ENCRYPTED:
            values["cert"] = self.cert
            values["cert-key" if scheme.option("cert-key") else "key"] = self.key
        options = self._tls_mode(scheme)
        options += [f"{name}={quoted(value)}" for name, value in values.items() if value]
        if self.tls_1_3:
            options.append("min-tls=1.3")
        if self.channel_binding:
            options.append("channel-binding")
        return options + [f"require-auth={method}" for method in self.login_methods]

    def _tls_mode(self, scheme: Scheme) -> list[str]:
        switch = scheme.option("tls")
        if self.tls >= Tls.ENCRYPTED and not (switch or scheme.plain):
            raise ValueError(f"{scheme.name}:// has no TLS")
        if self.tls is Tls.ENCRYPTED:
            return ["insecure"]
        if self.tls is Tls.UNSPECIFIED or switch is None:
            return []
        if switch is TLS:
            return ["tls"] if self.tls is Tls.VERIFIED else []
        modes = {Tls.OFF: "off", Tls.PREFERRED: "prefer", Tls.VERIFIED: "require"}
        return [f"tls={modes[self.tls]}"]
