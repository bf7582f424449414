"""The plugin's hooks. Every pytest run loads this module, so it imports nothing else of ours."""

import os
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest

TARGETS, TIMEOUT, MARKER = "precheck_targets", "precheck_timeout", "precheck"
# pytest 6 has no `Config.stash`, and loads this plugin even if nobody uses it.
_folders: dict[pytest.Config, Path] = {}
# The runs in which the targets of all tests are ready. A fixture may then change their variables.
_ready_runs: set[pytest.Config] = set()
# Copies of standard error, which pytest does not capture. They also work in xdist's workers.
_terminals: dict[pytest.Config, int] = {}


def pytest_addoption(parser: pytest.Parser) -> None:
    """Declare the settings."""
    parser.addini(TARGETS, "targets that all tests wait for, one per line", "linelist")
    parser.addini(TIMEOUT, "how long tests wait for a target (default: 60s)", default="60s")
    parser.addoption(
        "--precheck-skip", action="store_true", help="skip tests whose targets are not ready"
    )


def pytest_configure(config: pytest.Config) -> None:
    """Declare the marker, and keep access to the terminal."""
    config.addinivalue_line(
        "markers", f"{MARKER}(*targets, timeout=SECONDS): wait until these targets are ready"
    )
    with suppress(OSError):
        _terminals[config] = os.dup(2)
        config.add_cleanup(lambda: os.close(_terminals.pop(config)))


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:  # noqa: ANN401 xdist may not be installed
    """Give all of xdist's workers on this machine the same folder for their results."""
    if not node.gateway.spec.ssh and not node.gateway.spec.socket:
        node.workerinput["precheck_folder"] = str(_folder(node.config))


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Wait for the targets of a test that is not skipped, before its fixtures start."""
    if item.config.getoption("setupplan", False):
        return
    try:
        _wait_for_all(item)
    except BaseException as error:
        # pytest-timeout and Ctrl-C interrupt any frame, and pytest prints its variables, which
        # contain passwords. Drop the frames, because --full-trace ignores `__tracebackhide__`.
        raise error.with_traceback(None) from None


def _wait_for_all(item: pytest.Item) -> None:
    targets, timeout = _settings(item)
    if targets and item.config not in _ready_runs:
        if failure := _wait(item, TARGETS, targets, timeout):
            raise _stop(item, failure)
        _ready_runs.add(item.config)
    for mark in item.iter_markers(MARKER):
        if not mark.args or mark.kwargs.keys() - {"timeout"}:
            usage = f'write @pytest.mark.{MARKER}("db:5432", ..., timeout=30)'
            pytest.fail(f"the marker takes targets and a timeout; {usage}", pytrace=False)
        limit = mark.kwargs.get("timeout", timeout)
        if failure := _wait(item, f"the marker {MARKER}", mark.args, limit):
            pytest.fail(failure, pytrace=False)


def _settings(item: pytest.Item) -> tuple[list[str], str]:
    """Return the targets of all tests, and the timeout."""
    # pytest's own error would repeat the value, which may contain a password.
    with suppress(TypeError, pytest.UsageError):
        return item.config.getini(TARGETS), item.config.getini(TIMEOUT)
    raise _stop(item, f'{TARGETS} must be a list of strings, and {TIMEOUT} a string like "30s"')


def _stop(item: pytest.Item, failure: str) -> BaseException:
    """End the run after this test, because all others would fail, too. Return the exception."""
    # Repeat the reason, because `xfail` would hide the test's own report.
    item.session.shouldfail = f"all tests need {TARGETS}; {failure.splitlines()[0]}"
    return pytest.fail.Exception(failure, pytrace=False)


def _wait(item: pytest.Item, source: str, targets: Sequence[object], timeout: object) -> str:
    """Return why the test must fail, or "". With --precheck-skip, only errors fail it."""
    from service_precheck.core.errors import UsageError  # noqa: PLC0415 see the docstring

    from .waiting import wait_once  # noqa: PLC0415 it loads the gate

    config = item.config
    try:
        failure = wait_once(targets, str(timeout), source, _folder(config), partial(_show, config))
    except UsageError as error:
        return str(error)
    if failure and config.getoption("precheck_skip"):
        pytest.skip(failure)
    return failure


def _show(config: pytest.Config, line: str) -> None:
    if config in _terminals:
        with suppress(OSError):
            os.write(_terminals[config], f"\n{line}\n".encode(errors="replace"))


def _folder(config: pytest.Config) -> Path:
    """Return the folder for the results of this run."""
    if shared := getattr(config, "workerinput", {}).get("precheck_folder"):
        return Path(shared)
    if config not in _folders:
        folder = tempfile.TemporaryDirectory(prefix="precheck-")
        config.add_cleanup(folder.cleanup)
        _folders[config] = Path(folder.name)
    return _folders[config]
