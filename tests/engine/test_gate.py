"""Tests for the gate in simulated time: when it probes, opens and gives up, and why."""

import random
import re
from collections.abc import Iterator
from itertools import pairwise, product
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict, ready
from service_precheck.engine import prober
from service_precheck.engine.plan import LeafPlan, Value
from service_precheck.engine.schedule import ceiling
from service_precheck.engine.session import credentials_version
from service_precheck.engine.state import ExitStatus
from service_precheck.net.attempt import Attempt
from service_precheck.reading import parse
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import NOBODY, Target
from tests.engine.simulated import DOWN, UP, Simulation

FINAL = Verdict(Cause.FAILED, "can never become ready", final=True)
STARTING = Verdict(Cause.STARTING, "is starting")
READ_ONLY = Verdict(Cause.READ_ONLY, "is read-only")
NOWHERE = Verdict(Cause.RESOLVER_TIMEOUT, "nobody answered")


@pytest.fixture
def sim() -> Iterator[Simulation]:
    with Simulation() as made:
        yield made


def causes(sim: Simulation, name: str) -> list[str | None]:
    return [call.state.cause for call in sim.record.changes if call.state.target == name]


def test_single_ready_target_is_probed_once(sim: Simulation) -> None:
    """If the only target is ready, the gate probes it once and opens at once."""
    sim.returns("a", UP)
    assert sim.run("x://a").status == ExitStatus.OPEN
    assert sim.probed == {"a": [0.0]}


def test_ready_target_is_left_alone(sim: Simulation) -> None:
    """While the gate waits for b, it does not keep probing a, which is ready.

    It probes a at the start, and once more before it opens.
    """
    sim.returns("a", UP)
    sim.up("b", 30.0)
    outcome = sim.run("x://a", "x://b")
    assert outcome.status == ExitStatus.OPEN
    assert len(sim.probed["a"]) == 2
    assert 30.0 <= sim.probed["a"][1] == outcome.waited < 30.7


def test_fresh_verdict_is_not_checked_again(sim: Simulation) -> None:
    """Before it opens, the gate probes all ready targets again. It skips those that it has probed
    within the last second."""
    sim.returns("a", UP)
    sim.up("b", 0.9)
    assert sim.run("x://a", "x://b").status == ExitStatus.OPEN
    assert sim.probed["a"] == [0.0]


def test_short_interval_shortens_how_long_a_verdict_is_fresh(sim: Simulation) -> None:
    """Before it opens, the gate probes ready targets again.

    With an interval of 100 ms, it skips only those that it has probed within the last 100 ms.
    """
    sim.returns("a", UP)
    sim.up("b", 0.9)
    assert sim.run("x://a#interval=100ms", "x://b").status == ExitStatus.OPEN
    assert len(sim.probed["a"]) == 2


@pytest.mark.parametrize(
    ("changes", "status"), [((0.0,), ExitStatus.OPEN), ((0.0, 33.0), ExitStatus.TIMED_OUT)]
)
def test_quick_targets_follow_a_slow_last_check(
    sim: Simulation, changes: tuple[float, ...], status: int
) -> None:
    """The target a may go down while the gate waits for the last answer of a slow target."""

    def slow(_since: float) -> Verdict:
        sim.now += 4.5
        return UP

    sim.up("a", *changes)
    sim.script("slow", slow)
    sim.up("b", 30.0)
    assert sim.run("x://a", "x://slow", "x://b", timeout=60.0).status == status
    assert len(sim.probed["slow"]) == 2
    assert sim.probed["a"][2] > 34.5


def test_gate_stays_closed_if_a_ready_target_is_lost(sim: Simulation) -> None:
    """If the target a is no longer ready when b becomes ready, the gate reports that and does not
    open."""
    sim.up("a", 0.0, 20.0, 40.0)
    sim.up("b", 30.0)
    outcome = sim.run("x://a", "x://b")
    assert outcome.status == ExitStatus.OPEN
    assert 40.0 <= outcome.waited < 41.0
    assert causes(sim, "x://a") == [None, "lost", "refused", None]
    lost = next(call.state for call in sim.record.changes if call.state.cause == "lost")
    assert lost.verdict is not None
    assert lost.verdict.seen == "was ready, then lost: refused the connection"


def test_alternating_causes_are_reported_once(sim: Simulation) -> None:
    """A server may close one connection and refuse the next, for example behind a load balancer.

    The gate reports each cause once, not at every attempt. If a cause comes back after 30 s, it is
    news again.
    """
    other = Verdict(Cause.CLOSED_EARLY, "closed the connection")
    sim.script("a", lambda t: (DOWN, other)[len(sim.probed["a"]) % 2] if t < 300 else other)
    sim.script("b", lambda t: DOWN if t < 100 or t > 200 else other)
    sim.run("x://a", "x://b", timeout=400.0)
    assert sorted(map(str, causes(sim, "x://a"))) == ["closed-early", "refused"]
    assert causes(sim, "x://b") == ["refused", "closed-early", "refused"]
    assert len(sim.probed["a"]) > 300


def test_slow_last_check_decides(sim: Simulation) -> None:
    """The gate checks all targets once more before it opens.

    Even if that takes five seconds, it opens only if all are ready.
    """
    sim.takes = 5.0
    sim.up("a", 0.0, 8.0, 30.0)
    sim.up("b", 9.0)
    outcome = sim.run("x://a", "x://b")
    assert (outcome.status, outcome.waited >= 30.0) == (ExitStatus.OPEN, True)


