"""Calls and probes together decide the condition. These tests run in simulated time."""

import functools
import itertools
import random
from collections.abc import Callable, Iterator

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.monitor import timeline, watcher
from service_precheck.monitor.calls import CallLimits, Result, Tally
from service_precheck.monitor.health import Dependency, Health
from service_precheck.monitor.tracking import Recorder
from service_precheck.reading import parse_all
from tests.engine.simulated import DOWN, UP, Simulation

OK, FAILED, IGNORED = Result.OK, Result.FAILED, Result.IGNORED


class Application:
    """Calls the host `a`, which a watcher probes every 10 s."""

    def __init__(self, sim: Simulation) -> None:
        self.sim = sim
        self.limits = CallLimits()
        self.recorder = Recorder("a", self.limits)
        self.tally = Tally("a")
        self.health = Health()
        self.changes: list[tuple[float, Dependency]] = []
        self.posts: list[Health] = []
        sim.returns("a", UP)

    def call(self, at: float, result: Result, takes: float = 0.001) -> None:
        def begin() -> None:
            error = {FAILED: "PoolTimeout", Result.REJECTED: "ReadOnlyError"}.get(result, "")
            call = (*self.recorder.begin(5), 5, result, error)
            self.sim.at(at + takes, functools.partial(self.recorder.end, *call))

        self.sim.at(at, begin)

    def traffic(self, start: int, end: int, result: Callable[[float], Result]) -> None:
        """Make 20 calls a second."""
        for step in range(20 * start, 20 * end):
            self.call(step / 20, result(step / 20))

    def run(self, until: float, options: str = "") -> list[str]:
        """Return the reported conditions. Each call starts a new watcher, like a new leader."""
        root = parse_all([(f"x://a#name=a{options}", "")])
        watching = watcher.Watcher(
            root, 10, self.posts.append, self._changed, self.health, limits_of=lambda _: self.limits
        )
        watching._share = 1.0

        def share() -> None:
            own = self.recorder.tally()
            self.tally = self.tally.merged({"w": own} if own else {}, self.limits, self.sim.now)
            watching.note_calls((self.tally,))
            if self.now + 0.25 < until:
                self.sim.at(self.now + 0.25, share)

        share()
        self.sim.at(until, watching.close)
        watching.run()
        self.health = watching.health()
        return [dependency.condition for _, dependency in self.changes]

    @property
    def now(self) -> float:
        return self.sim.now - self.sim.begun

    @property
    def message(self) -> str:
        return self.health.dependencies[0].message

    def _changed(self, dependency: Dependency) -> None:
        self.changes.append((self.now, dependency))


@pytest.fixture
def app(monkeypatch: pytest.MonkeyPatch) -> Iterator[Application]:
    with Simulation() as sim:
        monkeypatch.setattr(watcher, "Workers", lambda *_: sim)
        yield Application(sim)


def test_failed_calls_never_take_a_replica_out(app: Application) -> None:
    """The dependency is degraded and usable, and recovers with its calls."""
    app.traffic(1, 60, lambda t: FAILED if 13 <= t < 30 else OK)
    assert app.run(29, "#on-lost=leave") == ["degraded"]
    assert app.message == "50 of 50 calls failed with PoolTimeout, but the probes succeed"
    assert app.changes[0][0] <= 14
    assert app.run(60, "#on-lost=leave") == ["degraded", "up"]
    assert {health.status for health in app.posts} == {"pass", "warn"}
    assert all(health.dependencies[0].usable for health in app.posts)


@pytest.mark.parametrize(
    ("good", "bad", "is_many"),
    [(0, 1, False), (0, 4, False), (0, 5, True), (99, 9, False), (99, 10, True), (28, 7, True)],
)
def test_many(app: Application, good: int, bad: int, is_many: bool) -> None:
    """At least five calls must fail, and a fifth of the last 50. They expire after a minute."""
    for number, result in enumerate([OK] * good + [FAILED] * bad):
        app.call(1 + number / 1000, result)
    assert app.run(60) == ["degraded"] * is_many
    assert app.run(70) == ["degraded", "up"] * is_many


