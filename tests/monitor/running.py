"""`Running(*targets)`: a watcher in real time, without the rest of the monitor.

with Running("127.0.0.1:6379") as running:
    running.wait_for(Condition.UP)
"""

import threading
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Self

from service_precheck.monitor.health import Condition, Dependency, Health
from service_precheck.monitor.watcher import Watcher
from service_precheck.reading import parse_all

if TYPE_CHECKING:
    from service_precheck.targets.groups import Group


def until(check: Callable[[], bool], timeout: float = 30.0) -> None:
    """Wait until `check()` is true. Fail after `timeout` seconds."""
    end = time.monotonic() + timeout
    while not check():
        assert time.monotonic() < end
        time.sleep(0.001)


class Running:
    """A watcher that probes its targets every 0.1 s. It ends with its `with` block."""

    def __init__(self, *texts: str, root: Group | None = None) -> None:
        root = root or parse_all([(text, "") for text in texts])
        self.watcher = Watcher(root, 0.1, lambda _: None, lambda _: None, Health())
        self._thread = threading.Thread(target=self.watcher.run)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.watcher.close()
        self._thread.join(30)
        assert not self._thread.is_alive()

    @property
    def dependencies(self) -> tuple[Dependency, ...]:
        """What the watcher knows."""
        return self.watcher.health().dependencies

    def wait_for(self, *conditions: Condition) -> None:
        """Wait until the dependencies have these conditions."""
        until(lambda: tuple(dependency.condition for dependency in self.dependencies) == conditions)