def test_successes_are_consecutive(sim: Simulation) -> None:
    """With `successes=3`, a target is ready after three successes in a row.

    A failure resets the count.
    """
    sim.returns("a", UP, UP, DOWN, UP, UP, UP)
    assert sim.run("x://a#successes=3").status == ExitStatus.OPEN
    assert len(sim.probed["a"]) == 6
    cause = causes(sim, "x://a#successes=3")
    assert cause == ["not-ready", "refused", None]
    verdict = sim.record.changes[0].state.verdict
    assert verdict is not None
    assert verdict.seen == "accepts connections, 1 of 3 successes in a row"


@pytest.mark.parametrize("cause", Cause)
def test_not_needs_proof(sim: Simulation, cause: str) -> None:
    """By default, only a missing name or address and a refused connection prove that a target is
    gone. All other causes, such as `starting`, leave `not(...)` waiting."""
    sim.returns("a", Verdict(Cause(cause), "some news"))
    status = sim.run("not(x://a)", timeout=10.0).status
    assert status == (ExitStatus.OPEN if cause in NOBODY else ExitStatus.TIMED_OUT)


def test_not_explains_that_its_member_may_still_be_there(sim: Simulation) -> None:
    """If a verdict proves neither that a is ready nor that it is gone, the text about `not(a)` says
    so."""
    sim.returns("a", Verdict(Cause.STARTING, "is starting"))
    (state,) = sim.run("not(x://a)", timeout=3.0).states
    assert state.cause == "starting"
    assert state.verdict is not None
    assert state.verdict.seen == "is starting, so it may still be there"


@pytest.mark.parametrize("cause", ["missing-object", "no-such-database"])
def test_not_never_advises_to_create_its_member(sim: Simulation, cause: str) -> None:
    """If a scheme does not accept a missing object as proof, the hint explains why the gate
    waits."""
    sim.returns("a", Verdict(Cause(cause), "has no database", "create it"))
    (state,) = sim.run("not(x://a)", timeout=3.0).states
    assert state.verdict is not None
    assert state.verdict.hint.startswith("this does not prove that it is gone")


def test_not_ignores_a_stale_refusal(sim: Simulation) -> None:
    """A refusal proves nothing if the probe saw only a part of the target."""
    sim.returns("a", DOWN.replace(inconclusive=True))
    assert sim.run("not(x://a)", timeout=10.0).status == ExitStatus.TIMED_OUT


def test_not_keeps_probing_a_failed_member(sim: Simulation) -> None:
    """A failed job still exists, so `not(...)` waits until somebody deletes it."""
    sim.script("a", lambda t: FINAL if t < 20 else DOWN)
    outcome = sim.run("not(x://a)")
    assert outcome.status == ExitStatus.OPEN
    assert 20.0 <= outcome.waited < 21.0


def test_not_does_not_expect_its_member(sim: Simulation) -> None:
    """Under `not`, nobody waits for the object to appear, so the text has no "yet"."""
    sim.script(
        "a", lambda _: DOWN.replace(seen="there is no pod a yet", absence="there is no pod a")
    )
    assert sim.run("not(x://a)").states[0].verdict == ready("there is no pod a, so it is gone")


def test_not_is_ready_when_its_member_is_gone(sim: Simulation) -> None:
    """`not(a)` waits while a is up, and while its state is unknown."""
    sim.script("a", lambda t: UP if t < 5 else NOWHERE if t < 10 else DOWN)
    outcome = sim.run("not(x://a)")
    assert outcome.status == ExitStatus.OPEN
    assert 10.0 <= outcome.waited < 11.0
    assert outcome.states[0].verdict == ready("refused the connection, so it is gone")


def test_not_reports_when_a_whole_group_is_gone(sim: Simulation) -> None:
    """The log ends with "ready". It has no lines about the group itself, which the gate does not
    want to be ready."""
    sim.returns("a", DOWN)
    sim.returns("b", DOWN)
    assert sim.run("not(any(x://a, x://b))").status == ExitStatus.OPEN
    assert {call.state.target for call in sim.record.changes} == {"not(any(x://a, x://b))"}
    assert sim.record.changes[-1].state.verdict == ready(
        "0 of 2 ready (x://a: refused the connection; x://b: refused the connection), so it is gone"
    )


def test_not_explains_that_its_member_is_still_there(sim: Simulation) -> None:
    """If a is up, the verdict on `not(a)` says so.

    The gate does not report that a itself is ready.
    """
    sim.returns("a", UP)
    outcome = sim.run("not(x://a)", timeout=3.0)
    assert (outcome.status, outcome.states[0].cause) == (ExitStatus.TIMED_OUT, "not-ready")
    assert [call.state.target for call in sim.record.changes] == ["not(x://a)"]
    assert outcome.states[0].verdict is not None
    assert outcome.states[0].verdict.seen == "accepts connections, so it is still there"


@pytest.mark.parametrize(
    ("text", "opens"),
    [
        ("any(x://a, x://b, x://c)", 10.0),
        ("atleast(2, x://a, x://b, x://c)", 20.0),
        ("quorum(x://a, x://b, x://c)", 20.0),
        ("all(x://a, x://b, x://c)", 30.0),
        ("any(all(x://a, x://c), quorum(x://a, x://b, x://never))", 20.0),
        ("not(all(x://a, x://leaves))", 7.0),
        ("not(any(not(x://b), x://never))", 20.0),
        ("all(not(x://leaves), any(x://never, x://a))", 10.0),
    ],
)
def test_groups(sim: Simulation, text: str, opens: float) -> None:
    """Each kind of group becomes ready when enough of its members are ready. The gate notices this
    within 10% of the time that it has waited."""
    for name, when in (("a", 10.0), ("b", 20.0), ("c", 30.0)):
        sim.up(name, when)
    sim.returns("never", DOWN)
    sim.up("leaves", 0.0, 7.0)
    if text == "not(all(x://a, x://leaves))":
        sim.returns("a", UP)
    outcome = sim.run(text)
    assert outcome.status == ExitStatus.OPEN
    assert opens <= outcome.waited <= opens * 1.1


