"""Find the system's root certificates, also if our OpenSSL was built for another system.

That is so with Python from python.org on macOS, and with `/precheck` in somebody else's image.
"""

import os
import ssl
import sys
from typing import NamedTuple

BUNDLES = (
    "/etc/ssl/certs/ca-certificates.crt",  # Debian, Ubuntu, Alpine, distroless
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  # Red Hat, Amazon Linux
    "/etc/pki/tls/certs/ca-bundle.crt",  # their older name
    "/etc/ssl/ca-bundle.pem",  # SUSE
    "/etc/ssl/cert.pem",  # macOS
)
# `/precheck` has the public roots, for an image without any.
FOLDERS = ("/etc/ssl/certs", f"{sys.base_prefix}/share/certs")


class Roots(NamedTuple):
    """A file with certificates, and a folder as `openssl rehash` leaves it. Either may be empty."""

    file: str = ""
    folder: str = ""


def default_roots() -> Roots:
    """Return the roots that OpenSSL finds on its own, as with SSL_CERT_FILE and SSL_CERT_DIR."""
    paths = ssl.get_default_verify_paths()
    return Roots(paths.cafile or "", paths.capath or "")


def system_roots() -> Roots:
    """Return OpenSSL's roots. If it has none, and the user chose none, return the first others."""
    default = default_roots()
    if os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR"):
        return default
    # On Windows, any user could create a folder C:\etc.
    if sys.platform == "win32" or default.file or _has_certificates(default.folder):
        return default
    for bundle in BUNDLES:
        if os.path.isfile(bundle):
            return Roots(file=bundle)
    for folder in FOLDERS:
        if _has_certificates(folder):
            return Roots(folder=folder)
    return default


def is_system_store(path: str) -> bool:
    """Return True if a path leads to one of the usual places of the public root certificates."""
    return os.path.realpath(path) in map(os.path.realpath, (*BUNDLES, *FOLDERS))


def _has_certificates(folder: str) -> bool:
    try:
        return any(name.endswith(".0") for name in os.listdir(folder))
    except OSError:
        return False
