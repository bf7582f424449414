"""The modules that the gate may load. Every import makes the start slower, so the lists are exact.

At 100 millicores of CPU, the start must take less than 0.1 s. The tests run with every CPython from
3.11 on that they find: Debian's, those in PATH and those of pyenv. They do not count modules that the
interpreter itself always loads, even with `-I -S`.
"""

from __future__ import annotations

import importlib.util
import os
import shutil
import subprocess
from functools import cache
from pathlib import Path

import pytest

from service_precheck.targets import schemes
from tests.bed.facts import folder_of
from tests.bed.pages import ScriptedHTTP, page
from tests.bed.process import SOURCE
from tests.bed.recording import Recording, all_recordings, play
from tests.bed.sockets import Server, hang
from tests.bed.tls import TLS, Authority
from tools import servers

# The standard library's modules that the gate may load. Nearly all are built into the interpreter.
LEAN = {
    "__future__",
    *("_collections", "_heapq", "_signal", "_socket", "_thread"),
    *("errno", "gc", "posix", "select", "time"),
}
# Our own modules that every run loads.
CORE = {
    *("", "cli", "errors", "model", "signals", "start"),
    *("engine", "engine.gate", "engine.prober", "engine.schedule", "engine.tree", "engine.workers"),
    *("net", "net.stream"),
    *("report", "report.output"),
    *("targets", "targets.grammar", "targets.groups", "targets.schemes", "targets.values"),
}
# Our own modules that the gate loads later: those in `WAITING` to probe any target, and those in `LOOKUP`
# to look up a name.
WAITING = {"protocols", "report.plain", "report.words"}
LOOKUP = {f"net.dns.{part}" for part in ("config", "denials", "exchange", "message", "plan")}
LOOKUP |= {"net.dns", "net.dns.resolver"}

# A script that runs the gate, and writes the names of the loaded modules to a pipe when it exits.
REPORT = """
import sys
before = set(sys.modules)
sys.path.insert(0, {source!r})
{first}
import posix
leave = posix._exit
def report(status):
    names = " ".join(sorted(set(sys.modules) - before))
    posix.write({report}, names.encode())
    leave(status)
posix._exit = report
sys.argv[0] = "service-precheck"
from service_precheck.cli.start import main
main()
"""


@cache
def interpreters() -> dict[str, str]:
    """Return the path of each CPython from 3.11 on. The keys are the versions."""
    candidates = ["/usr/bin/python3"]
    candidates += [f"python3.{minor}" for minor in range(11, 20)]
    candidates += map(str, sorted(Path("~/.pyenv/versions").expanduser().glob("3.*/bin/python")))
    candidates += map(str, sorted(servers.cache().glob("bin/python3.*")))
    found: dict[str, str] = {}
    for candidate in candidates:
        path = shutil.which(candidate)
        if path is None:
            continue
        script = "import sys; print(sys.implementation.name, *sys.version_info[:3])"
        result = subprocess.run([path, "-IS", "-c", script], capture_output=True, text=True)
        name, *version = result.stdout.split() or [""]
        if name == "cpython" and tuple(map(int, version)) >= (3, 11):
            found.setdefault(".".join(version), path)
    return found


@pytest.fixture(params=sorted(interpreters()))
def python(request: pytest.FixtureRequest) -> str:
    """Return the path of an interpreter. The test runs once with each."""
    return interpreters()[request.param]


def loaded(python: str, *arguments: str, first: str = "", status: int = 0) -> set[str]:
    """Run the gate and return the names of the modules that it loads."""
    reading, writing = os.pipe()
    try:
        script = REPORT.format(source=str(SOURCE), report=writing, first=first)
        done = subprocess.run(
            [python, "-IS", "-c", script, *arguments],
            capture_output=True,
            text=True,
            pass_fds=[writing],
            env={"PATH": os.defpath},
            timeout=50,
        )
        os.close(writing)
        writing = -1
        report = os.read(reading, 1 << 20).decode()
    finally:
        os.close(reading)
        if writing >= 0:
            os.close(writing)
    assert done.returncode == status, done.stderr
    return set(report.split())


def split(modules: set[str]) -> tuple[set[str], set[str]]:
    """Return the names of our own modules, and those of all others. The first set leaves out the prefix
    `service_precheck`, and the modules that every run loads."""
    ours = {name for name in modules if name.split(".")[0] == "service_precheck"}
    inside = {name.removeprefix("service_precheck").removeprefix(".") for name in ours}
    assert inside >= CORE
    return inside - CORE, modules - ours


def test_at_least_one_interpreter_exists() -> None:
    """The machine must have at least one suitable interpreter. Otherwise the other tests in this file
    would do nothing."""
    assert interpreters()


def test_help_loads_only_the_core(python: str) -> None:
    """`--help` loads no probe, and only the modules that every run needs."""
    ours, others = split(loaded(python, "--help"))
    assert others <= LEAN
    assert not ours


def test_a_bare_name_loads_the_resolver(python: str) -> None:
    """A target that is only a name loads the resolver and the probe `dns`."""
    ours, others = split(loaded(python, "localhost"))
    assert others <= LEAN
    assert ours == WAITING | LOOKUP | {"protocols.dns"}


def test_the_variables_of_a_service_load_nothing(python: str) -> None:
    """Kubernetes sets these variables for a Service named precheck. The gate does not compare them with its own."""
    names = (b"PORT", b"PORT_80_TCP_ADDR", b"SERVICE_HOST", b"TARGET_PORT", b"TIMEOUT")
    first = f"import posix; posix.environ.update((b'PRECHECK_' + name, b'30') for name in {names})"
    assert loaded(python, "localhost", first=first) == loaded(python, "localhost")


