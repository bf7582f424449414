"""Environments for botocore that lead only to servers on this machine."""

import os
from pathlib import Path

import pytest

from tests.bed.tls import Authority

ISOLATED = {
    "AWS_EC2_METADATA_DISABLED": "true",
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "BOTO_CONFIG": os.devnull,
    "no_proxy": "*",
}
ACCESS, SECRET = "ASIAQ7X2M4K9EXAMPLE1", "wJalr9XUtnF/K7MDENG+bPxRfi"
SESSION = "IQoJb3/Jp+Z2" * 90 + "=="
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
