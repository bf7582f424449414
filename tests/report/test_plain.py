"""Tests for the plain output. A log must make sense to somebody who has never seen this tool."""

import re
import signal
from collections.abc import Callable

import pytest

from harness.lateness import as_if_punctual
from harness.process import PATIENT_GATE, Gate, run
from harness.sockets import Server, hang
from service_precheck.core.causes import Cause
from service_precheck.engine.state import ExitStatus, Outcome
from service_precheck.report.plain import RECENT_SECONDS, Plain
from service_precheck.report.words import advice, line, needs_advice, reasons, sentence
from service_precheck.system import clock
from tests.report import states
from tests.report.reading import texts, written
from tests.report.states import group, leaf, unchecked

# A closed port of 127.0.0.1 gets a hint if the tests run in a container.
REMOTE = "127.0.0.2"
ADVICE = "  service-precheck exits with status 124. What to do: precheck help"


@pytest.mark.slow
def test_single_target_that_is_ready_takes_one_line() -> None:
    """If the only target is ready, the output is a single line, which says what the gate has
    proven."""
    with Server(hang) as server:
        done = run(server.address, "--output", "plain")
    assert texts(done.stderr) == [f"ready: {server.address} accepts connections"]
    assert (done.status, done.stdout) == (0, "")


@pytest.mark.slow
def test_several_targets_end_with_a_summary() -> None:
    """With several targets, the last line says that the gate is open, and how many dependencies are
    ready."""
    with Server(hang) as first, Server(hang) as other:
        done = run(first.address, other.address, "--output", "plain")
    *changes, last = texts(done.stderr)
    assert sorted(changes) == sorted(
        f"ready: {server.address} accepts connections" for server in (first, other)
    )
    assert re.fullmatch("open (at once|after .*): both dependencies are ready", last)


@pytest.mark.parametrize(
    ("text", "seen"),
    [
        ("cache?", "cache is optional and not ready"),
        ("a? cache?", "cache is optional and not ready"),
        ("db cache?", "db is ready; cache is optional and not ready"),
        ("db queue a? cache? b?", "both required dependencies are ready; cache and b are optional"),
        ("db queue a?", "all 3 dependencies are ready"),
    ],
)
def test_last_line_names_optional_dependencies_that_are_not_ready(text: str, seen: str) -> None:
    """A gate can open although some optional dependencies are not ready.

    The last line names them.
    """
    ready = {"db", "queue", "a?"}
    found = tuple(
        leaf(name.strip("?"), None if name in ready else Cause.REFUSED, optional="?" in name)
        for name in text.split()
    )
    (last,) = written(
        lambda report: report.end(Outcome(ExitStatus.OPEN, 1.0, found)), states.Gate(*found)
    )
    assert last.startswith(f"open after 1 s: {seen}")


def test_reminder_and_explanation_leave_out_optional_dependencies() -> None:
    """The gate does not wait for an optional dependency, so it neither counts nor explains it."""
    found = (
        leaf("db", Cause.REFUSED, "refused"),
        leaf("a"),
        leaf("cache", Cause.NO_REPLY, "is silent", optional=True),
    )

    def use(report: Plain) -> None:
        report.changed(found[2])
        report.tick(0.0)

    lines = written(use, states.Gate(*found))
    assert lines == [
        "optional: cache: is silent [no-reply]",
        "still waiting after 12 s, 1 of 2 not ready:",
        "  db: refused [refused]",
    ]
    assert reasons(found) == ["  db: refused [refused]"]


@pytest.mark.slow
@pytest.mark.parametrize("options", [["--timeout", "300ms"], ["-q", "--timeout", "300ms"], []])
@pytest.mark.parametrize("hint", [False, True])
def test_single_target_that_fails_takes_three_lines(options: list[str], hint: bool) -> None:
    """If the only target is not ready, the output has three lines: the reason, the end of the wait,
    and a hint. None of them repeats another."""
    with Server(hang, opened=hint, host=REMOTE) as server:
        # PostgreSQL's probe has a hint for a server that stays silent.
        target = f"postgresql://{server.address}#user=app" if hint else server.address
        own = "" if options else "#timeout=300ms"
        done = run(f"{target}{own}", "--output", "plain", *options, command=PATIENT_GATE)
    lines = texts(as_if_punctual(done.stderr, 0.3))
    assert done.status == 124
    assert len(lines) == 3
    reason = "then sent nothing for" if hint else "refused the connection"
    assert sum(reason in text for text in lines) == 1
    assert sum("gave up after 0." in text for text in lines) == 1
    assert sum("hint: " in text or text.startswith(ADVICE) for text in lines) == 1
    assert lines[-1].lstrip().startswith("hint: ") if hint else lines[-1] == f"{ADVICE} refused"


