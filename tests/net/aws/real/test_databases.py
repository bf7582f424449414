"""Tests of IAM logins with real databases that request a password in clear text, as RDS does."""

import time
from pathlib import Path
from types import SimpleNamespace

import psycopg
import pytest

from harness.attempts import Ask
from harness.aws import ACCESS, SECRET, SESSION, STATIC, use
from harness.process import need_root
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from harness.tls import Authority
from service_precheck.net.aws import sigv4
from service_precheck.net.stream import Stream
from tests.protocols.mysql.pam import PermissivePam

pytestmark = pytest.mark.xdist_group("aws")
HBA = ("local all postgres trust", "host all all 127.0.0.1/32 password")
RDS = "shop.c9akciq32.eu-west-1.rds.amazonaws.com"


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> bytearray:
    """All that the probes send, before encryption. They have keys, and sign at a fixed time."""
    use(monkeypatch, STATIC | {"AWS_DEFAULT_REGION": "eu-west-1"})
    now = time.gmtime()
    monkeypatch.setattr(sigv4, "time", SimpleNamespace(strftime=time.strftime, gmtime=lambda: now))
    recorded, send = bytearray(), Stream.write

    def record(stream: Stream, data: bytes) -> None:
        recorded.extend(data)
        send(stream, data)

    monkeypatch.setattr(Stream, "write", record)
    return recorded


def token_for(port: int) -> str:
    """Return the token of the user `app`. It has over 1,000 characters."""
    keys = sigv4.Keys(ACCESS, SECRET, SESSION)
    return sigv4.rds_token(keys, "eu-west-1", f"127.0.0.1:{port}", "app")


def check_certificates(ask: Ask, target: str, authority: Authority, sent: bytearray) -> None:
    """Check that a server with a wrong certificate receives no token."""
    assert ask(target, 30).cause == "tls-untrusted"
    assert "RDS's CA bundle" in ask(f"{target}#server-name={RDS}", 30).hint
    assert ask(f"{target}#server-name={RDS}#ca={authority.file}", 30).cause == "tls-name"
    assert b"X-Amz" not in sent


def test_postgresql(ask: Ask, authority: Authority, sent: bytearray) -> None:
    """The gate and psycopg can log in exactly when the server accepts the token."""
    with PostgreSQL(hba=HBA, authority=authority) as server:
        url, token = f"postgresql://app@{server.address}/postgres", token_for(server.port)
        check_certificates(ask, f"{url}#aws-iam", authority, sent)
        target = f"{url}#aws-iam#ca={authority.file}"
        server.sql("CREATE USER app PASSWORD 'other'")
        assert ask(target, 30).cause == "auth-refused"
        with pytest.raises(psycopg.OperationalError):
            psycopg.connect(url, password=token)
        server.sql(f"ALTER USER app PASSWORD '{token}'")
        assert ask(target, 30).ready
        psycopg.connect(url, password=token).close()
        assert ask(target.replace("/postgres#", "/shop#"), 30).cause == "no-such-database"


def test_mariadb(ask: Ask, authority: Authority, sent: bytearray, tmp_path: Path) -> None:
    """The gate sends the whole token with the clear-text plugin."""
    need_root("changing the server's PAM configuration")
    certificate = authority.issue()
    authority.folder.chmod(0o755)
    certificate.key.chmod(0o644)
    tls = (f"--ssl-cert={certificate.chain}", f"--ssl-key={certificate.key}")
    pam = ("--plugin-load-add=auth_pam_v1", "--pam-use-cleartext-plugin")
    with MariaDB(*tls, *pam, inside=(PermissivePam(tmp_path),)) as server:
        server.sql("CREATE USER app@'%' IDENTIFIED VIA pam")
        target = f"mysql://app@{server.place}#aws-iam"
        check_certificates(ask, target, authority, sent)
        assert ask(f"{target}#ca={authority.file}", 30).ready
        assert f"{token_for(server.port)}\0".encode() in sent


def test_servers_without_tls(ask: Ask, sent: bytearray) -> None:
    """A server without TLS receives no token."""
    with PostgreSQL(hba=HBA) as postgresql, MariaDB() as mariadb:
        for url in (f"postgresql://app@{postgresql.address}", f"mysql://app@{mariadb.place}"):
            assert ask(f"{url}#aws-iam", 30).cause == "tls-plaintext"
    assert b"X-Amz" not in sent
