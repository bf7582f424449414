"""Send requests to Elasticsearch or OpenSearch, and read their replies in JSON.

See "REST APIs" in the Elasticsearch Guide, and "REST API reference" in the OpenSearch
documentation.
"""

from functools import partial
from urllib.parse import quote

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.formats import json
from service_precheck.net import basic_auth
from service_precheck.net.attempt import Attempt
from service_precheck.net.http1 import Response, check_header
from service_precheck.probing.fetch import fetch
from service_precheck.system.files import read_secret
from service_precheck.targets.options import credentials
from service_precheck.targets.options.security import TOKEN_FILE
from service_precheck.targets.target import Target

from .options import API_KEY_FILE, PREFIX

# The most bytes of an ordinary reply, and of one with the state of the cluster.
MAX_REPLY_BYTES = 65_536
MAX_STATE_BYTES = 1 << 20
# The most values that a reply may have. Each value takes up to 100 bytes of memory, and two
# describe an index.
MAX_VALUES = 40_000
# Servers count shards and nodes in signed 32-bit numbers, so every count is below this one.
_COUNT_LIMIT = 1 << 31
_TLS_HINT = "add #tls: Elasticsearch 8 and OpenSearch's Security plugin use TLS by default"
Json = dict[str, object]


class ServerError(Exception):
    """A reply without the requested JSON object. `error` is its own object, if it has one."""

    def __init__(
        self, peer: str, path: str, response: Response, error: Json | None, body: bytes
    ) -> None:
        self.seen = f"{peer} returned {response} for {path}"
        super().__init__(self.seen)
        self.path = path
        self.response = response
        self.error = error
        self.body = body


class Client:
    """Sends requests to a target, each over a new connection. `peer` replied last."""

    def __init__(self, target: Target, attempt: Attempt) -> None:
        self._fetch = partial(fetch, target, attempt)
        self._root = quote(f"/{target[PREFIX].strip('/')}").removesuffix("/")
        self.login = _read_login(target)
        self.peer = ""

    def check_http(self) -> None:
        """Check that the server speaks HTTP, without sending credentials. Any status will do."""
        self._fetch("OPTIONS", f"{self._root}/_cluster/health", (), _TLS_HINT)

    def get(self, path: str, max_bytes: int = MAX_REPLY_BYTES) -> Json:
        """Return the JSON object at a path of the REST API. Raises ServerError, NotReady."""
        headers = (("Accept", "application/json"), *self.login)
        response, body, whole = self._fetch("GET", self._root + path, headers, _TLS_HINT, max_bytes)
        self.peer = response.peer
        name = path.partition("?")[0]
        if not whole or sum(map(body.count, (b",", b"{", b"["))) > MAX_VALUES:
            size = f"{MAX_VALUES} values" if whole else f"{max_bytes >> 10} KiB"
            seen = f"{self.peer} returned more than {size} for {name}"
            if max_bytes == MAX_STATE_BYTES:
                raise blocked(Cause.UNSUPPORTED, seen, "use a narrower pattern or fewer indexes")
            raise blocked(Cause.PROTOCOL, seen)
        reply = json.parse_object(body)
        # A server that waits for an index in vain returns the cluster's health with the status 408.
        is_health = response.status == 408 and "status" in (reply or {})
        if reply is None or not (response.status == 200 or is_health):
            raise ServerError(self.peer, name, response, reply, body)
        return reply


def _read_login(target: Target) -> tuple[tuple[str, str], ...]:
    """Return the header that logs in, or no header. Raises NotReady (`local`)."""
    if target.login_user:
        value = basic_auth.basic(target.login_user, credentials.password(target))
    elif path := target[API_KEY_FILE]:
        value = f"ApiKey {read_secret(path)}"
    elif path := target[TOKEN_FILE]:
        value = f"Bearer {read_secret(path)}"
    else:
        return ()
    if error := check_header("Authorization", value):
        raise blocked(Cause.LOCAL, error)
    return (("Authorization", value),)


def quoted(name: str) -> str:
    """Return the name or pattern of an index, encoded as a part of a path."""
    return quote(name, safe="*", errors="surrogateescape")


def nested(value: object, *names: str) -> Json:
    """Return the object at the path `names` in a JSON value, or else an empty object."""
    for name in names:
        value = value.get(name) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}


def count(reply: Json, name: str, peer: str) -> int:
    """Return a count from a reply, or 0 if it has none. Raises NotReady if it is invalid."""
    value = reply.get(name, 0)
    if isinstance(value, int) and 0 <= value < _COUNT_LIMIT:
        return value
    raise blocked(Cause.PROTOCOL, f"{peer} returned an invalid number for {name}")


def text(reply: Json, name: str) -> str:
    """Return a text from a reply, or an empty text if the reply has none."""
    value = reply.get(name)
    return value if isinstance(value, str) else ""