def test_group_explains_which_members_are_missing(sim: Simulation) -> None:
    """The verdict on a group contains the number of ready members, and the reason why each other
    member is not ready."""
    sim.returns("a", UP)
    sim.returns("b", DOWN)
    sim.returns("c", NOWHERE)
    outcome = sim.run("quorum(x://a, x://b, x://c)#name=brokers", timeout=1.0)
    (state,) = outcome.states
    assert (state.name, state.cause) == ("brokers", "too-few")
    assert state.verdict is not None
    assert state.verdict.seen == (
        "1 of 3 ready, 2 needed (x://b: refused the connection; x://c: nobody answered)"
    )
    assert [member.cause for member in state.members] == [None, "refused", "resolver-timeout"]


@pytest.mark.slow
def test_sentence_about_a_large_group_is_short(sim: Simulation) -> None:
    """The verdict on a group of a thousand members names a few of them, and counts the others."""
    names = [f"x://n{number}" for number in range(1000)]
    for name in names:
        sim.returns(name[4:], DOWN)
    outcome = sim.run(f"any({', '.join(names)})", timeout=0.5)
    assert outcome.states[0].verdict is not None
    assert outcome.states[0].verdict.seen.endswith("; and 992 more)")


def test_no_timeout_by_default(sim: Simulation) -> None:
    """Without a timeout, a gate may wait for hours."""
    sim.up("a", 8 * 3600.0)
    outcome = sim.run("x://a")
    assert outcome.status == ExitStatus.OPEN
    assert outcome.waited - 8 * 3600.0 <= ceiling(8 * 3600.0)


def test_timeout_is_exact(sim: Simulation) -> None:
    """`--timeout` ends the gate on time with status 124, even during an attempt."""
    sim.takes = 7.0
    sim.returns("a", DOWN)
    outcome = sim.run("x://a", timeout=10.0)
    assert (outcome.status, outcome.waited) == (ExitStatus.TIMED_OUT, 10.0)


def test_timeout_of_a_target_ends_the_gate(sim: Simulation) -> None:
    """When a target's own timeout passes, the target has failed.

    The gate ends with status 124.
    """
    sim.returns("a", UP)
    sim.returns("b", DOWN)
    outcome = sim.run("x://a", "x://b#timeout=5s")
    assert (outcome.status, outcome.waited) == (ExitStatus.TIMED_OUT, 5.0)
    assert [state.failed for state in outcome.states] == [False, True]


def test_any_does_not_need_a_member_whose_timeout_has_passed(sim: Simulation) -> None:
    """When the timeout of one member of `any(...)` passes, the gate stops probing it and waits
    for the other."""
    sim.up("a", 6.0)
    sim.up("b", 20.0)
    outcome = sim.run("any(x://a#timeout=5s, x://b)")
    assert outcome.status == ExitStatus.OPEN
    assert 20.0 <= outcome.waited < 21.0
    assert max(sim.probed["a"]) <= 5.0


def test_timeout_does_not_matter_once_a_target_is_ready(sim: Simulation) -> None:
    """A target that becomes ready before its timeout does not fail when the limit passes."""
    sim.returns("a", UP)
    sim.up("b", 20.0)
    assert sim.run("x://a#timeout=5s", "x://b").status == ExitStatus.OPEN


def test_target_that_is_lost_after_its_timeout_has_failed(sim: Simulation) -> None:
    """If a target is ready when its timeout passes, but not at the last check, it has failed."""
    sim.up("a", 0.0, 10.0)
    sim.up("b", 20.0)
    outcome = sim.run("x://a#timeout=5s", "x://b")
    assert outcome.status == ExitStatus.TIMED_OUT
    assert outcome.waited < 21.0


def test_group_has_its_own_timeout(sim: Simulation) -> None:
    """When a group's timeout passes, the group has failed, even if a member becomes ready
    later."""
    sim.up("a", 6.0)
    sim.returns("b", UP)
    outcome = sim.run("any(x://a)#timeout=5s", "x://b")
    assert (outcome.status, outcome.waited) == (ExitStatus.TIMED_OUT, 5.0)


def test_timeout_of_a_group_below_not(sim: Simulation) -> None:
    """If a group below `not` reaches its timeout, the group counts as gone, and `not` stays
    ready."""
    sim.returns("a", DOWN)
    sim.up("b", 20.0)
    assert sim.run("not(any(x://a)#timeout=5s)", "x://b").status == ExitStatus.OPEN


def test_final_verdict_ends_the_gate_at_once(sim: Simulation) -> None:
    """A target that can never become ready ends the gate with status 1, without waiting for the
    others."""
    sim.returns("a", DOWN)
    sim.returns("b", FINAL)
    outcome = sim.run("x://a", "x://b", timeout=60.0)
    assert (outcome.status, outcome.waited) == (ExitStatus.FAILED, 0.0)


