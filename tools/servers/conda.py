"""Install servers from conda-forge into `cache()`, unless that version is already there."""

import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from .paths import cache, link

if TYPE_CHECKING:
    from collections.abc import Mapping

# Each package with its version and build, and the programs in it that the tests use.
BASE = {
    "actionlint=1.7.12=h8bc977c_0": ("actionlint",),
    "docker-compose=5.5.1=hfc2019e_0": ("docker-compose",),
    "kubernetes-helm=3.19.0=h519d9b9_0": ("helm",),
    "kustomize=5.7.1=ha8f183a_0": ("kustomize",),
}
PYTHON = {"python=3.15.1=h6e52b48_100_cp315": ("python3.15",)}
SERVICES = {
    "consul=1.7.3=h375a9b1_0": ("consul",),
    "minio-server=2025.01.20.14.49.07=hbcca054_1": ("minio",),
    "mongodb=8.0.23=h8ca7601_0": ("mongod", "mongos"),
    # The tests use this one in its own folder, besides MySQL 9.
    "mysql-server=8.0.33=he45e2b4_6": (),
    "nodejs=26.10.0=ha5cdc1e_0": ("node", "npm"),
    "ollama=0.24.0=cpu_hacd46da_0": ("ollama",),
    "temporalio-cli=1.7.0=h643be8f_0": ("temporal",),
    "vault=2.0.1=hfc2019e_0": ("vault",),
    "seaweedfs=4.09=hfc2019e_0": ("weed",),
}
CLUSTER = {
    "argocd-cli=3.4.3=ha770c72_0": ("argocd",),
    # The name `helm` belongs to Helm 3, so the tests use this one in its own folder.
    "kubernetes-helm=4.2.0=h519d9b9_0": (),
    "kubernetes-client=1.34.3=h6950dcc_0": ("kubectl",),
    "kubernetes-node=1.34.3=h6950dcc_0": ("kube-proxy", "kubelet"),
    "kubernetes-server=1.34.3=h6950dcc_0": (
        "kube-apiserver",
        "kube-controller-manager",
        "kube-scheduler",
    ),
}
HELM_4 = cache() / "kubernetes-helm-4.2.0-h519d9b9_0/bin/helm"
MYSQL_8 = cache() / "mysql-server-8.0.33-he45e2b4_6/bin/mysqld"


def install(packages: Mapping[str, tuple[str, ...]]) -> None:
    """Install the packages that are missing. Raise CalledProcessError if an installation fails."""
    micromamba = shutil.which("micromamba")
    for package, programs in packages.items():
        folder = cache() / package.replace("=", "-")
        if not folder.exists():
            if not micromamba:
                print(f"not installed, because this needs micromamba: {' '.join(programs)}")
                continue
            print(f"installing {package} (takes some seconds)", flush=True)
            cache().mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=cache()) as work:
                words = ["create", "--quiet", "--yes", "--override-channels"]
                words += ["--channel=conda-forge", f"--prefix={work}/made", package]
                subprocess.run([micromamba, *words], stdin=subprocess.DEVNULL, check=True)
                Path(work, "made").rename(folder)
        for name in programs:
            link(name, folder / "bin" / name)
