"""Tests of the option `#aws-iam`."""

import pytest

from harness.aws import STATIC
from harness.process import run
from service_precheck import UsageError, check, reading
from service_precheck.system import extras
from service_precheck.targets.options.security import INSECURE, wants_tls
from service_precheck.targets.target import Target

SERVERS = ("s3s://127.0.0.1:1", "postgresql://app@127.0.0.1:1", "mysql://app@127.0.0.1:1")


@pytest.mark.parametrize(
    ("target", "advice"),
    [
        ("s3://minio:9000/uploads", "use s3s://"),
        ("s3s://key@minio/uploads", "without a user"),
        ("s3s://minio/uploads#insecure", "remove #insecure"),
        ("s3s://minio/uploads#session-token-env=PATH", "remove #session-token-env"),
        ("postgresql://db", "add #user=NAME"),
        ("postgresql://app@db#tls=prefer", "remove #tls=prefer"),
        ("postgresql://app@db/shop?sslmode=disable", "#aws-iam needs it"),
        ("postgresql://app:hunter22@db", "remove the password"),
        ("mysql://app@db#tls=off", "#aws-iam needs it"),
        ("mysql://app@db#aws-region=Frankfurt", "like eu-central-1"),
        ("mysql://app@db#insecure", "remove #insecure"),
        ("mysql://app@db#unix-socket=/run/db", "remove #unix-socket"),
        ("mysql://app@db#password-file=/run/db", "remove #password-file"),
    ],
)
def test_contradictions(target: str, advice: str) -> None:
    """A setting that would expose or replace the token is an error."""
    with pytest.raises(UsageError, match=advice):
        reading.parse(f"{target}#aws-iam")


@pytest.mark.parametrize(
    "url",
    [
        "postgresql://app@db/shop",
        "postgresql://app@db/shop?sslmode=require",
        "postgresql://app@db/shop?sslmode=prefer",
        "jdbc:mysql://db/shop?user=app&sslMode=REQUIRED",
    ],
)
@pytest.mark.parametrize("flag", ["#aws-iam", "#aws-iam=true"])
def test_verification_is_implied(url: str, flag: str) -> None:
    """The gate verifies the certificate even if the application's driver does not."""
    target = reading.parse(url + flag)
    assert isinstance(target, Target)
    assert wants_tls(target)
    assert not target[INSECURE]


@pytest.mark.parametrize("server", SERVERS)
def test_missing_extra(server: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only a target with the option needs the extra."""
    monkeypatch.setattr(extras, "find_spec", lambda _: None)
    assert not check(server).ready
    with pytest.raises(UsageError, match=r"service-precheck\[aws\].*:full"):
        check(f"{server}#aws-iam")


@pytest.mark.slow
def test_nothing_loads_without_the_option() -> None:
    """AWS's variables alone do not turn the feature on."""
    done = run("--timeout=1s", *SERVERS, env=STATIC | {"PYTHONVERBOSE": "1"})
    assert done.status == 124
    assert "botocore" not in done.stderr
    assert "service_precheck.net.aws.cache" not in done.stderr
