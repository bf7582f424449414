"""Tests for the watcher: when it probes, and what the verdicts mean. Most run in simulated time."""

import gc
import itertools
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from harness.sockets import Server, hang
from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict, ready
from service_precheck.engine import prober
from service_precheck.engine.state import State
from service_precheck.monitor import watcher
from service_precheck.monitor.changes import Listener
from service_precheck.monitor.health import Condition, Dependency, Health, Status
from service_precheck.monitor.watcher import Watcher
from service_precheck.reading import parse_all
from service_precheck.system import threads
from service_precheck.targets import schemes
from service_precheck.targets.target import Form, Scheme
from tests.engine.simulated import DOWN as REFUSED
from tests.engine.simulated import UP as ACCEPTED
from tests.engine.simulated import Simulation
from tests.monitor.running import Running, until

HOUR = 3600.0
COMPLETE = Verdict(None, "is complete", final=True)


class Watched:
    """A watcher in simulated time, which probes every 10 s.

    `conditions` contains each new condition of the first target, and `changes` whether a changed
    dependency is usable, both with their times in seconds. `ready_at` is the time at which
    everything was ready.
    """

    def __init__(self, sim: Simulation, *texts: str, before: Health | None = None) -> None:
        self.sim = sim
        self.conditions: list[tuple[float, str]] = []
        self.changes: list[tuple[int, bool | None]] = []
        self.ready_at: float | None = None
        root = parse_all([(text, "") for text in texts])
        self.watcher = Watcher(root, 10.0, self._post, self._changed, before or Health())
        # Let the first regular pause be as long as the others.
        self.watcher._share = 1.0

    def _post(self, health: Health) -> None:
        condition = health.dependencies[0].condition
        if not self.conditions or self.conditions[-1][1] != condition:
            self.conditions.append((self._now, condition))
        if health.was_ready and self.ready_at is None:
            self.ready_at = self._now

    def _changed(self, dependency: Dependency) -> None:
        self.changes.append((round(self._now), dependency.usable))

    @property
    def _now(self) -> float:
        return round(self.sim.now - self.sim.begun, 3)

    def run(self, until: float) -> Health:
        """Run the watcher for this many seconds, and return what it knows then."""
        self.sim.at(until, self.watcher.close)
        self.watcher.run()
        return self.watcher.health()


@pytest.fixture
def sim(monkeypatch: pytest.MonkeyPatch) -> Iterator[Simulation]:
    with Simulation() as made:
        monkeypatch.setattr(watcher, "Workers", lambda *_: made)
        yield made


def fails_at(*probes: int, of: int = 1 << 30) -> Callable[[float], Verdict]:
    """Return a script in which some probes fail, counted from 0, again after each `of` probes."""
    count = iter(range(1 << 30))
    return lambda _: REFUSED if next(count) % of in probes else ACCEPTED


@pytest.mark.parametrize("successes", [0, 1], ids=["new replica", "ready replica"])
@pytest.mark.parametrize(
    "verdict",
    [
        Verdict(Cause.OVERLOADED, "too many requests", retry_after=300.0),
        Verdict(Cause.NAME_NOT_FOUND, "no such name", retry_after=60.0),
        Verdict(Cause.AUTH_REFUSED, "login refused", locks_no_account=True),
    ],
    ids=lambda verdict: verdict.cause,
)
def test_no_pause_is_longer_than_the_interval(
    sim: Simulation, verdict: Verdict, successes: int
) -> None:
    """Whatever pause a verdict requires, the watcher notices a loss and a return in time."""
    sim.returns("a", *[ACCEPTED] * successes, *[verdict] * 7, ACCEPTED)
    watched = Watched(sim, "x://a")
    watched.run(90.0)
    assert max(b - a for a, b in itertools.pairwise(sim.probed["a"])) == pytest.approx(10.0)
    assert [usable for _, usable in watched.changes] == [False, True]


def test_unfinished_logins_keep_their_pause_once_the_dependency_is_down(sim: Simulation) -> None:
    """MySQL blocks an address after too many unfinished logins.

    This would also lock out the application.
    """
    sim.returns("a", ACCEPTED, Verdict(Cause.NO_REPLY, "silent", retry_after=60.0))
    Watched(sim, "x://a").run(160.0)
    assert sim.probed["a"] == pytest.approx([0, 10, 20, 30, 90, 150])


