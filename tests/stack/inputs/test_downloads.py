"""Downloads of charts, with the real Helm, nginx and Docker's registry."""

from __future__ import annotations

import base64
import json
import os
import re
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest

from service_precheck.cli import graph
from service_precheck.stack.inputs.helm.downloads import Downloads
from service_precheck.stack.inputs.helm.pull import DownloadFailure, NotDownloaded
from service_precheck.stack.inputs.helm.requests import RemoteChart
from tests.helpers.fixtures import Enter
from tests.helpers.ports import free_port
from tests.helpers.process import need_cached
from tests.helpers.registry import oci_registry
from tests.helpers.tls import Authority
from tests.helpers.webservers import Nginx
from tests.stack.builders import release
from tests.stack.inputs.trees import manifest, write
from tools.cluster.flux import tar_gz

pytestmark = pytest.mark.system

PASSWORD = "hunter2"
USERS = {"users": f"me:{{PLAIN}}{PASSWORD}"}
LOCKED = "auth_basic charts; auth_basic_user_file users;"
SEARCH_PATH = os.environ["PATH"]


def archive(version: str) -> bytes:
    """Return a version of the chart `shop`. The name of its only pod shows the version."""
    spec = {"containers": [{"name": "shop", "image": "shop"}]}
    files = {
        "shop/Chart.yaml": {"apiVersion": "v2", "name": "shop", "version": version},
        "shop/templates/pod.yaml": manifest("Pod", f"shop-{version}", spec=spec),
    }
    return tar_gz({name: json.dumps(content) for name, content in files.items()})


CHARTS = {version: archive(version) for version in ("1.0.0", "1.1.0", "2.0.0+build")}


def helm(*words: str) -> str:
    """Run Helm, and return all of its output."""
    command = [need_cached("helm"), *words]
    return subprocess.check_output(command, stderr=subprocess.STDOUT, text=True)


def publish(server: Nginx, *versions: str, prefix: str = "") -> None:
    """Serve these versions, with an index whose links start with `prefix`."""
    entries = []
    for version in versions:
        (server.folder / f"{version}.tgz").write_bytes(CHARTS[version])
        entries.append({"name": "shop", "version": version, "urls": [f"{prefix}{version}.tgz"]})
    server.write("index.yaml", json.dumps({"apiVersion": "v1", "entries": {"shop": entries}}))


def outcome(chart: RemoteChart, *, may_download: bool = True) -> str | DownloadFailure:
    """Return the version that a new run gets, or why it gets none."""
    versions = {data: version for version, data in CHARTS.items()}
    try:
        return versions[Downloads(may_download=may_download).archive(chart)]
    except NotDownloaded as error:
        return error.reason