@pytest.mark.slow
def test_failure_explains_itself() -> None:
    """The last lines name the dependency that is not ready, the reason, the exit status, and the
    command that explains the cause."""
    with Server(hang, opened=False, host=REMOTE) as server:
        done = run(server.address, "localhost", "--timeout", "300ms", "-q")
    assert done.status == 124
    assert texts(as_if_punctual(done.stderr, 0.3)) == [
        f"gave up after 0.3 s: {server.address} is not ready",
        f"  {server.address} refused the connection [refused]",
        f"{ADVICE} refused",
    ]


@pytest.mark.slow
def test_changes_have_a_line_and_attempts_have_none() -> None:
    """Many refused attempts in a row produce only one line.

    With -v, each attempt has a line with its number.
    """
    with Server(hang, opened=False) as server:
        brief = run(server.address, "--interval=25ms", "--timeout", "1s", "--output", "plain")
        verbose = run(
            server.address, "--interval=25ms", "--timeout", "1s", "--output", "plain", "-v"
        )
    assert brief.stderr.count("waiting: ") == 1
    attempts = [int(number) for number in re.findall(r"\(attempt (\d+)\)", verbose.stderr)]
    assert attempts == list(range(1, len(attempts) + 1))
    assert len(attempts) > 5


@pytest.mark.slow
def test_quiet_writes_nothing_until_it_fails() -> None:
    """With -q, the gate writes nothing if it opens, and the full explanation if it fails."""
    with Server(hang) as server:
        assert run(server.address, "-q").stderr == ""
        server.shut()
        failed = run(server.address, "-q", "--timeout", "200ms")
    assert "refused the connection [refused]" in failed.stderr
    assert "waiting: " not in failed.stderr


@pytest.mark.slow
def test_signal_leaves_a_line_with_what_blocked(gate: Callable[..., Gate]) -> None:
    """After SIGTERM, the last line names the signal and the dependency that was not ready."""
    with Server(hang, opened=False) as server:
        waiting = gate(server.address, "--output", "plain")
        waiting.wait_output("waiting: ")
        waiting.signal(signal.SIGTERM)
        done = waiting.wait()
    assert done.status == 143
    last = texts(done.stderr)[-1]
    assert re.fullmatch(f"ended by SIGTERM after .*, while waiting for {server.address}", last)


def test_group_is_explained_by_its_members() -> None:
    """The line about a group counts its ready members.

    In a full explanation, a line for each member follows.
    """
    members = leaf("a:1", Cause.REFUSED, "a:1 refused the connection"), unchecked("b:1")
    seen = "0 of 2 ready, 1 needed (a:1 refused the connection; b:1: no answer yet)"
    cache = group("cache", *members, seen=seen)
    assert line(cache) == f"cache: {seen} [too-few]"
    assert line(cache, brief=True) == "cache: 0 of 2 ready, 1 needed [too-few]"
    assert reasons((cache, leaf("c"))) == [
        "  cache: 0 of 2 ready, 1 needed [too-few]",
        "    a:1 refused the connection [refused]",
        "    b:1: no answer yet",
    ]


def test_failed_dependency_comes_first() -> None:
    """The dependency that ended the wait comes first, even if there are too many to explain them
    all."""
    job = leaf("job", Cause.FAILED, "job has failed", failed=True)
    lines = reasons((*(unchecked(f"n{n}") for n in range(100)), job))
    assert lines[0].startswith("  job has failed")
    assert lines[1] == "  n0: no answer yet"


def test_hint_is_below_its_reason() -> None:
    """If a verdict has a hint, the hint has its own line below the reason."""
    blocked = leaf("db", Cause.TLS_NAME, "the certificate is not for db", hint="set #server-name=")
    assert reasons((blocked,)) == [
        "  db: the certificate is not for db [tls-name]",
        "    hint: set #server-name=",
    ]


