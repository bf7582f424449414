"""Tests of the image's contents, and of the origin of each file."""

import hashlib
import io
import json
import os
import pickle
import re
import subprocess
import sys
import tarfile
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from elftools.elf.elffile import ELFFile
from spdx_tools.spdx.parser.parse_anything import parse_file
from spdx_tools.spdx.validation.document_validator import validate_full_spdx_document

from harness.process import need
from image import conda
from image.packages import CACHE, MACHINES, Archive
from image.python import WITHOUT_LEGACY
from image.system import IMPLICIT_LIBRARIES
from image.variants import Variant
from tests.image.containers import Image, Json

ROOT = Path(__file__).parents[2]
SITE_PACKAGES = "precheck/lib/python3.15/site-packages"
COMMANDS = {f"precheck/bin/{name}" for name in ("service-precheck", "precheck", "kubectl-precheck")}
PYTHON = "precheck/libexec/python3"
CERTIFICATES = "precheck/share/certs/"
CHECK_BYTECODE = """
import importlib.util, pickle, sys
for name, bytecode, sources in pickle.load(sys.stdin.buffer):
    assert bytecode[8:16] in map(importlib.util.source_hash, sources), name
"""


@pytest.mark.smoke
def test_is_small(image: Image, variant: Variant) -> None:
    """To pull the default image, a node downloads at most 16.5 MB. `full` has at most 33 MB."""
    limit = 16_500_000 if variant is Variant.DEFAULT else 33_000_000
    assert sum(layer["size"] for layer in image.manifest["layers"]) <= limit


def test_images_share_layers(own_image: Image, full_image: Image) -> None:
    """The image `full` contains all layers of the default image."""
    assert all(layer in full_image.manifest["layers"] for layer in own_image.manifest["layers"])


def test_sqlalchemy_has_its_docstrings(full_root: Path) -> None:
    """Its ORM parses them during its import, and some dialects import the ORM."""
    libraries = full_root / "precheck/lib"
    python: list[str | Path] = [next(libraries.glob("ld-*")), "--library-path", libraries]
    subprocess.run([*python, full_root / PYTHON, "-Ic", "import sqlalchemy.orm"], check=True)


def test_runs_the_gate_as_a_numeric_user(image: Image) -> None:
    """The image names its user by number, so Kubernetes can check that the user is not root.

    The container runs the gate, so its arguments are targets.
    """
    assert image.config["config"]["Entrypoint"] == ["/precheck/bin/service-precheck"]
    assert image.config["config"]["User"] == "65532:65532"
    assert image.config["config"].get("Cmd") is None


def test_only_root_can_write(image: Image) -> None:
    """All files belong to root. Nobody else can write to them, and none has a setuid bit."""
    for entry in image.entries().values():
        assert (entry.uid, entry.gid, entry.mtime) == (0, 0, 0), entry.name
        allowed = {0o777} if entry.issym() else {0o755} if entry.isdir() else {0o644, 0o755}
        assert entry.mode in allowed, f"{entry.name} {entry.mode:o}"
        assert entry.isreg() or entry.isdir() or entry.issym(), entry.name


def test_has_no_shell_and_no_source(image: Image) -> None:
    """The image contains no programs except Python and our commands."""
    programs = {
        name
        for name, entry in image.entries().items()
        if entry.isfile() and entry.mode & 0o111 and not re.search(r"\.so[.\d]*$", name)
    }
    assert programs == COMMANDS | {PYTHON}
    names = {Path(name).name for name, entry in image.entries().items() if not entry.isdir()}
    assert not names & {"sh", "bash", "dash", "busybox", "env", "perl", "openssl", "ld.so.cache"}
    assert not [name for name in image.entries() if name.endswith(".py")]


def test_links_have_targets(image: Image) -> None:
    """Each symbolic link leads to a file or folder in the image."""
    entries = image.entries()
    for name in entries:
        assert resolve(entries, name) in entries, name


def test_has_the_needed_shared_libraries(image: Image, tmp_path: Path) -> None:
    """The image contains all shared libraries that its files need according to readelf, and no
    others."""
    readelf = need("readelf", "binutils")
    files = image.files()
    libraries = {Path(name).name for name in files if re.fullmatch(r"precheck/lib/[^/]+", name)}
    bundled = {Path(name).name for name in files if ".libs/" in name or "/gconv/" in name}
    all_needed = set()
    for name, data in files.items():
        if data[:4] == b"\x7fELF":
            (tmp_path / "elf").write_bytes(data)
            command = [readelf, "--dynamic", str(tmp_path / "elf")]
            printed = subprocess.run(command, capture_output=True, text=True, check=True).stdout
            needed = set(re.findall(r"\(NEEDED\).*\[(.+)\]", printed))
            assert needed <= libraries | bundled, name
            # With RUNPATH, a file would use the libraries of the image around the folder.
            assert "(RUNPATH)" not in printed or "/gconv/" in name, name
            all_needed |= needed
    assert libraries - all_needed <= set(IMPLICIT_LIBRARIES)