def test_other_limits(app: Application) -> None:
    """With lower limits, two failures in twenty calls are enough."""
    app.limits = CallLimits(failures=2, failure_ratio=0.1, window_calls=20, window_seconds=5)
    app.traffic(1, 5, lambda t: FAILED if t >= 4.9 else OK)
    assert app.run(20) == ["degraded", "up"]


@pytest.mark.slow
@pytest.mark.parametrize(("share", "changes"), [(0.02, []), (0.15, ["degraded"])])
def test_no_flapping(app: Application, share: float, changes: list[str]) -> None:
    """A rate just below the limit crosses it again and again, but causes only one change."""
    draw = random.Random(1).random
    app.traffic(1, 600, lambda _: FAILED if draw() < share else OK)
    assert app.run(600) == changes


@pytest.mark.parametrize("start", [10.1, 13, 19.9])
def test_a_plain_outage_is_never_degraded(app: Application, start: float) -> None:
    """The calls notice its beginning and its end before the next regular probe."""
    app.sim.up("a", 0, start, 37)
    app.traffic(1, 60, lambda t: FAILED if start <= t < 37 else OK)
    assert app.run(60) == ["down", "up"]
    assert app.changes[0][0] <= start + 2.5
    assert app.changes[1][0] <= 38


@pytest.mark.parametrize("share", [1, 0.5])
def test_a_pool_reconnects_late(app: Application, share: float) -> None:
    """The dependency is not up while calls still time out, in all workers or in some."""
    app.sim.up("a", 0, 5, 20)
    for step in range(100, 1200):
        fails = step < 400 or (step < 800 and step % 2 < 2 * share)
        app.call(step / 20, FAILED if fails else OK, takes=2 if fails else 0.001)
    assert app.run(60) == ["down", "degraded", "up"]


def test_open_connections_work(app: Application) -> None:
    """The replica stays while calls succeed, also with a new leader. Then it leaves."""
    app.sim.up("a", 0, 5)
    app.traffic(1, 40, lambda _: OK)
    for until in (20, 49):
        assert app.run(until, "#on-lost=leave") == ["degraded"]
    assert app.message == "calls still succeed, but the probes fail: refused the connection"
    assert {health.status for health in app.posts} == {"pass", "warn"}
    assert app.run(51, "#on-lost=leave") == ["degraded", "down"]
    assert app.health.status == "fail"


def test_only_later_successes_count(app: Application) -> None:
    """Neither a call that began before the first failed probe nor an ignored error is evidence."""
    app.sim.up("a", 0, 5)
    app.call(9.9, OK, takes=1)
    app.traffic(10, 20, lambda _: IGNORED)
    assert app.run(20) == ["down"]
    app.call(25, OK)
    assert app.run(27) == ["down", "degraded"]


def test_a_new_replica_needs_probes(app: Application) -> None:
    """Successful calls do not make it ready."""
    app.sim.returns("a", DOWN)
    app.traffic(0, 20, lambda _: OK)
    assert app.run(20) == ["down", "degraded"]
    assert {health.status for health in app.posts} == {"fail"}


def test_calls_do_not_shorten_successes(app: Application) -> None:
    """With #successes, a dependency stays down until enough probes have succeeded."""
    app.sim.up("a", 0, 5, 25)
    app.traffic(25, 40, lambda _: OK)
    assert app.run(40, "#successes=4") == ["down", "up"]


@pytest.mark.parametrize(
    ("count", "end", "changes"), [(2, 12, ["degraded"]), (1, 12, []), (2, 200, [])]
)
def test_hanging_calls(app: Application, count: int, end: int, changes: list[str]) -> None:
    """Two are enough for as long as they hang, unless other calls succeed."""
    app.traffic(1, end, lambda _: OK)
    for _ in range(count):
        app.call(12, OK, takes=1000)
    assert app.run(16.9) == []
    assert app.run(200) == changes
    assert app.message.startswith("2 calls hang") == bool(changes)


