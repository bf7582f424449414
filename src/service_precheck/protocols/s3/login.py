"""Sign requests with an access key: AWS Signature Version 4.

See "Authenticating Requests: Using the Authorization Header" in the Amazon S3 API Reference. The
secret key never leaves the gate. Each signature is valid only for one request, and only for 15
minutes.
"""

from __future__ import annotations

import hmac
import time
from dataclasses import dataclass, field
from hashlib import sha256

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import keep_secret
from service_precheck.net import http1
from service_precheck.net.http1 import Location
from service_precheck.system.files import secret_from_environment
from service_precheck.targets import credentials
from service_precheck.targets.target import Target

Headers = tuple[tuple[str, str], ...]


@dataclass(frozen=True)
class Keys:
    """An access key, its secret key, and the session token of temporary keys."""

    access: str
    secret: str = field(repr=False)
    token: str = field(repr=False)


def read_keys(target: Target) -> Keys | None:
    """Return the keys of a target, or None if it has none.

    Raises NotReady (`local`) if a file or variable has no usable value.
    """
    access = target.text("user") or target.user
    if not access:
        return None
    token = target.text("session-token-env")
    if token:
        token = secret_from_environment(token)
        if error := http1.check_header("x-amz-security-token", token):
            raise blocked(Cause.LOCAL, error)
    return Keys(access, credentials.password(target), token)


def sign(keys: Keys, region: str, method: str, location: Location) -> Headers:
    """Return the headers that sign a request without a body.

    They must be sent with the same Host header.
    """
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    headers = [
        ("host", location.authority),
        ("x-amz-content-sha256", sha256(b"").hexdigest()),
        ("x-amz-date", now),
    ]
    if keys.token:
        headers.append(("x-amz-security-token", keys.token))
    names = ";".join(name for name, _ in headers)
    path, _, query = location.path.partition("?")
    lines = (method, path, query, *(f"{name}:{value}" for name, value in headers), "", names)
    request = "\n".join((*lines, headers[1][1])).encode()
    scope = f"{now[:8]}/{region}/s3/aws4_request"
    text = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{sha256(request).hexdigest()}"
    key = f"AWS4{keys.secret}".encode()
    for part in (*scope.split("/"), text):
        key = hmac.digest(key, part.encode(), "sha256")
    signature = keep_secret(key.hex())
    value = f"Credential={keys.access}/{scope}, SignedHeaders={names}, Signature={signature}"
    return (*headers[1:], ("Authorization", f"AWS4-HMAC-SHA256 {value}"))
