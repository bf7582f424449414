"""The images and the manifest of CloudNativePG, and the image of Miniflux, its client."""

import hashlib
import re
from pathlib import Path

from tools.servers import golang

from . import images
from .settings import BIN

OPERATOR = "cloudnative-pg:1"
# The operator reads PostgreSQL's version from the tag.
POSTGRESQL = "postgresql:15"
MINIFLUX = "miniflux:2"
# The operator runs PostgreSQL as this user.
POSTGRES_UID = 26
_COMMANDS = (
    f"usermod --non-unique --uid {POSTGRES_UID} postgres",
    "rm -rf /var/lib/postgresql/* /var/cache/apt /var/lib/apt/lists",
)


def install() -> None:
    """Build the programs and the image of PostgreSQL, if they are missing."""
    golang.cloudnative_pg()
    golang.miniflux()
    if not _postgresql_archive().exists() and images.can_bootstrap():
        print("building the cluster's image of PostgreSQL (takes a minute)", flush=True)
        root = images.bootstrap(["postgresql"], _COMMANDS)
        search = f"/usr/lib/postgresql/15/bin:{images.PATH}"
        images.write(_postgresql_archive(), POSTGRESQL, root, ["/bin/sh"], search=search)


def is_installed() -> bool:
    """Return True if `install` has built everything."""
    parts = (BIN / "cloudnative-pg", BIN / "miniflux", _postgresql_archive())
    return all(path.exists() for path in parts)


def archives() -> list[Path]:
    """Return the archives of all three images."""
    manager = ((BIN / "cloudnative-pg").read_bytes(), 0o755)
    return [
        # The operator finds the architectures that it supports in the folder `operator`.
        images.archive(OPERATOR, {"manager": manager, "operator/manager_amd64": manager}, []),
        miniflux_archive(),
        _postgresql_archive(),
    ]


def miniflux_archive() -> Path:
    """Return the archive of Miniflux's image."""
    program = ((BIN / "miniflux").read_bytes(), 0o755)
    return images.archive(MINIFLUX, {"usr/bin/miniflux": program}, ["/usr/bin/miniflux"])


def manifest() -> str:
    """Return the operator's release manifest, with our image."""
    text = golang.CLOUDNATIVE_PG_MANIFEST.read_text()
    text = re.sub(r"\S+/cloudnative-pg/cloudnative-pg:\S+", f"{images.REGISTRY}/{OPERATOR}", text)
    return text.replace("imagePullPolicy: Always", "imagePullPolicy: IfNotPresent")


def _postgresql_archive() -> Path:
    made_of = repr((_COMMANDS, images.SUITE, images.PATH, images.EXCLUDED_PATHS))
    return images.FOLDER / f"postgresql-{hashlib.sha256(made_of.encode()).hexdigest()[:16]}.tar"
