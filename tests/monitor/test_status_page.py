"""The first sentence of the page for people says what is wrong, since when, and whether the replica
serves."""

import re
from dataclasses import replace

import pytest

from service_precheck.core.causes import Cause
from service_precheck.monitor.health import Condition, Dependency, Health, Urgency
from service_precheck.monitor.status_page import render
from tests.report.states import group, leaf, unchecked


def dependency(
    name: str, condition: Condition, minute: int = 1, *, leaves: bool = False
) -> Dependency:
    """Return a dependency that is in this condition since one minute of 1970.

    `cache` is optional.
    """
    state = leaf(
        name, None if condition == Condition.UP else Cause.REFUSED, optional=name == "cache"
    )
    urgency = Urgency.WEAK if state.optional else Urgency.REQUIRED
    return Dependency(state, condition, leaves, *(minute * 60.0,) * 3, urgency=urgency)


DB, WEB, CACHE = (
    dependency("db", Condition.DOWN, 2),
    dependency("web", Condition.UP),
    dependency("cache", Condition.DOWN, 3),
)
SENTENCES = {
    "api is degraded (since 0:04), but this replica is still ready.": (
        replace(DB, urgency=Urgency.WEAK),
        dependency("api", Condition.DEGRADED, 4),
    ),
    "db is down (since 0:02), but this replica is still ready.": (DB, WEB, CACHE),
    "db is doubtful (last up 0:01), but this replica is still ready.": (
        dependency("db", Condition.DOUBTFUL),
    ),
    "a and db are doubtful (the first was last up 0:01), but this replica is still ready.": (
        (dependency("db", Condition.DOUBTFUL, 2), dependency("a", Condition.DOUBTFUL))
    ),
    "No recent result for db (since 0:01), but this replica is still ready.": (
        dependency("db", Condition.UNKNOWN),
    ),
    "The optional cache is down (since 0:03), but this replica is still ready.": (
        WEB,
        CACHE,
    ),
    "web is up, and this replica is ready.": (WEB,),
    "All 3 dependencies are up, and this replica is ready.": (
        WEB,
        dependency("a", Condition.UP),
        dependency("b", Condition.UP),
    ),
    "a and db are down (the first since 0:01), but this replica is still ready.": (
        (DB, dependency("a", Condition.DOWN, 1), WEB)
    ),
    "3 of 4 dependencies are down (the first since 0:01), but this replica is still ready.": (
        (DB, dependency("a", Condition.DOWN, 1), WEB, dependency("b", Condition.DOWN, 2))
    ),
    "own is down (since 0:03), so this replica is not ready.": (
        (DB, WEB, CACHE, dependency("own", Condition.DOWN, 3, leaves=True))
    ),
}


def first_sentence(health: Health) -> str:
    """Return the page's first sentence, with short times."""
    (found,) = re.findall("<h1[^>]*>(.*?)</h1>", render(health))
    return re.sub(r"<time.*? 0(\d:\d\d):00 UTC</time>", r"\1", found)


@pytest.mark.parametrize("sentence", SENTENCES)
def test_first_sentence(sentence: str) -> None:
    """It is about the worst problem. The loss of an optional dependency matters least."""
    assert first_sentence(Health(SENTENCES[sentence], was_ready=True)) == sentence


def test_first_sentence_before_the_replica_is_ready() -> None:
    """The replica does not serve yet, whatever the reason is."""
    new = Dependency(unchecked("db"))
    for dependencies, reason in (
        ((), "Nothing is known yet, so"),
        ((new,), "No recent result for db, so"),
        ((DB, WEB), "db is down (since 0:02), so"),
        ((WEB,), "web is up, but"),
        # The application may open its port only when the database is up.
        (
            (DB, dependency("app", Condition.DOWN, 3, leaves=True)),
            "db and app are down (the first since 0:02), so",
        ),
    ):
        sentence = f"{reason} this replica is not ready yet."
        assert first_sentence(Health(dependencies)) == sentence


def test_first_sentence_about_a_dependency_that_has_never_been_up() -> None:
    """A replica that has not waited for its database, as with `auto`, is not "still" ready."""
    db = Dependency(leaf("db", Cause.REFUSED, optional=True), Condition.DOWN, since=120.0)
    queue = replace(db, state=leaf("queue", Cause.REFUSED, optional=True))
    anyway = "never been up. This replica is ready anyway, because it does not wait for"
    for dependencies, sentence in (
        ((db, WEB), f"db is down (since 0:02), and has {anyway} it."),
        ((db, queue), f"db and queue are down (the first since 0:02), and have {anyway} them."),
        (
            (db, replace(queue, last_good=60.0)),
            "db and queue are down (the first since 0:02), but this replica is ready.",
        ),
        (
            (replace(db, condition=Condition.UNKNOWN),),
            "No recent result for db, but this replica is ready.",
        ),
        # The replica has waited for a required one. Only its history is lost.
        (
            (replace(DB, last_good=None),),
            "db is down (since 0:02), but this replica is still ready.",
        ),
    ):
        assert first_sentence(Health(dependencies, was_ready=True)) == sentence


def test_members_of_groups() -> None:
    """A group that is up reports how many members are down, and each member has its reason."""
    kafka = group("kafka", leaf("a"), leaf("b", Cause.REFUSED, "refused <it>", hint="start b"))
    gone = group("gone", leaf("old", Cause.REFUSED, "old is gone"), leaf("x"), target="not(old)")
    page = render(
        Health((Dependency(kafka, Condition.UP), Dependency(gone, Condition.UP)), was_ready=True)
    )
    assert "<summary>kafka (1 of 2 down)</summary>" in page
    assert "b <b>down</b>: <p>refused &lt;it&gt; <b>[refused]</b></p>" in " ".join(page.split())
    assert "Hint: start b" in page
    assert "<summary>gone</summary>" in page


@pytest.mark.parametrize("hint", ["", "run `precheck help alarm`"])
def test_commands_in_hints_are_code(hint: str) -> None:
    """The page shows no backticks, neither in a probe's hint nor in the general advice."""
    state = leaf("db", Cause.ALARM, "full", hint=hint)
    page = render(Health((Dependency(state, condition=Condition.DOWN),)))
    assert "run <code>precheck help alarm</code>" in page