def test_every_file_comes_from_a_listed_package(image: Image, bill: Json, root: Path) -> None:
    """Each file outside the wheels comes from a package in the bill of materials."""
    packages = system_packages(bill, image.architecture)
    packaged = {"cryptography/hazmat/bindings/__init__.py": {WITHOUT_LEGACY.read_bytes()}}
    compiled = set()
    for package in conda.locked(image.architecture).values():
        assert packages[package.name] == package.sha256
        for path in package.folder.rglob("*"):
            if path.suffix == ".py":
                packaged[str(path.relative_to(package.folder))] = {path.read_bytes()}
            elif path.is_file() and (data := path.read_bytes()).startswith(b"\x7fELF"):
                compiled.add(machine_code(data))
    for deb in (CACHE / "debs").glob("*.deb"):
        if hashlib.sha256(deb.read_bytes()).hexdigest() in packages.values():
            for name, data in contents(deb).items():
                packaged.setdefault(without_prefix(name), set()).add(data)
    assert packaged
    certificates = {
        hashlib.sha256(data).hexdigest()
        for name, copies in packaged.items()
        if name.startswith("share/ca-certificates/")
        for data in copies
    }
    modules = []
    for name, data in image.files().items():
        if name in COMMANDS or re.match(f"{SITE_PACKAGES}/(?!cryptography/)", name):
            continue
        if name.startswith(CERTIFICATES):
            assert hashlib.sha256(data).hexdigest() in certificates, name
        elif name.startswith("var/lib/dpkg/status.d/"):
            assert Path(name).name in packages
        elif name.endswith(".pyc"):
            modules.append((name, data, packaged[without_prefix(name).removesuffix("c")]))
        elif name.startswith("precheck/conda-meta/"):
            assert json.loads(data)["name"] in packages
        elif name == PYTHON or "/lib-dynload/" in name or "/libmpdec." in name:
            assert machine_code(data) in compiled, name
        elif name.endswith("/copyright"):
            assert name.split("/")[-2] in packages
        else:
            sums = {hashlib.sha256(copy).hexdigest() for copy in packaged[without_prefix(name)]}
            assert hashlib.sha256(data).hexdigest() in sums, name
    # The hash of a source depends on the version of Python, so the image's own must check it.
    python: list[str | Path] = [
        next(root.glob("precheck/lib/ld-*")),
        "--library-path",
        root / "precheck/lib",
    ]
    python += [root / PYTHON, "-Ic", CHECK_BYTECODE]
    subprocess.run(python, input=pickle.dumps(modules), check=True)


def test_top_layer_is_the_wheel(image: Image, dist: Path) -> None:
    """The top layer contains the commands and all files of the wheel, including package data."""
    (path,) = dist.glob("*.whl")
    with zipfile.ZipFile(path) as wheel:
        names = [re.sub(r"\.py$", ".pyc", name) for name in wheel.namelist()]
    files = {entry.name for entry in image.layers()[-1] if not entry.isdir()}
    assert files == COMMANDS | {f"{SITE_PACKAGES}/{name}" for name in names}


@pytest.mark.smoke
def test_python_packages_are_locked_and_listed(image: Image, variant: Variant, bill: Json) -> None:
    """The lock file, the image and the bill of materials agree. Each package has a licence."""
    lock = (ROOT / variant.lock_file).read_text()
    locked = dict(re.findall(r"^(\S+)==(\S+)", lock, re.MULTILINE))
    # Only the GitHub Action installs this wheel. The image has Debian's package.
    del locked["cryptography"]
    paths = "\n".join(name for layer in image.layers()[:-1] for name in layer.getnames())
    installed = re.findall(r"/(\w+)-([^/]+)\.dist-info/METADATA", paths)
    assert {name.lower().replace("_", "-"): version for name, version in installed} == locked
    prefix = f"SPDXRef-python-{image.architecture}-"
    entries = [entry for entry in bill["packages"] if entry["SPDXID"].startswith(prefix)]
    assert {entry["name"]: entry["versionInfo"] for entry in entries} == locked
    for entry in entries:
        assert entry["checksums"][0]["checksumValue"] in lock
        assert entry["licenseDeclared"] != "NOASSERTION"


