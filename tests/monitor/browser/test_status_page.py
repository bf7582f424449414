"""The page for people, in a real browser."""

import re
import signal
import time
from typing import TYPE_CHECKING

import pytest
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.wait import WebDriverWait

from harness.browser import console
from harness.ports import free_port
from harness.process import CLI, Gate
from harness.sockets import Server
from service_precheck.core.causes import Cause
from service_precheck.monitor import status_page
from service_precheck.monitor.calls import Totals
from service_precheck.monitor.health import (
    CallCounts,
    Change,
    Condition,
    Dependency,
    Health,
    Sample,
    Timeline,
)
from tests.report.states import group, leaf

if TYPE_CHECKING:
    from selenium.webdriver import Chrome

    from tests.monitor.browser.conftest import Page

pytestmark = pytest.mark.system

# Let repeated calls happen 25 times as often, so that no test has to wait for seconds.
QUICK = "const slow = setInterval; setInterval = (call, pause) => slow(call, pause / 25)"
HOSTILE = (
    """<img src=x onerror="hacked=1">'"--></title></style></script><script>hacked=1</script>&lt;"""
)


def dependency(
    name: str, condition: Condition = Condition.UP, seen: str = "refused the connection"
) -> Dependency:
    """Return a dependency with a history."""
    now = time.time()
    cause = None if condition == Condition.UP else Cause.REFUSED
    state = leaf(name, cause, seen, hint=f"start {name}", optional=name.startswith("cache"))
    changes = (
        Change(now - 90_000, Condition.UP, None, "accepts connections"),
        Change(now - 600, Condition.DOWN, Cause.REFUSED, seen),
        Change(now - 300, Condition.UP, None, "accepts connections"),
    )
    return Dependency(
        state, condition, False, now, now - 300, now - 2, changes=changes, runbook="https://wiki/db"
    )


def hundred(*conditions: Condition) -> Health:
    """Return a hundred dependencies, which have these conditions in turn."""
    return Health(
        tuple(
            dependency(f"{'cache' if n % 7 else 'queue'}-{n}", conditions[n % len(conditions)])
            for n in range(100)
        ),
        was_ready=True,
    )


@pytest.mark.smoke
def test_page_follows_a_real_dependency(browser: Chrome) -> None:
    """Without a click, the page shows that a dependency goes down and comes back, and that the
    monitor has ended."""

    def wait_for(*texts: str) -> None:
        def appeared(_: object) -> bool:
            shown = browser.find_element(By.TAG_NAME, "body").text
            return all(text in shown for text in texts)

        WebDriverWait(browser, 30, 0.05).until(appeared, f"no {texts}")

    port = free_port()
    browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": QUICK})
    with Server() as db:
        arguments = ("monitor", f"{db.address}#name=db", f"--port={port}", "--every=500ms")
        with Gate(*arguments, command=CLI) as monitor:
            monitor.wait_output("watching")
            browser.get(f"http://127.0.0.1:{port}/")
            wait_for("db is up, and this replica is ready.")
            db.shut()
            wait_for("db is down (since ", "), but this replica is still ready.", "[refused]")
            db.open()
            wait_for("db is up, and this replica is ready.")
            assert "No reply" not in browser.page_source.split("<main>")[1]
            monitor.signal(signal.SIGTERM)
            monitor.wait()
            wait_for("No reply since ", "db is up")
    assert browser.title.startswith("No reply since ")
    browser.get("about:blank")
    errors = console(browser)
    assert errors
    # Chromium's word depends on how far a request has come when the monitor ends.
    is_lost = re.compile(r"net::ERR_(CONNECTION_|SOCKET_NOT_CONNECTED)").search
    assert [error for error in errors if not is_lost(error)] == []


