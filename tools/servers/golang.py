"""Build servers from their Go modules into `cache()/bin`, unless that version is already there."""

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from .paths import cache, link

if TYPE_CHECKING:
    from collections.abc import Callable

COREDNS = "v1.12.4"
# The tests and the benchmarks use only these plugins. Those for clouds take minutes to compile.
COREDNS_PLUGINS = (
    *("autopath", "bind", "cache", "errors", "file", "forward", "health", "kubernetes"),
    *("loadbalance", "log", "loop", "metrics", "ready", "reload", "template"),
)
# Debian 12 has containerd 1.6, but image volumes need 2.1.
CONTAINERD = "v2.2.3"
CONTAINERD_PROGRAMS = ("containerd", "containerd-shim-runc-v2", "ctr")
# conda-forge has only Compose 5.5, but hooks behave differently since 5.6.
COMPOSE = "v5.8.1"
ETCD = "v3.6.6"
GOOSE = "v3.30.2"
MIGRATE = "v4.20.1"
NATS = "v2.15.3"
CLOUDNATIVE_PG = "v1.30.2"
CLOUDNATIVE_PG_MANIFEST = cache() / f"cnpg-{CLOUDNATIVE_PG.removeprefix('v')}.yaml"
MINIFLUX = "v2.3.5"
NELM = "v1.27.2"
# conda-forge has no Kubernetes in which MutatingAdmissionPolicy is stable.
KUBERNETES = "v1.36.3"
# These versions belong to Flux 2.9.
FLUX = {
    "helm-controller": "v1.6.4",
    "kustomize-controller": "v1.9.5",
    "source-controller": "v1.9.0",
}
# Flux's custom resource definitions. The controllers watch all of these kinds.
FLUX_KINDS = tuple(
    cache() / f"flux-{FLUX['kustomize-controller']}" / f"{name}.yaml"
    for name in (
        "kustomizations.kustomize.toolkit.fluxcd.io",
        "helmreleases.helm.toolkit.fluxcd.io",
        "helmcharts.source.toolkit.fluxcd.io",
        "helmrepositories.source.toolkit.fluxcd.io",
        "externalartifacts.source.toolkit.fluxcd.io",
        "gitrepositories.source.toolkit.fluxcd.io",
        "ocirepositories.source.toolkit.fluxcd.io",
        "buckets.source.toolkit.fluxcd.io",
    )
)
# The compiler is faster without debugging information, and with fewer garbage collections. With
# equal flags, the builds share their compiled libraries.
FLAGS = "-mod=mod -trimpath -gcflags=all=-dwarf=false"
SETTINGS = {"CGO_ENABLED": "0", "GOFLAGS": FLAGS, "GOGC": "400"}
# Some large servers mostly wait, so optimising them would only prolong the build.
UNOPTIMISED = "-gcflags=all=-N -l -dwarf=false"


def coredns() -> None:
    """Build CoreDNS."""
    _build("coredns", COREDNS, "a few minutes", _coredns)


def containerd() -> None:
    """Build containerd, its shim for runc, and its client."""
    for name in CONTAINERD_PROGRAMS:
        _build(name, CONTAINERD, "up to two minutes", _containerd)


def compose() -> None:
    """Build Docker Compose, under the name `new-docker-compose`."""
    _build("new-docker-compose", COMPOSE, "a few minutes", _compose)


def etcd() -> None:
    """Build etcd."""
    _build("etcd", ETCD, "a minute or two", _etcd)


def migrate() -> None:
    """Build golang-migrate, with only its drivers for PostgreSQL and MySQL."""
    _build("migrate", MIGRATE, "half a minute", _migrate)


def goose() -> None:
    """Build goose, with only its drivers for PostgreSQL and MySQL."""
    _build("goose", GOOSE, "half a minute", _goose)


def nats() -> None:
    """Build the NATS server."""
    _build("nats-server", NATS, "a minute", _nats)


def cloudnative_pg() -> None:
    """Build the CloudNativePG operator, and keep its release manifest."""
    _build("cloudnative-pg", CLOUDNATIVE_PG, "some minutes", _cloudnative_pg)


def miniflux() -> None:
    """Build Miniflux, a feed reader that needs PostgreSQL."""
    _build("miniflux", MINIFLUX, "a minute", _miniflux)