def test_binaries_have_the_right_architecture(image: Image) -> None:
    """No binary in the image is for another machine, such as the one that built it."""
    binaries = [data for data in image.files().values() if data.startswith(b"\x7fELF")]
    machines = {ELFFile(io.BytesIO(data)).get_machine_arch() for data in binaries}
    assert machines == {{"amd64": "x64", "arm64": "AArch64"}[image.architecture]}


def test_the_other_architecture_runs(dist: Path, own_image: Image, tmp_path: Path) -> None:
    """strip and patchelf have changed its Python, so run that in an emulator."""
    (other,) = MACHINES.keys() - {own_image.architecture}
    root = Image(dist / "image", other).unpack(tmp_path)
    qemu = need(f"qemu-{MACHINES[other]}", "qemu-user")
    code = "import ssl, decimal, ctypes, cryptography.x509, msgspec, service_precheck.cli.gate"
    libraries = f"LD_LIBRARY_PATH={root}/precheck/lib"
    subprocess.run([qemu, "-L", root, "-E", libraries, root / PYTHON, "-Ic", code], check=True)


def test_openssl_finds_the_root_certificates(own_image: Image, tmp_path: Path) -> None:
    """The name of each root certificate's file is the hash that OpenSSL computes for the
    certificate."""
    openssl = need("openssl", "openssl")
    roots = {
        name: data for name, data in own_image.files().items() if name.startswith(CERTIFICATES)
    }
    assert len(roots) > 100
    for name, data in roots.items():
        (tmp_path / "root.pem").write_bytes(data)
        command = [openssl, "x509", "-in", str(tmp_path / "root.pem"), "-noout", "-subject_hash"]
        printed = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        assert Path(name).stem == printed.strip(), name


def test_bill_of_materials_matches_the_image(image: Image, bill: Json) -> None:
    """The bill of materials lists the same packages and versions as the package data in the
    image."""
    listed = {
        entry["name"]: entry["versionInfo"]
        for entry in bill["packages"]
        if entry["SPDXID"].startswith(f"SPDXRef-{image.architecture}-")
    }
    inside = {}
    for name, data in image.files().items():
        if name.startswith("var/lib/dpkg/status.d/"):
            version = re.search(r"^Version: (.+)$", data.decode(), re.MULTILINE)
            assert version
            inside[Path(name).name] = version.group(1)
        elif name.startswith("precheck/conda-meta/"):
            inside[json.loads(data)["name"]] = json.loads(data)["version"]
    assert listed == inside


@pytest.mark.smoke
def test_scanners_can_match_python_and_openssl(image: Image, bill: Json) -> None:
    """Python has the NVD's name, and OpenSSL the source package in Debian 13's advisories."""
    entries = {entry["SPDXID"]: entry for entry in bill["packages"]}

    def locators(name: str) -> list[str]:
        entry = entries[f"SPDXRef-{image.architecture}-{name}"]
        return [reference["referenceLocator"] for reference in entry["externalRefs"]]

    assert re.fullmatch(r"cpe:2\.3:a:python:python:3\.15\.\d+(:\*){7}", locators("python")[1])
    assert "&distro=debian-13&upstream=openssl%403." in locators("libssl3t64")[0]
    assert b'VERSION_ID="13"' in image.files()["usr/lib/os-release"]


def test_debian_has_each_symbol_that_python_needs(image: Image) -> None:
    """conda-forge builds Python with its own libraries, which may be newer than Debian's."""
    defined, needed = set(), {}
    for name, data in image.files().items():
        if name == PYTHON or re.fullmatch(r"precheck/lib/[^/]+|.*/lib-dynload/.*", name):
            for symbol in ELFFile(io.BytesIO(data)).get_section_by_name(".dynsym").iter_symbols():
                if symbol["st_shndx"] != "SHN_UNDEF":
                    defined.add(symbol.name)
                elif symbol["st_info"]["bind"] == "STB_GLOBAL":
                    needed[symbol.name] = name
    assert "SSL_new" in needed
    assert {symbol: name for symbol, name in needed.items() if symbol not in defined} == {}


@pytest.mark.parametrize("value", [None, "0"])
def test_cryptography_leaves_the_environment(root: Path, value: str | None) -> None:
    """It loads without OpenSSL's legacy provider, and a child gets the unchanged variables."""
    name = "CRYPTOGRAPHY_OPENSSL_NO_LEGACY"
    child = f"import os; print(os.environ.get('{name}'))"
    code = f"import os, cryptography.x509; os.execl('/{PYTHON}', '/{PYTHON}', '-c', {child!r})"
    command = [need("chroot", "coreutils"), root, f"/{PYTHON}", "-Ic", code]
    printed = subprocess.check_output(command, env={name: value} if value else {}, text=True)
    assert printed == f"{value}\n"