def test_until_everything_was_ready_the_pace_is_that_of_the_gate(sim: Simulation) -> None:
    """A target that is not ready yet is probed exactly as often as by the gate.

    Ready ones have time.
    """
    for name, start in (("a", 0.0), ("b", 25.0)):
        sim.up(name, start)
    assert sim.run("x://b", "x://a").waited < 26.0
    gate, sim.probed = sim.probed, {}
    with Simulation() as again:
        again.up("a", 0.0)
        again.up("b", 25.0)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(watcher, "Workers", lambda *_: again)
            watched = Watched(again, "x://b", "x://a")
            watched.run(60.0)
    born = watched.ready_at
    assert born is not None
    assert [at for at in again.probed["b"] if at < born + 0.01] == gate["b"]
    # The last early probe of `a` checks that it is still ready.
    early = [at for at in again.probed["a"] if at < born + 0.01]
    assert early == pytest.approx([0.0, 10.0, 20.0, born], abs=0.5)
    later = [at for at in again.probed["b"] if at > born + 0.01]
    assert later == pytest.approx([born + 10, born + 20, born + 30], abs=0.01)


@pytest.mark.slow
def test_one_post_in_each_interval(sim: Simulation) -> None:
    """While nothing changes, the watcher posts the results of all probes together."""
    for name in "abcde":
        sim.up(name, 0.0)
    posts: list[Health] = []
    watched = Watched(sim, *(f"x://{name}" for name in "abcde"))
    watched.watcher._post = posts.append
    watched.run(HOUR)
    assert sum(map(len, sim.probed.values())) == pytest.approx(5 * 360, abs=5)
    assert len(posts) == pytest.approx(360, abs=3)


def test_three_failures_in_a_row(sim: Simulation) -> None:
    """After a failure, the next probe follows a second later.

    The third one means that the dependency is down. Then it is probed after each interval again,
    and one success brings it back.
    """
    sim.script("a", fails_at(2, 3, 4, 5))
    watched = Watched(sim, "x://a")
    watched.run(55.0)
    assert sim.probed["a"] == pytest.approx([0, 10, 20, 21, 22, 32, 42, 52], abs=0.01)
    assert [condition for _, condition in watched.conditions] == [
        Condition.UP,
        Condition.DOUBTFUL,
        Condition.DOWN,
        Condition.UP,
    ]
    assert watched.changes == [(22, False), (42, True)]


def test_new_cause_during_an_outage(sim: Simulation) -> None:
    """The watcher reports each cause once per outage, so causes that alternate do not fill the
    log."""
    full = Verdict(Cause.OVERLOADED, "too many connections")
    outage = (REFUSED, REFUSED, REFUSED, full, REFUSED, full)
    sim.returns("a", ACCEPTED, *outage, ACCEPTED, *outage)
    watched = Watched(sim, "x://a")
    (dependency,) = watched.run(200.0).dependencies
    assert [change.cause for change in dependency.changes] == [
        None,
        REFUSED.cause,
        "overloaded",
    ] * 2
    assert [usable for _, usable in watched.changes] == [False, False, True, False, False]
    assert dependency.since == dependency.changes[-2].at


