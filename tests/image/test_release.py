"""The release: the dry run, the checks, and the CI workflows."""

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import pytest
import yaml

from harness.process import need, need_cached
from harness.registry import LOGIN, oci_registry
from image.packages import Failed
from image.release import moving_tags, publish

pytestmark = pytest.mark.timeout(300)

ROOT = Path(__file__).parents[2]
WORKFLOWS = sorted((ROOT / ".github/workflows").glob("*.yml"))
VERSION = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]


@pytest.fixture
def artefacts(dist: Path) -> Path:
    if not list(dist.glob("*.whl")):
        pytest.fail(f"{dist} does not contain a wheel; build it with `make release-dry-run`")
    return dist


def release(subcommand: str, dist: Path, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run a subcommand without any installed packages, as the publishing job does."""
    return subprocess.run(
        [sys.executable, "-S", "-m", "image.release", subcommand],
        cwd=ROOT,
        env={**os.environ, "PYTHONPATH": "src", "PRECHECK_TEST_DIST": str(dist), **environment},
        capture_output=True,
        text=True,
    )


def digest(dist: Path) -> str:
    return str(json.loads((dist / "image/index.json").read_text())["manifests"][0]["digest"])


def test_dry_run_does_everything_except_uploading(artefacts: Path) -> None:
    """The dry run writes the files and their checksums. In a local registry, cosign accepts the
    signatures of both images and of the chart."""
    need("docker-registry", "docker-registry")
    need("skopeo", "skopeo")
    done = release("dry-run", artefacts)
    assert done.returncode == 0, done.stderr
    verified = re.findall(r'"docker-manifest-digest":"(.*?)"', done.stdout)
    assert len(set(verified)) == 3
    assert digest(artefacts) in verified
    assert f"/service-precheck:{VERSION}-full\n" in done.stdout
    assert f"would upload: service_precheck-{VERSION}-py3-none-any.whl" in done.stdout
    assert f':{VERSION}@{digest(artefacts)}"' in (artefacts / "policy.yaml").read_text()
    sums = subprocess.run(["sha256sum", "--check", "SHA256SUMS"], cwd=artefacts)
    assert sums.returncode == 0


def test_refuses_a_tag_with_another_version(artefacts: Path) -> None:
    """The tag must have the version in pyproject.toml."""
    done = release("check", artefacts, RELEASE_TAG="v999.0.0")
    assert done.returncode == 1
    assert f"the tag is v999.0.0, but pyproject.toml has version {VERSION}" in done.stderr


def test_refuses_files_of_another_build(artefacts: Path, tmp_path: Path) -> None:
    """The release stops if the bill of materials is missing or describes another image."""
    shutil.copytree(artefacts, tmp_path, dirs_exist_ok=True, ignore=lambda *_: ["image"])
    bill = tmp_path / "image.spdx.json"
    bill.write_text(re.sub(r"[0-9a-f]{64}", "0" * 64, bill.read_text()))
    done = release("check", tmp_path)
    assert done.returncode == 1
    assert "describes another image" in done.stderr
    bill.unlink()
    done = release("check", tmp_path)
    assert done.returncode == 1
    assert "does not contain image.spdx.json" in done.stderr


def test_refuses_the_names_of_another_repository(artefacts: Path) -> None:
    """The release stops if its owner has not run `make names`."""
    done = release("check", artefacts, RELEASE_TAG=f"v{VERSION}", GITHUB_REPOSITORY="a/fork")
    assert done.returncode == 1
    assert "make names REPOSITORY=a/fork" in done.stderr


@pytest.mark.parametrize(
    ("version", "existing", "moving"),
    [
        ("0.3.0", "0.3.0 0.3.0-full sha256-0.sig", "0.3 latest"),
        ("0.10.0", "0.9.0 0.9 latest", "0.10 latest"),
        ("0.3.1", "0.3.0 0.4.0rc1", "0.3 latest"),
        ("0.3.1", "0.3.0 0.4.0", "0.3"),
        ("0.3.0", "0.3.0 0.3.1", ""),
        ("0.4.0rc1", "0.3.0", ""),
    ],
)
def test_tags_move_only_forward(version: str, existing: str, moving: str) -> None:
    """A pre-release, a patch of an old series and a repeated old release leave `latest` alone."""
    assert moving_tags(version, existing.split()) == moving.split()


def test_stops_while_the_image_is_private(
    dist: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`latest` appears only in a second attempt, after the owner has made the image public."""
    monkeypatch.setenv("REGISTRY_AUTH_FILE", str(tmp_path / "logins.json"))
    skopeo = need("skopeo", "skopeo")
    user, password = LOGIN.split(":")
    with oci_registry(tmp_path, is_private=True) as address:
        login = [skopeo, "login", "--tls-verify=false", "-u", user, "-p", password, address]
        subprocess.run(login, check=True)
        with pytest.raises(Failed, match="make it public"):
            publish(f"{address}/gate", "1.2.3", sign=print)
    with oci_registry(tmp_path) as address:
        listing = [skopeo, "list-tags", "--tls-verify=false", f"docker://{address}/gate"]
        assert b"latest" not in subprocess.check_output(listing)
        publish(f"{address}/gate", "1.2.3", sign=print)
        assert b"latest" in subprocess.check_output(listing)


def test_helm_reads_the_published_chart(dist: Path, tmp_path: Path) -> None:
    """Helm finds the newest version in the registry. The gate and the hook get the image by its
    digest, unless the user names another image."""
    with oci_registry(tmp_path) as address:
        image = f"{address}/owner/service-precheck"
        publish(image, VERSION, sign=print)
        chart = f"oci://{address}/owner/charts/service-precheck"
        template = [need_cached("helm"), "template", chart, "--plain-http"]
        default = subprocess.check_output(template, text=True)
        own = subprocess.check_output([*template, "--set=image=own:1"], text=True)
    assert re.findall(r'image: "(.*)"', default) == [f"{image}:{VERSION}@{digest(dist)}"] * 2
    assert re.findall(r'image: "(.*)"', own) == ["own:1"] * 2


def test_upload_comes_last() -> None:
    """Nobody can undo the package's upload, so its job waits for all others."""
    jobs = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]
    upload = jobs.pop("package")
    assert set(upload["needs"]) == jobs.keys()


