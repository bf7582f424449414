"""Amazon S3 and compatible object stores: does the bucket exist, and may the user access it?

See "HeadBucket", "HeadObject" and "ListObjectsV2" in the Amazon S3 API Reference. The probe speaks
HTTP/1.1 (RFC 9112), and opens a new connection for each of these requests:

1. `HEAD` for the bucket or the object. The reply to it has no body, so it does not contain the
   reason of an error.
2. `GET` for a list with one object, if the first request fails, or if the target names a prefix.
   This request returns the reason.
3. `GET /minio/health/cluster`, if the server is MinIO. MinIO accepts connections, and even answers
   requests, before it accepts writes. The command `mc ready` requests the same endpoint.

Without a bucket, the first request is `GET /`, which lists all buckets. If the target has no
credentials either, servers refuse it. This proves that they answer.
"""

import re
from collections.abc import Iterator

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import percent_decoded
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import http1
from service_precheck.net.addresses import plain_host
from service_precheck.net.attempt import Attempt
from service_precheck.net.aws.sigv4 import Keys
from service_precheck.net.failures import amending
from service_precheck.net.http1 import Response, check_header
from service_precheck.probing import aws, connections
from service_precheck.system.files import secret_from_environment
from service_precheck.targets.options import credentials, security
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.options.security import AWS_IAM
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from .client import Client, ServerError, field, is_region, is_s3, quoted

OPTIONS = (
    *security.CREDENTIAL_OPTIONS,
    security.SESSION_TOKEN_ENV,
    AWS_IAM,
    security.ON_AUTH_REFUSED,
    PROXY,
)
# The codes of errors, with a cause and a hint for each. They come from "Error responses" in the
# Amazon S3 API Reference, and from cmd/api-errors.go in MinIO.
_CHECK_TOKEN = (Cause.AUTH_REFUSED, "check #session-token-env=, or the AWS_* variables")
_CODES = {
    "ExpiredToken": (Cause.AUTH_REFUSED, "the temporary keys have expired; provide new ones"),
    "InvalidAccessKeyId": (Cause.AUTH_REFUSED, "check the access key, and that it exists already"),
    "InvalidBucketName": (Cause.MISSING_OBJECT, "use 3 to 63 characters: a-z, 0-9, - and ."),
    "InvalidToken": _CHECK_TOKEN,
    "InvalidTokenId": _CHECK_TOKEN,
    "NoSuchBucket": (Cause.MISSING_OBJECT, ""),
    "SignatureDoesNotMatch": (
        Cause.AUTH_REFUSED,
        "check the secret key; a proxy that changes the Host header has the same effect",
    ),
    **dict.fromkeys(("SlowDown", "SlowDownRead", "SlowDownWrite"), (Cause.OVERLOADED, "")),
    "XMinioServerNotInitialized": (Cause.STARTING, ""),
}


class Spec:
    """The bucket, the object and the region in an `s3:` target.

    `bucket` may be empty. `key` is empty for the whole bucket, and ends with a slash if any object
    below this prefix will do. If `in_host` is true, the paths of requests omit the bucket.
    """

    def __init__(self, target: Target) -> None:
        # Such as `s3.eu-central-1.amazonaws.com` or `uploads.s3.eu-central-1.amazonaws.com`.
        labels = plain_host(target.host).lower().split(".")
        at = labels.index("s3") if "s3" in labels else len(labels)
        self.in_host = at > 0 and "amazonaws" in labels[at:]
        path = percent_decoded(target.path).removeprefix("/")
        self.bucket, _, self.key = path.partition("/")
        if self.in_host:
            self.bucket, self.key = ".".join(labels[:at]), path
        self.region = labels[at + 1] if len(labels) > at + 3 else "us-east-1"


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    iam, user = target[security.AWS_IAM], target.login_user
    yield from security.check_credentials(target, user_alone=iam, password_alone=iam)
    if iam and (user or not target.scheme.plain):
        yield InvalidInput(
            "#aws-iam needs TLS, and gets the access key from AWS's credential chain",
            "use s3s:// without a user",
        )
    if target[security.SESSION_TOKEN_ENV] and not (user or iam):
        yield InvalidInput("#session-token-env= needs a user", "add #user=ACCESS_KEY")
    if target.query:
        yield InvalidInput(
            "the target has a query", "remove it, or write %3F for a ? in an object's name"
        )
    spec = Spec(target)
    if spec.key and not spec.bucket:
        yield InvalidInput("the bucket is missing", "write HOST:PORT/BUCKET/OBJECT")


