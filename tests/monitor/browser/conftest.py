"""The fixtures `browser`, which is Debian's Chromium, and `page`, which shows invented states in
it."""

import threading
from typing import TYPE_CHECKING, Any

import pytest

from harness.browser import chromium, console
from harness.ports import free_port
from service_precheck.monitor.health import Health
from service_precheck.monitor.server import EndpointServer

if TYPE_CHECKING:
    from collections.abc import Iterator

    from selenium.webdriver import Chrome


@pytest.fixture(scope="session")
def shared_browser() -> Iterator[Chrome]:
    """Start Chromium once for all tests of this process."""
    with chromium() as driver:
        yield driver


@pytest.fixture
def browser(shared_browser: Chrome) -> Iterator[Chrome]:
    """Return the browser with a new tab.

    The test fails if the browser's console reports an error.
    """
    before = shared_browser.current_window_handle
    shared_browser.switch_to.new_window("tab")
    yield shared_browser
    errors = console(shared_browser)
    shared_browser.close()
    shared_browser.switch_to.window(before)
    assert errors == []


class Page:
    """The page for people about invented dependencies, in a browser."""

    def __init__(self, browser: Chrome, port: int) -> None:
        self.browser = browser
        self.address = f"http://127.0.0.1:{port}/"
        self.health = Health()

    def show(self, health: Health) -> None:
        """Load the page."""
        self.health = health
        self.browser.get(self.address)

    def update(self, health: Health) -> None:
        """Let the page update itself now instead of after some seconds."""
        self.health = health
        self.browser.execute_async_script("update().then(arguments[0])")

    def run(self, script: str, *arguments: object) -> Any:
        """Run a script in the page, and return its result."""
        return self.browser.execute_script(script, *arguments)


@pytest.fixture
def page(browser: Chrome, monkeypatch: pytest.MonkeyPatch) -> Iterator[Page]:
    """Return a page without dependencies. Call `show` first."""
    # Chromium keeps a spare connection open. The server would then repeat its last page for a
    # moment, and a quick test would miss its own change.
    monkeypatch.setattr("service_precheck.monitor.server.MAX_REUSE_SECONDS", 0)
    port = free_port()
    page = Page(browser, port)
    server = EndpointServer(lambda: page.health, port, "127.0.0.1")
    thread = threading.Thread(target=server.run)
    thread.start()
    yield page
    server.close()
    thread.join()
