"""Send requests to an object store that is compatible with Amazon S3.

See "Actions" in the Amazon S3 API Reference. Errors are XML documents with a few short texts, so a
search for their tags replaces a parser.
"""

from urllib.parse import quote

from service_precheck.net import http1
from service_precheck.net.attempt import Attempt
from service_precheck.net.aws.sigv4 import Keys, sign
from service_precheck.net.http1 import Response
from service_precheck.probing.fetch import fetch
from service_precheck.targets.target import Target

_TLS_HINT = "if the server requires TLS, use s3s://"


class ServerError(Exception):
    """An unwanted response to a request for `path`. `code` is like `NoSuchBucket`, or empty."""

    def __init__(self, path: str, response: Response, body: bytes) -> None:
        self.seen = f"{response.peer} returned {response} for {path}"
        super().__init__(self.seen)
        self.response = response
        self.body = body
        self.code = field(body, "Code")


class Client:
    """Sends requests, each over a new connection. `keys` sign them, and `peer` replied last."""

    def __init__(self, target: Target, attempt: Attempt, keys: Keys | None, region: str) -> None:
        self._target = target
        self._attempt = attempt
        self.keys = keys
        self.region = region
        self.peer = ""

    def get(self, path: str, query: str = "") -> tuple[Response, bytes]:
        """Return a successful reply, and the start of its body. Raises ServerError, NotReady."""
        response, body = self.send("GET", path, query)
        if response.status == 200 and is_s3(response):
            return response, body
        raise ServerError(path, response, body)

    def send(
        self, method: str, path: str, query: str = "", *, signed: bool = True
    ) -> tuple[Response, bytes]:
        """Return the reply to a request, and the beginning of its body. Raises NotReady."""
        target = self._target
        assert target.port is not None
        tls = bool(target.scheme.plain)
        url = f"{quoted(path)}?{query}" if query else quoted(path)
        location = http1.Location("https" if tls else "http", target.host, target.port, url)
        headers = sign(self.keys, self.region, method, location) if self.keys and signed else ()
        response, body, _ = fetch(target, self._attempt, method, url, headers, _TLS_HINT)
        self.peer = response.peer
        return response, body


def is_s3(response: Response) -> bool:
    """Return True if a response comes from a server like S3, which numbers its replies."""
    return bool(response.header("x-amz-request-id"))


def is_region(text: str) -> bool:
    """Return True if a text can be the name of a region, and is safe in a header."""
    return text.isascii() and text.replace("-", "").isalnum() and len(text) < 64


def quoted(text: str, safe: str = "/") -> str:
    """Return a text as a part of a path, or with `safe=""` as a value in a query."""
    return quote(text, safe, errors="surrogateescape")


def field(body: bytes, name: str) -> str:
    """Return the text of the first XML element with this name, or "" if there is none."""
    _, start, rest = body.partition(b"<%b>" % name.encode())
    text, end, _ = rest.partition(b"</%b>" % name.encode())
    return text.decode("utf-8", "replace") if start and end else ""