def test_a_port_loads_one_probe(python: str) -> None:
    """A target with an IP address and a port loads the probe `tcp`, but no resolver."""
    with Server(hang) as server:
        ours, others = split(loaded(python, f"127.0.0.1:{server.port}"))
    assert others <= LEAN
    assert ours == WAITING | {"protocols.tcp"}


HTTP = {
    *("net.http1", "targets.security"),
    *("protocols.http", "protocols.http.options", "protocols.http.probe"),
}


def test_a_page_loads_http(python: str) -> None:
    """A target `http://` loads our HTTP client, but neither TLS nor JSON, and nothing more of the
    standard library."""
    with ScriptedHTTP() as pages:
        pages.on("/", page(200))
        ours, others = split(loaded(python, pages.url))
    assert others <= LEAN
    assert ours == WAITING | HTTP


def test_a_page_over_tls_loads_tls(python: str, authority: Authority) -> None:
    """A target `https://` also loads the C module `_ssl`, but not the standard library's `ssl`."""
    with ScriptedHTTP(tls=TLS(authority.issue())) as pages:
        pages.on("/", page(200))
        target = f"https://localhost:{pages.port}/#ca={authority.file}"
        ours, others = split(loaded(python, target))
    assert others <= LEAN | {"_ssl"}
    assert ours == WAITING | LOOKUP | HTTP | {"net.tls"}


STEADY = """
import posix
posix.urandom = lambda size: (b"service-precheck" * size)[:size]
"""


# Leave out targets with a kubeconfig file, which the gate reads with the standard library. Another test
# checks what `kube://` loads in a pod.
OF_PODS = [recording for recording in all_recordings() if "{kubeconfig}" not in recording.target]


@pytest.mark.parametrize("recording", OF_PODS, ids=lambda recording: recording.name)
def test_a_service_loads_what_its_facts_list(
    python: str, recording: Recording, authority: Authority
) -> None:
    """Besides the modules that every target needs, a service's target loads exactly those in the
    `facts.py` of its tests. With TLS, it also loads the modules for TLS."""
    expected = recording.loads()
    own, builtin = expected.own - CORE, expected.builtin
    specs = [spec for spec in map(importlib.util.find_spec, builtin) if spec]
    in_python = [spec.name for spec in specs if str(spec.origin).endswith((".py", "frozen"))]
    assert not in_python, (
        f"{in_python} load slowly, because they are not C modules; do not import them"
    )
    if recording.speaks_tls:
        own, builtin = own | {"net.tls"}, builtin | {"_ssl"}
        if "net.scram" in own:
            builtin |= {"_hashlib"}
    with play(recording, authority) as target:
        ours, others = split(loaded(python, target, first=STEADY))
    # Python 3.12 merged these two modules into `_sha2`.
    others = {"_sha2" if name in ("_sha256", "_sha512") else name for name in others}
    others -= LEAN | {"binascii"} | builtin
    probe = f"protocols.{schemes.BUILT_IN[recording.scheme.name]}"
    # If the target has a secret, the gate also loads `redaction` to mask it in the server's text.
    ours -= LOOKUP | {"redaction"}
    listed = WAITING | {"targets.security", probe} | own
    where = f"`loads` in tests/protocols/{folder_of(recording.scheme.name)}/facts.py"
    assert not (ours - listed) | others, (
        f"add {sorted(ours - listed)} and builtin={tuple(sorted(others))} to {where}; "
        "`builtin` may contain only C modules, so do not import others, such as `struct`"
    )
    assert not listed - ours, f"the gate does not load {sorted(listed - ours)}; check {where}"


@pytest.mark.parametrize(
    ("arguments", "more"),
    [
        (("file:///etc/passwd",), {"protocols.file", "report.plain"}),
        (("exec:///bin/true",), {"command", "protocols.exec", "report.plain"}),
        (("-q", "localhost"), {"protocols.dns", "report.plain"} | LOOKUP),
        (
            ("any(localhost, 127.0.0.1:1)",),
            {"targets.group_reader", "protocols.dns", "protocols.tcp", "report.plain"} | LOOKUP,
        ),
        (("--output", "json", "localhost"), {"protocols.dns", "report.jsonlines"} | LOOKUP),
    ],
)
def test_other_targets(arguments: tuple[str, ...], more: set[str]) -> None:
    """Files, commands, groups and JSON output need only a few more modules."""
    for python in interpreters().values():
        ours, others = split(loaded(python, *arguments))
        assert others <= LEAN | {"_json"}
        assert ours == {"protocols", "report.words"} | more


def test_there_is_no_fallback_to_other_modules(python: str) -> None:
    """The gate works even if it cannot import any module that is not in our lists."""
    allowed = sorted({name.split(".")[0] for name in LEAN} | {"service_precheck"})
    refuse = f"""
class Refuse:
    def find_spec(self, name, path=None, target=None):
        if name.split(".")[0] not in {allowed!r}:
            raise SystemError("imports " + name)
sys.meta_path.insert(0, Refuse())
"""
    modules = loaded(python, "localhost", first=refuse)
    assert split(modules)[1] <= LEAN


def test_importing_the_library_loads_nothing(python: str) -> None:
    """`import service_precheck` loads none of the package's other modules. Python loads them when you
    first use one of the library's names."""
    script = (
        f"import sys; sys.path.insert(0, {str(SOURCE)!r}); before = set(sys.modules); "
        "import service_precheck; print(*(set(sys.modules) - before))"
    )
    done = subprocess.run([python, "-IS", "-c", script], capture_output=True, text=True, check=True)
    assert {"service_precheck"} <= set(done.stdout.split()) <= {"service_precheck", "__future__"}