def test_any_does_not_need_a_failed_member(sim: Simulation) -> None:
    """When one member of `any(...)` has failed, the gate stops probing it and waits for the
    other."""
    sim.up("a", 10.0)
    sim.returns("b", FINAL)
    assert sim.run("any(x://a, x://b)").status == ExitStatus.OPEN
    assert sim.probed["b"] == [0.0]


def test_keep_waiting_retries_after_a_final_verdict(sim: Simulation) -> None:
    """With `--keep-waiting`, the gate keeps probing a target that has failed, and opens if it
    becomes ready after all."""
    sim.up("a", 10.0, down=FINAL)
    assert sim.run("x://a", keep_waiting=True).status == ExitStatus.OPEN
    assert len(sim.probed["a"]) > 10


def test_status_shows_whether_more_time_would_help(sim: Simulation) -> None:
    """The exit status is 124 if the gate might have opened with more time, and 1 if not."""
    sim.returns("a", DOWN)
    sim.returns("b", FINAL)
    assert sim.run("any(x://a#timeout=5s, x://b)").status == ExitStatus.TIMED_OUT
    assert sim.run("atleast(2, x://a#timeout=5s, x://b)").status == ExitStatus.FAILED


def test_refused_login_backs_off(sim: Simulation) -> None:
    """Where accounts can lock, the first five logins have the pace of a restarting container."""
    sim.returns("a", Verdict(Cause.AUTH_REFUSED, "login refused"))
    sim.run("x://a", timeout=230.0)
    assert sim.probed["a"] == pytest.approx([0, 10, 30, 70, 150, 180, 210])


@pytest.mark.parametrize("settings", [{"interval": 1.0, "timeout": 100.0}, {"timeout": 75.0}])
def test_nothing_hastens_a_lock(sim: Simulation, settings: dict[str, float]) -> None:
    """Neither an interval nor the last attempt before a deadline does."""
    sim.returns("a", Verdict(Cause.AUTH_REFUSED, "login refused"))
    sim.run("x://a", **settings)
    assert sim.probed["a"] == pytest.approx([0, 10, 30, 70])


def test_never_locks(sim: Simulation) -> None:
    """The user knows that refusals are harmless. After three minutes, the password is wrong."""
    sim.returns("a", Verdict(Cause.AUTH_REFUSED, "login refused"))
    sim.run("x://a#never-locks", timeout=300.0)
    pauses = [(start, end - start) for start, end in pairwise(sim.probed["a"])]
    assert max(pause for start, pause in pauses if start < 180) < 1
    assert next(pause for start, pause in pauses if start > 181) == pytest.approx(30)


def test_an_outage_does_not_reset_the_pace(sim: Simulation) -> None:
    """The server remembers the refusals, too."""
    refused = Verdict(Cause.AUTH_REFUSED, "login refused")
    sim.returns("a", refused, refused, DOWN, refused)
    sim.run("x://a", timeout=145.0)
    *_, third, fourth = sim.probed["a"]
    assert fourth - third == pytest.approx(40)


HARMLESS_REFUSAL = Verdict(Cause.AUTH_REFUSED, "login refused", locks_no_account=True)


def test_a_late_user_at_a_server_that_locks_no_account(sim: Simulation) -> None:
    """The pauses stay short for three minutes from the first refusal, however late that comes."""
    sim.script("a", lambda time: DOWN if time < 100 else HARMLESS_REFUSAL)
    sim.run("x://a", timeout=400.0)
    refusals = [time for time in sim.probed["a"] if time >= 100]
    since_first = [time - refusals[0] for time in refusals]
    assert since_first[:5] == pytest.approx([0, 1, 3, 5.5, 8])
    assert since_first[72:76] == pytest.approx([178, 180.5, 210.5, 240.5])


def test_interval_outranks_the_short_pauses_for_a_late_user(sim: Simulation) -> None:
    """The user may know of a limit that the gate cannot see."""
    sim.up("a", 50.0, down=HARMLESS_REFUSAL)
    sim.run("x://a#interval=20s")
    assert sim.probed["a"] == pytest.approx([0, 20, 40, 60])


def test_retry_in_is_the_pause_after_a_refused_login(sim: Simulation) -> None:
    """The gate looks at the credential files every second, but that is not an attempt."""
    sim.returns("a", *[Verdict(Cause.AUTH_REFUSED, "login refused")] * 4, UP)
    sim.run("x://a")
    assert [call.state.retry_in for call in sim.record.attempts] == [10, 20, 40, 80, None]


@pytest.mark.parametrize(
    ("text", "interval", "times"),
    [
        ("x://a", 1.0, [0, 1, 2, 3, 4]),
        ("x://a", 0.05, [0, 1, 2, 3, 4]),
        ("x://a#interval=3s", 1.0, [0, 3, 6, 9, 12]),
    ],
)
def test_interval_replaces_the_pause_after_a_refused_login(
    sim: Simulation, text: str, interval: float, times: list[int]
) -> None:
    """An interval also replaces these pauses, but they last at least a second."""
    refused = Verdict(Cause.AUTH_REFUSED, "login refused", locks_no_account=True)
    sim.returns("a", *[refused] * 4, UP)
    assert sim.run(text, interval=interval).status == ExitStatus.OPEN
    assert sim.probed["a"] == pytest.approx(times)