@pytest.mark.slow
def test_blip(sim: Simulation) -> None:
    """If one probe in ten fails, the dependency is never down, and nobody is told."""
    sim.script("a", fails_at(9, of=10))
    watched = Watched(sim, "x://a")
    health = watched.run(24 * HOUR)
    assert {condition for _, condition in watched.conditions} == {Condition.UP, Condition.DOUBTFUL}
    assert watched.changes == []
    (known,) = health.dependencies
    assert known.probes == len(sim.probed["a"]) > 9000
    assert known.failures == (("refused", known.probes // 10),)


def test_problem_of_this_process(sim: Simulation) -> None:
    """If this process has no free descriptor, it cannot know whether a dependency is down."""
    full = Verdict(Cause.LOCAL, "there is no free file descriptor for an attempt")
    sim.script("a", lambda t: full if 15.0 < t < 600.0 else ACCEPTED)
    watched = Watched(sim, "x://a#on-lost=leave")
    watched.run(700.0)
    assert [condition for _, condition in watched.conditions] == [
        Condition.UP,
        Condition.DOUBTFUL,
        Condition.UNKNOWN,
        Condition.UP,
    ]
    assert watched.changes == [(22, None), (602, True)]


@pytest.mark.parametrize(("then", "changes"), [(Cause.LOCAL, []), (Cause.REFUSED, [False])])
def test_next_watcher_cannot_probe(sim: Simulation, then: Cause, changes: list[bool]) -> None:
    """After a restart, the dependency stays unknown without a second report, until it is really
    down."""
    sim.returns("a", ACCEPTED, *[Verdict(Cause.LOCAL, "no descriptor")] * 3, Verdict(then, "fails"))
    before = Watched(sim, "x://a").run(15.0)
    assert before.dependencies[0].condition == Condition.UNKNOWN
    watched = Watched(sim, "x://a", before=before)
    watched.run(100.0)
    assert Condition.DOUBTFUL not in [condition for _, condition in watched.conditions]
    assert [usable for _, usable in watched.changes] == changes


@pytest.mark.slow
def test_application_with_a_full_queue() -> None:
    """In an outage, nobody accepts new connections to the application's port.

    Its replica stays ready.
    """
    with socket.create_server(("127.0.0.1", 0), backlog=0) as busy, ExitStack() as clients:
        for _ in range(4):
            client = clients.enter_context(socket.socket())
            client.setblocking(False)
            client.connect_ex(busy.getsockname())
        port = busy.getsockname()[1]
        with Running(f"127.0.0.1:{port}#attempt-timeout=50ms") as running:
            until(lambda: running.dependencies[0].probes > 3)
            running.wait_for(Condition.UP)
            assert "too busy" in str(running.dependencies[0].state.verdict)


@pytest.mark.slow
def test_a_busy_unix_socket(tmp_path: Path) -> None:
    """A full queue on a Unix socket also proves that the application runs."""
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{tmp_path}/s")
        listener.listen(0)
        with Running(f"unix://{tmp_path}/s") as running:
            until(lambda: "too busy" in str(running.dependencies[0].state.verdict))
            running.wait_for(Condition.UP)


def test_a_doubtful_dependency_is_not_ready(sim: Simulation) -> None:
    """Everything must be ready at the same time.

    A dependency whose last probe has failed is not.
    """
    sim.script("a", lambda t: REFUSED if 9.0 < t < 60.0 else ACCEPTED)
    sim.up("b", 10.5)
    watched = Watched(sim, "x://a", "x://b")
    assert watched.run(59.0).status == Status.FAIL
    assert watched.ready_at is None


def test_optional_dependencies_do_not_delay_readiness(sim: Simulation) -> None:
    """The replica is ready without an optional dependency, whose state is reported."""
    sim.up("a", 1e9)
    sim.up("b", 0.0)
    watched = Watched(sim, "x://a#optional", "x://b")
    health = watched.run(1.0)
    assert watched.ready_at == pytest.approx(0.0, abs=0.01)
    assert [dependency.condition for dependency in health.dependencies] == [
        Condition.DOWN,
        Condition.UP,
    ]


@pytest.mark.parametrize(
    ("group", "expected"),
    [
        # From second 100 on, `a` refuses connections, from 200 on also `b`, and from 300 on `c`
        # accepts them.
        (
            "all(x://a, x://b)",
            [(0, Condition.UP), (100, Condition.DOUBTFUL), (102, Condition.DOWN)],
        ),
        (
            "any(x://a, x://b)",
            [(0, Condition.UP), (200, Condition.DOUBTFUL), (202, Condition.DOWN)],
        ),
        ("not(x://c)", [(0, Condition.UP), (300, Condition.DOUBTFUL), (302, Condition.DOWN)]),
        (
            "any(not(x://c), all(x://a, x://b))",
            [(0, Condition.UP), (300, Condition.DOUBTFUL), (302, Condition.DOWN)],
        ),
    ],
)
def test_groups(sim: Simulation, group: str, expected: list[tuple[int, str]]) -> None:
    """A group is doubtful while the last probes of its members would not be enough, and then
    down."""
    sim.script("a", lambda t: ACCEPTED if t < 99 else REFUSED)
    sim.script("b", lambda t: ACCEPTED if t < 199 else REFUSED)
    sim.script("c", lambda t: REFUSED if t < 299 else ACCEPTED)
    watched = Watched(sim, group)
    watched.run(400.0)
    assert [what for _, what in watched.conditions] == [what for _, what in expected]
    assert [at for at, _ in watched.conditions] == pytest.approx(
        [at for at, _ in expected], abs=0.1
    )
    assert [usable for _, usable in watched.changes] == [False]


def test_interval_and_successes(sim: Simulation) -> None:
    """`#interval` replaces the monitor's interval.

    With `#successes=3`, a lost dependency is back after three successes in a row, with a second
    between them.
    """
    sim.script("a", fails_at(4, 5, 6))
    watched = Watched(sim, "x://a#interval=60s#successes=3")
    watched.run(260.0)
    early, late = sim.probed["a"][:3], sim.probed["a"][3:]
    assert early[-1] <= 0.5
    start = early[-1]
    lost = [start + n for n in (60, 120, 121, 122, 182, 183, 184, 244)]
    assert late == pytest.approx(lost, abs=0.01)
    assert watched.changes == [(122, False), (184, True)]


def test_refused_login(sim: Simulation, tmp_path: Path) -> None:
    """At a server that locks no account, the pauses after refused logins grow to the interval.

    A new password is used within a second.
    """
    password = tmp_path / "password"
    password.write_text("old")
    refused = Verdict(Cause.AUTH_REFUSED, "login refused", locks_no_account=True)
    sim.script("a", lambda t: refused if t > 1 and password.read_text() == "old" else ACCEPTED)
    sim.at(500.0, lambda: password.write_text("new!"))
    watched = Watched(sim, f"x://a#password-file={password}")
    watched.run(520.0)
    tries = [at for at in sim.probed["a"] if 1 < at < 500]
    pauses = [round(after - at) for at, after in itertools.pairwise(tries)]
    assert pauses[:7] == [1, 2, 4, 8, 10, 10, 10]
    lost, back = watched.changes
    assert lost == (13, False)
    assert 500 <= back[0] <= 501


MAY_LOCK = Verdict(Cause.AUTH_REFUSED, "login refused")


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("", [600, 600, 600]),
        ("#interval=2s", [600, 600, 600]),
        ("#interval=700s", [700, 700]),
    ],
)
def test_pauses_after_a_rotation(sim: Simulation, options: str, expected: list[int]) -> None:
    """If a login has worked, the watcher rarely repeats it, so that new pods can still log in."""
    sim.returns("a", ACCEPTED, MAY_LOCK)
    Watched(sim, f"x://a{options}").run(2400.0)
    pauses = [after - at for at, after in itertools.pairwise(sim.probed["a"][1:])]
    assert pauses == pytest.approx(expected)


