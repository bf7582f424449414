"""Tests of the S3 probe with real servers.

A target must be ready exactly when the client `minio` can use the bucket.
"""

import io
import json
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import quote

import pytest
import urllib3
from minio import MinioAdmin
from minio.credentials.providers import AssumeRoleProvider, StaticProvider

from harness.attempts import Ask, probe
from harness.daemon import Daemon
from harness.facts import check_version
from harness.fixtures import Enter
from harness.names import ScriptedDNS
from harness.netns import NetworkNamespace
from harness.opening import opened
from harness.process import Gate, need_cached, run
from harness.protocols.s3.server import PASSWORD, USER, MinIO, SeaweedFS, Store
from harness.tls import Authority
from service_precheck.net.attempt import Shared
from service_precheck.net.aws import sigv4
from service_precheck.net.dns.resolver import Resolver
from tests.net.dns.simulated import Set

pytestmark = pytest.mark.xdist_group("s3")
LOGIN = f"{USER}:{PASSWORD}@"
STORES = [MinIO, SeaweedFS]


@pytest.fixture(scope="module", params=STORES)
def store(request: pytest.FixtureRequest) -> Iterator[Store]:
    """Start a store with a bucket and an object."""
    with request.param() as started:
        started.fill()
        yield started


@pytest.fixture(scope="module")
def minio() -> Iterator[MinIO]:
    """Start MinIO with a bucket and an object."""
    with MinIO() as started:
        started.fill()
        yield started


def test_the_version_is_listed(store: Store) -> None:
    """The documentation lists the server version that these tests use."""
    check_version("s3", store.version)


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("login", "path", "cause", "words"),
    [
        ("", "", None, "the server answers"),
        (LOGIN, "", None, "the server accepts the login"),
        (LOGIN, "/uploads", None, "bucket uploads exists"),
        (LOGIN, "/uploads/", None, "bucket uploads exists"),
        (LOGIN, "/uploads/reports/today.csv", None, "object reports/today.csv exists"),
        (LOGIN, "/uploads/reports/", None, "bucket uploads has objects below reports/"),
        (LOGIN, "/uploads/reports", "missing-object", "bucket uploads has no object reports"),
        (LOGIN, "/uploads/repo/", "missing-object", "bucket uploads has no objects below repo/"),
        (LOGIN, "/other", "missing-object", "NoSuchBucket"),
        (LOGIN, "/other/reports/", "missing-object", "NoSuchBucket"),
        ("", "/uploads", "auth-required", "AccessDenied"),
        (f"{USER}:wrong-word@", "/uploads", "auth-refused", "SignatureDoesNotMatch"),
        (f"somebody:{PASSWORD}@", "/uploads", "auth-refused", "InvalidAccessKeyId"),
    ],
)
def test_a_target(
    login: str, path: str, cause: str | None, words: str, store: Store, ask: Ask
) -> None:
    """A target may name a server, a bucket, an object or a prefix. Without keys, it proves less."""
    verdict = ask(f"s3://{login}{store.place}{path}")
    assert (verdict.cause, words in verdict.seen) == (cause, True), verdict


@pytest.mark.parametrize("name", ["a b&c=d+e", "é/ü.txt", "100%?", "a'(b)*!~$,;:@"])
def test_the_name_of_an_object(name: str, store: Store, ask: Ask) -> None:
    """The probe encodes every name of an object in the way that signatures require."""
    text = f"s3://{LOGIN}{store.place}/uploads/names/{quote(name, safe='/')}"
    assert ask(text).cause == "missing-object"
    store.client().put_object("uploads", f"names/{name}", io.BytesIO(b"1"), 1)
    assert ask(text).ready


def test_a_user_with_few_permissions(minio: MinIO, tmp_path: Path, ask: Ask) -> None:
    """The probe needs the same permissions as a client that lists the bucket or reads the
    object."""
    pool = urllib3.PoolManager(retries=False, timeout=5)
    keys = StaticProvider(USER, PASSWORD)
    admin = MinioAdmin(endpoint=minio.place, credentials=keys, secure=False, http_client=pool)
    for name, action, resource in (
        ("lister", "s3:ListBucket", "uploads"),
        ("reader", "s3:GetObject", "uploads/*"),
    ):
        policy = tmp_path / name
        allowed = {"Effect": "Allow", "Action": [action], "Resource": [f"arn:aws:s3:::{resource}"]}
        policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [allowed]}))
        admin.user_add(name, PASSWORD)
        admin.policy_add(name, str(policy))
        admin.policy_set(name, user=name)
    lister, reader = (f"s3://{name}:{PASSWORD}@{minio.place}" for name in ("lister", "reader"))
    assert ask(f"{lister}/uploads").ready
    assert ask(f"{lister}/uploads/reports/").ready
    assert ask(f"{reader}/uploads/reports/today.csv").ready
    refused = ask(f"{lister}/uploads/reports/today.csv")
    assert (refused.cause, "s3:GetObject" in refused.hint) == ("forbidden", True)
    refused = ask(f"{reader}/uploads")
    assert refused.cause == "forbidden"
    assert "s3:ListBucket" in refused.hint
    assert ask(f"{reader}/uploads/reports/no.csv").cause == "forbidden"
    assert "accepts the login, but does not list its buckets" in ask(reader).seen


