"""The options of an `s3:` or `s3s:` target, and the bucket and object in its URL."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Self

from service_precheck.core.text import percent_decoded
from service_precheck.net.addresses import plain_host
from service_precheck.targets.aws import AWS_IAM
from service_precheck.targets.proxies import PROXY
from service_precheck.targets.security import LOGIN_OPTIONS, ON_AUTH_REFUSED, check_login
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import VARIABLE

OPTIONS = (
    *LOGIN_OPTIONS,
    Option(
        "session-token-env",
        VARIABLE,
        "an environment variable that contains the session token of temporary keys",
    ),
    AWS_IAM,
    ON_AUTH_REFUSED,
    PROXY,
)


@dataclass(frozen=True)
class Spec:
    """The requirements of an `s3:` target.

    `bucket` is empty if the target names none. `key` is the name of an object. It is empty for the
    whole bucket, and ends with a slash if any object below this prefix will do. `region` is a guess
    from the host's name. If `in_host` is true, the host's name contains the bucket, so the paths of
    requests do not.
    """

    bucket: str
    in_host: bool
    key: str
    region: str

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target."""
        # Such as `s3.eu-central-1.amazonaws.com` or `uploads.s3.eu-central-1.amazonaws.com`.
        labels = plain_host(target.host).lower().split(".")
        at = labels.index("s3") if "s3" in labels else len(labels)
        in_host = at > 0 and "amazonaws" in labels[at:]
        path = percent_decoded(target.path).removeprefix("/")
        bucket, _, key = (".".join(labels[:at]), "", path) if in_host else path.partition("/")
        region = labels[at + 1] if len(labels) > at + 3 else "us-east-1"
        return cls(bucket=bucket, in_host=in_host, key=key, region=region)


def check(target: Target) -> tuple[str, ...]:
    """Return the mistakes in a target. The parser has already checked the value of each option."""
    iam, user = target.flag("aws-iam"), target.login_user
    errors = [*check_login(target, user_alone=iam, password_alone=iam)]
    if iam and (user or not target.scheme.plain):
        errors.append("#aws-iam finds the access key, and needs TLS; use s3s:// without a user")
    if target.text("session-token-env") and not (user or iam):
        errors.append("#session-token-env= needs a user; add #user=ACCESS_KEY")
    if target.query:
        errors.append("the target has a query; remove it, or write %3F for a ? in an object's name")
    spec = Spec.from_target(target)
    if spec.key and not spec.bucket:
        errors.append("the bucket is missing; write HOST:PORT/BUCKET/OBJECT")
    return tuple(errors)
