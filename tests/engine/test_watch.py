"""Tests for watched targets. A watch reports each change, so the gate does not probe the target."""

import threading
from collections.abc import Iterator

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.verdict import Verdict
from service_precheck.engine.state import ExitStatus
from service_precheck.engine.tree import Activity
from service_precheck.engine.workers import MAX_WATCHES, News, Workers
from service_precheck.system import threads
from tests.engine.simulated import DOWN, UP, Simulation

AWAY = NotReady(Verdict(Cause.REFUSED, "the API server refused", inconclusive=True))
FINAL = Verdict(Cause.FAILED, "can never become ready", final=True)
COMPLETE = Verdict(None, "is complete", final=True)
DELETED = Verdict(Cause.MISSING_OBJECT, "there is none")


@pytest.fixture
def sim() -> Iterator[Simulation]:
    with Simulation() as made:
        yield made


def causes(sim: Simulation, name: str) -> list[str | None]:
    return [call.state.cause for call in sim.record.changes if call.state.target == name]


def test_gate_opens_the_moment_a_watch_reports_ready(sim: Simulation) -> None:
    """The gate starts one watch and makes no attempts.

    It opens at the moment when the watch reports that the target is ready.
    """
    sim.reports("a", (0.0, DOWN), (312.0, UP))
    assert sim.run("w://a").waited == 312.0
    assert sim.watched == {"a": [0.0]}
    assert not sim.probed


def test_watched_target_is_always_fresh(sim: Simulation) -> None:
    """The gate does not probe a watched target again before it opens, because the watch reports
    every change."""
    sim.reports("a", (0.0, UP))
    sim.up("b", 3600.0)
    assert sim.run("w://a", "x://b").status == ExitStatus.OPEN
    assert sim.watched == {"a": [0.0]}
    assert list(sim.probed) == ["b"]


def test_watch_reports_a_lost_target(sim: Simulation) -> None:
    """If a watched target is no longer ready, the watch reports that at once and the gate does not
    open."""
    sim.reports("a", (0.0, UP), (20.0, DOWN), (40.0, UP))
    sim.up("b", 30.0)
    assert sim.run("w://a", "x://b").waited == 40.0
    assert causes(sim, "w://a") == [None, "refused", None]


def test_broken_watch_starts_again_on_the_schedule(sim: Simulation) -> None:
    """After a watch ends with an error, the gate starts a new one after the usual delay."""
    sim.reports("a", (0.0, DOWN), (10.0, AWAY), (30.0, UP))
    assert sim.run("w://a").waited == 30.0
    first, second = sim.watched["a"]
    assert (first, 10.0 < second < 11.0) == (0.0, True)


def test_watch_starts_again_after_a_refused_login(sim: Simulation) -> None:
    """After a refused login, the next attempt is a watch, too, so that it costs no extra
    request."""
    refused = NotReady(Verdict(Cause.AUTH_REFUSED, "login refused"))
    sim.reports("a", (0.0, DOWN), (10.0, refused), (30.0, UP))
    assert sim.run("w://a").waited == 30.0
    assert sim.watched == {"a": [0.0, 20.0]}
    assert not sim.probed


def test_a_defect_in_a_watch_is_a_verdict(sim: Simulation) -> None:
    """After an unexpected exception in a watch, the gate starts a new watch, and opens when it
    reports that the target is ready."""
    sim.reports("a", (0.0, DOWN), (10.0, ZeroDivisionError()), (30.0, UP))
    assert sim.run("w://a").waited == 30.0
    assert causes(sim, "w://a") == ["refused", "local", None]
    assert [type(defect) for defect in sim.defects] == [ZeroDivisionError]


def test_stale_verdict_does_not_prove_that_a_target_is_gone(sim: Simulation) -> None:
    """If the API server is unavailable, nobody knows whether the object is gone.

    So `not(...)` is not ready.
    """
    sim.reports(
        "a",
        (0.0, UP),
        (5.0, AWAY),
        (5.0, Verdict(Cause.REFUSED, "no API server", inconclusive=True)),
    )
    assert sim.run("not(w://a)", timeout=60).status == ExitStatus.TIMED_OUT


