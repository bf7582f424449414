"""Measures how soon programs notice that a target is ready, and how much load they cause until
then."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import heapq
import random
import threading
import time
from collections.abc import Callable, Iterator

from tests.bed.nameservers import Unbound

from .launch import Failed, Launcher, Run
from .results import MILLI, Goal, Row
from .rivals import (
    DEBIAN,
    GATE,
    GETADDRINFO,
    NAME,
    NSLOOKUP,
    PORT,
    WAIT4X,
    WAIT_FOR_IT,
    Field,
)
from .scene import DEAD, RESOLVER, SEARCH, UPSTREAM, ZONE, Pod, Ports, pod

NAMED = (GATE, WAIT4X, DEBIAN, NSLOOKUP, GETADDRINFO)
PORTED = (GATE, WAIT4X, DEBIAN, WAIT_FOR_IT)
HELD = "db-0.db.shop"
# How many processes of each program wait for a closed port.
COPIES = 3

Steps = list[tuple[float, Callable[[], None]]]


def play(steps: Steps) -> None:
    """Run each step at its time, which is a number of seconds from now."""
    origin = time.monotonic()
    queue = [(at, place, step) for place, (at, step) in enumerate(steps)]
    heapq.heapify(queue)
    while queue:
        at, _, step = heapq.heappop(queue)
        time.sleep(max(0.0, origin + at - time.monotonic()))
        step()


@dataclasses.dataclass(eq=False)
class Moment:
    """A target that becomes ready after `after` seconds, and the runs of the programs that wait for
    it."""

    after: float
    at: float = 0.0
    runs: dict[str, Run] = dataclasses.field(default_factory=dict)

    def was_waited_for(self) -> bool:
        """Return whether all programs started roughly on time, and before the target was ready."""
        return all(self.at - run.began > 0.9 * self.after for run in self.runs.values())


def lateness(field: Field, *, quick: bool) -> Iterator[Row]:
    """Measure how long programs take to exit after a name or port is ready, for waits of 2 s to 5
    minutes."""
    draw = random.Random()
    short = [draw.uniform(2, 8) for _ in range(10 if quick else 40)]
    middle = [] if quick else [draw.uniform(8, 60) for _ in range(16)]
    long = [] if quick else [draw.uniform(60, 299) for _ in range(6)]
    kinds = {NAME: field.of(NAME, *NAMED), PORT: field.of(PORT, *PORTED)}
    found: dict[str, list[Moment]] = {NAME: [], PORT: []}
    with contextlib.ExitStack() as stack:
        scene = stack.enter_context(pod())
        count = len(short) + len(middle) + len(long)
        ports = stack.enter_context(Ports(scene.world, count))
        steps: Steps = []
        # The launcher notices no exit while it starts programs, so few programs must start at once.
        # Start the longer waits one after another, and then the short ones in groups of eight.
        for place, after in enumerate([*long, *middle, *short]):
            wave, turn = divmod(place - len(long) - len(middle), 8)
            begins = 0.3 * place if wave < 0 else 10.0 * (wave + bool(long)) + 0.2 * turn
            begins += draw.uniform(0, 0.2)
            name = f"db-{place}.db.shop"
            for kind, target, up in (
                (NAME, name, lambda name=name: scene.publish(name)),
                (PORT, ports.address(place), lambda place=place: ports.open(place)),
            ):
                moment = Moment(after)
                found[kind].append(moment)
                steps += _moment(scene.launcher, kinds[kind], target, moment, begins, up, draw)
        field.set_up()
        play(steps)
        for moments in found.values():
            for moment in moments:
                for run in moment.runs.values():
                    scene.launcher.good(run)
    # A port is ready only after a connection has stayed open for 100 ms.
    goals_of = {NAME: (Goal(0.15, WAIT4X), 1000.0), PORT: (Goal(0.35, WAIT4X), 1100.0)}
    for kind, moments in found.items():
        early, max_ms = goals_of[kind]
        for low, high, text in ((2, 8, "2 to 8 s"), (8, 60, "8 to 60 s"), (60, 300, "60 to 299 s")):
            drawn = [moment for moment in moments if low <= moment.after < high]
            chosen = [moment for moment in drawn if moment.was_waited_for()]
            late = len(drawn) - len(chosen)
            note = (
                f"In the row for a {kind} and a wait of {text}, {late} of {len(drawn)} runs do not "
                "count: the machine was too busy to start them on time."
            )
            if chosen:
                goals = [early] if low == 2 else []
                goals.append(Goal(max_ms, subject=GATE, figure="max"))
                yield Row(
                    f"lateness/{kind}/{low}",
                    f"time to exit after a {kind} becomes ready, following a wait of {text}",
                    "ms",
                    {
                        rival: [(m.runs[rival].ended - m.at) * MILLI for m in chosen]
                        for rival in kinds[kind]
                    },
                    *goals,
                    paired=False,
                    note=note if late else "",
                )


def _moment(
    launcher: Launcher,
    rivals: dict[str, Callable[[str], list[str]]],
    target: str,
    moment: Moment,
    begins: float,
    up: Callable[[], float],
    draw: random.Random,
) -> Steps:
    def begin() -> None:
        names = list(rivals)
        draw.shuffle(names)
        for name in names:
            moment.runs[name] = launcher.start(rivals[name](target))

    def rise() -> None:
        moment.at = up()

    return [(begins, begin), (begins + moment.after, rise)]


def queries(field: Field, *, quick: bool) -> Iterator[Row]:
    """Count the DNS queries and connections of programs whose target never becomes ready."""
    seconds = 30 if quick else 300
    goals = [Goal(0.85, NSLOOKUP), Goal(0.22, GETADDRINFO)]
    names = {"a.b.c": "db-0.db.shop", "a.b": "db.shop"}
    asked: dict[str, dict[str, list[float]]] = {text: {} for text in names}
    connected: dict[str, list[float]] = {}
    spent: dict[str, list[float]] = {}
    with contextlib.ExitStack() as stack:
        scenes = {
            rival: stack.enter_context(pod())
            for rival in dict.fromkeys((*NAMED, *PORTED))
            if field.of(NAME, rival) or field.of(PORT, rival)
        }
        field.set_up()
        waiting = []
        for rival, scene in scenes.items():
            ports = stack.enter_context(Ports(scene.world, COPIES))
            on_names = [
                scene.launcher.start(command(name))
                for command in field.of(NAME, rival).values()
                for name in names.values()
            ]
            on_ports = [
                scene.launcher.start(command(ports.address(index)))
                for command in field.of(PORT, rival).values()
                for index in range(COPIES)
            ]
            waiting.append((rival, scene, on_names, on_ports))
        time.sleep(seconds)
        for rival, scene, on_names, on_ports in waiting:
            for run in on_names + on_ports:
                if run.status is not None:
                    raise Failed(f"{' '.join(run.argv)} ended: {scene.launcher.tail()}")
            if on_names:
                for text, name in names.items():
                    asked[text][rival] = [float(scene.queries(name))]
            if on_ports:
                connected[rival] = [connections(on_ports[0].pid) / COPIES]
                spent[rival] = [scene.launcher.stop(run).cpu * MILLI for run in on_ports]
    period = f"{seconds / 60:g} min" if seconds >= 60 else f"{seconds} s"
    for text, counts in asked.items():
        yield Row(
            f"queries/{text}",
            f"DNS queries in {period} for a missing name of the form {text}",
            "queries",
            counts,
            *(goals if text == "a.b.c" and not quick else ()),
            paired=False,
        )
    yield Row(
        "connects",
        f"connections in {period} to a closed port",
        "connections",
        connected,
        paired=False,
    )
    yield Row(
        "waiting-cpu",
        f"CPU time to wait for a closed port for {period}",
        "ms",
        spent,
        paired=False,
    )


def connections(pid: int) -> int:
    """Return how many TCP connections were started in the network namespace of a process."""
    with open(f"/proc/{pid}/net/snmp") as file:
        head, values = (line.split() for line in file if line.startswith("Tcp:"))
    return int(values[head.index("ActiveOpens")])


class Watch:
    """Queries a DNS cache for a name until the cache knows it.

    It starts just before the cached denial expires, so it does not affect what other clients see.
    """

    def __init__(self, scene: Pod, cache: Unbound, name: str, moment: Moment, keeps: float) -> None:
        self.asked = 0
        self._seen = 0.0
        denied = [query.at for query in scene.dns.asked(name) if query.at < moment.at]
        self._begins = max([moment.at, *(at + keeps - 0.2 for at in denied)])
        self._cache = cache
        self._name = name
        self._thread = threading.Thread(target=self._watch)
        self._thread.start()

    def _watch(self) -> None:
        time.sleep(max(0.0, self._begins - time.monotonic()))
        while time.monotonic() < self._begins + 10:
            self.asked += 1
            if self._cache.values(self._name):
                self._seen = time.monotonic()
                return
            time.sleep(0.01)

    def seen(self) -> float:
        """Return the time at which the cache first knew the name."""
        self._thread.join()
        if not self._seen:
            raise Failed(f"the cache never returned the name {self._name}")
        return self._seen


def negative_cache(field: Field, *, quick: bool) -> Iterator[Row]:
    """Measure how soon each program notices a new name, if a real DNS cache remembers that it was
    missing."""
    keeps = 6 if quick else 30
    rounds = 2 if quick else 4
    draw = random.Random()
    rivals = field.of(NAME, *NAMED)
    late: dict[str, list[float]] = {rival: [] for rival in rivals}
    sent: dict[str, list[float]] = {rival: [] for rival in rivals}
    with contextlib.ExitStack() as stack:
        waiting: list[tuple[str, Pod, Unbound, str, Moment]] = []
        steps: Steps = []
        for place in range(rounds):
            after = draw.uniform(0.2 * keeps, 0.9 * keeps)
            for rival, command in rivals.items():
                # Each program gets its own cache, because any query can fill it.
                scene = stack.enter_context(pod(resolver=UPSTREAM))
                scene.dns.negative_ttl = keeps
                cache = Unbound(
                    (UPSTREAM, 53), negative_ttl=keeps, host=RESOLVER, port=53, place=scene.world
                )
                stack.enter_context(cache)
                name = f"db-{place}.db.shop"
                moment = Moment(after)
                waiting.append((rival, scene, cache, name, moment))
                steps += _moment(
                    scene.launcher,
                    {rival: command},
                    name,
                    moment,
                    0.3 * place,
                    functools.partial(scene.publish, name),
                    draw,
                )
        field.set_up()
        play(steps)
        watches = [
            (
                Watch(scene, cache, f"{name}.{ZONE}", moment, keeps),
                rival,
                scene,
                cache,
                name,
                moment,
            )
            for rival, scene, cache, name, moment in waiting
        ]
        for watch, rival, scene, cache, name, moment in watches:
            run = scene.launcher.good(moment.runs[rival], 4 * keeps + 60)
            # The watch queries the cache every 10 ms, so a program can find the name before the
            # watch does. Then the program's delay counts as zero.
            late[rival].append(max(0.0, run.ended - watch.seen()) * MILLI)
            # Count the queries with each suffix of the search list, too.
            full_names = [f"{name}.{suffix}" for suffix in SEARCH]
            count = sum(cache.count(queried) for queried in [*full_names, name])
            sent[rival].append(float(count - watch.asked))
    yield Row(
        "cached/late",
        "time to exit after the cache forgets that the name was missing",
        "ms",
        late,
        paired=False,
        note=(
            f"The cache remembers for {keeps} s that a name is missing. The time starts when the "
            "cache first returns the name's address to another client. A program that exits "
            "before that has the time 0."
        ),
    )
    yield Row("cached/queries", "DNS queries from start to exit", "queries", sent, paired=False)


def dead_resolver(field: Field, *, quick: bool) -> Iterator[Row]:
    """Measure how a dead DNS server delays programs.

    In one case, the first of two servers is dead. In the other case, the only server is dead at
    first, and works again later.
    """
    rounds = 3 if quick else 7
    rivals = field.of(NAME, *NAMED)
    took: dict[str, list[float]] = {rival: [] for rival in rivals}
    late: dict[str, list[float]] = {rival: [] for rival in rivals}
    draw = random.Random()
    with contextlib.ExitStack() as stack:
        half = stack.enter_context(pod(servers=(DEAD, RESOLVER)))
        half.world.drop(DEAD)
        half.publish(HELD)
        scenes = [stack.enter_context(pod()) for _ in range(rounds)]
        field.set_up()
        for _ in range(2 if quick else rounds):
            # Start all programs at the same time, because they only wait.
            runs = {rival: half.launcher.start(command(HELD)) for rival, command in rivals.items()}
            for rival, run in runs.items():
                half.launcher.good(run)
                took[rival].append((run.ended - run.began) * MILLI)
        yield Row(
            "dead/first",
            "time from start to exit, if the first of two DNS servers is dead",
            "ms",
            took,
        )
        moments: list[tuple[Pod, Moment]] = []
        steps: Steps = []
        for place, scene in enumerate(scenes):
            scene.world.drop(RESOLVER)
            scene.publish(HELD)
            moment = Moment(draw.uniform(5, 10) if quick else draw.uniform(8, 30))
            up = functools.partial(_revived, scene)
            steps += _moment(scene.launcher, rivals, HELD, moment, 0.5 * place, up, draw)
            moments.append((scene, moment))
        play(steps)
        for scene, moment in moments:
            for rival, run in moment.runs.items():
                scene.launcher.good(run)
                late[rival].append((run.ended - moment.at) * MILLI)
    yield Row("dead/all", "time to exit after the only DNS server works again", "ms", late)


def _revived(scene: Pod) -> float:
    scene.world.clear()
    return time.monotonic()
