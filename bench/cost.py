"""The cost of one attempt on a ready target: CPU time, peak memory, and time under a CPU limit."""

import contextlib
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path

from harness.limits import Cgroup
from harness.tls import Authority
from harness.webservers import Nginx

from .competitors import (
    DEBIAN,
    GATE,
    HTTP,
    NAME,
    NSLOOKUP,
    PORT,
    WAIT4X,
    WAIT_FOR_IT,
    InstalledPrograms,
)
from .launch import BASELINE, Launcher
from .pod import HOST, Pod, Ports, simulated_pod
from .results import MEBI, MILLI, Goal, Row

SYSTEM_ROOTS = Path("/etc/ssl/certs")
BUNDLE = "ca-certificates.crt"
READY_NAME = "db-0.db.shop"
CPU_GOALS = {"port": [Goal(4.0, WAIT4X)], "page": [Goal(4.5, WAIT4X)]}
MEMORY_GOALS = {key: [Goal(1.0, WAIT4X)] for key in ("name", "port", "page")}

Words = list[str]
# The command line of each program, and its additional environment variables.
Case = tuple[dict[str, Words], dict[str, dict[str, str]]]


def cost(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure the CPU time and peak memory of each program, for each kind of target."""
    rounds = 9 if quick else 41
    with cases(installed) as (pod, found):
        # Even a program that needs no memory seems to use this much, because it inherits the peak
        # of the process that starts it.
        baseline = pod.launcher.run(BASELINE).peak * MEBI
        note = (
            f"The measuring process itself uses {baseline:.1f} MiB. A value near that is only an "
            "upper limit."
        )
        for key, (title, (competitors, env)) in found.items():
            cpu, peak = measured(pod.launcher, competitors, env, rounds)
            yield Row(
                f"cpu/{key}", f"CPU time to check {title}", "ms", cpu, *CPU_GOALS.get(key, ())
            )
            yield Row(
                f"memory/{key}",
                f"peak memory to check {title}",
                "MiB",
                peak,
                *MEMORY_GOALS.get(key, ()),
                note=note,
            )


def measured(
    launcher: Launcher,
    competitors: Mapping[str, Words],
    env: Mapping[str, Mapping[str, str]],
    rounds: int,
) -> tuple[dict[str, list[float]], dict[str, list[float]]]:
    """Return each program's CPU time (ms) and peak memory (MiB). The programs take turns to run
    first."""
    cpu: dict[str, list[float]] = {name: [] for name in competitors}
    peak: dict[str, list[float]] = {name: [] for name in competitors}
    names = list(competitors)
    for name, words in competitors.items():
        launcher.run(words, env=env.get(name))
    for turn in range(rounds):
        for index in range(len(names)):
            name = names[(turn + index) % len(names)]
            run = launcher.run(competitors[name], env=env.get(name))
            cpu[name].append(run.cpu * MILLI)
            peak[name].append(run.peak * MEBI)
    return cpu, peak


@contextlib.contextmanager
def cases(
    installed: InstalledPrograms,
) -> Iterator[tuple[Pod, dict[str, tuple[str, Case]]]]:
    """Start a ready target of each kind. Yield the title and the command lines."""
    with contextlib.ExitStack() as stack:
        pod = stack.enter_context(simulated_pod())
        ports = stack.enter_context(Ports(pod.netns, 1))
        ports.open(0)
        pod.publish(READY_NAME)
        authority = stack.enter_context(Authority())
        nginx = stack.enter_context(
            Nginx(
                "location = /healthz { return 200 ok; }",
                certificate=authority.issue(HOST),
                host=HOST,
                place=pod.netns,
            )
        )
        roots = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-roots-")))
        plain, secure = f"{nginx.url}/healthz", f"{nginx.https_url}/healthz"
        common = (GATE, WAIT4X, DEBIAN)

        def words(kind: str, target: str, *names: str) -> dict[str, Words]:
            return {name: command(target) for name, command in installed.of(kind, *names).items()}

        named = words(NAME, READY_NAME, *common, NSLOOKUP)
        ported = words(PORT, ports.address(0), *common, WAIT_FOR_IT)
        public = words(HTTP, secure, *common)
        found: dict[str, tuple[str, Case]] = {
            "name": ("a name", (named, {})),
            "port": ("a port", (ported, {})),
            "page": ("an HTTP endpoint", (words(HTTP, plain, *common), {})),
        }
        if SYSTEM_ROOTS.joinpath(BUNDLE).exists():
            found["https-roots"] = (
                "an HTTPS endpoint with public CAs",
                (public, public_roots(roots, authority)),
            )
        yield pod, found


def public_roots(folder: Path, authority: Authority) -> dict[str, dict[str, str]]:
    """Return the environment variables that make each program trust the public CAs and the test's
    own CA.

    Each program reads the certificates in the same form as in its own image. The gate reads a
    folder with a file for each certificate. wait4x reads a single file with all of them.
    """
    hashed, bundle = folder / "hashed", folder / "bundle.pem"
    shutil.copytree(
        SYSTEM_ROOTS, hashed, ignore=lambda _dir, names: [n for n in names if n == BUNDLE]
    )
    for file in authority.directory.iterdir():
        shutil.copy(file, hashed)
    bundle.write_text((SYSTEM_ROOTS / BUNDLE).read_text() + authority.file.read_text())
    none = str(folder / "none")
    ours = {"SSL_CERT_FILE": none, "SSL_CERT_DIR": str(hashed)}
    theirs = {"SSL_CERT_FILE": str(bundle), "SSL_CERT_DIR": none}
    return {GATE: ours, WAIT4X: theirs, DEBIAN: theirs}


def limits(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Measure how long programs take to find an open port and exit, with a CPU limit of 100m."""
    competitors = installed.of(PORT, GATE, WAIT4X, WAIT_FOR_IT)
    times: dict[str, list[float]] = {name: [] for name in competitors}
    with simulated_pod() as pod, Ports(pod.netns, 1) as ports:
        ports.open(0)
        for name, command in list(competitors.items()) * (3 if quick else 9):
            # Start each program in a new control group. In a shared group, the CPU time of one
            # program would count towards the limit of the next.
            with Cgroup(cpu=0.1) as group:
                run = pod.launcher.run(command(ports.address(0)), groups=group.folders)
            times[name].append((run.ended - run.began) * MILLI)
    yield Row("limit/10", "time from start to exit, with 10% of a CPU", "ms", times)
