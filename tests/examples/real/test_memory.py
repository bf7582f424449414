"""The memory that the monitor adds to an application."""

import statistics
from pathlib import Path

import pytest

from harness.process import SOURCE
from tests.examples.shop import APP, Shop

MAX_ADDED_BYTES = 9 << 20
# A package that has the monitor's interface and does nothing.
NOTHING = """
class Monitor:
    def __init__(self, *targets): ...
    def __getitem__(self, name): return True
    def check(self, **options): return lambda function: function
    def wrap(self, app, endpoints): return app
    def serve(self, port, app): ...
"""


def memory(shop: Shop, example: str, command: str, package: Path) -> int:
    """Return the private memory of an application that has used its cache, in bytes.

    This leaves out files in memory, because whether they are private depends on the other programs
    that run.
    """
    with shop.run(example, command, package) as server:
        if package == SOURCE:
            shop.wait_for(server, lambda: shop.get("/readyz")[0] == 200)
        shop.wait_for(server, lambda: "null" not in shop.get("/", APP, "shop.example")[1])
        lines = server.proc("smaps_rollup").read_text().splitlines()
        return sum(int(line.split()[1]) << 10 for line in lines if line.startswith("Private_Dirty"))


@pytest.mark.parametrize(
    ("example", "command"),
    [("fastapi", "uvicorn main:app"), ("django", "python manage.py runserver --noreload")],
)
def test_memory(shop: Shop, tmp_path: Path, example: str, command: str) -> None:
    """The monitor adds less than 9 MiB."""
    app = tmp_path / "service_precheck/integrations/django"
    app.mkdir(parents=True)
    (app / "monitor.py").write_text(f"{NOTHING}health = Monitor()")
    (tmp_path / "service_precheck/__init__.py").write_text(NOTHING)
    without, added = (
        statistics.median(memory(shop, example, command, package) for _ in range(3))
        for package in (tmp_path, SOURCE)
    )
    assert 0 < added - without < MAX_ADDED_BYTES, (added, without)