@pytest.mark.parametrize(
    ("text", "timeout"),
    [("x://a", 30.0), ("x://a#timeout=30s", None), ("all(x://a, x://b)#timeout=30s", 60.0)],
)
def test_last_attempt_before_a_deadline(sim: Simulation, text: str, timeout: float | None) -> None:
    """The gate does not sleep through a deadline. It makes a last attempt a second before."""
    sim.up("a", 18.0, down=Verdict(Cause.NO_REPLY, "silent", retry_after=15.0))
    sim.returns("b", UP)
    assert sim.run(text, timeout=timeout).status == ExitStatus.OPEN
    assert sim.probed["a"][-2:] == pytest.approx([15, 29])


def test_no_last_attempt_on_an_overloaded_server(sim: Simulation) -> None:
    """A deadline does not shorten the pause that an overloaded server requires."""
    sim.returns("a", Verdict(Cause.OVERLOADED, "busy", retry_after=60.0), UP)
    assert sim.run("x://a", timeout=30.0).status == ExitStatus.TIMED_OUT
    assert sim.probed["a"] == [0.0]


def test_refused_login_may_be_final(sim: Simulation) -> None:
    """With `on-auth-refused=fail`, the first refused login ends the gate, except with
    `--keep-waiting`."""
    sim.returns("a", DOWN, Verdict(Cause.AUTH_REFUSED, "login refused"))
    assert sim.run("x://a#on-auth-refused=fail", timeout=60.0).status == ExitStatus.FAILED
    assert len(sim.probed["a"]) == 2
    sim.returns("a", Verdict(Cause.AUTH_REFUSED, "login refused"), UP)
    text = "x://a#on-auth-refused=fail"
    assert sim.run(text, timeout=60.0, keep_waiting=True).status == ExitStatus.OPEN
    sim.returns("a", Verdict(Cause.AUTH_REFUSED, "login refused"), UP)
    assert sim.run("x://a#on-auth-refused=wait", timeout=60.0).status == ExitStatus.OPEN


def test_new_credentials_are_tried_soon(sim: Simulation, tmp_path: Path) -> None:
    """When a credential file changes, the gate tries the new credentials within a second.

    If the server refuses them too, the delays start at ten seconds again.
    """
    secret = tmp_path / "password"
    secret.write_text("old")
    sim.returns("a", Verdict(Cause.AUTH_REFUSED, "login refused"))
    sim.at(40.0, lambda: secret.write_text("another"))
    sim.run(f"x://a#password-file={secret}", timeout=60.0)
    assert sim.probed["a"] == pytest.approx([0, 10, 30, 40, 50], abs=1.0)
    assert 40.0 <= sim.probed["a"][3] <= 41.0


@pytest.mark.parametrize(
    "text",
    [
        "http://web#user=me#password-file=secret",
        "http://web#header-file=X-Key=secret",
        "grpc://web:1#metadata-file=x-api-key=secret",
        "https://web#cert=secret",
        "https://web#cert=other#key=secret",
        "etcd://etcd#cert=secret",
        "etcd://etcd#cert=other#cert-key=secret",
        "postgresql://db#sslcert=other#sslkey=secret",
    ],
)
def test_change_of_a_credential_file_with_a_relative_path(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, text: str
) -> None:
    """The gate notices a change of a credential file even if the target contains a relative
    path."""
    monkeypatch.chdir(tmp_path)
    (target,) = leaves(parse(text))
    versions = set()
    for secret in ("old", "newer"):
        (tmp_path / "secret").write_text(secret)
        versions.add(credentials_version(LeafPlan(target, Value.READY)))
    assert len(versions) == 2


def test_credentials_that_change_during_an_attempt(sim: Simulation, tmp_path: Path) -> None:
    """If the credentials change during an attempt with the old ones, the gate soon tries the new
    ones."""
    secret = tmp_path / "password"
    secret.write_text("old")
    sim.takes = 0.5
    sim.returns("a", *[Verdict(Cause.AUTH_REFUSED, "login refused")] * 6)
    sim.at(9.2, lambda: secret.write_text("another"))
    sim.run(f"x://a#password-file={secret}", timeout=12.0)
    # Attempts end at 0.5, 2, 4.5 and 9 s. Without the change, the next one would come much later.
    later = [moment for moment in sim.probed["a"] if moment > 9.2]
    assert later
    assert later[0] <= 11.0


def test_retry_after_is_respected(sim: Simulation) -> None:
    """If a verdict says when to retry, the gate waits that long."""
    sim.returns(
        "a",
        Verdict(Cause.OVERLOADED, "busy", retry_after=7.5),
        Verdict(Cause.OVERLOADED, "busy", retry_after=9.0),
        UP,
    )
    assert sim.run("x://a").status == ExitStatus.OPEN
    assert sim.probed["a"] == pytest.approx([0.0, 7.5, 16.5])


@pytest.mark.parametrize(("min_interval", "pause"), [(0.0, 0.25), (1.0, 1.0)])
def test_shortest_delay_depends_on_whether_the_server_was_reached(
    min_interval: float, pause: float
) -> None:
    """The gate retries soon after a refused connection, which costs the server nothing.

    It waits longer after other attempts.
    """
    with Simulation(min_interval=min_interval) as sim:
        sim.returns("a", DOWN, DOWN, READ_ONLY, READ_ONLY, UP)
        assert sim.run("x://a").status == ExitStatus.OPEN
        assert sim.probed["a"] == pytest.approx([0.0, 0.05, 0.1, 0.1 + pause, 0.1 + 2 * pause])