def test_update_keeps_what_the_reader_does(page: Page) -> None:
    """Open details, the selected text, the scroll position and the focus survive an update that
    moves rows."""
    rows = [dependency(f"db-{n}", Condition.DOWN) for n in range(30)]
    page.show(Health((*rows, dependency("web")), was_ready=True))
    page.browser.set_window_size(400, 700)
    summary = page.browser.find_element(By.CSS_SELECTOR, '[id="+db-20"] summary')
    summary.send_keys(Keys.ENTER)
    page.run("""
        getSelection().selectAllChildren(document.getElementById("-db-21").querySelector("p"));
        document.getElementById("-db-20").scrollIntoView();
    """)
    look = """return [
        [...document.querySelectorAll("[open]")].map(node => node.id),
        String(getSelection()),
        document.activeElement.parentNode.id,
        Math.abs(document.getElementById("-db-20").getBoundingClientRect().top) < 2,
    ]"""
    before = page.run(look)
    assert before == [["+db-20"], "refused the connection [refused]", "+db-20", True]
    rows[0] = dependency("db-0")
    page.update(Health((*rows, dependency("web", Condition.DOWN)), was_ready=True))
    assert page.run("return document.querySelector('#others > li').id") == "-db-0"
    assert page.run(look) == before
    page.run("document.getElementById('-db-20').scrollIntoView()")
    rows[20] = dependency("db-20")
    page.update(Health((*rows, dependency("web", Condition.DOWN)), was_ready=True))
    assert page.run("return document.querySelector('#others [open]').id") == "+db-20"
    assert page.run("return document.activeElement.parentNode.id") == "+db-20"


def test_new_version_replaces_an_open_page(page: Page, monkeypatch: pytest.MonkeyPatch) -> None:
    """After an upgrade, a page that somebody left open loads the new script and style."""
    page.show(Health((dependency("db"),), was_ready=True))
    monkeypatch.setattr(status_page, "POLICY", f"{status_page.POLICY}; base-uri 'none'")
    page.run("window.old = true; update()")
    WebDriverWait(page.browser, 30, 0.05).until(lambda _: page.run("return !window.old"))


def test_text_from_servers_is_only_text(page: Page) -> None:
    """Names, messages and hints never become markup, neither at first nor in an update."""
    state = leaf(HOSTILE, Cause.REFUSED, HOSTILE, hint=HOSTILE)
    changes = (Change(1.0, Condition.DOWN, Cause.REFUSED, HOSTILE),) * 2
    rows = tuple(
        Dependency(shown, condition, changes=changes, description=HOSTILE, runbook=HOSTILE)
        for shown, condition in (
            (state, Condition.DOWN),
            (group("any", state, state), Condition.UP),
        )
    )
    health = Health(rows, was_ready=True)
    page.show(health)
    page.update(health)
    assert page.run("return window.hacked") is None
    assert page.run("return document.querySelector('main').textContent").count(HOSTILE) >= 8
    assert HOSTILE in page.browser.title
    assert page.run("return document.querySelectorAll('img, main script').length") == 0


def test_browser_refuses_foreign_scripts(page: Page) -> None:
    """Even if markup got into the page, its policy would keep the browser from running or loading
    it."""
    page.show(Health((dependency("db"),), was_ready=True))
    page.run("document.body.innerHTML = arguments[0]", HOSTILE)
    page.run("""
        const script = document.createElement("script");
        script.textContent = "hacked = 1";
        document.body.append(script);
    """)
    assert page.run("return window.hacked") is None
    errors = console(page.browser)
    assert errors
    assert [error for error in errors if "Content Security Policy" not in error] == []


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_text_is_readable(page: Page, scheme: str) -> None:
    """All text has at least the contrast that WCAG 2 requires at level AA for small text."""
    media = {"features": [{"name": "prefers-color-scheme", "value": scheme}]}
    page.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", media)
    page.show(
        Health(tuple(dependency(condition, condition) for condition in Condition), was_ready=True)
    )
    page.run(
        """
        for (const node of document.querySelectorAll("details")) node.open = true;
        document.getElementById("lost").hidden = false;
        const title = document.querySelector("h1");
        for (const condition of arguments[0])
          title.after(title.cloneNode(true)), title.className = condition;
    """,
        list(Condition),
    )
    found = page.run(CONTRASTS)
    assert len(found) > 80
    assert [contrast for contrast in found if contrast[0] < 4.5] == []


