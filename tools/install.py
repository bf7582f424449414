"""Install the servers and other programs that the tests need. The make targets do this for you.

`python -m tools.install base services` installs everything that is missing from these two sets. It
is quick if nothing is missing.

| set        | contains                                                                     |
|------------|------------------------------------------------------------------------------|
| `base`     | for the suite `system`: web and DNS servers, Helm, Chromium and more         |
| `python`   | for the suite `newest`: the newest Python                                    |
| `services` | databases, caches, message queues and migration tools                        |
| `rust`     | sqlx, which no smoke test needs                                              |
| `cluster`  | Kubernetes, containerd, Helm, kustomize, Flux, Argo CD and images            |
| `go`       | the parts of `base` and `services` that take long to compile                 |
| `image`    | registries and container tools, also for `make release-dry-run`              |
| `docker`   | Docker, Compose, and the files of base images                                |
| `nelm`     | a competitor, for `make bench SUITE=cluster`                                 |
"""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING

from tools.cluster import cloudnative_pg, hadoop
from tools.cluster import services as cluster_services
from tools.servers import (
    chroot,
    conda,
    debian,
    django_projects,
    golang,
    keycloak,
    maven,
    npm,
    rust,
    wine,
)

if TYPE_CHECKING:
    from collections.abc import Callable


def together(*steps: Callable[[], None]) -> None:
    """Run independent steps at once, because each mostly waits, or uses only one core."""
    with ThreadPoolExecutor(len(steps)) as threads:
        for running in [threads.submit(step) for step in steps]:
            running.result()


def base() -> None:
    debian.install(debian.BASE)
    conda.install(conda.BASE)
    golang.coredns()


def python() -> None:
    conda.install(conda.PYTHON)


def services() -> None:
    debian.install(debian.SERVICES)
    roots = partial(chroot.install, chroot.SID, chroot.MARIADB_11)
    together(_java_services, roots, _conda_services, django_projects.install)
    golang.etcd()
    golang.migrate()
    golang.goose()
    golang.nats()


def _java_services() -> None:
    maven.install("elasticsearch", "elasticsearch7", "elasticsearch8")
    maven.install("cassandra", "jdbc", "kafka", "opensearch", "opensearch-security", "zookeeper")
    maven.install("flyway", "liquibase", "mongodb-driver", "spring-boot")
    keycloak.install()


def _conda_services() -> None:
    conda.install(conda.SERVICES)
    npm.install()


def cluster() -> None:
    debian.install(debian.BASE + debian.CLUSTER)
    golang.coredns()
    golang.etcd()
    golang.containerd()
    golang.flux()
    golang.migrate()
    golang.miniflux()
    programs = partial(conda.install, conda.BASE | conda.CLUSTER)
    together(programs, cluster_services.install, partial(maven.install, "hadoop"))
    hadoop.install()


def nelm() -> None:
    golang.nelm()


def operator() -> None:
    cluster()
    cloudnative_pg.install()


def policy() -> None:
    cluster()
    golang.kubernetes("kube-apiserver")


def go() -> None:
    """Build the servers of the sets `base` and `services` that are written in Go."""
    golang.coredns()
    golang.etcd()
    golang.migrate()
    golang.goose()
    golang.nats()


def image() -> None:
    debian.install(debian.BASE + debian.IMAGE)


def docker() -> None:
    debian.install(debian.DOCKER)
    conda.install(conda.BASE)
    roots = (chroot.DOCKER, chroot.OLDER, chroot.NEWER, chroot.BUILDER)
    together(*(partial(chroot.install, root) for root in roots))
    golang.compose()
    golang.miniflux()


SETS = {
    "base": base,
    "python": python,
    "services": services,
    "rust": rust.sqlx,
    "cluster": cluster,
    "nelm": nelm,
    "operator": operator,
    "policy": policy,
    "docker": docker,
    "go": go,
    "image": image,
    "wine": wine.install,
}

if __name__ == "__main__":
    try:
        for name in sys.argv[1:]:
            SETS[name]()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"could not install all servers: {error}")
