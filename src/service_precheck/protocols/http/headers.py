"""Check the headers of a response against `#expect-header=`."""

import re

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secret_names import may_be_secret_header
from service_precheck.core.secrets import printable
from service_precheck.net.http1 import Response

_REDIRECT_HINT = "the gate follows redirects; to check the redirect itself, add #status=3xx"


def check_header(response: Response, seen: str, expected: str) -> str:
    """Check one `NAME` or `NAME: VALUE`, and describe it. Raises NotReady, starting with `seen`.

    The value must equal the whole header, or one of its parts between commas and semicolons. So
    `application/json` matches `application/json; charset=utf-8`, but `up` does not match `backup`.
    """
    name, _, value = (part.strip() for part in expected.partition(":"))
    values = [text for key, text in response.headers if key == name.lower()]
    if not values:
        is_redirect_meant = name.lower() == "location" and response.status < 300
        hint = _REDIRECT_HINT if is_redirect_meant else ""
        raise blocked(Cause.UNEXPECTED_BODY, f"{seen}, but has no header {name}", hint)
    parts = {part.strip() for text in values for part in (text, *re.split("[,;]", text))}
    if value and value not in parts:
        actual = "another value" if may_be_secret_header(name) else _shown(values[0])
        mismatch = f"its header {name} has {actual}, expected '{printable(value, 80)}'"
        raise blocked(Cause.UNEXPECTED_BODY, f"{seen}, but {mismatch}")
    return f"has the header {printable(expected, 120)}"


def _shown(value: str) -> str:
    """Quote a value. If it is a URL, leave out its credentials, parameters and fragment."""
    public = re.sub(r"([?#]|;(?! )).*", r"\1...", re.sub("//[^/]*@", "//", value))
    return f"the value '{printable(public, 80)}'"