def test_a_login_that_has_never_worked(sim: Simulation) -> None:
    """Its user may be about to be created, and the replica is unready until then."""
    sim.returns("a", MAY_LOCK)
    Watched(sim, "x://a").run(215.0)
    assert sim.probed["a"] == pytest.approx([0, 10, 30, 70, 150, 180, 210])


def test_status_after_a_rotation(sim: Simulation) -> None:
    """The refusal shows at once, and does not expire during a pause. The replica stays ready."""
    sim.returns("a", ACCEPTED, MAY_LOCK)
    watched = Watched(sim, "x://a")
    health = watched.run(900.0).at(sim.now)
    assert watched.conditions == [(0, "up"), (10, "doubtful"), (40, "down")]
    assert health.status == Status.WARN
    assert health.dependencies[0].cause == Cause.AUTH_REFUSED
    assert health.dependencies[0].failures == ((Cause.AUTH_REFUSED, 2),)


def test_a_refusal_does_not_expire_while_the_threads_are_busy(sim: Simulation) -> None:
    """Each look at the credential files needs a thread, but no result is overdue."""
    sim.returns("a", ACCEPTED, MAY_LOCK)
    sim.at(300.0, lambda: setattr(sim, "takes", 20.0))
    assert Watched(sim, "x://a").run(400.0).dependencies[0].condition == Condition.DOWN


