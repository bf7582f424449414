"""Each rule in the manual's section "When it stops", on plain evidence."""

import math

import pytest

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.rollout.decision import Evidence, Memory, Suspect, decide
from service_precheck.stack.why.answer.outlook import Outlook

WEB, DB = (Reference("apps", "deployment", "shop", name) for name in ("web", "db"))


def suspect(outlook=Outlook.LASTING, held=WEB, true_at=math.inf):
    return {(outlook, held): Suspect(outlook, frozenset([held]), true_at)}


def stops_after(facts):
    """Look once a second. `facts` returns the fields of the evidence for each second."""
    memory = Memory()
    for second in range(600):
        memory, decision = decide(memory, Evidence(second, **facts(second)), 60)
        if decision.is_lasting:
            return second
    return None


@pytest.mark.parametrize(
    ("outlook", "alone", "beside_a_start"),
    [
        (Outlook.HOPELESS, 2, 2),
        (Outlook.REFUSED, 60, 60),
        (Outlook.LASTING, 60, 160),
        (Outlook.UNSCHEDULABLE, 300, 400),
    ],
)
def test_the_rows(outlook, alone, beside_a_start):
    """From the third row on, the grace period begins when nothing else is starting."""
    assert stops_after(lambda _: {"suspects": suspect(outlook)}) == alone

    def facts(second):
        return {"suspects": suspect(outlook), "starting": frozenset([DB] * (second < 100))}

    assert stops_after(facts) == beside_a_start


@pytest.mark.parametrize("outlook", [Outlook.REFUSED, Outlook.LASTING])
def test_only_an_attempt_after_the_grace_period_counts(outlook):
    """The attempts come every 45 seconds."""
    assert stops_after(lambda t: {"suspects": suspect(outlook, true_at=t // 45 * 45)}) == 90


def test_all_causes_must_have_lasted():
    """The application may only crash because the database has not tried again yet."""

    def facts(second):
        return {"suspects": suspect() | suspect(held=DB, true_at=second // 150 * 150)}

    assert stops_after(facts) == 150


def test_a_refusal_does_not_wait_for_other_causes():
    """No attempt of another workload brings the image."""
    suspects = suspect(Outlook.REFUSED) | suspect(held=DB, true_at=1)
    assert stops_after(lambda _: {"suspects": suspects}) == 60


def test_a_further_pod_restarts_the_grace_period():
    """A pod that is only up again does not."""
    counts = {20: 1, 40: 1}
    assert stops_after(lambda t: {"suspects": suspect(), "pods_up": {WEB: counts.get(t, 0)}}) == 80


def test_a_starting_pod_of_the_same_workload():
    """The other pod may crash for lack of it."""
    assert stops_after(lambda t: {"suspects": suspect(), "has_starting_sibling": t <= 30}) == 90


@pytest.mark.parametrize(("pause", "end"), [(20, 60), (40, 110)])
def test_a_pause_between_two_crashes(pause, end):
    """A short run does not restart the clock."""

    def facts(second):
        is_running = 10 <= second < 10 + pause
        return {"starting": frozenset([WEB])} if is_running else {"suspects": suspect()}

    assert stops_after(facts) == end


def test_twice_in_a_row():
    """One look may mix the lists of two moments."""
    assert stops_after(lambda t: {"suspects": suspect(Outlook.HOPELESS) if t % 2 else {}}) is None


def test_never_during_an_attempt_of_a_hook():
    """The stop comes as soon as the attempt has ended."""
    assert stops_after(lambda t: {"suspects": suspect(), "is_hook_running": t < 100}) == 100


def test_stale_evidence_restarts_the_clocks():
    """The earlier causes may have been those of the last release."""
    assert stops_after(lambda t: {"suspects": suspect(), "is_stale": t == 50}) == 111
