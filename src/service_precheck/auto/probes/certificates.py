"""Decide whether a certificate that the gate cannot verify would stop the application, too.

The application may trust an authority that the gate lacks, or check less than its URL suggests. So
the gate holds only in these cases, and otherwise checks the server without credentials:

| the settings name | the gate holds if the certificate |
|---|---|
| an authority, with a mode that verifies | fails that check in any way |
| a check of the chain, such as `verify-ca` | has expired |
| a check of the name, such as `verify-full` | has expired, or is for another host |
"""

import os
from fnmatch import fnmatchcase

from service_precheck.auto.plan import Verification
from service_precheck.connections.demands import Tls
from service_precheck.core.causes import Cause
from service_precheck.core.secrets import printable
from service_precheck.core.text import listed
from service_precheck.core.verdict import Verdict
from service_precheck.net.tls_settings import Session
from service_precheck.targets.options.security import CA, SERVER_NAME
from service_precheck.targets.target import Target

MAX_SHOWN_NAMES = 3


def stops_application(failure: Verdict, verification: Verification) -> bool:
    """Return True if the gate's own verification shows that the application's must fail."""
    match failure.cause:
        case Cause.TLS_UNTRUSTED:
            return verification.names_authority
        case Cause.TLS_EXPIRED:
            return verification.names_authority or verification.mode >= Tls.VERIFIED_CA
        case Cause.TLS_NAME:
            return verification.names_authority or verification.mode is Tls.VERIFIED
    return False


def fault_in(session: Session, target: Target, mode: Tls) -> Verdict | None:
    """Return a fault of an unverified certificate that no trusted issuer would cure, or None."""
    subject = f"the certificate of {target.where()}"
    if mode >= Tls.VERIFIED_CA and session.days is not None and session.days < 0:
        return Verdict(Cause.TLS_EXPIRED, f"{subject} has expired", "renew it")
    host = target[SERVER_NAME] or target.host
    if mode is Tls.VERIFIED and _is_for_other_host(session, host):
        names = listed(printable(name, 80) for name in session.alternative_names[:MAX_SHOWN_NAMES])
        hint = "use a name from the certificate as the host"
        return Verdict(Cause.TLS_NAME, f"{subject} is only for other names, such as {names}", hint)
    return None


def _is_for_other_host(session: Session, host: str) -> bool:
    """Return True if even the most lenient driver would reject the names."""
    # MariaDB proves its own certificate, which has no such names, with the password. An IPv6
    # address has several spellings.
    if not session.alternative_names or ":" in host:
        return False
    names = (*session.alternative_names, *session.common_names)
    return not any(
        fnmatchcase(host.lower().rstrip("."), name.lower().rstrip(".")) for name in names
    )


def awaiting_authority(
    target: Target, failure: Verdict, verification: Verification
) -> Verdict | None:
    """Return the verdict if the gate's command lacks the authority's file, too, or else None."""
    is_missing = failure.cause is Cause.LOCAL and target[CA] and not os.path.exists(target[CA])
    # In its other modes, libpq goes on without the file.
    if not (is_missing and verification.awaits_file and verification.mode >= Tls.VERIFIED_CA):
        return None
    return failure.replace(hint="correct the path, or create the file", client_may_fix=True)