def nelm() -> None:
    """Build werf's nelm, a competitor in the benchmarks."""
    _build("nelm", NELM, "some minutes", _nelm)


def kubernetes(program: str) -> None:
    """Build a program of Kubernetes 1.36, under a name such as `new-kube-apiserver`."""
    _build(f"new-{program}", KUBERNETES, "ten minutes", _kubernetes)


def flux() -> None:
    """Build three of Flux's controllers, and get their custom resource definitions."""
    for name, version in FLUX.items():
        _build(name, version, "some minutes", _flux_controller)
    go = shutil.which("go")
    for kept in FLUX_KINDS:
        if kept.exists() or not go:
            continue
        plural, group = kept.stem.split(".", 1)
        name = group.partition(".")[0] + "-controller"
        module = f"github.com/fluxcd/{name}@{FLUX[name]}"
        with tempfile.TemporaryDirectory(dir=cache()) as work:
            source = json.loads(_run(go, Path(work), "mod", "download", "-json", module))["Dir"]
        text = Path(source, "config", "crd", "bases", f"{group}_{plural}.yaml").read_text()
        kept.parent.mkdir(exist_ok=True)
        kept.write_text(text)


def _coredns(go: str, work: Path, name: str) -> None:
    module = "github.com/coredns/coredns"
    plugins = "".join(f'import _ "{module}/plugin/{plugin}"\n' for plugin in COREDNS_PLUGINS)
    Path(work, "go.mod").write_text(f"module wanted\n\ngo 1.27\n\nrequire {module} {COREDNS}\n")
    Path(work, "main.go").write_text(
        f'package main\n\n{plugins}import "{module}/coremain"\n\nfunc main() {{ coremain.Run() }}\n'
    )
    _run(go, work, "build", "-ldflags", "-s -w", "-o", name)


def _containerd(go: str, work: Path, name: str) -> None:
    package = f"github.com/containerd/containerd/v2/cmd/{name}@{CONTAINERD}"
    _run(go, work, "install", "-tags=no_btrfs,no_devmapper,no_zfs", package)


def _compose(go: str, work: Path, name: str) -> None:
    module = "github.com/docker/compose/v5"
    # `go install` refuses this module because of its `exclude` lines.
    Path(work, "go.mod").write_text(f"module wanted\n\ngo 1.27\n\nrequire {module} {COMPOSE}\n")
    flags = f"-ldflags=-s -w -X {module}/internal.Version={COMPOSE}"
    _run(go, work, "build", UNOPTIMISED, flags, "-o", name, f"{module}/cmd")


def _migrate(go: str, work: Path, _: str) -> None:
    package = f"github.com/golang-migrate/migrate/v4/cmd/migrate@{MIGRATE}"
    _run(go, work, "install", "-tags=postgres,mysql", package)


def _goose(go: str, work: Path, _: str) -> None:
    unused = ("azuresql", "clickhouse", "libsql", "mssql", "sqlite3", "vertica", "ydb")
    tags = ",".join(f"no_{driver}" for driver in unused)
    _run(go, work, "install", f"-tags={tags}", f"github.com/pressly/goose/v3/cmd/goose@{GOOSE}")


def _nats(go: str, work: Path, _: str) -> None:
    _run(go, work, "install", f"github.com/nats-io/nats-server/v2@{NATS}")


def _cloudnative_pg(go: str, work: Path, name: str) -> None:
    module = "github.com/cloudnative-pg/cloudnative-pg"
    _run(go, work, "install", f"{module}/cmd/manager@{CLOUDNATIVE_PG}")
    Path(work, "manager").rename(work / name)
    download = _run(go, work, "mod", "download", "-json", f"{module}@{CLOUDNATIVE_PG}")
    release = Path(json.loads(download)["Dir"], "releases", CLOUDNATIVE_PG_MANIFEST.name)
    CLOUDNATIVE_PG_MANIFEST.write_text(release.read_text())


def _miniflux(go: str, work: Path, name: str) -> None:
    _run(go, work, "install", f"miniflux.app/v2@{MINIFLUX}")
    Path(work, "miniflux.app").rename(work / name)


def _nelm(go: str, work: Path, name: str) -> None:
    module = "github.com/werf/nelm"
    _run(go, work, "mod", "init", "wanted")
    _require(go, work, module, NELM)
    _run(go, work, "build", UNOPTIMISED, "-ldflags", "-s -w", "-o", name, f"{module}/cmd/nelm")