def test_watch_reports_that_a_target_is_gone(sim: Simulation) -> None:
    """`not(...)` becomes ready when the watch reports that the object is gone."""
    sim.reports("a", (0.0, UP), (5.0, Verdict(Cause.MISSING_OBJECT, "there is none")))
    assert sim.run("not(w://a)").waited == 5.0


def test_watch_counts_successes_on_the_schedule(sim: Simulation) -> None:
    """With `successes=3`, a watched target must stay ready for as long as three probes would take.

    If the target is lost in that time, the gate counts from zero again.
    """
    sim.reports("a", (0.0, UP), (0.03, DOWN), (100.0, UP))
    outcome = sim.run("w://a#successes=3")
    assert outcome.status == ExitStatus.OPEN
    assert 101.0 < outcome.waited < 103.0
    assert sim.watched == {"a": [0.0]}
    assert not sim.probed


def test_watch_that_ended_counts_no_more_successes(sim: Simulation) -> None:
    """When a watch ends, the gate counts successes from zero again, even if the next success was
    already scheduled."""
    sim.reports("a", (0.0, UP), (50.0, AWAY))
    sim.run("w://a#successes=100", timeout=2)
    assert sim.gate is not None
    (leaf,) = sim.gate._tree.leaves
    successes, activity = leaf.successes, leaf.pacing.activity
    sim.post(leaf, AWAY.verdict)
    ended = sim.gate._prober.take(1.0)
    assert ended is not None
    sim.gate._note(*ended)
    sim.post(leaf, News(None))
    assert sim.gate._prober.take(1.0) is None
    assert (leaf.pacing.activity, leaf.successes) == (Activity.IDLE, 0)
    assert successes > 1
    assert activity is Activity.WATCHING


def test_final_verdict_of_a_watch_ends_the_gate(sim: Simulation) -> None:
    """If a watch reports that the target can never become ready, the gate ends with status 1."""
    sim.reports("a", (0.0, DOWN), (7.0, FINAL), (9.0, UP))
    outcome = sim.run("w://a")
    assert (outcome.status, outcome.waited) == (ExitStatus.FAILED, 7.0)


def test_watch_continues_after_a_complete_job(sim: Simulation) -> None:
    """If the replacement of a complete job fails, the gate ends at once."""
    sim.reports("job", (0.0, COMPLETE), (10.0, FINAL), (20.0, DELETED))
    sim.up("db", 30.0)
    outcome = sim.run("w://job", "x://db")
    assert (outcome.status, outcome.waited) == (ExitStatus.FAILED, 10.0)


def test_new_job_with_the_same_name_counts(sim: Simulation) -> None:
    """If somebody replaces a complete job with a new one, the gate waits until the new one is
    complete."""
    running = Verdict(Cause.NOT_READY, "is running")
    sim.reports("job", (0.0, COMPLETE), (10.0, DELETED), (11.0, running), (50.0, COMPLETE))
    sim.up("db", 30.0)
    assert sim.run("w://job", "x://db").waited == 50.0


def test_complete_job_needs_no_more_successes(sim: Simulation) -> None:
    """With `successes=3`, a complete job is ready at once, because further attempts would succeed,
    too."""
    sim.reports("job", (0.0, DOWN), (10.0, COMPLETE))
    assert sim.run("w://job#successes=3").waited == 10.0


def test_complete_job_can_still_go(sim: Simulation) -> None:
    """`not(...)` waits until a complete job has been deleted."""
    sim.reports("job", (0.0, COMPLETE), (10.0, DELETED))
    assert sim.run("not(w://job)").waited == 10.0
    assert sim.watched == {"job": [0.0]}


def test_keep_waiting_keeps_the_watch(sim: Simulation) -> None:
    """With --keep-waiting, the watch continues after a failure, and can still report that the
    target is ready."""
    sim.reports("a", (0.0, DOWN), (7.0, FINAL), (9.0, UP))
    outcome = sim.run("w://a", keep_waiting=True)
    assert (outcome.status, outcome.waited) == (ExitStatus.OPEN, 9.0)
    assert sim.watched == {"a": [0.0]}


def test_check_probes_instead_of_watching(sim: Simulation) -> None:
    """A single check of a watched target makes one attempt, and starts no watch."""
    sim.reports("a", (0.0, UP))
    assert sim.run("w://a", once=True).status == ExitStatus.OPEN
    assert sim.probed == {"a": [0.0]}
    assert not sim.watched


