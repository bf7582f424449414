"""The value of `#token-url=`."""

from service_precheck.core.errors import invalid
from service_precheck.core.secrets import keep_secret
from service_precheck.net import http1
from service_precheck.net.location import follow


def endpoint(text: str) -> http1.Location:
    """Return the parts of a token endpoint's URL, and mask its parameters. Raises UsageError."""
    if "@" in text or not (url := follow(http1.Location("", "", 0, ""), text)):
        raise invalid("the URL is not valid")
    keep_secret(text.partition("=")[2])
    return url