def test_a_password_file_that_changes_after_a_rotation(sim: Simulation, tmp_path: Path) -> None:
    """The watcher tries it at once. If the server refuses it, too, the pause starts again."""
    password = tmp_path / "password"
    password.write_text("old")
    sim.returns("a", ACCEPTED, MAY_LOCK)
    sim.at(299.5, lambda: password.write_text("another"))
    Watched(sim, f"x://a#password-file={password}").run(400.0)
    assert sim.probed["a"] == pytest.approx([0, 10, 300])


def test_a_takeover_after_a_rotation(sim: Simulation) -> None:
    """The next worker knows that the login has worked, so it continues the pause."""
    sim.returns("a", ACCEPTED, MAY_LOCK)
    before = Watched(sim, "x://a").run(20.0)
    health = Watched(sim, "x://a", before=before).run(500.0).at(sim.now)
    assert sim.probed["a"] == pytest.approx([0, 10])
    assert health.dependencies[0].condition == Condition.DOWN


def test_a_refused_login_keeps_the_pause_that_its_probe_requires(sim: Simulation) -> None:
    """MySQL counts a login that needs a forbidden key as failed, even with the right password."""
    sim.returns("a", Verdict(Cause.AUTH_REFUSED, "needs the key", retry_after=30.0))
    Watched(sim, "x://a").run(220.0)
    assert sim.probed["a"] == pytest.approx([0, 30, 60, 100, 180, 210])


def test_watch(sim: Simulation) -> None:
    """The API server reports each change itself, and stays silent afterwards.

    The same rules apply: a loss of less than two seconds is a blip.
    """
    sim.reports(
        "a",
        (0.0, ACCEPTED),
        (100.0, REFUSED),
        (101.5, ACCEPTED),
        (200.0, REFUSED),
        (300.0, ACCEPTED),
    )
    watched = Watched(sim, "w://a")
    health = watched.run(400.0)
    assert watched.changes == [(202, False), (300, True)]
    assert sim.watched["a"] == [0.0]
    assert not sim.probed
    assert health.dependencies[0].seconds < 1.0


def test_complete_job(sim: Simulation) -> None:
    """A monitor looks at a complete job once more before the replica becomes ready, and then never
    again. The next process trusts this result, because Kubernetes may have deleted the job."""
    sim.script("a", lambda t: COMPLETE if t < 50 else REFUSED)
    sim.up("b", 30.0)
    watched = Watched(sim, "all(x://a)", "x://b")
    health = watched.run(100.0)
    assert health.status == Status.PASS
    assert len(sim.probed["a"]) == 2
    sim.up("b", 130.0)
    again = Watched(sim, "all(x://a)", "x://b", before=Health(health.dependencies))
    assert again.run(200.0).status == Status.PASS
    assert len(sim.probed["a"]) == 2


def test_next_watcher_continues(sim: Simulation) -> None:
    """When another process takes over, the dependency keeps its state and its history.

    The first failure that the new process sees is not yet a loss.
    """
    sim.script("a", lambda t: REFUSED if t > 101 else ACCEPTED)
    health = Watched(sim, "all(x://a)").run(100.0)
    sim.now += 5.0
    watched = Watched(sim, "all(x://a)", before=health)
    after = watched.run(130.0)
    assert [condition for _, condition in watched.conditions] == [
        Condition.DOUBTFUL,
        Condition.DOWN,
    ]
    assert [usable for _, usable in watched.changes] == [False]
    assert [change.condition for change in after.dependencies[0].changes] == [
        Condition.UP,
        Condition.DOWN,
    ]
    assert after.dependencies[0].probes == len(sim.probed["a"])