def test_temporary_keys(minio: MinIO, monkeypatch: pytest.MonkeyPatch, ask: Ask) -> None:
    """Temporary keys work only together with their session token."""
    provider = AssumeRoleProvider(
        sts_endpoint=f"http://{minio.place}",
        access_key=USER,
        secret_key=PASSWORD,
        http_client=urllib3.PoolManager(retries=False, timeout=5),
    )
    keys = provider.retrieve()
    monkeypatch.setenv("SECRET", keys.secret_key)
    monkeypatch.setenv("TOKEN", keys.session_token or "")
    target = f"s3://{keys.access_key}@{minio.place}/uploads#password-env=SECRET"
    assert ask(f"{target}#session-token-env=TOKEN").ready
    assert ask(target).cause == "auth-refused"
    monkeypatch.setenv("TOKEN", "wrong-token")
    refused = ask(f"{target}#session-token-env=TOKEN")
    assert refused.cause == "auth-refused"
    assert "#session-token-env=" in refused.hint


def test_a_wrong_clock(minio: MinIO, monkeypatch: pytest.MonkeyPatch, ask: Ask) -> None:
    """If the clocks differ by an hour, the server refuses the signature.

    The hint shows its time.
    """
    late = SimpleNamespace(strftime=time.strftime, gmtime=lambda: time.gmtime(time.time() + 3600))
    monkeypatch.setattr(sigv4, "time", late)
    refused = ask(f"s3://{LOGIN}{minio.place}/uploads")
    assert (refused.cause, "RequestTimeTooSkewed" in refused.seen) == ("auth-refused", True)
    assert " GMT" in refused.hint


def test_another_region_and_a_bucket_in_the_host(names: ScriptedDNS) -> None:
    """The probe learns the right region from the server, and finds the bucket in a host of AWS."""
    host = "s3.eu-central-1.amazonaws.com"
    with MinIO(MINIO_SITE_REGION="eu-west-1", MINIO_DOMAIN=host) as store:
        store.region = "eu-west-1"
        store.fill()
        names.add(host, "A", "127.0.0.1")
        names.add(f"uploads.{host}", "A", "127.0.0.1")
        shared = Shared(Resolver(Set(servers=(names.address,))))
        for path in (f"{host}.:{store.port}/uploads", f"uploads.{host}.:{store.port}"):
            for rest in ("", "/", "/reports/today.csv", "/reports/"):
                verdict = probe(f"s3://{LOGIN}{path}{rest}", shared)
                assert verdict.ready, (path, rest, verdict)
            missing = probe(f"s3://{LOGIN}{path}/no.csv", shared)
            assert missing.cause == "missing-object"


def test_tls(authority: Authority, ask: Ask) -> None:
    """With TLS, the store needs `s3s://`. The hint of an `s3://` target shows this."""
    with MinIO(authority.issue()) as store:
        target = f"s3s://{LOGIN}{store.place}#ca={authority.file}"
        store.wait_until(lambda: ask(target).ready)
        assert ask(f"s3s://{LOGIN}{store.place}").cause == "tls-untrusted"
        plain = ask(f"s3://{LOGIN}{store.place}")
        assert (plain.cause, plain.hint) == ("protocol", "use s3s://")


@pytest.mark.parametrize("kind", STORES)
def test_gate_during_start(kind: type[Store]) -> None:
    """The gate opens when a client can write to the bucket, not earlier."""
    with kind() as store:
        store.fill()
        store.stop(signal.SIGKILL)
        for _ in range(3):
            with Gate("--output", "json", f"s3://{LOGIN}{store.place}/uploads") as gate:
                gate.wait_output('"change"')
                store.start()
                causes = opened(gate, store.works)
            assert causes <= {"refused", "starting", "not-ready", "closed-early", "no-reply"}
            store.stop(signal.SIGKILL)


def test_a_job_creates_the_bucket(minio: MinIO) -> None:
    """The gate opens when another program has created the bucket.

    `not(...)` waits until it is gone.
    """
    target = f"s3://{LOGIN}{minio.place}/created-later"
    with Gate(target) as gate:
        gate.wait_output("NoSuchBucket")
        minio.client().make_bucket("created-later")
        assert gate.wait().status == 0
    with Gate(f"not({target})") as gate:
        gate.wait_output("created-later exists")
        minio.client().remove_bucket("created-later")
        assert gate.wait().status == 0


def test_a_cluster_without_a_quorum(enter: Enter, tmp_path: Path) -> None:
    """A MinIO cluster is ready only while enough of its servers run to accept writes."""
    # MinIO does not accept a loopback address in a container, so use another one.
    host = "10.53.0.2"
    netns = enter(NetworkNamespace(host))
    nodes = (f"{host}:9001", f"{host}:9002")
    drives = [f"http://{node}{tmp_path}/{node[-1]}/{drive}" for node in nodes for drive in "ab"]
    # This variable allows drives that are only folders on one disk.
    env = {"MINIO_CI_CD": "1", "HOME": str(tmp_path)}
    words = [(need_cached("minio"), "server", "--address", node, *drives) for node in nodes]
    enter(Daemon(*words[0], inside=[netns], env=env))
    target = f"s3://{nodes[0]}"
    waiting = enter(Gate(target, "-v", inside=[netns]))
    waiting.wait_output("503 Service Unavailable")
    assert run(nodes[0], "--timeout=30s", inside=[netns]).status == 0
    assert waiting.running()
    other = enter(Daemon(*words[1], inside=[netns], env=env))
    assert waiting.wait(60).status == 0
    other.stop()
    left = enter(Gate(target, inside=[netns]))
    left.wait_output("too few drives work to accept writes")
