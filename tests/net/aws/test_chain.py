"""Tests of the credential chain, with scripted servers in place of AWS."""

import json
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.aws import (
    ACCESS,
    IDENTITY,
    ISOLATED,
    OF_S3,
    SECRET,
    SESSION,
    Cloud,
    expiry,
    granted,
    use,
)
from harness.fixtures import Enter
from harness.http_servers import HOLD, ScriptedHTTP, respond
from harness.process import Gate, run
from harness.tls import Authority
from service_precheck import Monitor
from service_precheck.net.aws import cache
from service_precheck.system import cleanup, clock

pytestmark = pytest.mark.slow

# botocore may outlast the first attempt. Its error then has the same cause, so a plain log would
# show it only in the first reminder.
EVERY_ATTEMPT = "--verbose"


def error(code: str, message: str) -> bytes:
    """Return an error of STS or S3."""
    body = f"<Response><Error><Code>{code}</Code><Message>{message}</Message></Error></Response>"
    return respond(400, body.encode(), OF_S3)


def wait_until(condition: Callable[[], object]) -> None:
    """Wait until a condition is true. The timeout of the test limits the wait."""
    while not condition():
        time.sleep(0.02)


@pytest.fixture
def cloud(
    enter: Enter, authority: Authority, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Cloud:
    """A cloud whose variables this process has."""
    made = Cloud(enter, authority, tmp_path)
    use(monkeypatch, made.env)
    return made


def test_keys_are_shared(cloud: Cloud) -> None:
    """All attempts of all targets need only one request to STS."""
    other = cloud.target.replace("uploads", "reports")
    assert run(f"{cloud.target}#successes=3", other, env=cloud.env).status == 0
    assert cloud.sessions() == {SESSION}
    assert len(cloud.sts.requests) == 1


def test_a_profile_that_appears_later(cloud: Cloud, tmp_path: Path) -> None:
    """The gate waits for credentials, and sends no anonymous request in the meantime."""
    file = tmp_path / "credentials"
    with Gate(
        cloud.target, EVERY_ATTEMPT, env=ISOLATED | {"AWS_SHARED_CREDENTIALS_FILE": str(file)}
    ) as gate:
        gate.wait_output("Unable to locate credentials")
        file.write_text(f"[default]\naws_access_key_id={ACCESS}\naws_secret_access_key={SECRET}\n")
        assert gate.wait().status == 0
    assert ACCESS.encode() in cloud.s3.requests[0].raw


@pytest.mark.parametrize(
    "variable", ["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_EC2_METADATA_SERVICE_ENDPOINT"]
)
def test_agents(cloud: Cloud, web: ScriptedHTTP, variable: str) -> None:
    """The keys can come from Pod Identity's agent or from the instance's metadata."""
    keys = {"AccessKeyId": ACCESS, "SecretAccessKey": SECRET, "Token": SESSION}
    web.on("*", respond(200, json.dumps(keys | {"Expiration": expiry()}).encode()))
    web.on("/latest/api/token", respond(200, b"ticket"))
    web.on("/latest/meta-data/iam/security-credentials/", respond(200, b"app"))
    env = {variable: web.url, "AWS_EC2_METADATA_DISABLED": str("EC2" not in variable)}
    assert run(cloud.target, env=ISOLATED | env).status == 0
    assert cloud.sessions() == {SESSION}


def test_renewal_in_the_monitor(cloud: Cloud) -> None:
    """The monitor replaces keys that expire, and uses the rotated token file for that."""
    cloud.sts.on("*", lambda sent: granted("new") if b"rotated" in sent.body else granted("old", 4))
    monitor = Monitor(f"{cloud.target}#interval=200ms")
    try:
        monitor.wait(30)
        cloud.token.write_text("rotated")
        wait_until(lambda: cloud.sessions() == {"old", "new"})
    finally:
        monitor.close()


def test_a_failed_renewal(cloud: Cloud, ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """If STS fails, the old keys stay in use until they expire, but no longer."""
    cloud.sts.on("*", granted(), error("Throttling", "slow down"))
    assert ask(cloud.target, 30).ready
    monotonic, skipped = clock.monotonic, 1000
    monkeypatch.setattr(clock, "monotonic", lambda: monotonic() + skipped)
    while len(cloud.sts.requests) < 2 or cleanup.registry.commands:
        assert ask(cloud.target, 30).ready
        time.sleep(0.1)
    assert ask(cloud.target, 30).ready
    skipped = 4000
    assert ask(cloud.target, 30).cause == "local"


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (error("InvalidIdentityToken", f"cannot parse {IDENTITY}"), "auth-refused"),
        (respond(200, f"<Response><SecretAccessKey>{SECRET}".encode()), "local"),
    ],
    ids=["repeated", "damaged"],
)
def test_errors_of_sts_are_masked(cloud: Cloud, ask: Ask, reply: bytes, cause: str) -> None:
    """No reply of STS reveals the identity or the keys."""
    cloud.sts.on("*", reply)
    verdict = ask(cloud.target, 30)
    assert verdict.cause == cause
    assert IDENTITY not in verdict.seen
    assert SECRET not in verdict.seen