def test_watchers_that_each_see_one_failure(sim: Simulation) -> None:
    """uWSGI kills workers that hang on a frozen database. The dependency still becomes down."""
    sim.returns("a", ACCEPTED, REFUSED)
    health = Watched(sim, "x://a").run(10.5)
    assert health.dependencies[0].condition == Condition.DOUBTFUL
    watched = Watched(sim, "x://a", before=health)
    assert watched.run(11.0).dependencies[0].condition == Condition.DOWN
    assert len(sim.probed["a"]) == 3
    assert [usable for _, usable in watched.changes] == [False]


def test_suspended_process(sim: Simulation) -> None:
    """If the process was suspended, what it knows expires.

    Afterwards, it probes each target once, and does not make up for the lost time.
    """
    sim.up("a", 0.0)
    watched = Watched(sim, "x://a")
    seen = []

    def stop_and_continue() -> None:
        sim.now += HOUR
        seen.append(watched.watcher.health().at(sim.now).dependencies[0].condition)

    sim.at(25.0, stop_and_continue)
    watched.run(HOUR + 60.0)
    assert seen == [Condition.UNKNOWN]
    assert sim.probed["a"] == pytest.approx(
        [0, 10, 20, HOUR + 25, HOUR + 35, HOUR + 45, HOUR + 55], abs=1
    )
    assert watched.changes == []


def test_changed_clock(sim: Simulation, monkeypatch: pytest.MonkeyPatch) -> None:
    """If somebody sets the clock back by a year, the next probes follow as usual, and the new times
    are shown."""
    clock = 2e9
    monkeypatch.setattr(time, "time", lambda: clock)
    sim.up("a", 0.0, 35.0)
    watched = Watched(sim, "x://a")

    def set_back() -> None:
        nonlocal clock
        clock -= 365 * 24 * HOUR

    sim.at(25.0, set_back)
    (known,) = watched.run(65.0).dependencies
    assert sim.probed["a"] == pytest.approx([0, 10, 20, 30, 40, 41, 42, 52, 62], abs=0.01)
    assert (known.last_good, known.since, known.checked) == (clock, clock, clock)


@pytest.mark.slow
def test_memory_does_not_grow(sim: Simulation) -> None:
    """After a day of failures, the watcher keeps no more objects than after six hours."""
    sim.script("a", lambda t: REFUSED if t % HOUR < 600 else ACCEPTED)
    sim.script(
        "b",
        lambda t: (REFUSED, ACCEPTED, Verdict(Cause.NO_REPLY, f"silent at {t}"))[int(t / 300) % 3],
    )
    root = parse_all([("x://a", ""), ("any(x://b, not(x://a))", "")])
    made = Watcher(root, 10.0, lambda _: None, lambda _: None, Health())
    counts = []

    def count() -> None:
        sim.probed.clear()
        gc.collect()
        counts.append(sys.getallocatedblocks())

    sim.at(6 * HOUR, count)
    sim.at(24 * HOUR, count)
    sim.at(24 * HOUR + 1, made.close)
    made.run()
    assert counts[1] < counts[0] + 200


@pytest.mark.slow
def test_replicas_do_not_probe_at_the_same_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """Thirty replicas see at the same moment that a dependency is back.

    From then on, their probes are spread over the interval.
    """
    seconds = set()
    for _ in range(30):
        with Simulation() as sim:
            monkeypatch.setattr(watcher, "Workers", lambda *_, sim=sim: sim)
            sim.up("a", 5.0)
            watched = Watched(sim, "x://a")
            watched.watcher = Watcher(
                parse_all([("x://a", "")]), 10.0, watched._post, watched._changed, Health()
            )
            watched.run(40.0)
            seconds.add(int(sim.probed["a"][-1]))
    assert len(seconds) > 3


def test_probes_that_wait_for_a_thread(sim: Simulation) -> None:
    """If no thread is free for three intervals, nobody knows the state of the dependency."""
    sim.up("a", 0.0)
    sim.at(15.0, lambda: setattr(sim, "takes", 100.0))
    watched = Watched(sim, "x://a")
    watched.run(130.0)
    assert [condition for _, condition in watched.conditions] == [
        Condition.UP,
        Condition.UNKNOWN,
        Condition.UP,
    ]
    assert watched.conditions[1][0] == pytest.approx(50, abs=10)
    assert watched.changes == []


