"""Release the files in `dist`, which `make release-dry-run` builds.

    python -m image.release check     check that all versions agree, pack `deploy`, write SHA256SUMS
    python -m image.release image     check, then push the images and the chart, and sign them
    python -m image.release dry-run   check, then do the same with a temporary local registry

A release signs with the identity of the CI job. A dry run signs with a temporary key instead.
$RELEASE_TAG is the tag of the release, if there is one.
"""

import contextlib
import gzip
import hashlib
import io
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import tomllib
import zipfile
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from service_precheck.core.project import IMAGE, IS_PUBLISHED, REPOSITORY

from .chart import chart_of, chart_version, write_artifact
from .packages import Archive, Failed
from .toolchain import native_architecture
from .variants import Variant

ROOT = Path(__file__).resolve().parent.parent
DIST = Path(os.environ.get("PRECHECK_TEST_DIST", ROOT / "dist"))
# Until `make names` has run, only the text before the image tells it from the project's name.
IMAGE_IN_DEPLOY = re.compile(rf'(?P<before>image: "?|newName: |== "){re.escape(IMAGE)}(:[\w.]+)?')
REGISTRY = """
version: 0.1
storage:
  filesystem:
    rootdirectory: {folder}
http:
  addr: {address}
"""


def main() -> int:
    """Run the command, and return its exit status."""
    subcommands = {"check": check, "image": release, "dry-run": dry_run}
    if len(sys.argv) != 2 or sys.argv[1] not in subcommands:
        print(__doc__, file=sys.stderr)
        return 2
    try:
        subcommands[sys.argv[1]]()
    except Failed as failed:
        print(f"release: {failed}", file=sys.stderr)
        return 1
    return 0


def check() -> None:
    """Check that all versions agree, pack `deploy`, then write and print the checksums.

    Raise Failed if they differ.
    """
    version = _version()
    problems = []
    tag = os.environ.get("RELEASE_TAG", "")
    if tag and tag != f"v{version}":
        problems.append(f"the tag is {tag}, but pyproject.toml has version {version}")
    repository = os.environ.get("GITHUB_REPOSITORY", REPOSITORY)
    if tag and repository != REPOSITORY:
        problems.append(
            f"the files name the repository {REPOSITORY}; "
            f"run `make names REPOSITORY={repository} IMAGE=...`"
        )
    entry = re.search(r"^## (\S+) \((.+)\)$", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)
    if entry is None or entry.group(1) != version:
        problems.append(f"the first version in CHANGELOG.md is not {version}")
    elif tag and not re.fullmatch(r"\d{4}-\d\d-\d\d", entry.group(2)):
        problems.append(
            f"CHANGELOG.md has no date for {version}; replace ({entry.group(2)}) with a date like"
            f" (2026-01-31)"
        )
    artefacts = _artefacts(version)
    missing = [path.name for path in artefacts if not path.exists()]
    if missing:
        problems.append(f"{DIST} does not contain {', '.join(missing)}; run `make release-dry-run`")
    else:
        problems += (problem for variant in Variant for problem in _labels(variant, version))
        problems += _metadata(version)
    if problems:
        raise Failed("; ".join(problems))
    artefacts += pack_deploy(version, f"{IMAGE}:{version}@{_digest(Variant.DEFAULT)}", DIST)
    sums = [f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}" for path in artefacts]
    (DIST / "SHA256SUMS").write_text("\n".join(sums) + "\n")
    print(*sums, sep="\n")


def pack_deploy(version: str, image: str, destination: Path) -> list[Path]:
    """Write the release's files for the folder `deploy` with this image, and return their paths."""
    deploy = ROOT / "deploy"
    contents = {path.name: _with_image(path, image) for path in sorted(deploy.glob("*.yaml"))}
    for name in ("chart", "component"):
        contents[f"service-precheck-{name}-{version}.tgz"] = _archive(deploy / name, image)
    for name, data in contents.items():
        (destination / name).write_bytes(data)
    return [destination / name for name in contents]


