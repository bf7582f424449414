"""The site builds strictly, and people can navigate and search it in Chromium."""

import shutil
import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from selenium.webdriver import ActionChains, Chrome, Keys
from selenium.webdriver.common.by import By
from selenium.webdriver.support.expected_conditions import element_to_be_clickable
from selenium.webdriver.support.wait import WebDriverWait

from docgen import site
from harness.browser import chromium, console
from harness.daemon import Daemon
from harness.guides import DOCS, ROOT
from harness.ports import free_port
from service_precheck import check

pytestmark = [
    pytest.mark.system,
    pytest.mark.skipif(not site.ZENSICAL.exists(), reason="needs Zensical (make site)"),
]

TIMEOUT_SECONDS = 30
# The search's dialog is in a shadow tree, which selectors do not enter.
SEARCH_RESULTS = """
    return [...document.querySelectorAll("body > *")]
        .flatMap(element => [...element.shadowRoot?.querySelectorAll("a[href]") ?? []])
        .map(link => link.href)
"""


@pytest.mark.parametrize(
    ("start", "navigation", "message"),
    [
        ("[a](other.md#part)", "[README.md, other.md]", ""),
        ("[a](absent.md)", "[README.md, other.md]", "page does not exist"),
        ("[a](other.md#absent)", "[README.md, other.md]", "anchor does not exist"),
        ("[a](other.md)", "[README.md]", "docs/other.md is not in the navigation"),
    ],
)
def test_build_is_strict(
    tmp_path: Path, capfd: pytest.CaptureFixture[str], start: str, navigation: str, message: str
) -> None:
    """The build fails for a broken link, a broken anchor, and a page outside the navigation."""
    shutil.copy(ROOT / "zensical.toml", tmp_path)
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/README.md").write_text(f"# Start\n\n{start}\n")
    (tmp_path / "docs/other.md").write_text("# Other\n\n## Part\n")
    (tmp_path / "docs/.nav.yml").write_text(f"nav: {navigation}\n")
    status = site.main(tmp_path)
    assert message in "".join(capfd.readouterr())
    assert (status != 0) == bool(message)


def test_make_serve(tmp_path: Path) -> None:
    """`make serve` prints an address, which shows the first page."""
    for name in ("Makefile", "zensical.toml"):
        shutil.copy(ROOT / name, tmp_path)
    (tmp_path / ".venv").symlink_to(ROOT / ".venv")
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/README.md").write_text("# Welcome\n")
    place = f"127.0.0.1:{free_port()}"
    make = ("make", f"--directory={tmp_path}", "--old-file=.venv/docs.stamp")
    with Daemon(*make, "serve", f"ARGS=-a {place}") as server:
        server.wait_until(lambda: f"http://{place}" in server.log)
        server.wait_until(lambda: check(f"http://{place}/#contains=Welcome").ready)


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Build the site from a copy of the pages, serve it, and return its URL."""
    root = tmp_path_factory.mktemp("site")
    shutil.copy(ROOT / "zensical.toml", root)
    shutil.copytree(DOCS, root / "docs")
    assert site.main(root) == 0
    handler = partial(SimpleHTTPRequestHandler, directory=root / "build/site")
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


@pytest.fixture
def browser(address: str) -> Iterator[Chrome]:
    """Return Chromium at the first page.

    The test fails if the console has an error, or if the last page used another host.
    """
    with chromium() as driver:
        driver.set_window_size(1400, 1000)
        driver.get(address)
        yield driver
        assert console(driver) == []
        loaded = driver.execute_script(
            "return performance.getEntriesByType('resource').map(entry => entry.name)"
        )
        assert loaded
        assert [url for url in loaded if not url.startswith(address)] == []


def click(browser: Chrome, path: str) -> None:
    """Click the element with this XPath, once it is visible."""
    element = WebDriverWait(browser, TIMEOUT_SECONDS).until(
        element_to_be_clickable((By.XPATH, path))
    )
    element.click()


def choose(browser: Chrome, section: str, entry: str) -> str:
    """Open a page through the navigation, and return its heading."""
    before = browser.current_url
    click(browser, f"//nav//label[normalize-space()='{section}']")
    click(browser, f"//nav//a[normalize-space()='{entry}']")
    WebDriverWait(browser, TIMEOUT_SECONDS).until(lambda _: browser.current_url != before)
    return browser.find_element(By.TAG_NAME, "h1").text


@pytest.mark.smoke
def test_navigation(browser: Chrome) -> None:
    """The navigation leads to a guide, and a link leads to an anchor."""
    assert choose(browser, "Use", "Kubernetes").startswith("Kubernetes")
    browser.find_element(By.LINK_TEXT, "the image").click()
    target = WebDriverWait(browser, TIMEOUT_SECONDS).until(
        lambda _: browser.find_element(By.CSS_SELECTOR, ":target")
    )
    assert target.text.startswith("The image")


def test_navigation_on_a_phone(browser: Chrome) -> None:
    """On a narrow screen, a button opens the navigation, and the page fits the screen."""
    screen = {"width": 375, "height": 700, "deviceScaleFactor": 1, "mobile": False}
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", screen)
    browser.refresh()
    click(browser, "//header//button[normalize-space()='Navigation']")
    assert choose(browser, "Reference", "Commands and output").startswith("Commands")
    assert browser.execute_script("return document.documentElement.scrollWidth") <= 375


@pytest.mark.parametrize(
    ("query", "page"), [("fastapi", "guides/monitor/"), ("exit statuses", "reference/commands/")]
)
def test_search(browser: Chrome, address: str, query: str, page: str) -> None:
    """The first result of a search is the page about the topic, and Enter opens it."""
    click(browser, "//button[contains(@class, 'md-search__button')]")
    wait = WebDriverWait(browser, TIMEOUT_SECONDS)
    wait.until(lambda _: browser.execute_script("return document.activeElement.shadowRoot"))
    ActionChains(browser).send_keys(query).perform()
    wait.until(lambda _: "".join(browser.execute_script(SEARCH_RESULTS)).startswith(address + page))
    ActionChains(browser).send_keys(Keys.ENTER).perform()
    wait.until(lambda _: browser.current_url.startswith(address + page))