@amending(Cause.AUTH_REFUSED, locks_no_account=True)
def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the server works, and has the bucket and the object that the target names."""
    connections.try_tls_files(target, attempt, "http/1.1")
    spec = Spec(target)
    keys = _read_keys(target, attempt)
    if keys and (fault := check_header("x-amz-security-token", keys.token)):
        raise blocked(Cause.LOCAL, fault)
    client = Client(target, attempt, keys, spec.region)
    try:
        try:
            found = _check(client, spec)
        except ServerError as error:
            region = field(error.body, "Region")
            if error.code != "AuthorizationHeaderMalformed" or not is_region(region):
                raise
            client.region = region
            found = _check(client, spec)
    except ServerError as error:
        raise _explain(error, client, spec) from error
    return ready(f"{client.peer}: {found}")


def _read_keys(target: Target, attempt: Attempt) -> Keys | None:
    """Return the keys of a target, or None if it has none. Raises NotReady."""
    if target[security.AWS_IAM]:
        from service_precheck.net.aws import cache  # noqa: PLC0415 loads subprocess

        return cache.find_keys(attempt)
    access, variable = target.login_user, target[security.SESSION_TOKEN_ENV]
    token = secret_from_environment(variable) if variable else ""
    return Keys(access, credentials.password(target), token) if access else None


def _check(client: Client, spec: Spec) -> str:
    """Check the server, and return a description of what it has. Raises ServerError, NotReady."""
    response, found = _check_bucket(client, spec) if spec.bucket else _check_server(client)
    if response.header("server").startswith("MinIO") and _accepts_writes(client):
        found += ", and the cluster accepts writes"
    return found if client.keys else f"{found} ({security.NO_LOGIN})"


def _check_server(client: Client) -> tuple[Response, str]:
    if client.keys:
        try:
            return client.get("/")[0], "the server accepts the login"
        except ServerError as error:
            # A wrong key or signature has another code.
            if error.code != "AccessDenied" or not is_s3(error.response):
                raise
            return error.response, "the server accepts the login, but does not list its buckets"
    response, body = client.send("GET", "/")
    # AWS redirects this request to its website. Most other servers refuse it.
    if response.status not in (200, 307, 403) or not is_s3(response):
        raise ServerError("/", response, body)
    return response, "the server answers"


def _check_bucket(client: Client, spec: Spec) -> tuple[Response, str]:
    """Check that the bucket and the object exist, and that the user may read them."""
    bucket = "" if spec.in_host else f"/{spec.bucket}"
    shown, name = f"bucket {printable(spec.bucket, 80)}", printable(spec.key, 80)
    listing = (bucket or "/", f"list-type=2&max-keys=1&prefix={quoted(spec.key, safe='')}")
    if spec.key.endswith("/"):
        response, body = client.get(*listing)
        if b"<Key>" not in body:
            raise _missing(f"{client.peer}: {shown} has no objects below {name}", spec.key)
        return response, f"{shown} has objects below {name}"
    found = f"object {name} exists" if spec.key else f"{shown} exists"
    path = f"{bucket}/{spec.key}" if spec.key else bucket or "/"
    response, _ = client.send("HEAD", path)
    if response.status == 200 and is_s3(response):
        return response, found
    listed, body = client.get(*listing)
    # A proxy may have answered the first request. Then the object must be the first in the list.
    if not spec.key or (response.status == 200 and _lists(body, spec.key)):
        return listed, found
    if response.status == 200 or (response.status == 404 and is_s3(response)):
        raise _missing(f"{client.peer}: {shown} has no object {name}", spec.key)
    raise ServerError(path, response, b"")


def _missing(seen: str, key: str) -> NotReady:
    """Return the exception for a missing object. A misspelled name proves nothing."""
    note = ""
    if "*" in key:
        note = " (* is not a wildcard; end a prefix with a slash instead)"
    elif "//" in f"/{key}":
        # MinIO ignores the second slash in the name of an object, but not in a prefix.
        note = " (the path has two slashes in a row; remove one)"
    return NotReady(Verdict(Cause.MISSING_OBJECT, seen + note, inconclusive=bool(note)))


def _lists(body: bytes, key: str) -> bool:
    """Return True if a list contains this object. Servers differ in writing odd characters."""
    is_plain = re.fullmatch("[A-Za-z0-9_./-]*", key)
    return (f"<Key>{key}</Key>" if is_plain else "<Key>").encode() in body


def _accepts_writes(client: Client) -> bool:
    """Check that a MinIO cluster accepts writes. Return False if a proxy hides its health."""
    path = "/minio/health/cluster"
    response, body = client.send("GET", path, signed=False)
    seen = f"{client.peer} returned {response} for {path}"
    if response.status == 503 and response.header("x-minio-write-quorum"):
        hint = "start more of MinIO's servers, and check their drives"
        raise blocked(Cause.NO_QUORUM, f"{seen}: too few drives work to accept writes", hint)
    if response.status == 503 and response.header("x-minio-server-status"):
        raise blocked(Cause.STARTING, f"{seen}: MinIO is still starting")
    if response.status not in (200, 403, 404):
        raise ServerError(path, response, body)
    return response.status == 200


def _explain(error: ServerError, client: Client, spec: Spec) -> NotReady:
    """Return the exception for an error that the server returned."""
    status, code = error.response.status, error.code
    message = ": ".join(filter(None, (code, field(error.body, "Message"))))
    seen = f"{error.seen}: {printable(message, 200)}" if message else error.seen
    if code in _CODES:
        return error.response.blocked(_CODES[code][0], seen, _CODES[code][1])
    if code == "RequestTimeTooSkewed":
        date = printable(error.response.header("date"), 40)
        hint = f"correct the clock of this machine or of the server, whose time is {date}"
        return blocked(Cause.AUTH_REFUSED, seen, hint)
    if b"HTTP request to an HTTPS server" in error.body:
        return blocked(Cause.PROTOCOL, f"{client.peer} requires TLS: {seen}", "use s3s://")
    if 300 <= status < 400 or code == "IllegalLocationConstraintException":
        return blocked(Cause.REDIRECT, seen, _other_region(error, spec))
    if status == 403 and client.keys is None:
        hint = "log in with #user=ACCESS_KEY and #password-env= or #password-file=, or #aws-iam"
        return blocked(Cause.AUTH_REQUIRED, seen, hint)
    if status == 403:
        hint = "allow the user s3:ListBucket"
        if spec.key and not spec.key.endswith("/"):
            hint = "allow the user s3:GetObject, and s3:ListBucket to see whether the object exists"
        elif not spec.bucket:
            hint = "name a bucket that the user may access, or allow s3:ListAllMyBuckets"
        return blocked(Cause.FORBIDDEN, seen, hint)
    cause = http1.cause_of(status, logged_in=client.keys is not None)
    if cause or status >= 500:
        return error.response.blocked(cause or Cause.NOT_READY, seen)
    if not code:
        return blocked(Cause.PROTOCOL, f"{seen}, which is not a reply of an S3 server")
    return blocked(Cause.UNEXPECTED_STATUS, seen)


def _other_region(error: ServerError, spec: Spec) -> str:
    """Return the hint for a redirect. AWS sends one if the bucket is in another region."""
    region = error.response.header("x-amz-bucket-region")
    if not is_region(region):
        return ""
    path = f"{spec.bucket}/{quoted(spec.key)}".rstrip("/")
    return f"write s3s://s3.{printable(region)}.amazonaws.com/{path}"


_S3 = Scheme(
    "s3",
    Form.URL,
    probe,
    proves=(
        "the server answers, and MinIO accepts writes; a bucket or object in the path exists, "
        "and the user may read it"
    ),
    not_proves="that the user may write to the bucket",
    example="s3://uploader@minio:9000/uploads#password-file=/run/secrets/s3",
    cost="one to three requests that read no object",
    logins=("AWS Signature Version 4",),
    causes=(
        Cause.AUTH_REFUSED,
        Cause.AUTH_REQUIRED,
        Cause.FORBIDDEN,
        Cause.MISSING_OBJECT,
        Cause.NO_QUORUM,
        Cause.NOT_READY,
        Cause.OVERLOADED,
        Cause.REDIRECT,
        Cause.STARTING,
        Cause.UNEXPECTED_STATUS,
    ),
    gone=(*NOBODY, Cause.MISSING_OBJECT),
    looks_inside=lambda target: bool(Spec(target).bucket),
    options=OPTIONS,
    check=check,
    requires=aws.requirements,
)
SCHEMES = (
    _S3,
    _S3.over_tls(
        "s3s",
        "s3s://s3.eu-central-1.amazonaws.com/uploads#aws-iam",
        security.TLS_OPTIONS,
        port=default_port("s3s"),
    ),
)