@pytest.fixture(autouse=True)
def _new_user(_empty_folder: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Provide Helm, with an empty cache and without credentials."""
    cache = tmp_path / "cache" / "service-precheck"
    cache.mkdir(parents=True)
    (cache / "bin").symlink_to(Path(need_cached("helm")).parent)
    monkeypatch.setenv("PATH", f"{cache / 'bin'}:{SEARCH_PATH}")
    for name in ("cache", "config", "data"):
        monkeypatch.setenv(f"XDG_{name.upper()}_HOME", str(tmp_path / name))
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path / "docker"))


@pytest.fixture
def web(enter: Enter, authority: Authority) -> Nginx:
    """A public HTTP repository with all versions."""
    server = enter(Nginx("", certificate=authority.issue("127.0.0.1")))
    publish(server, *CHARTS)
    return server


@dataclass(frozen=True)
class Registry:
    """The `HOST:PORT` of a registry, and the digest of each version in it."""

    address: str
    digests: dict[str, str]

    @property
    def url(self) -> str:
        """The URL of the repository."""
        return f"oci://{self.address}/charts"


@pytest.fixture(scope="module")
def registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Registry]:
    """A public registry without TLS, with all versions."""
    folder = tmp_path_factory.mktemp("registry")
    with oci_registry(folder) as address:
        filled = Registry(address, {})
        for version, data in CHARTS.items():
            (folder / "shop.tgz").write_bytes(data)
            output = helm("push", "--plain-http", str(folder / "shop.tgz"), filled.url)
            (filled.digests[version],) = re.findall(r"sha256:\w+", output)
        yield filled


def test_a_pinned_chart_is_downloaded_once(web: Nginx) -> None:
    """Only the first run with `--download` connects. Later runs use the cache, even without it."""
    chart = RemoteChart(web.url, "shop", "1.0.0")
    assert outcome(chart, may_download=False) is DownloadFailure.NOT_ALLOWED
    assert web.requests() == []
    assert outcome(chart) == "1.0.0"
    web.daemon.stop()
    assert outcome(chart) == outcome(chart, may_download=False) == "1.0.0"


def test_the_cache_keeps_repositories_apart(web: Nginx) -> None:
    """One repository cannot provide the chart of another one."""
    assert outcome(RemoteChart(web.url, "shop", "1.0.0")) == "1.0.0"
    assert outcome(RemoteChart(f"{web.url}/other", "shop", "1.0.0")) is DownloadFailure.ABSENT


def test_a_range_follows_new_versions(web: Nginx) -> None:
    """Each run with `--download` asks the server. Other runs use the last download."""
    chart = RemoteChart(web.url, "shop", ">=1.0 <2")
    publish(web, "1.0.0")
    assert outcome(chart) == "1.0.0"
    publish(web, *CHARTS)
    assert outcome(chart, may_download=False) == "1.0.0"
    assert outcome(chart) == "1.1.0"


def test_a_run_downloads_each_file_once(web: Nginx) -> None:
    """Parallel downloads share the index, and equal charts."""
    charts = [RemoteChart(web.url, "shop", version) for version in ("1.0.0", "1.x", "1.x")]
    with ThreadPoolExecutor() as pool:
        list(pool.map(Downloads(may_download=True).archive, charts))
    web.daemon.stop()
    paths = sorted(request.split()[1] for request in web.requests())
    assert paths == ["/1.0.0.tgz", "/1.1.0.tgz", "/index.yaml"]


@pytest.mark.parametrize(
    ("wanted", "expected"),
    [
        ("1.0.0", "1.0.0"),
        ("1.x", "1.1.0"),
        ("2.0.0_build", "2.0.0+build"),
        ("3.0.0", DownloadFailure.ABSENT),
        ("latest", DownloadFailure.TAG),
    ],
)
def test_versions_in_a_registry(registry: Registry, wanted: str, expected: object) -> None:
    """A version, a range or a version's tag chooses the chart."""
    assert outcome(RemoteChart(registry.url, "shop", wanted, is_insecure=True)) == expected


def test_a_digest_wins_over_a_tag(registry: Registry) -> None:
    """Flux has the same rule."""
    chart = RemoteChart(registry.url, "shop", "1.1.0", registry.digests["1.0.0"], is_insecure=True)
    assert outcome(chart) == "1.0.0"


def test_servers_need_a_trusted_certificate(web: Nginx) -> None:
    """A download never falls back to an unverified certificate."""
    for url in (web.https_url, web.https_url.replace("https", "oci")):
        assert outcome(RemoteChart(url, "shop", "1.0.0")) is DownloadFailure.TLS


@pytest.mark.parametrize(
    "reply",
    [b"<html>Please log in</html>", CHARTS["1.0.0"][:-4], tar_gz({"shop/README": ""})],
    ids=["page", "cut", "other archive"],
)
def test_a_failure_is_not_cached(web: Nginx, reply: bytes) -> None:
    """After a wrong reply, the next run tries again."""
    chart = RemoteChart(web.url, "shop", "1.0.0")
    (web.folder / "1.0.0.tgz").write_bytes(reply)
    assert outcome(chart) is DownloadFailure.NOT_A_CHART
    publish(web, "1.0.0")
    assert outcome(chart) == "1.0.0"


def test_a_damaged_file_in_the_cache(web: Nginx, tmp_path: Path) -> None:
    """It counts as absent, and the next download replaces it."""
    chart = RemoteChart(web.url, "shop", "1.0.0")
    outcome(chart)
    (file,) = tmp_path.glob("cache/service-precheck/charts/*")
    file.write_bytes(file.read_bytes()[:50])
    assert outcome(chart, may_download=False) is DownloadFailure.NOT_ALLOWED
    assert outcome(chart) == outcome(chart, may_download=False) == "1.0.0"


def test_credentials_stay_with_their_repository(enter: Enter) -> None:
    """Credentials from `helm repo add` do not go to another server that the index links to."""
    private = enter(Nginx(LOCKED, files=USERS))
    stranger = enter(Nginx(LOCKED, files=USERS))
    publish(private, *CHARTS)
    publish(stranger, *CHARTS)
    helm("repo", "add", "mine", f"{private.url}/", "--username=me", f"--password={PASSWORD}")
    assert outcome(RemoteChart(private.url, "shop", "1.0.0")) == "1.0.0"

    publish(private, *CHARTS, prefix=f"{stranger.url}/")
    for server in (private, stranger):
        assert outcome(RemoteChart(server.url, "shop", "1.1.0")) is DownloadFailure.LOGIN


def test_an_insecure_registry_gets_no_credentials(
    registry: Registry, authority: Authority, enter: Enter, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The input cannot expose the user's credentials by calling a registry insecure."""
    locations = f"{LOCKED} location / {{ proxy_pass http://{registry.address}; }}"
    front = enter(Nginx(locations, files=USERS, certificate=authority.issue("127.0.0.1")))
    secure, plain = f"127.0.0.1:{front.https_port}", f"127.0.0.1:{front.port}"
    entry = {"auth": base64.b64encode(f"me:{PASSWORD}".encode()).decode()}
    config = json.dumps({"auths": {secure: entry, plain: entry}})
    write({"../config/helm/registry/config.json": config, "../docker/config.json": config})
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))

    assert outcome(RemoteChart(f"oci://{secure}/charts", "shop", "1.0.0")) == "1.0.0"
    insecure = RemoteChart(f"oci://{plain}/charts", "shop", "1.0.0", is_insecure=True)
    assert outcome(insecure) is DownloadFailure.LOGIN