def test_reminder_gives_each_hint_once() -> None:
    """While the gate waits, it regularly writes a reminder of the dependencies that are not ready.

    Each hint appears only in the first reminder that needs it.
    """
    members = (
        leaf("a", Cause.REFUSED, "a refused"),
        leaf("b", Cause.NO_REPLY, "b is silent", hint="use TLS"),
    )
    cache, db = group("cache", *members), leaf("db", Cause.TLS_NAME, "not for db", hint="see #ca=")
    gate = states.Gate(cache, db, leaf("c"), waited=30.0)

    def use(report: Plain) -> None:
        report.tick(0.0)
        gate.dependencies = (cache, leaf("db", Cause.REFUSED, "db refused"))
        report.tick(30.0)
        gate.dependencies = (leaf("b", Cause.NO_REPLY, "b is silent"),)
        report.tick(60.0)
        gate.dependencies = (leaf("c"),)
        report.tick(90.0)

    again = "still waiting after 30 s"
    assert written(use, gate) == [
        f"{again}, 2 of 3 not ready:",
        "  cache: 0 of 1 ready [too-few]",
        "  db: not for db [tls-name]",
        "  hint for b: use TLS",
        "  hint for db: see #ca=",
        f"{again}, 2 of 2 not ready:",
        "  cache: 0 of 1 ready [too-few]",
        "  db refused [refused]",
        f"{again}:",
        "  b is silent [no-reply]",
        "everything is ready after 30 s, and is checked once more",
    ]


def test_reminder_names_five_and_counts_the_others() -> None:
    """The reminder about a thousand dependencies names five of them, so that it stays readable."""
    gate = states.Gate(*(leaf(f"n{n}", Cause.REFUSED, f"n{n} refused") for n in range(1000)))
    assert written(lambda report: report.tick(0.0), gate) == [
        "still waiting after 12 s, 1000 of 1000 not ready:",
        *(f"  n{n} refused [refused]" for n in range(5)),
        "  and 995 more",
    ]


def test_end_repeats_only_what_is_long_ago(monkeypatch: pytest.MonkeyPatch) -> None:
    """At the end, the gate repeats a reason or a hint only if it is not among the most recent
    lines."""
    now = 100.0
    monkeypatch.setattr(clock, "monotonic", lambda: now)
    blocked = (
        leaf("a", Cause.REFUSED, "a refused"),
        leaf("b", Cause.FORBIDDEN, "b refused", hint="ask c"),
    )
    outcome = Outcome(ExitStatus.TIMED_OUT, 60.0, blocked)
    advice = "  precheck exits with status 124. What to do: precheck help refused forbidden"
    end = ["gave up after 1 min: a and b are not ready", advice]

    def use(report: Plain) -> None:
        nonlocal now
        for state in blocked:
            report.changed(state)
        now += later
        report.end(outcome)

    later = RECENT_SECONDS - 0.1
    assert written(use, states.Gate(*blocked))[3:] == end
    later = RECENT_SECONDS
    again = ["  a refused [refused]", "  b refused [forbidden]", "    hint: ask c"]
    assert written(use, states.Gate(*blocked))[3:] == [end[0], *again, end[1]]


def test_end_repeats_an_old_hint(monkeypatch: pytest.MonkeyPatch) -> None:
    """A reminder has just repeated the reason, but the hint appeared only once, long ago.

    So the last lines repeat only the hint.
    """
    now = 100.0
    monkeypatch.setattr(clock, "monotonic", lambda: now)
    blocked = leaf("b", Cause.NO_REPLY, "b is silent", hint="use TLS")

    def use(report: Plain) -> None:
        nonlocal now
        for _ in range(3):
            report.tick(now)
            now += 30.0
        report.end(Outcome(ExitStatus.TIMED_OUT, 120.0, (blocked,)))

    reminder = ["still waiting after 12 s:", "  b is silent [no-reply]"]
    assert written(use, states.Gate(blocked)) == [
        *reminder,
        "  hint: use TLS",
        *reminder,
        *reminder,
        "gave up after 2 min: b is not ready",
        "  hint: use TLS",
    ]


def test_hint_comes_at_once_where_waiting_rarely_helps() -> None:
    """If a permission is missing or the problem is local, the hint appears at once.

    Other problems may solve themselves, so their hints appear later.
    """

    def use(report: Plain) -> None:
        for cause in (Cause.FORBIDDEN, Cause.LOCAL, Cause.REFUSED):
            report.changed(leaf("db", cause, "it is so", hint=f"do this at {cause}"))

    assert written(use, states.Gate()) == [
        "waiting: db: it is so [forbidden]",
        "  hint: do this at forbidden",
        "waiting: db: it is so [local]",
        "  hint: do this at local",
        "waiting: db: it is so [refused]",
    ]


