"""Each `console` block on the pages about the gate and the monitor shows the real output.

With `PRECHECK_SNAPSHOTS=write`, the tests replace each output that differs. Shorten it with `...`.
"""

import os
import re
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.guides import blocks, guide, section
from tests.examples.console import Console, examples, is_shown
from tests.examples.pages import PAGES

URL = "postgres://app:secret@db/shop?sslmode=disable"


def sections(page: Path) -> dict[str, str]:
    """Return the text between each heading and the next one."""
    _, *parts = re.split(r"(?m)^#+ (.+)\n", page.read_text())
    return dict(zip(parts[::2], parts[1::2], strict=True))


def stop_the_cache(console: Console) -> None:
    console.cache.kill()


def drop_the_database(console: Console) -> None:
    console.database.sql("DROP DATABASE shop")
    console.database.sql("ALTER USER app CREATEDB")


def enter_a_pod(console: Console) -> None:
    console.variables["KUBERNETES_SERVICE_HOST"] = "10.0.0.1"


def create_a_table(console: Console) -> None:
    console.database.sql("SET ROLE app; CREATE TABLE orders (id int)", "shop")


def add_a_migration(console: Console, statement: str = "ALTER TABLE orders ADD note text") -> None:
    """Apply one migration with golang-migrate, and then write a second one."""
    console.install("migrate")
    console.variables["DATABASE_URL"] = URL
    console.write("migrations/1_orders.up.sql", "CREATE TABLE orders (id int)")
    console.run('migrate -path migrations -database "$DATABASE_URL" up')
    console.write("migrations/2_notes.up.sql", statement)


def fail_a_migration(console: Console) -> None:
    add_a_migration(console, "ALTER TABLE missing ADD note text")
    console.run('migrate -path migrations -database "$DATABASE_URL" up')


def start_the_monitor(console: Console) -> None:
    """Run the guide's first commands while the cache is down, and wait for both results."""
    stop_the_cache(console)
    (script,) = blocks(section(guide("monitor"), "Try it"), "sh")
    monitor = console.start(script)
    monitor.wait_output("down: cache")
    console.run("precheck 'http://localhost:8081/healthz#json=checks.db[0].condition:up'")


# What has happened before the first command of a section.
SCENES: dict[str, Callable[[Console], None]] = {
    "The gate keeps waiting": stop_the_cache,
    "Start without a server": stop_the_cache,
    "Wait for more": create_a_table,
    "After one minute": drop_the_database,
    "A server at `localhost`": enter_a_pod,
    "Name the folder": add_a_migration,
    "A migration has failed": fail_a_migration,
    "Try it": start_the_monitor,
    "Alerts": start_the_monitor,
}
# Only the nightly run has a minute to spare.
MARKS = {"After one minute": ()}
SECTIONS = [
    pytest.param(
        page, heading, id=f"{page.stem}: {heading}", marks=MARKS.get(heading, pytest.mark.smoke)
    )
    for page in PAGES
    for heading, text in sections(page).items()
    if "```console" in text
]


@pytest.mark.parametrize(("page", "heading"), SECTIONS)
def test_shown_output(page: Path, heading: str, tmp_path: Path) -> None:
    """The commands of a section print what it shows."""
    text = renewed = sections(page)[heading]
    with Console(tmp_path) as console:
        if scene := SCENES.get(heading):
            scene(console)
        results = [(example, console.follow(example)) for example in examples(text)]
    assert results
    for example, printed in reversed(results):
        if not is_shown(printed, example.shown):
            start, end = example.span
            renewed = renewed[:start] + printed + renewed[end:]
    if os.environ.get("PRECHECK_SNAPSHOTS") == "write":
        page.write_text(page.read_text().replace(text, renewed))
    else:
        assert text == renewed, "to accept this, set PRECHECK_SNAPSHOTS=write"