@pytest.mark.slow
def test_attempt_that_never_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    """If an attempt hangs, for example in a file system, the dependency is down.

    One thread hangs, not more, and the others continue.
    """
    go_on = threading.Event()
    hanging: list[str] = []

    def probe(target: object, _: object) -> Verdict:
        hanging.append(threading.current_thread().name)
        go_on.wait(60)
        return ready("is there")

    scheme = Scheme(
        "x", Form.NAME, probe, proves="", not_proves="", example="x://a", attempt_timeout=0.1
    )
    load = schemes.load
    monkeypatch.setattr(schemes, "load", lambda name: scheme if name == "x" else load(name))
    monkeypatch.setattr(prober, "LATE_SECONDS", 0.1)
    with Server(hang) as server, Running("x://a", server.address) as running:
        running.wait_for(Condition.DOWN, Condition.UP)
        count = len(server.connections)
        server.wait_connections(count + 5)
        assert len(hanging) == 1
        go_on.set()
        running.wait_for(Condition.UP, Condition.UP)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "condition"),
    [("tcp://127.0.0.1:1", Condition.UNKNOWN), ("file:///etc/hostname", Condition.DOWN)],
    ids=["server", "file"],
)
def test_file_system_that_hangs(
    monkeypatch: pytest.MonkeyPatch, text: str, condition: Condition
) -> None:
    """A file system that hangs proves nothing about a server.

    But a file is itself the dependency.
    """
    responds = threading.Event()
    responds.set()

    def probe(*_: object) -> Verdict:
        responds.wait(60)
        return ready("is there")

    name = text.partition(":")[0]
    real = schemes.load(name)
    assert real is not None
    scheme = Scheme(
        name, real.form, probe, proves="", not_proves="", example=text, attempt_timeout=0.1
    )
    load = schemes.load
    monkeypatch.setattr(schemes, "load", lambda wanted: scheme if wanted == name else load(wanted))
    monkeypatch.setattr(prober, "LATE_SECONDS", 0.1)
    with Running(text) as running:
        running.wait_for(Condition.UP)
        responds.clear()
        running.wait_for(condition)
        responds.set()
        running.wait_for(Condition.UP)


@pytest.mark.slow
def test_no_threads(monkeypatch: pytest.MonkeyPatch) -> None:
    """If the system allows no more threads, the watcher makes the attempts itself.

    Later, it tries again to start threads.
    """
    spawn, allowed, refusals = threads.spawn, threading.Event(), []

    def limited(function: Callable[[], None], name: str) -> threading.Thread:
        if not allowed.is_set():
            refusals.append(name)
            raise RuntimeError("can't start new thread")
        return spawn(function, name)

    monkeypatch.setattr(threads, "spawn", limited)
    with Server(hang) as server, Running(server.address, "127.0.0.1:1") as running:
        running.wait_for(Condition.UP, Condition.DOWN)
        server.wait_connections(5)
        until(lambda: running.watcher._workers.runs_inline)
        assert refusals
        allowed.set()
        until(lambda: running.watcher._workers._thread_count > 0)


def test_listener_that_blocks_and_raises(capsys: pytest.CaptureFixture[str]) -> None:
    """The function for changes may block or raise anything.

    It gets all changes in their order, one at a time.
    """
    go_on, ended = threading.Event(), threading.Event()
    got: list[Dependency] = []

    def changed(dependency: Dependency) -> None:
        go_on.wait(30)
        got.append(dependency)
        if dependency is changes[-1]:
            ended.set()
        raise SystemExit(dependency.state.name)

    listener = Listener(changed)
    changes = [Dependency(State(f"x{number}", "", ready=True)) for number in range(10)]
    for dependency in changes:
        listener.notify(dependency)
    go_on.set()
    assert ended.wait(30)
    with listener._calling:
        assert got == changes
    assert "x9" in capsys.readouterr().err


def test_on_timeout_has_no_effect(sim: Simulation) -> None:
    """The replica waits for a target that a gate would skip."""
    sim.up("a", 20.0)
    watched = Watched(sim, "x://a#timeout=1s#on-timeout=start")
    watched.run(30.0)
    assert watched.ready_at == pytest.approx(20.0, abs=1.0)