@pytest.mark.parametrize(
    ("min_interval", "pauses"), [(0.0, [0.05, 0.05, 0.1, 0.2, 0.4, 0.8, 0.95]), (1.0, [1.0] * 7)]
)
def test_short_pauses_after_a_port_has_opened(min_interval: float, pauses: list[float]) -> None:
    """PostgreSQL listens for a few milliseconds before it accepts a login."""
    with Simulation(min_interval=min_interval) as sim:
        sim.returns("a", *[DOWN] * 80, *[STARTING] * 7, UP)
        sim.run("x://a")
    assert [b - a for a, b in pairwise(sim.probed["a"][80:])] == pytest.approx(pauses)


def test_a_server_that_comes_and_goes_gets_the_short_pauses_once(sim: Simulation) -> None:
    """A balancer may alternate between a closed port and a starting server."""
    sim.returns("a", *[DOWN] * 80, STARTING, DOWN, STARTING, UP)
    sim.run("x://a")
    pauses = [b - a for a, b in pairwise(sim.probed["a"][80:])]
    assert pauses == pytest.approx([0.05, 0.95, 0.95])


@pytest.mark.parametrize("verdict", [DOWN, STARTING])
def test_interval_is_the_pause(verdict: Verdict) -> None:
    """`--interval` applies from the first attempt on, however slow that is. A target's own option
    overrides it."""
    with Simulation(takes=0.5) as sim:
        sim.returns("a", verdict)
        sim.returns("b", verdict)
        sim.run("x://a", "x://b#interval=500ms", interval=5.0, timeout=60.0)
    assert sim.probed["a"][:-1] == pytest.approx([0.5 + 5.5 * n for n in range(11)])
    assert sim.probed["b"][:50] == pytest.approx([0.5 + n for n in range(50)])


def test_interval_does_not_shorten_a_schemes_minimum() -> None:
    """The minimum protects the server."""
    with Simulation(min_interval=1.0) as sim:
        sim.returns("a", DOWN, STARTING, UP)
        sim.run("x://a", interval=0.1)
    assert sim.probed["a"] == pytest.approx([0.0, 0.1, 1.1])


@pytest.mark.parametrize(("connections", "attempts"), [(0, 78), (1, 78), (3, 27)])
def test_a_server_gets_few_connections(sim: Simulation, connections: int, attempts: int) -> None:
    """A loop that tries once a second makes 60 in a minute. The gate cannot count a driver's."""
    sim.accepted = ["10.0.0.1:5432"] * connections + ["10.0.0.2:5432"] * min(connections, 1)
    sim.returns("a", STARTING)
    sim.run("x://a", timeout=60.0)
    assert len(sim.probed["a"]) == pytest.approx(attempts, abs=2)


@pytest.mark.parametrize(
    ("verdict", "seconds", "pause"),
    [(STARTING, 0.01, 0.25), (STARTING, 0.1, 1.0), (STARTING, 4.0, 2.0), (DOWN, 4.0, 0.05)],
)
def test_a_slow_server_gets_a_longer_pause(
    sim: Simulation, verdict: Verdict, seconds: float, pause: float
) -> None:
    """It may be busy with the migration that the gate waits for."""

    def slow(since: float) -> Verdict:
        sim.now += seconds
        return UP if since else verdict

    sim.script("a", slow)
    sim.run("x://a")
    assert sim.probed["a"] == pytest.approx([0.0, seconds + pause])


def test_a_gate_that_has_waited_long_can_be_opened_by_hand(sim: Simulation) -> None:
    """It asks every second, even if its attempts are far apart."""
    sim.returns("a", DOWN)
    sim.reason_to_open = lambda: "incident 42" if sim.now - sim.begun >= 1000.5 else ""
    outcome = sim.run("x://a", interval=3600.0, timeout=2000.0)
    assert (outcome.status, outcome.opened_by_hand) == (ExitStatus.OPEN, "incident 42")
    assert 1000.5 <= outcome.waited <= 1001.5


@pytest.mark.slow
@pytest.mark.parametrize(("length", "max_probes"), [(300.0, 520), (3600.0, 1300)])
def test_number_of_probes_is_bounded(sim: Simulation, length: float, max_probes: int) -> None:
    """The gate probes each dependency at most 520 times in five minutes, and 1,300 times in an
    hour."""
    for name in "abc":
        sim.returns(name, DOWN)
    sim.run("x://a", "x://b", "x://c", timeout=length)
    for name in "abc":
        assert max_probes * 0.5 < len(sim.probed[name]) <= max_probes


def test_process_stopped_past_its_timeout(sim: Simulation) -> None:
    """If the timeout passes while the process is suspended, the gate probes once more before it
    decides."""
    sim.up("a", 30.0)
    sim.stop(5.0, 60.0)
    outcome = sim.run("x://a", timeout=10.0)
    assert outcome.status == ExitStatus.OPEN
    assert 65.0 <= outcome.waited < 65.1


def test_process_stopped_past_its_timeout_gives_up(sim: Simulation) -> None:
    """If the timeout passes while the process is suspended, and one more attempt fails, the gate
    gives up."""
    sim.returns("a", DOWN)
    sim.stop(5.0, 60.0)
    outcome = sim.run("x://a", timeout=10.0)
    assert outcome.status == ExitStatus.TIMED_OUT
    assert any(65.0 <= moment < 65.1 for moment in sim.probed["a"])
    assert 65.0 <= outcome.waited <= 70.1


def test_process_stopped_past_the_timeout_of_a_target(sim: Simulation) -> None:
    """If the timeout of a target or group passes while the process is suspended, the gate makes
    one more attempt."""
    sim.up("a", 30.0)
    sim.up("b", 30.0)
    sim.stop(5.0, 60.0)
    assert sim.run("x://a#timeout=10s", "any(x://b)#timeout=11s").status == ExitStatus.OPEN