def test_an_index_cannot_start_a_plugin(web: Nginx, tmp_path: Path) -> None:
    """Helm on its own would pass the link to one of the user's plugins."""
    folder, mark = tmp_path / "data/helm/plugins/s3", tmp_path / "mark"
    plugin = {"name": "s3", "downloaders": [{"command": "get", "protocols": ["s3"]}]}
    write({f"{folder}/plugin.yaml": plugin, f"{folder}/get": f"#!/bin/sh\n: >{mark}\n"})
    (folder / "get").chmod(0o755)
    publish(web, "1.0.0", prefix="s3://bucket/")
    assert outcome(RemoteChart(web.url, "shop", "1.0.0")) is DownloadFailure.OTHER
    assert not mark.exists()
    helm("pull", f"--repo={web.url}", "shop")
    assert mark.exists()


@pytest.mark.parametrize(
    "chart",
    [
        RemoteChart("file:///etc", "shop"),
        RemoteChart("s3://bucket", "shop"),
        RemoteChart(f"oci://me:{PASSWORD}@registry.invalid", "shop"),
        RemoteChart("https://charts.invalid", "--untar"),
        RemoteChart("https://charts.invalid", "shop", "1\0"),
    ],
)
def test_hostile_addresses(chart: RemoteChart) -> None:
    """Helm never gets an address that is not a plain HTTP or OCI URL."""
    assert outcome(chart) is DownloadFailure.ADDRESS


def test_the_option_downloads_the_charts_of_releases(
    web: Nginx, registry: Registry, capsys: pytest.CaptureFixture[str]
) -> None:
    """A failed download counts as not read. The note has the reason, and no password."""
    sources = {
        "1.0.0": {"url": web.url},
        "1.1.0": {"url": registry.url, "type": "oci", "insecure": True},
        "1.2.0": {"url": f"http://me:{PASSWORD}@127.0.0.1:{free_port('127.0.0.1')}"},
    }
    for version, spec in sources.items():
        name = f"v{version}"
        source = manifest("HelmRepository", name, "source.toolkit.fluxcd.io/v1", spec=spec)
        reference = {"kind": "HelmRepository", "name": name}
        chart = {"spec": {"chart": "shop", "version": version, "sourceRef": reference}}
        write({f"{name}.yaml": [source, release(name, kind="HelmRelease", chart=chart)]})

    assert graph.run(["--output=json", "."], {}) == 0
    assert "--download" in capsys.readouterr().err
    assert web.requests() == []

    assert graph.run(["--output=json", "--download", "."], {}) == 0
    output, notes = capsys.readouterr()
    assert set(re.findall(r"shop-([\d.]+)", output)) == {"1.0.0", "1.1.0"}
    assert "shop 1.2.0: the server is unreachable" in notes
    assert PASSWORD not in output + notes
