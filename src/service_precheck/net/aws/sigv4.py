"""Sign requests with an access key: AWS Signature Version 4.

See "Authenticating Requests: Using the Authorization Header" in the Amazon S3 API Reference. The
secret key never leaves the gate. Each signature is valid only for one request, and only for 15
minutes.
"""

import hmac
import time
from dataclasses import dataclass, field
from hashlib import sha256
from urllib.parse import quote, urlencode

from service_precheck.core.secrets import keep_secret
from service_precheck.net.http1 import Location

Headers = tuple[tuple[str, str], ...]
_NO_BODY = sha256(b"").hexdigest()


@dataclass(frozen=True)
class Keys:
    """An access key, its secret key, and the session token of temporary keys."""

    access: str
    secret: str = field(repr=False)
    token: str = field(repr=False)
    region: str = ""  # the default region of their profile


def sign(keys: Keys, region: str, method: str, location: Location) -> Headers:
    """Return the headers that sign a request without a body. It needs the same Host header."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    headers = {"host": location.authority, "x-amz-content-sha256": _NO_BODY, "x-amz-date": now}
    if keys.token:
        headers["x-amz-security-token"] = keys.token
    names, scope = ";".join(headers), f"{now[:8]}/{region}/s3/aws4_request"
    signature = _signature(keys, now, scope, method, location.path, headers)
    value = f"Credential={keys.access}/{scope}, SignedHeaders={names}, Signature={signature}"
    del headers["host"]
    return (*headers.items(), ("Authorization", f"AWS4-HMAC-SHA256 {value}"))


def rds_token(keys: Keys, region: str, address: str, user: str) -> str:
    """Return the password for an IAM login at `HOST:PORT`, which is a presigned URL."""
    # One token a minute keeps the number of secrets to mask small.
    now = time.strftime("%Y%m%dT%H%M00Z", time.gmtime())
    scope = f"{now[:8]}/{region}/rds-db/aws4_request"
    query = {
        "Action": "connect",
        "DBUser": user,
        "X-Amz-Algorithm": "AWS4-HMAC-SHA256",
        "X-Amz-Credential": f"{keys.access}/{scope}",
        "X-Amz-Date": now,
        "X-Amz-Expires": "900",
        **({"X-Amz-Security-Token": keys.token} if keys.token else {}),
        "X-Amz-SignedHeaders": "host",
    }
    url = f"/?{urlencode(query, quote_via=quote)}"
    signature = _signature(keys, now, scope, "GET", url, {"host": address})
    return f"{address}{url}&X-Amz-Signature={signature}"


def _signature(
    keys: Keys, now: str, scope: str, method: str, url: str, head: dict[str, str]
) -> str:
    """Return the masked signature of a request whose query and headers are sorted."""
    path, _, query = url.partition("?")
    lines = (method, path, query, *(f"{name}:{value}" for name, value in head.items()))
    request = "\n".join((*lines, "", ";".join(head), _NO_BODY)).encode()
    text = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{sha256(request).hexdigest()}"
    key = f"AWS4{keys.secret}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    return keep_secret(hmac.digest(key, text.encode(), "sha256").hex())
