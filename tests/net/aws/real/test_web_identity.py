"""Tests of web identity with MinIO's STS and Keycloak. botocore's own client is the oracle."""

import os
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from botocore.session import Session

from harness.aws import use, web_identity
from harness.keycloak import Keycloak
from harness.process import Gate
from harness.protocols.s3.server import MinIO
from harness.tls import Authority

pytestmark = [pytest.mark.xdist_group("aws"), pytest.mark.timeout(360)]
SECRET = "client-secret-17"


@pytest.fixture(scope="module")
def keycloak() -> Iterator[Keycloak]:
    """An identity provider. MinIO accepts the client `app`, but not `stranger`."""
    with Keycloak() as server:
        server.add_client("app", SECRET)
        server.add_client("stranger", SECRET)
        yield server


@pytest.fixture
def minio(
    keycloak: Keycloak, authority: Authority, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[MinIO]:
    """A store with the bucket `uploads`. This process logs in with `tmp_path / "token"`."""
    with MinIO(
        authority.issue(),
        MINIO_IDENTITY_OPENID_CONFIG_URL=keycloak.discovery_url,
        MINIO_IDENTITY_OPENID_CLIENT_ID="app",
        MINIO_IDENTITY_OPENID_ROLE_POLICY="readwrite",
    ) as store:
        store.wait_until(lambda: "arn:minio:" in store.log)
        role = re.findall(r"arn:minio:\S+", store.log)[0]
        token = tmp_path / "token"
        token.write_text(keycloak.token("app", SECRET))
        use(monkeypatch, web_identity(f"https://{store.place}", authority, token, role))
        store.wait_until(lambda: works(store, "create_bucket"))
        yield store


def works(store: MinIO, operation: str = "head_bucket", bucket: str = "uploads") -> bool:
    """Return True if a new client can log in, and run an operation."""
    session = Session()
    session.set_default_client_config(Config(retries={"total_max_attempts": 1}))
    try:
        client = session.create_client("s3", endpoint_url=f"https://{store.place}")
        getattr(client, operation)(Bucket=bucket)
    except BotoCoreError, ClientError:
        return False
    return True


def test_the_gate_agrees_with_the_client(
    minio: MinIO, keycloak: Keycloak, authority: Authority, tmp_path: Path
) -> None:
    """The gate waits for the server, for an accepted identity, and for the bucket."""
    target = f"s3s://{minio.place}/reports#aws-iam#ca={authority.file}"
    wrong, right = keycloak.token("stranger", SECRET), keycloak.token("app", SECRET)
    (tmp_path / "token").write_text(wrong)
    minio.stop()
    with Gate(target, env=dict(os.environ)) as gate:
        gate.wait_output("no AWS credentials")
        assert not works(minio)
        minio.start()
        gate.wait_output("auth-refused")
        assert not works(minio)
        (tmp_path / "token").write_text(right)
        gate.wait_output("missing-object", 90)
        assert works(minio)
        assert not works(minio, bucket="reports")
        assert gate.running()
        assert works(minio, "create_bucket", "reports")
        done = gate.wait()
    assert done.status == 0
    assert "eyJ" not in done.stdout + done.stderr


def test_renewal(minio: MinIO, keycloak: Keycloak, authority: Authority, tmp_path: Path) -> None:
    """MinIO's keys expire with the identity. A waiting gate then needs the rotated token file."""
    keycloak.add_client("brief", SECRET, lifetime=12, audience="app")
    (tmp_path / "token").write_text(keycloak.token("brief", SECRET))
    target = f"s3s://{minio.place}/reports#aws-iam#ca={authority.file}"
    with Gate(target, env=dict(os.environ)) as gate:
        gate.wait_output("missing-object")
        gate.wait_output("auth-refused", 60)
        minio.wait_until(lambda: not works(minio))
        (tmp_path / "token").write_text(keycloak.token("app", SECRET))
        assert works(minio, "create_bucket", "reports")
        assert gate.wait(90).status == 0
