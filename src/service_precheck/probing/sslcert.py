"""Find out what a driver's `sslcert` means for PostgreSQL or MySQL. Only its file shows that.

| the file | meaning |
|---|---|
| is missing | Nothing, as in libpq. Some images name such a file on purpose. (*) |
| has a key, in it or in `sslkey` | It is the client's certificate. |
| has no key | It is the server's authority, as in Prisma. |

(*) The application may still have the file, so the plans of `auto` look for it before a login.

Each attempt looks again, because the file may arrive late.
"""

import os
from collections.abc import Callable

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, cannot_log_in
from service_precheck.core.verdict import Verdict
from service_precheck.system.files import read_bytes
from service_precheck.targets.options.security import (
    CA,
    CERT,
    INSECURE,
    KEY,
    SSLCERT,
    SSLKEY,
    STARTTLS,
    VERIFY_CA,
    allows_requiring_tls,
    requiring_tls,
    wants_tls,
)
from service_precheck.targets.target import Target

# A bundle with all public authorities has about 300 KiB.
MAX_FILE_BYTES = 1 << 20
_UNVERIFIED = (Cause.TLS_UNTRUSTED, Cause.TLS_EXPIRED, Cause.TLS_NAME, Cause.TLS_PLAINTEXT)


def following(target: Target, probe: Callable[[Target], Verdict]) -> Verdict:
    """Run a probe with the options that the file in `#sslcert=` implies. Raises NotReady."""
    path = target[SSLCERT]
    if not path or target[STARTTLS] == "off" or is_missing(path):
        return probe(target)
    if target[SSLKEY] or b"PRIVATE KEY-----" in read_bytes(path, MAX_FILE_BYTES):
        if allows_requiring_tls(target):
            # node-postgres turns TLS on for a certificate.
            target = requiring_tls(target)
        return probe(target.with_default(CERT, path).with_default(KEY, target[SSLKEY]))
    return _with_authority(target, path, probe)


def is_missing(path: str) -> bool:
    """Return True if the file does not exist. As in libpq, a lack of permission does not count."""
    try:
        os.stat(path)
    except OSError as error:
        return isinstance(error, FileNotFoundError | NotADirectoryError)
    return False


def _with_authority(target: Target, path: str, probe: Callable[[Target], Verdict]) -> Verdict:
    """Log in only if the authority has signed the server's certificate.

    By default, Prisma accepts any certificate. So another one is no reason to wait.
    """
    if wants_tls(target) and not target[INSECURE]:
        return probe(target.with_default(CA, path))
    if not target.login_user:
        return probe(target)
    strict = target.without(INSECURE, STARTTLS).with_option(CA, path).with_option(VERIFY_CA, True)
    try:
        return probe(strict)
    except NotReady as error:
        if error.verdict.cause not in _UNVERIFIED:
            raise
        hint = f"use a server with a certificate from {path}, or add #insecure"
        raise cannot_log_in(error.verdict.seen, hint) from error
