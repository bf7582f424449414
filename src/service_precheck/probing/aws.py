"""The login with `#aws-iam`, which S3, PostgreSQL and MySQL share."""

import re

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import Password
from service_precheck.net.attempt import Attempt
from service_precheck.system.extras import AWS, Requirement
from service_precheck.targets.options import security
from service_precheck.targets.target import Target


def requirements(target: Target) -> tuple[Requirement, ...]:
    """Return the packages that a target needs for `#aws-iam`."""
    return (AWS,) if target[security.AWS_IAM] else ()


def with_token(target: Target, attempt: Attempt) -> Target:
    """Return the target. With `#aws-iam`, its password is a token for RDS. Raises NotReady."""
    if not target[security.AWS_IAM]:
        return target
    from service_precheck.net.aws import cache, sigv4  # noqa: PLC0415 loads h11 and subprocess

    keys = cache.find_keys(attempt)
    host = (target[security.SERVER_NAME] or target.host).lower().removesuffix(".")
    in_host = re.search(rf"\.({security.REGION_PATTERN})\.(rds\.)?amazonaws\.", host)
    region = target[security.AWS_REGION] or (in_host[1] if in_host else keys.region)
    if not region:
        raise blocked(Cause.LOCAL, "the AWS region is unknown", "add #aws-region=NAME")
    address = target.replace(host=host).where()
    token = sigv4.rds_token(keys, region, address, target.login_user)
    return target.replace(password=Password(token))