def test_process_stopped_before_its_timeout(sim: Simulation) -> None:
    """If the process is suspended and continues before its timeout, this does not extend the
    limit."""
    sim.returns("a", DOWN)
    sim.stop(5.0, 60.0)
    outcome = sim.run("x://a", timeout=100.0)
    assert (outcome.status, outcome.waited) == (ExitStatus.TIMED_OUT, 100.0)


def test_once_probes_each_target_once(sim: Simulation) -> None:
    """With `once`, the gate makes one attempt on each target, including the members of groups."""
    for name in "abcd":
        sim.returns(name, UP if name != "d" else DOWN)
    outcome = sim.run("x://a#successes=3", "any(x://b, x://c)", "not(x://d)", once=True)
    assert outcome.status == ExitStatus.OPEN
    assert {name: len(moments) for name, moments in sim.probed.items()} == dict.fromkeys("abcd", 1)


def test_once_returns_all_verdicts(sim: Simulation) -> None:
    """With `once`, the outcome has a verdict on each target.

    The status is 1 if one is not ready.
    """
    sim.returns("a", UP)
    sim.returns("b", DOWN)
    outcome = sim.run("x://a", "x://b", once=True)
    assert outcome.status == ExitStatus.FAILED
    assert [state.verdict for state in outcome.states] == [UP, DOWN]


def test_cancel_ends_the_wait(sim: Simulation) -> None:
    """`cancel` ends the gate at once, with the same status as a timeout."""
    sim.returns("a", DOWN)

    def cancel() -> None:
        assert sim.gate is not None
        sim.gate.cancel()

    sim.at(5.0, cancel)
    outcome = sim.run("x://a")
    assert (outcome.status, outcome.waited) == (ExitStatus.TIMED_OUT, 5.0)


def test_gate_without_targets_opens(sim: Simulation) -> None:
    """A gate without targets opens, because there is nothing to wait for."""
    assert sim.run().status == ExitStatus.OPEN


@pytest.mark.parametrize("error", [ZeroDivisionError, RecursionError, AssertionError, SystemExit])
def test_a_defect_in_a_probe_is_a_verdict(sim: Simulation, error: type[BaseException]) -> None:
    """An unexpected exception in an attempt becomes a verdict with the exception's type and place.

    The gate keeps waiting, and opens when the target becomes ready.
    """

    def broken(t: float) -> Verdict:
        if t < 5:
            raise error
        return UP

    sim.script("a", broken)
    sim.returns("b", UP)
    assert sim.run("x://a", "x://b").status == ExitStatus.OPEN
    assert causes(sim, "x://a") == ["local", None]
    verdict = sim.record.changes[0].state.verdict
    assert verdict is not None
    place = rf"{error.__name__} in engine/simulated\.py, line \d+"
    assert re.fullmatch(f"a defect in the scheme x://: {place}", verdict.seen)
    assert verdict.hint == "report this defect to the authors of x://"
    # Each attempt failed at the same place, so the log needs only one traceback.
    assert [type(defect) for defect in sim.defects] == [error]


def test_an_attempt_knows_how_long_connections_stayed_open() -> None:
    """Each attempt receives the longest lifetime that earlier attempts have seen.

    It decides how long to watch a new connection.
    """
    received = []

    class Closing(Simulation):
        def _probe(self, target: Target, attempt: Attempt) -> Verdict:
            received.append(attempt.lifetime)
            attempt.lifetime += 0.25
            return super()._probe(target, attempt)

    with Closing() as sim:
        sim.returns("a", DOWN, DOWN, UP)
        assert sim.run("x://a").status == ExitStatus.OPEN
    assert received == [0.0, 0.25, 0.5]


def test_a_defect_does_not_prove_that_a_target_is_gone(sim: Simulation) -> None:
    """If the probe has a defect, nobody knows whether the target is gone.

    So `not(...)` is not ready.
    """

    def broken(_: float) -> Verdict:
        raise ZeroDivisionError

    sim.script("a", broken)
    assert sim.run("not(x://a)", timeout=10.0).status == ExitStatus.TIMED_OUT


def test_probe_must_return_a_verdict(sim: Simulation) -> None:
    """If a probe returns something else than a verdict, it has a defect."""
    sim.script("a", lambda _: True)  # type: ignore[arg-type, return-value]
    outcome = sim.run("x://a", timeout=1.0)
    (verdict,) = (state.verdict for state in outcome.states)
    assert verdict is not None
    assert verdict.seen == "a defect in the scheme x://: TypeError"
    assert str(sim.defects[0]) == "the probe of x:// returned a bool instead of a Verdict"


def test_defect_after_a_refused_login(sim: Simulation) -> None:
    """If a probe returns nothing after a refused login, this is a defect, and the gate retries on
    its normal schedule."""
    refused = Verdict(Cause.AUTH_REFUSED, "login refused")
    sim.script("a", lambda t: refused if t < 0.5 else None)  # type: ignore[arg-type, return-value]
    assert sim.run("x://a", timeout=20.0).status == ExitStatus.TIMED_OUT
    assert causes(sim, "x://a") == ["auth-refused", "local"]
    assert len(sim.probed["a"]) < 200


