"""Debian's Chromium, which Selenium controls."""

import os

from selenium.webdriver import Chrome, ChromeOptions, ChromeService

from harness.process import need

ARGUMENTS = (
    "--headless",
    "--disable-gpu",
    "--no-first-run",
    # Without these, Chromium connects to servers of its makers.
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-quic",
    "--disable-sync",
)


def chromium() -> Chrome:
    """Start Chromium. Use the result in a `with` block."""
    options = ChromeOptions()
    options.binary_location = need("chromium", "chromium")
    for argument in ARGUMENTS:
        options.add_argument(argument)
    if os.geteuid() == 0:
        # Root cannot start Chromium with its sandbox. The tests open only their own pages.
        options.add_argument("--no-sandbox")
    return Chrome(options, ChromeService(need("chromedriver", "chromium-driver")))


def console(browser: Chrome) -> list[str]:
    """Return the new messages in the browser's console. A page without errors has none."""
    return [entry["message"] for entry in browser.get_log("browser")]  # type: ignore[no-untyped-call]