def _archive(folder: Path, image: str) -> bytes:
    """Return a folder in the format of a Helm chart's archive, with the same bytes each time."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for path in sorted(filter(Path.is_file, folder.rglob("*"))):
            entry = tarfile.TarInfo(f"service-precheck/{path.relative_to(folder)}")
            data = _with_image(path, image)
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return gzip.compress(packed.getvalue(), mtime=0)


def _with_image(path: Path, image: str) -> bytes:
    """Return a file of `deploy` with another reference in the place of our image."""
    return IMAGE_IN_DEPLOY.sub(rf"\g<before>{image}", path.read_text()).encode()


def release() -> None:
    """Push the images and the chart, and sign them. Raise Failed if a step fails."""
    if not IS_PUBLISHED:
        raise Failed("the image has no registry; run `make names` as in RELEASING.md")
    check()
    moved = publish(IMAGE, _version(), sign=lambda words: _run(["cosign", *words]))
    # The site and the release's page follow `latest`.
    if output := os.environ.get("GITHUB_OUTPUT"):
        with open(output, "a") as file:
            print(f"latest={json.dumps('latest' in moved)}", file=file)


def dry_run() -> None:
    """Publish to a local registry, and verify the signatures. Raise Failed if a step fails."""
    check()
    version = _version()
    # Like the release workflow, Debian 13 has version 2 of cosign.
    cosign = Archive(native_architecture()).need("cosign").folder / "usr/bin/cosign"
    os.environ["COSIGN_PASSWORD"] = ""
    with _registry() as address, tempfile.TemporaryDirectory() as folder:
        image, key = f"{address}/service-precheck", f"{folder}/cosign"
        _run([str(cosign), "generate-key-pair", f"--output-key-prefix={key}"])
        private = [f"--key={key}.key", "--tlog-upload=false"]
        publish(image, version, sign=lambda words: _run([str(cosign), *words, *private]))
        signed = [f"{image}:{variant.tag(version)}" for variant in Variant]
        signed.append(f"{chart_of(image)}:{chart_version(version)}")
        _run([str(cosign), "verify", f"--key={key}.pub", "--insecure-ignore-tlog", *signed])
    print("a release would upload:", *(path.name for path in _artefacts(version)[:2]))


def publish(image: str, version: str, sign: Callable[[list[str]], None]) -> list[str]:
    """Push the chart and both images, and return the moving tags of the default image.

    `sign` runs cosign with some arguments. No tag moves before all are signed and public. If this
    raises Failed, you can call it again.
    """
    digests = {variant: _push(variant, image, version) for variant in Variant}
    for variant, digest in digests.items():
        sign(["sign", "--yes", "--recursive", f"{image}@{digest}"])
        bill = f"--predicate={DIST / variant.bill}"
        sign(["attest", "--yes", "--type=spdxjson", bill, f"{image}@{digest}"])
    # The owner can make the chart public together with the image only if both exist.
    chart = _push_chart(chart_of(image), version, f"{image}:{version}@{digests[Variant.DEFAULT]}")
    sign(["sign", "--yes", f"{chart_of(image)}@{chart}"])
    tags = {name: _public_tags(name) for name in (image, chart_of(image))}
    moving = moving_tags(version, tags[image])
    for variant in Variant:
        for tag in moving:
            _push(variant, image, tag)
    return moving


def moving_tags(version: str, existing: Iterable[str]) -> list[str]:
    """Return those of `X.Y` and `latest` for which no existing tag is a newer release."""
    own = _numbers(version)
    if not own:
        return []
    newer = [numbers for numbers in map(_numbers, existing) if numbers > own]
    tags = []
    if all(numbers[:2] != own[:2] for numbers in newer):
        tags.append(version.rpartition(".")[0])
    if not newer:
        tags.append("latest")
    return tags


def _numbers(tag: str) -> tuple[int, ...]:
    """Return the numbers of `X.Y.Z`, or none for a pre-release or any other tag."""
    if not re.fullmatch(r"\d+\.\d+\.\d+", tag):
        return ()
    return tuple(map(int, tag.split(".")))


def _public_tags(image: str) -> list[str]:
    """Return the tags that everybody can see. Raise Failed if the image is private."""
    options = ["--no-creds", f"--tls-verify={_has_tls(image)}"]
    listed = subprocess.run(
        ["skopeo", "list-tags", *options, f"docker://{image}"], stdout=subprocess.PIPE
    )
    if listed.returncode != 0:
        raise Failed(f"cannot read {image} without a login; make it public, and run this job again")
    tags: list[str] = json.loads(listed.stdout)["Tags"]
    return tags


def _has_tls(image: str) -> bool:
    """Return False for the local registry of a rehearsal."""
    return not image.startswith("127.0.0.1:")


def _version() -> str:
    version: str = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    return version


def _artefacts(version: str) -> list[Path]:
    name = f"service_precheck-{version}"
    images = (file for variant in Variant for file in (variant.archive, variant.bill))
    files = (f"{name}-py3-none-any.whl", f"{name}.tar.gz", *images)
    return [DIST / file for file in files]


def _digest(variant: Variant) -> str:
    """Return the digest of an image, which covers all architectures."""
    with tarfile.open(DIST / variant.archive) as archive:
        return str(json.loads(_read(archive, "index.json"))["manifests"][0]["digest"])


def _labels(variant: Variant, version: str) -> list[str]:
    """Return the errors in the image's labels and in its bill of materials."""
    digest = _digest(variant)
    with tarfile.open(DIST / variant.archive) as archive:
        index = json.loads(_read(archive, f"blobs/sha256/{digest.removeprefix('sha256:')}"))
    labelled = index["annotations"]["org.opencontainers.image.version"]
    bill = json.loads((DIST / variant.bill).read_text())["documentNamespace"]
    problems = [] if labelled == version else [f"the image has version {labelled}, not {version}"]
    if digest.removeprefix("sha256:") not in bill:
        problems.append(f"{variant.bill} describes another image than the one in {variant.archive}")
    return problems