def test_errors_of_the_agent_are_masked(cloud: Cloud, web: ScriptedHTTP) -> None:
    """Pod Identity's agent may repeat the pod's token."""
    web.on("*", respond(400, f"bad token {IDENTITY}".encode()))
    env = ISOLATED | {
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": web.url,
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(cloud.token),
    }
    with Gate(cloud.target, EVERY_ATTEMPT, env=env) as gate:
        gate.wait_output("bad token ***")


@pytest.mark.parametrize(
    "change",
    [
        {"https_proxy": "http://me:c4nary/v4lue@127.0.0.1:1", "no_proxy": ""},
        {"https_proxy": "me:c4nary#v4lue@127.0.0.1:1", "no_proxy": ""},
        {"AWS_WEB_IDENTITY_TOKEN_FILE": "eyJhbGciOi.c4nary.v4lue"},
    ],
)
def test_bad_variables_are_masked(
    cloud: Cloud, ask: Ask, monkeypatch: pytest.MonkeyPatch, change: dict[str, str]
) -> None:
    """An error shows neither a proxy's unencoded password, nor a token in place of a path."""
    use(monkeypatch, cloud.env | change)
    verdict = ask(cloud.target, 30)
    assert verdict.cause == "local"
    assert "c4nary" not in verdict.seen


def test_cached_keys_are_masked(cloud: Cloud, ask: Ask) -> None:
    """Each attempt masks the keys, even if another one has fetched them."""
    cloud.s3.on("*", error("InvalidToken", f"{SECRET} and {SESSION}"))
    for _ in range(2):
        assert ask(cloud.target, 30).seen.endswith("InvalidToken: *** and ***")


def test_sts_needs_verified_tls(cloud: Cloud, web: ScriptedHTTP) -> None:
    """The identity never reaches a server without TLS, or with an untrusted certificate."""
    for change, message in (
        ({"AWS_ENDPOINT_URL_STS": web.url}, "use https://"),
        ({"AWS_CA_BUNDLE": "", "REQUESTS_CA_BUNDLE": ""}, "CERTIFICATE_VERIFY_FAILED"),
    ):
        with Gate(cloud.target, EVERY_ATTEMPT, env=cloud.env | change) as gate:
            gate.wait_output(message)
    assert web.requests == cloud.sts.requests == []


def test_s3_needs_verified_tls(cloud: Cloud, ask: Ask) -> None:
    """The session token never reaches a store with an untrusted certificate."""
    assert ask(cloud.target.partition("#ca=")[0], 30).cause == "tls-untrusted"
    assert not cloud.s3.requests


def test_hung_calls_do_not_pile_up(cloud: Cloud, ask: Ask, monkeypatch: pytest.MonkeyPatch) -> None:
    """Attempts end while botocore hangs. They share one process, which has a timeout."""
    monkeypatch.setattr(cache, "RUN_TIMEOUT_SECONDS", 1.0)
    cloud.sts.on("*", [HOLD])
    while "botocore hangs" not in ask(cloud.target, 0.05).seen:
        assert len(cleanup.registry.commands) <= 1
    assert not cleanup.registry.commands


def test_a_signal_while_botocore_hangs(cloud: Cloud) -> None:
    """SIGTERM ends the gate while it waits for STS."""
    cloud.sts.on("*", [HOLD])
    with Gate(cloud.target, env=cloud.env) as gate:
        wait_until(lambda: cloud.sts.requests)
        gate.signal(signal.SIGTERM)
        assert gate.wait().status == 128 + signal.SIGTERM


def test_inside_an_application(cloud: Cloud) -> None:
    """The application neither loads botocore nor gets its log, and may fork during a renewal."""
    program = """if True:
        import logging, os, sys, service_precheck
        logging.basicConfig(level="DEBUG")
        assert not service_precheck.check(sys.argv[1] + "#attempt-timeout=50ms").ready
        child = os.fork()
        service_precheck.wait(sys.argv[1], timeout=30)
        assert "botocore" not in sys.modules
        assert not child or os.waitpid(child, 0)[1] == 0
    """
    done = run("-c", program, cloud.target, command=[sys.executable], env=cloud.env)
    assert done.status == 0, done.stderr
    assert IDENTITY not in done.stdout + done.stderr
