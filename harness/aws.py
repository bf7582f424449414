"""Scripted servers in place of AWS, and environments for botocore that stay on this machine."""

import os
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.tls import TLS, Authority

ISOLATED = {
    "AWS_EC2_METADATA_DISABLED": "true",
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "BOTO_CONFIG": os.devnull,
    "no_proxy": "*",
}
ACCESS, SECRET = "ASIAQ7X2M4K9EXAMPLE1", "wJalr9XUtnF/K7MDENG+bPxRfi"
SESSION = "IQoJb3/Jp+Z2" * 90 + "=="
IDENTITY = "eyJhbGciOi.eyJzdWIiOiJhcHAifQ.c2lnbmF0dXJl"
OF_S3 = ("x-amz-request-id", "1")
STATIC = ISOLATED | {
    "AWS_ACCESS_KEY_ID": ACCESS,
    "AWS_SECRET_ACCESS_KEY": SECRET,
    "AWS_SESSION_TOKEN": SESSION,
}


def web_identity(
    sts: str, authority: Authority, token: Path, role: str = "arn:aws:iam::123456789012:role/app"
) -> dict[str, str]:
    """Return the variables of a pod with IRSA. `sts` is a URL."""
    return ISOLATED | {
        "AWS_ROLE_ARN": role,
        "AWS_WEB_IDENTITY_TOKEN_FILE": str(token),
        "AWS_ENDPOINT_URL_STS": sts,
        "AWS_CA_BUNDLE": str(authority.file),
    }


def use(monkeypatch: pytest.MonkeyPatch, variables: dict[str, str]) -> None:
    """Replace AWS's variables in this process."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)


def expiry(seconds: int = 3600) -> str:
    """Return a time in the future, as AWS writes it."""
    return f"{datetime.now(UTC) + timedelta(seconds=seconds):%Y-%m-%dT%H:%M:%SZ}"


def granted(session: str = SESSION, seconds: int = 3600) -> bytes:
    """Return the reply of STS to an accepted identity."""
    body = f"""<Response><AssumeRoleWithWebIdentityResult><Credentials>
    <AccessKeyId>{ACCESS}</AccessKeyId><SecretAccessKey>{SECRET}</SecretAccessKey>
    <SessionToken>{session}</SessionToken><Expiration>{expiry(seconds)}</Expiration>
    </Credentials></AssumeRoleWithWebIdentityResult></Response>"""
    return respond(200, body.encode())


class Cloud:
    """S3, STS, and the variables of a pod that may use them."""

    def __init__(self, enter: Enter, authority: Authority, folder: Path) -> None:
        self.s3, self.sts = (enter(ScriptedHTTP(tls=TLS(authority.issue()))) for _ in range(2))
        self.s3.on("*", respond(200, b"", OF_S3))
        self.sts.on("*", granted())
        self.token = folder / "token"
        self.token.write_text(IDENTITY)
        self.env = web_identity(self.sts.url, authority, self.token)
        self.target = f"s3s://{self.s3.address}/uploads#aws-iam#ca={authority.file}"

    def sessions(self) -> set[str | None]:
        """Return the session tokens that S3 has received."""
        return {request.header("x-amz-security-token") for request in list(self.s3.requests)}