def _metadata(version: str) -> list[str]:
    """Return the errors in the wheel's metadata."""
    wheel = _artefacts(version)[0]
    with zipfile.ZipFile(wheel) as packed:
        name = next(name for name in packed.namelist() if name.endswith(".dist-info/METADATA"))
        text = packed.read(name).decode()
    right = f"\nVersion: {version}\n" in text
    return [] if right else [f"the metadata in {wheel.name} does not have version {version}"]


def _read(archive: tarfile.TarFile, name: str) -> bytes:
    reader = archive.extractfile(name)
    if reader is None:
        raise Failed(f"{archive.name!s} does not contain {name}")
    return reader.read()


def _push(variant: Variant, image: str, tag: str) -> str:
    """Push the images of all architectures, and return their digest."""
    return _copy(f"oci-archive:{DIST / variant.archive}", f"{image}:{variant.tag(tag)}")


def _push_chart(repository: str, version: str, image: str) -> str:
    """Push a chart that uses this image, and return the chart's digest."""
    with tempfile.TemporaryDirectory() as folder:
        write_artifact(Path(folder), _archive(ROOT / "deploy/chart", image), version)
        return _copy(f"dir:{folder}", f"{repository}:{chart_version(version)}")


def _copy(source: str, reference: str) -> str:
    """Copy from a source in skopeo's syntax to a registry, and return the digest."""
    if not shutil.which("skopeo"):
        raise Failed("this needs skopeo; install the Debian package skopeo")
    with tempfile.NamedTemporaryFile() as digest:
        # The pushed image must have the digest that was tested.
        command = ["skopeo", "copy", "--all", "--preserve-digests", "--digestfile", digest.name]
        options = ["--quiet", "--retry-times=3", f"--dest-tls-verify={_has_tls(reference)}"]
        _run([*command, *options, source, f"docker://{reference}"])
        return Path(digest.name).read_text().strip()


def _run(command: list[str]) -> None:
    print("+", shlex.join(command), flush=True)
    if subprocess.run(command, stdin=subprocess.DEVNULL).returncode != 0:
        raise Failed(f"{command[0]} failed")


@contextlib.contextmanager
def _registry() -> Iterator[str]:
    """Run a registry on the loopback interface, and yield its address."""
    if not shutil.which("docker-registry"):
        raise Failed("this needs docker-registry; install the Debian package docker-registry")
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with tempfile.TemporaryDirectory() as folder:
        config = Path(folder, "config.yml")
        config.write_text(REGISTRY.format(folder=folder, address=address))
        with open(Path(folder, "log"), "w") as log:
            server = subprocess.Popen(["docker-registry", "serve", config], stdout=log, stderr=log)
        try:
            _wait_for(address, server)
            yield address
        finally:
            server.terminate()
            server.wait()


def _wait_for(address: str, server: subprocess.Popen[bytes]) -> None:
    host, _, port = address.partition(":")
    end = time.monotonic() + 30
    while True:
        try:
            socket.create_connection((host, int(port)), 1).close()
        except OSError:
            if server.poll() is not None or time.monotonic() > end:
                raise Failed("docker-registry did not start") from None
            time.sleep(0.05)
        else:
            return


if __name__ == "__main__":
    sys.exit(main())