@pytest.mark.slow
@pytest.mark.parametrize(("takes", "every"), [(8, 0.5), (7, 3.5), (90, 20)])
def test_slow_successes(app: Application, takes: float, every: float) -> None:
    """The dependency stays degraded while its calls are slow, and recovers when they are fast."""
    for step in range(int(200 / every)):
        app.call(1 + step * every, OK, takes=takes)
    app.traffic(200, 300, lambda _: OK)
    assert app.run(199) == ["degraded"]
    assert app.run(300) == ["degraded", "up"]
    assert app.tally.totals.failed == 0


def test_little_traffic(app: Application) -> None:
    """At two calls a second, the earlier successes do not hide that every third call fails."""
    for step in range(100):
        app.call(step / 2, FAILED if step >= 60 and step % 3 == 0 else OK)
    assert app.run(37) == ["degraded"]


@pytest.mark.parametrize(("takes", "changes"), [(0.1, []), (1, ["degraded"]), (3, ["degraded"])])
def test_cancelled_calls(app: Application, takes: float, changes: list[str]) -> None:
    """A caller's timeout is evidence if the call has hung."""
    for at in range(1, 6):
        app.call(at, Result.CANCELLED, takes=takes)
    assert app.run(12) == changes


def test_workers_hang_one_after_the_other(app: Application) -> None:
    """Each reads successfully, and then hangs. Killing them is not a recovery."""
    app.traffic(1, 10, lambda _: OK)
    for at in (11, 12):
        app.call(at, OK)
        app.call(at + 0.1, OK, takes=1000)
    assert app.run(30) == ["degraded"]
    own = app.recorder.tally()
    assert own is not None
    app.tally = app.tally.merged({"w": own.abandoned(app.sim.now)}, app.limits, app.sim.now)
    app.recorder.reset()
    assert app.run(60) == ["degraded"]
    app.call(61, OK)
    assert app.run(70) == ["degraded", "up"]


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.02, 0.1])
def test_reads_do_not_hide_rejected_writes(app: Application, share: float) -> None:
    """A read-only server is degraded for the whole outage, although most calls succeed."""
    draw = random.Random(1).random
    app.traffic(1, 370, lambda t: Result.REJECTED if t < 300 and draw() < share else OK)
    assert app.run(300) == ["degraded"]
    assert "with ReadOnlyError" in app.message
    assert app.run(370) == ["degraded", "up"]


def test_bursts_of_rejected_writes(app: Application) -> None:
    """The pauses between them are not recoveries."""
    app.traffic(1, 300, lambda t: Result.REJECTED if t % 15 < 0.25 else OK)
    assert app.run(300) == ["degraded"]


def test_some_failures_do_not_cancel_the_successes(app: Application) -> None:
    """At the connection limit, most calls find an open connection. The replica stays."""
    app.sim.up("a", 0, 5)
    results = itertools.cycle((OK, OK, FAILED))
    app.traffic(5, 60, lambda _: next(results))
    assert app.run(60, "#on-lost=leave") == ["degraded"]
    assert "with PoolTimeout, and the probes fail: refused" in app.message


def test_probes_that_sometimes_get_a_connection(app: Application) -> None:
    """While a third of the calls fail, the dependency is neither up nor down."""
    app.sim.up("a", 0, 10, 20, 21, 30, 33)
    results = itertools.cycle((OK, OK, FAILED))
    app.traffic(5, 60, lambda _: next(results))
    assert set(app.run(60)) == {"degraded"}


def test_occasional_successes_do_not_flap(app: Application) -> None:
    """After a relapse, the calls must succeed for a whole minute."""
    app.sim.up("a", 0, 5)
    for at in (*range(11, 300, 18), *range(320, 400, 5)):
        app.call(at, OK)
    assert app.run(370) == ["degraded", "down"]
    assert app.run(390) == ["degraded", "down", "degraded"]