def _etcd(go: str, work: Path, name: str) -> None:
    # `go install` refuses this module because of its `replace` lines. So our own module requires
    # it.
    module = "go.etcd.io/etcd/server/v3"
    Path(work, "go.mod").write_text(f"module wanted\n\ngo 1.27\n\nrequire {module} {ETCD}\n")
    Path(work, "wanted.go").write_text(
        f'//go:build wanted\n\npackage wanted\n\nimport _ "{module}"\n'
    )
    _run(go, work, "mod", "tidy")
    _run(go, work, "build", "-ldflags", "-s -w", "-o", name, module)


def _kubernetes(go: str, work: Path, name: str) -> None:
    module = "k8s.io/kubernetes"
    _, minor, patch = KUBERNETES.split(".")
    _run(go, work, "mod", "init", "wanted")
    edits = [f"-require={module}@{KUBERNETES}"]
    # Kubernetes publishes the libraries in its folder `staging` as modules with versions v0.X.Y.
    for library in _replacements(go, work, module, KUBERNETES):
        edits.append(f"-replace={library}={library}@v0.{minor}.{patch}")
    _run(go, work, "mod", "edit", *edits)
    version = {"gitVersion": KUBERNETES, "gitMajor": "1", "gitMinor": minor}
    flags = (f"-X k8s.io/component-base/version.{key}={value}" for key, value in version.items())
    options = (UNOPTIMISED, f"-ldflags=-s -w {' '.join(flags)}", "-o", name)
    _run(go, work, "build", *options, f"{module}/cmd/{name.removeprefix('new-')}")


def _flux_controller(go: str, work: Path, name: str) -> None:
    # Two of the controllers share a module. They then get the same versions of their libraries, and
    # Go compiles these only once. The third needs older ones.
    together = (
        [name] if name == "source-controller" else ["kustomize-controller", "helm-controller"]
    )
    _run(go, work, "mod", "init", "wanted")
    for controller in together:
        _require(go, work, f"github.com/fluxcd/{controller}", FLUX[controller])
    imports = "".join(f'import _ "github.com/fluxcd/{each}"\n' for each in together)
    Path(work, "wanted.go").write_text(f"//go:build wanted\n\npackage wanted\n\n{imports}")
    # -e ignores missing modules that only the controllers' tests need.
    _run(go, work, "mod", "tidy", "-e")
    module = f"github.com/fluxcd/{name}"
    _run(go, work, "build", UNOPTIMISED, "-ldflags", "-s -w", "-o", name, module)


def _require(go: str, work: Path, module: str, version: str) -> None:
    # Go ignores the `replace` lines of a required module, so our module repeats them.
    edits = [f"-require={module}@{version}", f"-replace={module}/api={module}/api@{version}"]
    for old, new in _replacements(go, work, module, version).items():
        if not new["Path"].startswith("."):
            edits.append(f"-replace={old}={new['Path']}@{new['Version']}")
    _run(go, work, "mod", "edit", *edits)


def _replacements(go: str, work: Path, module: str, version: str) -> dict[str, dict[str, str]]:
    """Return the `Path` and the `Version` in each `replace` line of a module, by the old path."""
    source = json.loads(_run(go, work, "mod", "download", "-json", f"{module}@{version}"))["Dir"]
    theirs = json.loads(_run(go, work, "mod", "edit", "-json", str(Path(source, "go.mod"))))
    return {line["Old"]["Path"]: line["New"] for line in theirs.get("Replace") or ()}


def _build(name: str, version: str, takes: str, build: Callable[[str, Path, str], None]) -> None:
    go = shutil.which("go")
    folder = cache() / "bin"
    binary = folder / f"{name}-{version}"
    if not binary.exists():
        if not go:
            print(f"not installed, because this needs Go: {name}")
            return
        folder.mkdir(parents=True, exist_ok=True)
        print(f"building {name} {version} (takes {takes})", flush=True)
        with tempfile.TemporaryDirectory(dir=cache()) as work:
            build(go, Path(work), name)
            Path(work, name).rename(binary)
    link(name, binary)


def _run(go: str, work: Path, *words: str) -> str:
    return subprocess.run(
        [go, *words],
        cwd=work,
        env={**os.environ, **SETTINGS, "GOBIN": str(work)},
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    ).stdout
