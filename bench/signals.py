"""Measures how soon the gate reacts to SIGTERM, both at its start as process 1 and later."""

from __future__ import annotations

import contextlib
import os
import random
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from tests.bed.recording import Recording, all_recordings, at, replay, shown
from tests.bed.sockets import Behaviour, Connection, Server, hang
from tests.bed.tls import TLS, Authority

from .launch import ENTER, PYTHON, Failed
from .results import MILLI, Goal, Row
from .rivals import DEBIAN, GATE, NAME, PAGE, PORT, WAIT4X, Field
from .scene import HOST, RESOLVER, SILENT, Pod, Ports, pod

RIVALS = (GATE, WAIT4X, DEBIAN)
MAX_EXIT_MS = 200.0
# Seconds between two bytes of a reply. This is so slow that even the shortest reply outlasts an
# attempt.
BYTE_DELAY_SECONDS = 0.3
# Waits for a line, and then runs a program. So we know the moment at which the program starts.
HELD = f"{ENTER}\nimport sys\nsys.stdin.readline()\nenter(sys.argv[1:], {{}})"


def blind_window(field: Field, *, quick: bool) -> Iterator[Row]:
    """Send SIGTERM every 0.1 ms from exec on, to find out how long the kernel drops it."""
    rounds = 10 if quick else 60
    with pod() as scene, Ports(scene.world, 2) as ports:
        ports.open(1)
        rivals = field.of(PORT, *RIVALS)
        for command in rivals.values():
            # The first run is slower, and mounts /proc in the root of the gate.
            scene.launcher.run(command(ports.address(1)))
        took: dict[str, list[float]] = {rival: [] for rival in rivals}
        for _ in range(rounds):
            for rival, command in rivals.items():
                took[rival].append(
                    flooded(scene.launcher.prefix, command(ports.address(0))) * MILLI
                )
    yield Row(
        "blind",
        "time from start to exit, if SIGTERM arrives every 0.1 ms",
        "ms",
        took,
        note=(
            "Process 1 ignores SIGTERM until it has installed a signal handler. "
            "The time shown is longer than this phase, because it includes the exit."
        ),
    )


def flooded(prefix: Sequence[str], words: Sequence[str]) -> float:
    """Run a program as process 1 under constant SIGTERMs. Return the seconds from exec to its
    end."""
    with subprocess.Popen(
        [
            *(*prefix, "/usr/bin/unshare", "--pid", "--fork", "--kill-child"),
            *(PYTHON, "-IS", "-c", HELD, *words),
        ],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        env={"PATH": os.environ["PATH"], "LANG": "C.UTF-8"},
    ) as outer:
        try:
            assert outer.stdin is not None
            inner = _child(outer.pid)
            outer.stdin.write(b"\n")
            outer.stdin.flush()
            began = time.monotonic()
            while time.monotonic() - began < 30:
                try:
                    os.kill(inner, signal.SIGTERM)
                except ProcessLookupError:
                    return time.monotonic() - began
                time.sleep(0.0001)
            raise Failed(f"{' '.join(words)} never reacted to SIGTERM as process 1")
        finally:
            outer.kill()


def _child(pid: int) -> int:
    children = Path(f"/proc/{pid}/task/{pid}/children")
    end = time.monotonic() + 30
    while time.monotonic() < end:
        for child in children.read_text().split():
            # The kernel resets signal handlers at exec, so wait until the child runs `HELD`.
            with contextlib.suppress(OSError):
                if HELD.encode() in Path(f"/proc/{child}/cmdline").read_bytes():
                    return int(child)
        time.sleep(0.001)
    raise Failed("unshare did not start process 1")


def sigterm(field: Field, *, quick: bool) -> Iterator[Row]:
    """Send SIGTERM at random moments of each phase, and measure how long the process takes to
    end."""
    rounds = 8 if quick else 40
    with (
        pod() as scene,
        Ports(scene.world, 1) as ports,
        Server(hang, host=HOST, place=scene.world) as hanging,
        Authority() as authority,
    ):
        scene.world.drop(SILENT)
        closed, silent = ports.address(0), f"{SILENT}:80"
        many = [f"{SILENT}:{1000 + place}" for place in range(1000)]
        # The image contains no other program that waits.
        command = f"exec:///usr/bin/service-precheck#arg={closed}"

        def words(kind: str, *targets: str) -> dict[str, list[str]]:
            return {name: made(*targets) for name, made in field.of(kind, *RIVALS).items()}

        phases = [
            ("between two attempts", words(PORT, closed)),
            ("while the program connects to a silent host", words(PORT, silent)),
            ("while the program waits for a page", words(PAGE, f"http://{hanging.address}/")),
            ("during a TLS handshake", words(PAGE, f"https://{hanging.address}/")),
            (
                "while the program runs a command",
                {n: c(command) for n, c in field.of(PORT, GATE).items()},
            ),
            ("while the program connects to a thousand silent ports", words(PORT, *many)),
        ]
        for text, rivals in phases:
            yield _phase(scene, text, rivals, rounds if "thousand" not in text else rounds // 4)
        scene.world.drop(RESOLVER)
        named = words(NAME, "db-0.db.shop")
        yield _phase(scene, "while the program waits for a silent DNS server", named, rounds)
        ask = field.of(PORT, GATE)[GATE]
        spoken: list[float] = []
        for recording in all_recordings():
            behaviour = _drawled(recording, shown(authority))
            with Server(behaviour, host=HOST, place=scene.world) as service:
                rivals = {GATE: ask(at(recording.target, service.address, authority))}
                spoken += _taken(scene, recording.name, rivals, rounds // 4)[GATE]
        yield _row("while a service replies one byte at a time", {GATE: spoken})


def _drawled(recording: Recording, tls: TLS) -> Behaviour:
    """Return a server that sends the recorded replies so slowly that each client's attempt ends
    first."""

    def behave(connection: Connection) -> None:
        replay(recording, every=BYTE_DELAY_SECONDS, tls=tls)(connection)

    return behave


def _phase(scene: Pod, text: str, rivals: dict[str, list[str]], rounds: int) -> Row:
    return _row(text, _taken(scene, text, rivals, rounds))


def _row(text: str, took: dict[str, list[float]]) -> Row:
    goals = [Goal(MAX_EXIT_MS, subject=GATE, figure="max")]
    return Row(
        f"sigterm/{text}",
        f"time to exit after a SIGTERM that arrives {text}",
        "ms",
        took,
        *goals,
        paired=False,
    )


def _taken(
    scene: Pod, text: str, rivals: dict[str, list[str]], rounds: int
) -> dict[str, list[float]]:
    """Return how many milliseconds each program took to end after SIGTERM."""
    took: dict[str, list[float]] = {rival: [] for rival in rivals}
    # Start only a few at a time, so that they do not compete for the two cores.
    for _ in range(max(1, rounds // 4)):
        runs = [
            (rival, scene.launcher.start(words))
            for rival, words in rivals.items()
            for _ in range(min(4, rounds))
        ]
        random.shuffle(runs)
        time.sleep(0.5)
        for rival, run in runs:
            time.sleep(random.uniform(0, 0.25))
            if run.status is not None:
                raise Failed(f"{text}: {rival} ended before SIGTERM: {scene.launcher.tail()}")
            at = scene.launcher.kill(scene.launcher.started(run), signal.SIGTERM)
            scene.launcher.ended(run)
            took[rival].append((run.ended - at) * MILLI)
    return took
