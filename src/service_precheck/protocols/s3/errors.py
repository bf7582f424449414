"""Explain errors that a store returns."""

from __future__ import annotations

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.net import http1

from .client import Client, ServerError, field, is_region, quoted
from .options import Spec

MAX_SHOWN_CHARACTERS = 200
# The codes of errors, with a cause and a hint for each. They come from "Error responses" in the
# Amazon S3 API Reference, and from cmd/api-errors.go in MinIO.
_CODES = {
    "ExpiredToken": (Cause.AUTH_REFUSED, "the temporary keys have expired; provide new ones"),
    "InvalidAccessKeyId": (
        Cause.AUTH_REFUSED,
        "check the access key, and whether the job that creates it has run",
    ),
    "InvalidBucketName": (
        Cause.MISSING_OBJECT,
        "the name of a bucket has 3 to 63 characters: a-z, 0-9, hyphens and dots",
    ),
    "InvalidToken": (Cause.AUTH_REFUSED, "check #session-token-env=, or the AWS_* variables"),
    "InvalidTokenId": (Cause.AUTH_REFUSED, "check #session-token-env=, or the AWS_* variables"),
    "NoSuchBucket": (Cause.MISSING_OBJECT, ""),
    "SignatureDoesNotMatch": (
        Cause.AUTH_REFUSED,
        "check the secret key; a proxy that changes the Host header has the same effect",
    ),
    "SlowDown": (Cause.OVERLOADED, ""),
    "SlowDownRead": (Cause.OVERLOADED, ""),
    "SlowDownWrite": (Cause.OVERLOADED, ""),
    "XMinioServerNotInitialized": (Cause.STARTING, ""),
}


def explain(error: ServerError, client: Client, spec: Spec) -> NotReady:
    """Return the exception for an error that the server returned."""
    status, code = error.response.status, error.code
    message = ": ".join(filter(None, (code, field(error.body, "Message"))))
    seen = f"{error.seen}: {printable(message, MAX_SHOWN_CHARACTERS)}" if message else error.seen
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
            hint = (
                "allow the user s3:GetObject, and s3:ListBucket to find out whether the object "
                "exists"
            )
        elif not spec.bucket:
            hint = "name a bucket that the user may access, or allow s3:ListAllMyBuckets"
        return blocked(Cause.FORBIDDEN, seen, hint)
    cause = http1.cause_of(status, logged_in=client.keys is not None)
    if cause or status >= 500:
        return error.response.blocked(cause or Cause.NOT_READY, seen)
    if not code:
        return blocked(Cause.PROTOCOL, f"{seen}, which is not a reply of an S3 store")
    return blocked(Cause.UNEXPECTED_STATUS, seen)


def _other_region(error: ServerError, spec: Spec) -> str:
    """Return the hint for a redirect. AWS sends one if the bucket is in another region."""
    region = error.response.header("x-amz-bucket-region")
    if not is_region(region):
        return ""
    path = f"{spec.bucket}/{quoted(spec.key)}".rstrip("/")
    return f"write s3s://s3.{printable(region)}.amazonaws.com/{path}"
