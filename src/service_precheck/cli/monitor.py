"""`precheck monitor`: watch targets beside an application, and answer the probes of Kubernetes."""

import errno
import os
import re
import signal
import threading
import time
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import NoReturn

from service_precheck.arguments import ENV_FILE, FROM
from service_precheck.core.errors import invalid
from service_precheck.core.runtime import Caller
from service_precheck.core.text import counted
from service_precheck.engine.state import ExitStatus
from service_precheck.monitor.changes import described
from service_precheck.monitor.health import Condition, Dependency, Health
from service_precheck.monitor.runner import Runner
from service_precheck.monitor.settings import MonitorSettings, Site
from service_precheck.net.addresses import host_port, is_address
from service_precheck.report import output
from service_precheck.system import cleanup, signals
from service_precheck.targets.option import Option
from service_precheck.targets.values import DURATION, PORT, ValueKind

from .syntax import Syntax


def _address_and_port(text: str) -> tuple[str, object]:
    """Return the two parts of `[ADDRESS:]PORT`. The first may be empty. Raises UsageError."""
    form = re.fullmatch(r"(?:(?:\[(.+)\]|([^:]+)):)?(\w+)", text)
    address = form and (form[1] or form[2])
    if not form or (address and not is_address(address)):
        raise invalid(f"{text!r} is not a port, or an IP address with a port, as in 127.0.0.1:8081")
    return address or "", PORT.read(form[3])


OPTIONS = (
    FROM,
    ENV_FILE,
    Option(
        "port",
        ValueKind[object]("[ADDRESS:]PORT", _address_and_port),
        "the port of the HTTP endpoints; with an IP address, listen only on this address",
        8081,
    ),
    Option("every", DURATION, "the time between two probes of a target", 10.0),
)
DESCRIPTION = """\
Watch each TARGET, or else auto, until SIGTERM, and serve these HTTP endpoints:

  /livez    always 200, even if the application hangs
  /readyz   for the readiness probe: 503 until all targets except optional ones
            have been ready, and while a target with #on-lost=leave is down
  /healthz  all states as JSON
  /metrics  for Prometheus
  /         a status page for people

Outside a container, only localhost gets / and /healthz, unless --port has an
address.
"""
SYNTAX = Syntax("monitor", "[OPTIONS] [TARGET...]", DESCRIPTION, OPTIONS)


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Watch the targets until a signal ends the process. Return 2 for invalid input."""
    signals.install_handlers()
    request = SYNTAX.read_targets(arguments, environment, probed=True)
    given, every = request.options["port"], request.options["every"]
    host, port = given if isinstance(given, tuple) else ("", given)
    output.find_closed_descriptors()
    root = SYNTAX.expand(request, Caller.MONITOR)
    return _watch(MonitorSettings(root, every), Site(port, host))


def _watch(settings: MonitorSettings, site: Site) -> int:
    began = time.time()
    announced = threading.Event()

    def log_change(dependency: Dependency) -> None:
        announced.wait()
        output.write_log(output.STDERR, described(dependency))

    runner = Runner(settings, log_change)
    if problem := _serve(runner, site):
        runner.close()
        output.write(output.STDERR, f"{SYNTAX.program}: {problem}\n")
        return ExitStatus.INVALID_INPUT
    targets = counted(len(settings.targets.members), "target")
    address = host_port(site.host or "localhost", site.port)
    output.write_log(output.STDERR, [f"watching {targets}; see http://{address}/"])
    # After a restart of the container, nothing else would mention an earlier outage.
    for dependency in _earlier_outages(runner.health(), began):
        output.write_log(output.STDERR, described(dependency))
    announced.set()
    return _wait_for_signals()


def _earlier_outages(health: Health, began: float) -> Iterator[Dependency]:
    """Yield the dependencies that went down, or could not be probed, before a `time()`."""
    for dependency in health.dependencies:
        if not dependency.changes:
            continue
        # The condition itself may have expired during the restart.
        last = dependency.changes[-1]
        if last.at < began and last.condition in (Condition.DOWN, Condition.UNKNOWN):
            yield replace(dependency, condition=last.condition)


def _serve(runner: Runner, site: Site) -> str:
    """Start the monitor. Return an error message, or an empty string after a success."""
    try:
        if runner.serve(site):
            return ""
        code = errno.EADDRINUSE
    except OSError as error:
        code = error.errno or 0
    except RuntimeError:
        return "cannot start a thread; raise the limit on processes (pids) to 20 or more"
    advice = "choose another --port"
    if code == errno.EADDRNOTAVAIL:
        advice = f"use an address of this machine, or --port={site.port} for all addresses"
    return f"cannot listen on {site}: {os.strerror(code)}; {advice}"


def _wait_for_signals() -> NoReturn:
    """Sleep until a signal handler ends the process."""
    if os.getpid() == 1:
        # Process 1 must reap the processes that the commands of `exec` targets leave behind.
        signal.signal(signal.SIGCHLD, lambda *_: cleanup.reap_orphans())
    # Unlike `signal.pause`, the pipe also reports a signal that another thread has received.
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    signal.set_wakeup_fd(writing, warn_on_full_buffer=False)
    while True:
        os.read(reading, 4096)