def test_names_cannot_break_out_of_a_line() -> None:
    """Control characters in a name are escaped, and a long name is cut."""
    strange = leaf("a\x1b[31m\nb" + "c" * 1000, Cause.REFUSED, "refused")
    (text,) = reasons((strange,))
    assert text.isprintable()
    assert "\\x1b[31m\\x0ab" in text
    assert len(text) < 200


def test_each_end_has_its_sentence() -> None:
    """The last sentence says how the gate ended, and names the dependencies that were the reason.

    If the gate ended at once, the sentence contains no time.
    """
    good, bad = leaf("a"), leaf("b", Cause.REFUSED, "b refused")
    assert sentence(Outcome(ExitStatus.OPEN, 0.01, (good,))) == "open at once: a is ready"
    assert sentence(Outcome(ExitStatus.OPEN, 75.0, (good, good))) == (
        "open after 1 min 15 s: both dependencies are ready"
    )
    assert sentence(Outcome(ExitStatus.OPEN, 2.0, (good,) * 3)) == (
        "open after 2 s: all 3 dependencies are ready"
    )
    assert sentence(Outcome(ExitStatus.OPEN, 0.0, ())) == "open: there is nothing to wait for"
    late = sentence(Outcome(ExitStatus.TIMED_OUT, 2.0, (good, bad, bad, bad, bad)))
    assert late == "gave up after 2 s: b, b, b and 1 more are not ready"
    failed = leaf("c", Cause.FAILED, "c failed", failed=True)
    assert (
        sentence(Outcome(ExitStatus.TIMED_OUT, 2.0, (bad, failed)))
        == "gave up after 2 s: c is not ready"
    )
    outcome = Outcome(ExitStatus.FAILED, 2.0, (good, bad, failed))
    assert sentence(outcome) == "failed after 2 s: c is not ready"
    assert advice(outcome) == (
        "precheck exits with status 1. What to do: precheck help refused failed"
    )


def test_time_runs_out_during_the_last_check() -> None:
    """The gate checks all dependencies once more before it opens.

    If time runs out during this check, the output says that all were ready before.
    """
    outcome = Outcome(ExitStatus.TIMED_OUT, 2.0, (leaf("a"), leaf("b")))
    assert needs_advice(outcome)
    assert written(lambda report: report.end(outcome), states.Gate()) == [
        "gave up after 2 s: everything was ready, but the last check did not finish",
        (
            "  precheck exits with status 124. What to do: raise --timeout, "
            "because the gate checks targets once more before it opens"
        ),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("more", [[], ["-v"]])
def test_timeout_of_a_target_is_named(more: list[str]) -> None:
    """If a target fails because of its own timeout, the line with the last reason also mentions
    the limit."""
    with Server(hang, opened=False, host=REMOTE) as server:
        done = run(f"{server.address}#timeout=300ms", "localhost", "--output", "plain", *more)
    assert done.status == 124
    seen = f"{server.address} refused the connection, and its timeout has expired [refused]"
    lines = texts(as_if_punctual(done.stderr, 0.3))
    assert lines[-3:] == [
        f"failed: {seen}",
        f"gave up after 0.3 s: {server.address} is not ready",
        f"{ADVICE} refused",
    ]


def test_many_reasons_are_cut() -> None:
    """If a thousand dependencies are not ready, the output has reasons for 40 of them, and counts
    the others."""
    lines = reasons(tuple(leaf(f"n{n}", Cause.REFUSED, "refused") for n in range(1000)))
    assert lines[0].startswith("  n0")
    assert lines[-1] == "  and 960 more"
    assert len(lines) == 41


def test_a_lasting_cause_gets_one_hint() -> None:
    """Without a hint of its own, a target gets the advice for its cause. Targets with the same
    advice share a line, and the next reminder does not repeat it."""
    first, second = (leaf(name, Cause.STARTING, "is starting") for name in ("a", "b"))
    hinted = leaf("c", Cause.AUTH_REQUIRED, "requires a login", hint="add #user=NAME")
    members = group("both", first, second)

    def use(report: Plain) -> None:
        for state in (first, second, members, hinted):
            report.lasted(state)
        report.tick(clock.monotonic())

    lines = written(use, states.Gate(members, hinted))
    assert lines[0] == "hint for a: to see what to check, run `precheck help starting`"
    assert [text for text in lines[1:] if "hint" in text] == ["hint for c: add #user=NAME"]
