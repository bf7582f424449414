"""`precheck monitor`: watch targets while an application runs, and answer the probes of Kubernetes.

It often runs as a sidecar in every pod, so it loads as little as the gate does, and must fit in 13 MiB of memory.
"""

from __future__ import annotations

import _signal
import os
import time
from collections.abc import Mapping
from errno import EADDRNOTAVAIL

from service_precheck.engine.state import ExitStatus
from service_precheck.monitor.api import OLD_TARGETS, described
from service_precheck.monitor.health import DOWN, Dependency
from service_precheck.monitor.runner import Runner, Site
from service_precheck.net.addresses import host_port, is_address
from service_precheck.report import output
from service_precheck.system import cleanup, signals
from service_precheck.targets.command_line import FROM
from service_precheck.targets.target import Option
from service_precheck.targets.values import DURATION, PORT, Kind, Wrong

from .syntax import Syntax


def _address_and_port(text: str) -> tuple[str, object]:
    """Return the two parts of `[ADDRESS:]PORT`. Without an address, the first part is empty. Raises Wrong."""
    if is_address(text) and ":" not in text:
        raise Wrong(f"{text!r} has no port; write {text}:8081")
    before, colon, port = text.rpartition(":")
    address = before[1:-1] if before.startswith("[") and before.endswith("]") else before
    if ":" in before and (address == before or not port.isdecimal()):
        raise Wrong(f"{text!r} is not an address with a port; write 127.0.0.1:8081 or [::1]:8081")
    number = PORT.read(port)
    if colon and not is_address(address):
        right = f"write 127.0.0.1:{number}, or only {number} for all addresses"
        raise Wrong(f"{address!r} is not an IP address; {right}")
    return address, number


OPTIONS = (
    FROM,
    Option(
        "port",
        Kind("[ADDRESS:]PORT", _address_and_port),
        "the port of the pages; with an IP address, listen only on this address",
        8081,
    ),
    Option("every", DURATION, "the time between two probes of a target", 10.0),
)
DESCRIPTION = """\
Watch each TARGET until SIGTERM, and serve pages about them:

  /livez    for the liveness probe: always 200
  /readyz   for the readiness probe: 503 until all targets except optional ones
            have been ready, and while a target with #on-lost=leave is down
  /healthz  all states as JSON
  /metrics  for Prometheus
  /         for people
"""
SYNTAX = Syntax("precheck monitor", "[OPTIONS] TARGET...", DESCRIPTION, OPTIONS)


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Watch the targets until a signal ends the process. Return 2 for mistakes."""
    signals.install_handlers()
    request = SYNTAX.read_targets(arguments, environment, probed=True)
    given, every = request.options["port"], request.options["every"]
    host, port = given if isinstance(given, tuple) else ("", given)
    assert isinstance(port, int)
    assert isinstance(every, float)
    began = time.time()
    output.find_closed_descriptors()
    runner = Runner(request.root, every, _log_change)
    try:
        board = runner.serve(Site(port, host, app=""))
    except OSError as error:
        why = os.strerror(error.errno or 0)
        where = host_port(host, port) if host else f"port {port}"
        right = "choose another --port"
        if error.errno == EADDRNOTAVAIL:
            right = f"use an address of this machine, or --port={port} for all addresses"
        output.write(output.STDERR, f"precheck monitor: cannot listen on {where}: {why}; {right}\n")
        return ExitStatus.MISTAKE
    except RuntimeError:
        text = "precheck monitor: cannot start a thread; raise the limit on processes (pids) to 20 or more\n"
        output.write(output.STDERR, text)
        return ExitStatus.MISTAKE
    if board.waits_for_old_targets:
        _log(OLD_TARGETS.format(port=port))
    targets = request.root.members
    count = "1 target" if len(targets) == 1 else f"{len(targets)} targets"
    _log(f"watching {count}; see http://{host_port(host or 'localhost', port)}/")
    for one in runner.health().dependencies:
        # After a restart of the container, nothing else would mention what went down before.
        is_old = one.since is not None and one.since < began
        if is_old and (one.condition == DOWN or one.cannot_probe):
            _log_change(one)
    alarm = _alarm()
    while True:
        os.read(alarm, 4096)


def _log_change(dependency: Dependency) -> None:
    _log(*described(dependency))


def _log(*lines: str) -> None:
    output.write_log(output.STDERR, lines)


def _alarm() -> int:
    """Return a descriptor from which you can read a byte after each signal.

    So a signal ends the process even if it arrives just before the main thread starts to sleep.
    """
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    _signal.set_wakeup_fd(writing, warn_on_full_buffer=False)
    if os.getpid() == 1:
        # Process 1 must reap the processes that the commands of `exec` targets leave behind.
        _signal.signal(_signal.SIGCHLD, lambda *_: cleanup.reap_orphans())
    return reading
