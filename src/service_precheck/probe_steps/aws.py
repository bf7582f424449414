"""The option `#aws-iam`, which S3, PostgreSQL and MySQL share."""

import re
from collections.abc import Iterator

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, blocked
from service_precheck.net.attempt import Attempt
from service_precheck.system.extras import AWS, Requirement
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import FLAG, TEXT

_REGION = r"[a-z-]+-\d+"
_CONFLICTS = (
    "insecure",
    "verify-ca",
    "unix-socket",
    "password-file",
    "password-env",
    "session-token-env",
)


def _check(target: Target) -> Iterator[InvalidInput]:
    given = dict(target.given)
    if not target.flag("aws-iam"):
        if "aws-region" in given:
            yield InvalidInput("#aws-region= has no effect", "add #aws-iam")
    elif "aws-region" in given and not re.fullmatch(_REGION, target.text("aws-region")):
        yield InvalidInput("#aws-region= is not a region", "use a name like eu-central-1")
    else:
        problem = "#aws-iam logs in with a token, over verified TLS"
        for name in filter(given.get, _CONFLICTS):
            yield InvalidInput(problem, f"remove #{name}")
        if target.password:
            yield InvalidInput(problem, "remove the password")


AWS_IAM = Option("aws-iam", FLAG, "log in with AWS's credential chain", False, check=_check)
AWS_REGION = Option("aws-region", TEXT, "the region for #aws-iam, if the host's name lacks it")


def requirements(target: Target) -> tuple[Requirement, ...]:
    """Return the packages that a target needs for `#aws-iam`."""
    return (AWS,) if target.flag("aws-iam") else ()


def with_token(target: Target, attempt: Attempt) -> Target:
    """Return the target. With `#aws-iam`, its password is a token for RDS. Raises NotReady."""
    if not target.flag("aws-iam"):
        return target
    from service_precheck.net.aws import cache, sigv4  # noqa: PLC0415 loads h11 and subprocess

    keys = cache.find_keys(attempt)
    host = (target.text("server-name") or target.host).lower().removesuffix(".")
    in_host = re.search(rf"\.({_REGION})\.(rds\.)?amazonaws\.", host)
    region = target.text("aws-region") or (in_host[1] if in_host else keys.region)
    if not region:
        raise blocked(Cause.LOCAL, "the AWS region is unknown", "add #aws-region=NAME")
    address = target.replace(host=host).where()
    return target.replace(password=sigv4.rds_token(keys, region, address, target.login_user))