def test_bill_of_materials_is_valid(dist: Path, variant: Variant, bill: Json) -> None:
    """The bill of materials is valid SPDX, and describes this image."""
    assert validate_full_spdx_document(parse_file(str(dist / variant.bill))) == []
    top = json.loads((dist / variant.folder / "index.json").read_text())["manifests"][0]["digest"]
    assert bill["packages"][0]["checksums"][0]["checksumValue"] == top.removeprefix("sha256:")


@pytest.mark.timeout(600)
def test_the_same_packages_give_the_same_digest(dist: Path, tmp_path: Path) -> None:
    """A build with another hash seed, time zone, folder and umask gives exactly the same files."""
    environment = os.environ | {"PYTHONHASHSEED": "1", "TZ": "Asia/Tokyo", "LC_ALL": "C"}
    subprocess.run(
        [sys.executable, "-m", "image.build", "--offline", "--output", tmp_path],
        cwd=ROOT,
        env=environment,
        umask=0o077,
        check=True,
    )
    for variant in Variant:
        for name in (variant.archive, variant.bill, f"{variant.folder}/index.json"):
            assert sha256(tmp_path / name) == sha256(dist / name), name


def test_builds_at_the_same_time(tmp_path: Path) -> None:
    """Several builds can update the same package lists, because each waits for the others."""
    with ThreadPoolExecutor(3) as pool:
        archives = list(pool.map(lambda _: Archive("amd64", tmp_path), range(3)))
    assert all(archive.need("base-files").version for archive in archives)


def test_archive_equals_the_folder(dist: Path, variant: Variant) -> None:
    """The archive contains the same files as the folder."""
    with tarfile.open(dist / variant.archive) as archive:
        packed = {entry.name: archive.extractfile(entry) for entry in archive}
        read = {name: reader.read() for name, reader in packed.items() if reader}
    folder = dist / variant.folder
    files = [path for path in folder.rglob("*") if path.is_file()]
    assert read.keys() == {str(path.relative_to(folder)) for path in files}
    for path in files:
        packed_sum = hashlib.sha256(read[str(path.relative_to(folder))]).hexdigest()
        assert packed_sum == sha256(path), path


def sha256(path: Path) -> str:
    """Return a file's digest. pytest would take minutes to compare the files themselves."""
    return hashlib.sha256(path.read_bytes()).hexdigest()


@pytest.fixture
def bill(dist: Path, variant: Variant) -> Json:
    loaded: Json = json.loads((dist / variant.bill).read_text())
    return loaded


def system_packages(bill: Json, architecture: str) -> dict[str, str]:
    """Return the SHA-256 of each package of Debian or conda-forge, by name."""
    return {
        entry["name"]: entry["checksums"][0]["checksumValue"]
        for entry in bill["packages"]
        if entry["SPDXID"].startswith(f"SPDXRef-{architecture}-")
    }


def contents(deb: Path) -> dict[str, bytes]:
    """Return the data at each path in a package. Follow its links."""
    packed = subprocess.run(["dpkg-deb", "--fsys-tarfile", deb], capture_output=True, check=True)
    found: dict[str, bytes] = {}
    with tarfile.open(fileobj=io.BytesIO(packed.stdout)) as tar:
        links = {}
        for entry in tar:
            name = entry.name.removeprefix("./")
            if reader := tar.extractfile(entry) if entry.isreg() else None:
                found[name] = reader.read()
            elif entry.issym():
                links[name] = os.path.normpath(Path(name).parent / entry.linkname)
    return found | {name: found[target] for name, target in links.items() if target in found}


def without_prefix(path: str) -> str:
    """Return the part of a path that is the same in a package and in the image."""
    return re.sub(r"^.*/(dist|site)-packages/|^usr/|^precheck/|(?<=lib/)\w+-linux-gnu/", "", path)


def machine_code(program: bytes) -> str:
    """Return the digest of a program's instructions, which strip and patchelf do not change."""
    section = ELFFile(io.BytesIO(program)).get_section_by_name(".text")
    assert section
    return hashlib.sha256(section.data()).hexdigest()


def resolve(entries: dict[str, tarfile.TarInfo], name: str) -> str:
    """Return the path after following all links."""
    reached = ""
    parts = name.split("/")
    while parts:
        reached = os.path.normpath(os.path.join(reached, parts.pop(0)))
        entry = entries.get(reached)
        if entry and entry.issym():
            target = os.path.normpath(Path("/", reached).parent / entry.linkname)
            parts = [*target.lstrip("/").split("/"), *parts]
            reached = ""
    return reached