@pytest.mark.smoke
def test_publishing_needs_an_environment() -> None:
    """Each job that may write runs in an environment, which the repository's owner protects."""
    jobs = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"].values()
    assert all("environment" in job for job in jobs if "permissions" in job)


@pytest.mark.smoke
def test_github_runs_both_levels() -> None:
    """GitHub runs `.ci/run` for each change, and all suites every night."""
    for_each_change = (ROOT / ".github/workflows/ci.yml").read_text()
    assert "run: .ci/run\n" in for_each_change
    assert "run: .ci/run docker cluster\n" in for_each_change
    nightly = (ROOT / ".github/workflows/nightly.yml").read_text()
    assert "schedule:" in nightly
    assert "run: make --keep-going test-all\n" in nightly


@pytest.mark.smoke
@pytest.mark.parametrize("path", WORKFLOWS, ids=lambda path: path.stem)
def test_workflows_only_use_make(path: Path) -> None:
    """A workflow builds and tests with the same make targets as a developer, and each target
    exists."""
    targets = set(re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text(), re.MULTILINE))
    workflow: dict[str, Any] = yaml.safe_load(path.read_text())
    # Our Makefile does not work on Windows.
    jobs = [job for name, job in workflow["jobs"].items() if name != "laptop"]
    steps = [step for job in jobs for step in job["steps"]]
    commands = [step["run"] for step in steps if "run" in step]
    called = {target for line in commands for target in re.findall(r"\bmake ([a-z][a-z-]*)", line)}
    assert called <= targets
    assert "self-hosted" not in path.read_text()
    assert not [line for line in commands if re.search(r"\bpip\b|pytest|image\.build", line)]
    assert all("timeout-minutes" in job for job in workflow["jobs"].values())
    assert workflow["permissions"] == {"contents": "read"}
