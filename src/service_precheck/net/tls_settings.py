"""The input and the result of a TLS handshake. Unlike `tls`, this module does not load OpenSSL."""

from typing import NamedTuple


class TlsSettings(NamedTuple):
    """The TLS options of a target, which `security.TLS_OPTIONS` defines.

    `ca`, `cert` and `key` are paths. The server must select one of the protocols in `alpn`, unless
    `alpn_optional` is set. With `common_name`, a certificate without a subject alternative name
    (SAN) may contain the server's name as its common name (CN). `key_option` is the name of the
    scheme's option for `key`, which hints show. With `verify_ca`, a certificate from `ca` may be
    for any name.
    """

    ca: str = ""
    server_name: str = ""
    min_days: int | None = None
    alpn: tuple[str, ...] = ()
    cert: str = ""
    key: str = ""
    insecure: bool = False
    verify_ca: bool = False
    alpn_optional: bool = False
    common_name: bool = False
    key_option: str = "key"


class Session(NamedTuple):
    """The result of a handshake.

    version: a text like "TLSv1.3".
    alpn: the selected protocol; empty if there is none.
    name: the name that the certificate was checked for; empty if any name was enough.
    days: the number of days until the first certificate of the chain expires; None if unknown.
        With `insecure`, only the server's own certificate counts.
    chain: the certificates that the server sent, in DER, starting with its own.
    certificate_requested: True if the server asked for a client certificate.
    alternative_names, common_names: the names in the server's own certificate.
    """

    version: str
    alpn: str
    name: str
    days: int | None
    chain: tuple[bytes, ...] = ()
    certificate_requested: bool = False
    alternative_names: tuple[str, ...] = ()
    common_names: tuple[str, ...] = ()