def test_target_without_a_thread_for_its_watch_is_probed(sim: Simulation) -> None:
    """If no thread is free for a watch, the gate probes the target as usual."""
    sim.reports("a", (0.0, DOWN), (10.0, UP))
    sim.threads = 0
    assert 10.0 <= sim.run("w://a").waited < 11.0
    assert len(sim.probed["a"]) > 5
    assert not sim.watched


def test_probes_replace_a_forbidden_watch(sim: Simulation) -> None:
    """The probes follow the schedule, and the gate does not ask for the watch again."""
    sim.reports("a", (0.0, DOWN))
    sim.up("a", 50.0)
    sim.forbidden_watches.add("a")
    assert sim.run("w://a#interval=30s").status == ExitStatus.OPEN
    assert sim.probed["a"] == pytest.approx([0.0, 30.0, 60.0], rel=0.2)
    assert sim.watched == {"a": [0.0]}


def test_target_without_a_watch_is_confirmed(sim: Simulation) -> None:
    """The gate stays closed if the object has gone while it was waiting for another target."""
    sim.reports("a", (0.0, UP))
    sim.script("a", lambda elapsed: UP if elapsed < 10.0 else DELETED)
    sim.forbidden_watches.add("a")
    sim.up("db", 20.0)
    assert sim.run("w://a", "x://db", timeout=60).status == ExitStatus.TIMED_OUT


def test_the_end_of_a_watch_is_not_a_success(sim: Simulation) -> None:
    """The second success needs a probe after the usual pause."""
    sim.reports("a", (0.0, UP))
    sim.script("a", lambda elapsed: UP if elapsed < 2.0 else DELETED)
    sim.forbidden_watches.add("a")
    assert sim.run("w://a#successes=2#interval=5s", timeout=60).status == ExitStatus.TIMED_OUT


def test_probes_notice_the_replacement_of_a_failed_job(sim: Simulation) -> None:
    """In a group that can still become ready, the failure does not end the probes."""
    sim.reports("job", (0.0, FINAL))
    sim.script("job", lambda elapsed: FINAL if elapsed < 10.0 else COMPLETE)
    sim.forbidden_watches.add("job")
    sim.up("db", 1000.0)
    assert sim.run("any(w://job, x://db)", timeout=60).status == ExitStatus.OPEN


def test_timeout_of_a_watched_target(sim: Simulation) -> None:
    """When the timeout of a watched target passes, the target has failed."""
    sim.reports("a", (0.0, DOWN), (10.0, UP))
    outcome = sim.run("w://a#timeout=5s")
    assert (outcome.status, outcome.waited) == (ExitStatus.TIMED_OUT, 5.0)


@pytest.mark.slow
def test_watch_returns_verdicts_until_it_ends() -> None:
    """A watch returns verdicts while it runs, and does not block other jobs. Its last result is the
    exception that ended it."""
    workers = Workers()
    go_on = threading.Event()

    def work(report: object) -> object:
        assert callable(report)
        report("first")
        go_on.wait(10)
        report("second")
        raise blocked(Cause.REFUSED, "no")

    def next_result() -> tuple[object, object]:
        while (done := workers.take(5.0)) is None:
            pass
        return done

    assert workers.watch("w", work)
    token, news = next_result()
    assert token == "w"
    assert isinstance(news, News)
    assert news.verdict == "first"
    workers.submit("x", lambda: 1)
    assert next_result() == ("x", 1)
    go_on.set()
    _, news = next_result()
    assert isinstance(news, News)
    token, end = next_result()
    assert token == "w"
    assert isinstance(end, NotReady)
    workers.close()


def test_number_of_watches_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    """`watch` returns False if there are too many watches, or if no thread can start. When a watch
    ends, another one can start."""
    workers = Workers()
    started: list[object] = []
    monkeypatch.setattr(threads, "spawn", lambda run, _: started.append(run))
    assert all(workers.watch(n, lambda _: 0) for n in range(MAX_WATCHES))
    assert not workers.watch("one more", lambda _: 0)
    first = started[0]
    assert callable(first)
    first()
    assert workers.take(1.0) is not None
    assert workers.watch("one more", lambda _: 0)

    def no_thread(run: object, name: str) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threads, "spawn", no_thread)
    assert not Workers().watch("none", lambda _: 0)
