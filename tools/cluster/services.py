"""The image of services: Debian's MariaDB, PostgreSQL, PgBouncer, ZooKeeper, etcd and Java.

In the tests, it replaces the public images that the examples name. The examples start the services
with their own scripts, so the same manifests work with this image and with the public ones.
"""

import hashlib
from pathlib import Path

from . import images
from .images import EXCLUDED_PATHS, SUITE

PACKAGES = (
    "mariadb-server",
    "postgresql",
    "pgbouncer",
    "zookeeper",
    "default-jre-headless",
    "etcd-server",
    "etcd-client",
)
PATH = "/usr/lib/postgresql/15/bin:/usr/share/zookeeper/bin:/usr/sbin:/usr/bin:/sbin:/bin"
NO_DATABASE = (
    "rm -rf /var/lib/mysql /var/lib/postgresql /var/lib/zookeeper /var/cache/apt /var/lib/apt/lists"
)
# Debian's ZooKeeper logs to a folder that only root can write to, and has no slf4j backend.
JARS = "/usr/share/java"
LOG_TO_STANDARD_ERROR = (
    "sed -i -e s,^ZOO_LOG_DIR=.*,ZOO_LOG_DIR=/tmp,"
    f" -e s,{JARS}/zookeeper.jar,{JARS}/zookeeper.jar:{JARS}/slf4j-simple.jar,"
    " /etc/zookeeper/conf/environment"
)


def archive() -> Path:
    """Return the path of the image's archive.

    Its name contains a hash of everything that goes into the image.
    """
    made_of = repr((PACKAGES, SUITE, PATH, EXCLUDED_PATHS, NO_DATABASE, LOG_TO_STANDARD_ERROR))
    return images.FOLDER / f"services-{hashlib.sha256(made_of.encode()).hexdigest()[:16]}.tar"


def install() -> None:
    """Build the image if it is missing. This takes two minutes.

    Raise CalledProcessError if an installation fails.
    """
    if archive().exists():
        return
    if not images.can_bootstrap():
        print(
            "the cluster has no image of services, because this needs root, Debian and mmdebstrap"
        )
        return
    print("building the cluster's image of services (takes two minutes):", *PACKAGES, flush=True)
    root = images.bootstrap(PACKAGES, (NO_DATABASE, LOG_TO_STANDARD_ERROR))
    images.write(archive(), "services:1", root, ["/bin/sh"], search=PATH)
