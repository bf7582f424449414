"""Measures how soon the gate reacts to SIGTERM in each phase of a wait, and counts hangs."""

import platform
import random
import signal
import time
from collections.abc import Iterator

from harness.recording import Recording, all_recordings, at, replay, shown
from harness.signals import reset_ignored_signals
from harness.sockets import Behaviour, Connection, Server, hang
from harness.suspending import count_hanging_gates, suspend_a_monitor
from harness.tls import TLS, Authority

from .competitors import GATE, HTTP, NAME, PORT, InstalledPrograms
from .launch import Failed
from .pod import HOST, RESOLVER, SILENT, Pod, Ports, simulated_pod
from .results import MILLI, Goal, Row

MAX_EXIT_MS = 200.0
# Seconds between two bytes of a reply. Even MQTT's four bytes must last until the last signal.
BYTE_DELAY_SECONDS = 1.0
GATES_AT_ONCE = 10


def sigterm(installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Send SIGTERM at random moments of each phase, and measure how long the process takes to
    end."""
    rounds = 8 if quick else 40
    with (
        simulated_pod() as pod,
        Ports(pod.netns, 1) as ports,
        Server(hang, host=HOST, place=pod.netns) as hanging,
        Authority() as authority,
    ):
        pod.netns.drop(SILENT)
        closed, silent = ports.address(0), f"{SILENT}:80"
        many = [f"{SILENT}:{1000 + index}" for index in range(1000)]
        # The image contains no other program that waits.
        command = f"exec:///precheck/bin/service-precheck#arg={closed}"

        def words(kind: str, *targets: str) -> dict[str, list[str]]:
            return {name: made(*targets) for name, made in installed.of(kind, GATE).items()}

        phases = [
            ("between two attempts", words(PORT, closed)),
            ("while the program connects to a silent host", words(PORT, silent)),
            ("while the program waits for a page", words(HTTP, f"http://{hanging.address}/")),
            ("during a TLS handshake", words(HTTP, f"https://{hanging.address}/")),
            ("while the program runs a command", words(PORT, command)),
            ("while the program connects to a thousand silent ports", words(PORT, *many)),
        ]
        for text, competitors in phases:
            yield _phase(pod, text, competitors, rounds if "thousand" not in text else rounds // 4)
        pod.netns.drop(RESOLVER)
        named = words(NAME, "db-0.db.shop")
        yield _phase(pod, "while the program waits for a silent DNS server", named, rounds)
        ask = installed.of(PORT, GATE)[GATE]
        spoken: list[float] = []
        for recording in all_recordings():
            behaviour = _slow_replay(recording, shown(authority))
            with Server(behaviour, host=HOST, place=pod.netns) as service:
                competitors = {GATE: ask(at(recording.target, service.address, authority))}
                spoken += _taken(pod, recording.name, competitors, rounds // 4)[GATE]
        yield _row("while a service replies one byte at a time", {GATE: spoken})


def suspend(_installed: InstalledPrograms, *, quick: bool) -> Iterator[Row]:
    """Suspend and resume many gates, and one monitor as often. Both run on this Python."""
    reset_ignored_signals()
    count = GATES_AT_ONCE if quick else 200
    hangs = sum(count_hanging_gates(GATES_AT_ONCE) for _ in range(count // GATES_AT_ONCE))
    title = f"gates of {count} that hang after Ctrl-Z"
    note = f"Python {platform.python_version()}"
    yield Row("suspend/gates", title, "gates", {GATE: [hangs]}, Goal(0), note=note)
    suspend_a_monitor(count)


def _slow_replay(recording: Recording, tls: TLS) -> Behaviour:
    """Return a server that sends the recorded replies so slowly that each client's attempt ends
    first."""

    def behave(connection: Connection) -> None:
        replay(recording, every=BYTE_DELAY_SECONDS, tls=tls)(connection)

    return behave


def _phase(pod: Pod, text: str, competitors: dict[str, list[str]], rounds: int) -> Row:
    return _row(text, _taken(pod, text, competitors, rounds))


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
    pod: Pod, text: str, competitors: dict[str, list[str]], rounds: int
) -> dict[str, list[float]]:
    """Return how many milliseconds each program took to end after SIGTERM."""
    took: dict[str, list[float]] = {competitor: [] for competitor in competitors}
    # Start only a few at a time, so that they do not compete for the two cores.
    for _ in range(max(1, rounds // 4)):
        runs = [
            (competitor, pod.launcher.start(words))
            for competitor, words in competitors.items()
            for _ in range(min(4, rounds))
        ]
        random.shuffle(runs)
        time.sleep(0.5)
        for competitor, run in runs:
            time.sleep(random.uniform(0, 0.25))
            if run.status is not None:
                raise Failed(f"{text}: {competitor} ended before SIGTERM: {pod.launcher.tail()}")
            at = pod.launcher.kill(pod.launcher.started(run), signal.SIGTERM)
            pod.launcher.ended(run)
            took[competitor].append((run.ended - at) * MILLI)
    return took
