"""Search a body for the regular expressions in `#matches=`, in a child process.

Some patterns take minutes for some texts. Python's `re` has no timeout, and stops all other threads
meanwhile. That would defeat the gate's timeout, and freeze the application of a monitor.
"""

import base64

from service_precheck.core.causes import Cause
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import unproven
from service_precheck.system import isolated

_SEARCH = "service_precheck.system.regex:unmatched"


def unmatched(patterns: tuple[str, ...], body: bytes, attempt: Attempt) -> list[str]:
    """Return the patterns that match nowhere in a UTF-8 body. Raises NotReady."""
    # Unlike escaped JSON, 64 KiB in Base64 always fit into the child's environment.
    arguments = {"patterns": patterns, "encoded_text": base64.b64encode(body).decode()}
    try:
        return list(isolated.call(_SEARCH, arguments, attempt.deadline, attempt.is_abandoned))
    except TimeoutError:
        seen = f"the search for #matches= did not finish within {attempt.limit()}"
        hint = "simplify the pattern; on a slow CPU, raise #attempt-timeout"
        raise unproven(Cause.UNEXPECTED_BODY, seen, hint) from None
    except ChildProcessError as error:
        seen = f"the search for #matches= failed: its {error}"
        raise unproven(Cause.LOCAL, seen, "check the memory limit") from None
