"""The tokens with which `#aws-iam` logs in to RDS."""

import time
from types import SimpleNamespace
from urllib.parse import parse_qsl

import pytest
from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.session import Session

from harness.attempts import Ask
from harness.aws import SESSION, STATIC, use
from service_precheck import reading
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.aws import sigv4
from service_precheck.probing import aws
from service_precheck.system import clock
from service_precheck.targets.groups import Group
from service_precheck.targets.target import Target

pytestmark = pytest.mark.slow

RDS = "shop.c9akciq32.eu-west-1.rds.amazonaws.com"
CHINA = "shop.c9akciq32.rds.cn-north-1.amazonaws.com.cn"


def token_of(target: Target | Group) -> str:
    """Return the password with which a target logs in."""
    assert isinstance(target, Target)
    return aws.with_token(target, Attempt(clock.monotonic() + 30, Shared())).password.reveal()


@pytest.mark.parametrize("session", [SESSION, ""], ids=["temporary", "permanent"])
@pytest.mark.parametrize(
    ("target", "expected"),
    [
        (f"postgresql://app@{RDS}.", (RDS, 5432, "app", "eu-west-1")),
        (f"mysql://a%20b%2B~%2F%C3%A4@{CHINA}", (CHINA, 3306, "a b+~/ä", "cn-north-1")),
        (f"mysql://app@{RDS}#aws-region=us-east-2", (RDS, 3306, "app", "us-east-2")),
        (f"mysql://app@db#server-name={RDS}", (RDS, 3306, "app", "eu-west-1")),
        ("mysql://db:3307#user=app", ("db", 3307, "app", "sa-east-1")),
    ],
)
def test_token(
    target: str, expected: tuple[object, ...], session: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The token has the same address, parameters and signature as botocore's."""
    use(monkeypatch, STATIC | {"AWS_REGION": "sa-east-1", "AWS_SESSION_TOKEN": session})
    ours = dict(parse_qsl(token_of(reading.parse(f"{target}#aws-iam"))))
    prepare = SigV4QueryAuth._modify_request_before_signing

    def at_the_same_time(signer: SigV4QueryAuth, request: AWSRequest) -> None:
        request.context["timestamp"] = ours["X-Amz-Date"]
        prepare(signer, request)

    monkeypatch.setattr(SigV4QueryAuth, "_modify_request_before_signing", at_the_same_time)
    theirs = Session().create_client("rds", "us-east-1").generate_db_auth_token(*expected)
    assert ours == dict(parse_qsl(theirs))


def test_a_token_for_each_host_and_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each host of a URL has its own token, and a later attempt has a newer one."""
    use(monkeypatch, STATIC)
    group = reading.parse(f"postgresql://app@{RDS},{CHINA}:5433/shop#aws-iam")
    assert isinstance(group, Group)
    addresses = [token_of(member).partition("/")[0] for member in group.members]
    assert addresses == [f"{RDS}:5432", f"{CHINA}:5433"]
    later = SimpleNamespace(strftime=time.strftime, gmtime=lambda: time.gmtime(4102444800))
    monkeypatch.setattr(sigv4, "time", later)
    assert "X-Amz-Date=21000101T" in token_of(group.members[0])


def test_unknown_region(ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """The gate does not guess a region."""
    use(monkeypatch, STATIC)
    assert "#aws-region=" in ask("mysql://app@127.0.0.1:1#aws-iam", 30).hint
