"""The causes that the probes of most services can report."""

from service_precheck.core.causes import Cause

# The server needs credentials, refuses them, or does not allow a request to their user.
LOGIN_CAUSES = (Cause.AUTH_REQUIRED, Cause.AUTH_REFUSED, Cause.FORBIDDEN)
# A scheme's `causes` start with these, unless its probe never reports one of them.
USUAL_CAUSES = (
    *LOGIN_CAUSES,
    Cause.MISSING_OBJECT,
    Cause.NOT_READY,
    Cause.OVERLOADED,
    Cause.UNSUPPORTED,
)