def test_busy_workers_share_the_window() -> None:
    """Only one worker fails. The other has made more than 50 calls since."""
    limits, tallies = CallLimits(), {}
    for result, count in ((FAILED, 200), (OK, 600)):
        recorder = Recorder("a", limits)
        for _ in range(count):
            recorder.end(*recorder.begin(60), 60, result)
        tallies[str(result)] = recorder.tally() or Tally("a")
    window = Tally("a").merged(tallies, limits, 0).merged(tallies, limits, 0).recent
    assert [call.result for call in window] == 12 * [FAILED] + 38 * [OK]


def test_a_frozen_server(app: Application) -> None:
    """The monitor does not wait for the hanging probe, and does not claim that it succeeds."""
    app.sim.at(12, lambda: setattr(app.sim, "takes", 5))
    app.sim.up("a", 0, 12, down=Verdict(Cause.NO_REPLY, "silent"))
    app.traffic(1, 60, lambda t: OK if t < 12 else FAILED)
    assert app.run(60) == ["degraded", "down"]
    at, first = app.changes[0]
    assert at <= 15
    assert first.message.endswith("no probe has finished since")
    assert "doubtful" not in {health.dependencies[0].condition for health in app.posts}


def test_one_failed_probe_changes_nothing(app: Application) -> None:
    """A degraded dependency stays so."""
    app.sim.up("a", 0, 15, 16)
    app.traffic(1, 30, lambda _: FAILED)
    assert app.run(30) == ["degraded"]
    assert app.health.dependencies[0].failures


def test_at_most_one_probe_a_second(app: Application) -> None:
    """The extra probes end with the failures."""
    app.traffic(1, 60, lambda t: FAILED if 3 <= t < 8 else OK)
    app.run(30)
    pauses = [round(b - a, 3) for a, b in itertools.pairwise(app.sim.probed["a"])]
    assert pauses == [3.25, 1, 1, 1, 1, 1, 10, 10]


@pytest.mark.parametrize(
    ("verdict", "pauses"),
    [
        (Verdict(Cause.AUTH_REFUSED, "no", locks_no_account=True), [1, 2, 4, 8, 10]),
        (Verdict(Cause.NO_REPLY, "silent", retry_after=60), [10, 10, 60]),
    ],
)
def test_pauses_that_protect_servers(app: Application, verdict: Verdict, pauses: list[int]) -> None:
    """Neither failed nor successful calls shorten them."""
    app.sim.returns("a", UP, verdict)
    results = itertools.cycle((OK, FAILED))
    app.traffic(1, 90, lambda _: next(results))
    app.run(90)
    found = [b - a for a, b in itertools.pairwise(app.sim.probed["a"][1:])]
    assert found[: len(pauses)] == pytest.approx(pauses)


def test_open_connections_after_a_rotation(app: Application) -> None:
    """The pool still works, so the replica never leaves, although the probes are rare."""
    app.sim.returns("a", UP, Verdict(Cause.AUTH_REFUSED, "no"))
    app.traffic(1, 90, lambda _: OK)
    assert app.run(90, "#on-lost=leave") == ["degraded"]


@pytest.mark.slow
def test_timeline(app: Application) -> None:
    """Each sample contains the calls since the last one. The number of samples is bounded."""
    app.traffic(1, 6, lambda _: OK)
    app.traffic(16, 18, lambda _: FAILED)
    shown = Health()
    for now in range(15, 1000, 15):
        app.run(now)
        assert timeline.is_due(shown.timelines, 4e9 + now)
        shown = Health(app.health.dependencies, timelines=shown.timelines)
        shown = Health(timelines=timeline.extended(shown, 4e9 + now))
        assert not timeline.is_due(shown.timelines, 4e9 + now + 14)
        if now == 45:
            assert [sample[1:] for sample in shown.timelines[0].samples] == [
                ("up", 0.001, 100, 0, 0),
                ("degraded", 0.001, 40, 40, 0),
                ("degraded", None, 0, 0, 0),
            ]
    assert len(shown.timelines[0].samples) == timeline.MAX_SAMPLES