CONTRASTS = """
const numbers = colour => colour.match(/[0-9.]+/g).map(Number);
const luminance = colour => {
  const [r, g, b] = numbers(colour).map(node => node / 255).map(
    channel => channel <= 0.04045 ? channel / 12.92 : ((channel + 0.055) / 1.055) ** 2.4);
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
};
const background = node => {
  const colour = getComputedStyle(node).backgroundColor;
  return numbers(colour)[3] === 0 ? background(node.parentElement) : colour;
};
const found = [];
const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
while (texts.nextNode()) {
  const parent = texts.currentNode.parentElement;
  if (!parent.checkVisibility()) continue;
  const [dark, light] = [getComputedStyle(parent).color, background(parent)]
    .map(luminance).sort((a, b) => a - b);
  found.push([(light + 0.05) / (dark + 0.05), texts.currentNode.data]);
}
return found;
"""


@pytest.mark.parametrize("width", [360, 1280])
def test_page_fits_the_screen(page: Page, width: int) -> None:
    """Nobody has to scroll sideways, even with long names and with all details open."""
    size = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": width < 1000}
    page.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
    long = dependency("postgresql://" + "x" * 100, Condition.DOWN, "y" * 200)
    health = hundred(*list(Condition))
    page.show(Health((*health.dependencies, long), was_ready=True))
    for _ in range(2):
        hidden = "const all = document.documentElement; return all.scrollWidth - all.clientWidth"
        assert page.run(hidden) == 0
        page.run("for (const node of document.querySelectorAll('details')) node.open = true")


@pytest.mark.parametrize("width", [360, 1280])
def test_timeline(page: Page, width: int) -> None:
    """In the last third of the time, half of the calls fail, and they take four times as long."""
    size = {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": width < 1000}
    page.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
    page.show(Health((dependency("db"),), was_ready=True))
    now, totals = time.time(), Totals(600, 100)
    samples = (
        *(Sample(now - ago, Condition.UP, 0.01, 10, 0) for ago in range(600, 299, -15)),
        *(Sample(now - ago, Condition.DEGRADED, 0.04, 10, 5) for ago in range(285, -1, -15)),
    )
    calls = CallCounts(totals=totals)
    db = Dependency(leaf("db"), Condition.DEGRADED, degradation="calls failed", calls=calls)
    page.update(Health((db,), was_ready=True, timelines=(Timeline("db", samples, totals),)))

    # The chart moves with each update of the page, so one script must measure all of its parts.
    script = "return arguments[0].map(part => document.querySelector(part).getBoundingClientRect())"
    parts = ["svg", "path.failures", "path.latency", "g .up", "g .degraded"]
    picture, bars, line, up, degraded = page.run(script, parts)
    assert 0.7 * width < picture["width"] < width
    assert bars["width"] / picture["width"] == pytest.approx(1 / 3, abs=0.01)
    assert bars["height"] / line["height"] == pytest.approx(0.5 / 0.75, abs=0.05)
    assert up["right"] == pytest.approx(bars["left"], abs=1)
    assert degraded["left"] == pytest.approx(bars["left"], abs=1)
    caption = page.browser.find_element(By.TAG_NAME, "figcaption").text
    assert "calls: 40 ms, peak 40 ms" in caption
    assert "100 of 410 calls failed (24.4%)" in caption


def test_times_are_local(page: Page) -> None:
    """Times are in the reader's time zone, and name it. Without JavaScript, they are in UTC."""
    page.browser.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "Asia/Tokyo"})
    change = Change(1_782_000_000, Condition.DOWN, Cause.REFUSED, "x")
    page.show(Health((Dependency(leaf("db"), Condition.UP, changes=(change,)),), was_ready=True))
    read = "return document.querySelector('#others ul time').textContent"
    assert page.run(read) == "Jun 21, 09:00 GMT+9"
    footer = page.browser.find_element(By.TAG_NAME, "footer").text
    assert re.search(r" at \d\d:\d\d:\d\d GMT\+9$", footer)
    page.browser.execute_cdp_cmd("Emulation.setScriptExecutionDisabled", {"value": True})
    page.browser.get(page.address)
    assert page.run(read) == "2026-06-21 00:00:00 UTC"
    page.browser.execute_cdp_cmd("Emulation.setScriptExecutionDisabled", {"value": False})