def test_lack_of_memory_is_a_local_cause(sim: Simulation) -> None:
    """If an attempt runs out of memory, the cause is `local`, and the gate retries."""
    calls = []

    def starved(_: float) -> Verdict:
        calls.append(1)
        if len(calls) < 3:
            raise MemoryError
        return UP

    sim.script("a", starved)
    assert sim.run("x://a").status == ExitStatus.OPEN
    assert causes(sim, "x://a") == ["local", None]


def test_each_attempt_is_reported_once(sim: Simulation) -> None:
    """The report receives each attempt once. It receives a change only if the target's state has
    changed."""
    sim.up("a", 5.0)
    sim.run("x://a")
    assert len(sim.record.attempts) == len(sim.probed["a"])
    assert [call.state.attempts for call in sim.record.attempts][-1] == len(sim.probed["a"])
    assert causes(sim, "x://a") == ["refused", None]


NAMES = ("a", "b", "c", "d")
LEAF = st.sampled_from(NAMES).map(lambda name: f"x://{name}")


def _group(members: st.SearchStrategy[str]) -> st.SearchStrategy[str]:
    # A group that counts its members must not contain `any(a, b)` and `any(b, a)`.
    several = st.lists(
        members, min_size=1, max_size=4, unique_by=lambda text: "".join(sorted(text))
    )
    return st.one_of(
        st.tuples(st.sampled_from(("all", "any", "quorum")), several).map(
            lambda pair: f"{pair[0]}({', '.join(pair[1])})"
        ),
        members.filter(lambda text: not text.startswith("not(")).map(lambda text: f"not({text})"),
        several.flatmap(
            lambda texts: st.integers(1, len(texts)).map(
                lambda n: f"atleast({n}, {', '.join(texts)})"
            )
        ),
    )


TREES = st.recursive(LEAF, _group, max_leaves=8)
TIMES = st.floats(0.0, 60.0).map(lambda value: round(value, 2))


TARGET = re.compile(r"x://([a-z]+)")


def truth(text: str, up: list[bool]) -> bool:
    """Evaluate a group's text as Python code, and return True if the group is ready.

    `up` has one value for each target, which is True if the target is ready.
    """

    def atleast(need: int, *members: bool) -> bool:
        return sum(members) >= need

    environment: dict[str, object] = {
        "all": lambda *members: sum(members) == len(members),
        "any": lambda *members: any(members),
        "quorum": lambda *members: sum(members) > len(members) // 2,
        "atleast": atleast,
        "up": iter(up).__next__,
    }
    expression = TARGET.sub("up()", text.replace("not(", "(not "))
    return bool(eval(expression, environment))  # safe, because hypothesis generated the text


# This test never waits, but it computes for ten seconds, which takes long on a busy machine.
@pytest.mark.slow
@pytest.mark.timeout(300)
@settings(max_examples=150, deadline=None)
@given(
    TREES, st.fixed_dictionaries({name: st.lists(TIMES, max_size=5).map(sorted) for name in NAMES})
)
@example("not(x://c)", {"c": [0.0, 0.56]})
def test_any_group_with_any_changes(text: str, changes: dict[str, list[float]]) -> None:
    """The gate opens only if the group was ready within the last second.

    If the group stays ready, the gate opens soon.
    """
    with Simulation() as sim:
        for name, moments in changes.items():
            sim.up(name, *moments)

        def values(name: str, since: float, until: float) -> set[bool]:
            within = [since, *(m for m in changes[name] if since <= m <= until)]
            return {sum(moment >= m for m in changes[name]) % 2 == 1 for moment in within}

        def possible(since: float, until: float) -> bool:
            # If a target appears twice, the gate probes it twice, at different times.
            histories = [values(name, max(0.0, since), until) for name in TARGET.findall(text)]
            return any(truth(text, list(up)) for up in product(*histories))

        last = max((m for ms in changes.values() for m in ms), default=0.0)
        outcome = sim.run(text, timeout=200.0)
        # When the gate opens, each verdict is at most a second old.
        if outcome.status == ExitStatus.OPEN:
            assert possible(outcome.waited - 1.01, outcome.waited)
        if possible(100.0, 100.0):
            assert outcome.status == ExitStatus.OPEN
            # Below `not`, the gate waits for a server that answers, and so it pauses longer.
            pause = min(1.0, max(0.25, 0.1 * last)) if "not(" in text else 0.02 * last + 0.05
            assert outcome.waited <= last + 2 * pause + 0.01


def test_many_targets_share_a_rate(sim: Simulation) -> None:
    """The gate makes about 100 attempts per second on a hundred targets together.

    When only one of them is not ready, the gate probes it as often as if it were the only target.
    """
    names = [f"n{number}" for number in range(100)]
    for name in names[:-1]:
        sim.up(name, 1.0)
    sim.up(names[-1], 3.0)
    outcome = sim.run(*[f"x://{name}" for name in names])
    assert outcome.status == ExitStatus.OPEN
    early = sum(moment < 1.0 for name in names for moment in sim.probed[name])
    assert early == 100 + 100
    assert 3.0 <= outcome.waited <= 3.0 * 1.02 + 0.03


def test_targets_are_probed_together(sim: Simulation, monkeypatch: pytest.MonkeyPatch) -> None:
    """The gate probes five targets at the same moments, so it wakes up as often as for a single
    target."""
    monkeypatch.setattr(prober, "_draw", random.Random(7).random)
    for name in "abcde":
        sim.returns(name, DOWN)
    sim.run(*(f"x://{name}" for name in "abcde"), timeout=300.0)
    moments = {moment for name in "abcde" for moment in sim.probed[name]}
    assert len(moments) == len(sim.probed["a"]) <= 520
