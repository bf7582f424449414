"""Four versions of the shop in the migrations example, each with its own image.

Version 1 is the example itself. Each later version adds a migration, and a query that needs it.
"""

import stat
from pathlib import Path
from typing import NamedTuple

from harness.cluster.helpers import EXAMPLES, Cluster, exclusively
from harness.process import need
from tools.cluster import images
from tools.cluster.daemons import nodes
from tools.cluster.settings import BIN

EXAMPLE = EXAMPLES / "migrations"
FIRST, QUICK, SLOW, FAILING = VERSIONS = (1, 2, 3, 4)
# The slow migration waits for this lock. A lock on a table would stop the old version, too.
TAKE_LOCK = "DO GET_LOCK('slow', 3600);"
# The content and the mode of each file in an image, by its path.
Files = dict[str, tuple[bytes, int]]


class Change(NamedTuple):
    """The SQL that a version adds."""

    migration: str
    query: str


CHANGES = {
    QUICK: Change("ALTER TABLE products ADD price INT;", "SELECT price FROM products;"),
    SLOW: Change(f"{TAKE_LOCK} ALTER TABLE products ADD stock INT;", "SELECT stock FROM products;"),
    FAILING: Change("CREATE TABLE orders AS SELECT typo FROM products;", "SELECT * FROM orders;"),
}


class Shop(NamedTuple):
    """A variant of the shop: the name of its images, and the folder of the migrations in them."""

    image: str
    migrations: str


SHOP = Shop("shop", "/app/migrations")


def load_images(cluster: Cluster) -> None:
    """Import the images `shop:1` to `shop:4` into all nodes."""
    programs = _programs()
    for version in VERSIONS:
        load_image(cluster, f"{SHOP.image}:{version}", programs | as_files(example_app(version)))


def load_image(cluster: Cluster, name: str, files: Files, base: Path | None = None) -> None:
    """Import an image into all nodes, under a name without a registry."""
    with exclusively():
        archive = images.archive(name, files, ["/bin/sh"], base)
    cluster.load(archive)
    with exclusively():
        for node in nodes():
            images.add_name(node, f"{images.REGISTRY}/{name}", f"docker.io/library/{name}")


def as_files(texts: dict[str, str]) -> Files:
    """Return texts as files that all users can read."""
    return {path: (text.encode(), 0o644) for path, text in texts.items()}


def example_app(version: int) -> dict[str, str]:
    """Return the texts in the folder `app` of a version, by path."""
    paths = sorted(path for path in (EXAMPLE / "app").rglob("*") if path.is_file())
    files = {str(path.relative_to(EXAMPLE)): path.read_text() for path in paths}
    for number, change in CHANGES.items():
        if number <= version:
            files[f"app/migrations/{number}_change.up.sql"] = change.migration
            files["app/queries.sql"] += change.query
    return files


def _programs() -> Files:
    """Return the files that replace the base image of the example's Dockerfile."""
    client = Path(need("mariadb", "mariadb-client-core"))
    programs = {"mariadb": client, "migrate": BIN / "migrate"}
    programs |= dict.fromkeys(("sh", "cp", "test"), images.BUSYBOX)
    files = images.shared_libraries(client)
    for name, path in programs.items():
        files[f"bin/{name}"] = (path.read_bytes(), 0o755)
    files["tmp"] = (b"", stat.S_IFDIR | 0o1777)
    return files
