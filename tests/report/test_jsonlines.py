"""Tests for the JSON output: each line is complete, and matches the documented schema."""

import json
import os
import signal
from collections.abc import Callable

import jsonschema
import pytest

from harness.process import Gate, run
from harness.sockets import Server, hang
from service_precheck.core.causes import Cause
from service_precheck.engine.state import ExitStatus, Outcome
from service_precheck.report.jsonlines import JsonLines
from tests.report import states
from tests.report.reading import SCHEMA, VALIDATOR, events


def test_schema_is_valid_and_lists_all_causes() -> None:
    """The schema itself is valid. It lists the same causes as the code."""
    jsonschema.Draft202012Validator.check_schema(SCHEMA)
    assert SCHEMA["$defs"]["brief"]["properties"]["cause"]["enum"] == [None, *Cause]


@pytest.mark.slow
def test_schema_refuses_wrong_events() -> None:
    """The schema refuses an event that lacks a field, or has a wrong type or an unknown cause."""
    with Server(hang) as server:
        done = run(server.address, "--output", "json")
    change = next(event for event in events(done.stdout) if event["event"] == "change")
    for wrong in ({"ready": "yes"}, {"cause": "bad-luck"}, {"event": "start"}, {"v": 2}):
        assert not VALIDATOR.is_valid(change | wrong)
    assert not VALIDATOR.is_valid({key: change[key] for key in change if key != "seen"})


@pytest.mark.slow
def test_run_that_opens() -> None:
    """A gate that opens writes an event when it starts, one for each dependency that becomes ready,
    and one when it ends. Standard error stays empty."""
    with Server(hang) as server:
        done = run(server.address, "localhost#name=here", "--output", "json")
    first, *changes, last = events(done.stdout)
    assert (done.status, done.stderr) == (0, "")
    assert (first["event"], first["names"]) == ("start", [server.address, "here"])
    assert {(event["event"], event["name"], event["ready"]) for event in changes} == {
        ("change", server.address, True),
        ("change", "here", True),
    }
    assert (last["event"], last["status"], last["result"]) == ("end", 0, "open")
    assert (last["ready_count"], last["blocking"]) == (2, [])


@pytest.mark.slow
def test_run_that_gives_up() -> None:
    """With -v, the gate writes an event for each attempt.

    The last event names the dependencies that are not ready, and the members of groups.
    """
    with Server(hang, opened=False) as server:
        target = f"any({server.address}, file:///nowhere#name=file)#name=one%20of%20them"
        done = run(target, "--output", "json", "--interval=25ms", "-v", "--timeout", "500ms")
    found = events(done.stdout)
    attempts = [e for e in found if e["event"] == "attempt" and e["name"] == server.address]
    assert [event["attempts"] for event in attempts] == list(range(1, len(attempts) + 1))
    change = next(event for event in found if "members" in event)
    assert [member["name"] for member in change["members"]] == [server.address, "file"]
    last = found[-1]
    assert (last["status"], last["result"], done.status) == (124, "timed-out", 124)
    assert [(entry["name"], entry["cause"]) for entry in last["blocking"]] == [
        ("one of them", "too-few")
    ]


@pytest.mark.slow
def test_optional_dependencies_have_their_own_list() -> None:
    """An optional dependency that is not ready does not block.

    The last event lists it separately.
    """
    with Server(hang) as server, Server(hang, opened=False) as cache:
        done = run(server.address, f"{cache.address}#optional#name=cache", "--output", "json")
    last = events(done.stdout)[-1]
    assert (last["status"], last["ready_count"], last["blocking"]) == (0, 1, [])
    assert [(entry["name"], entry["optional"]) for entry in last["unready_optional"]] == [
        ("cache", True)
    ]
    assert last["seen"].endswith(f"{server.address} is ready; cache is optional and not ready")


@pytest.mark.slow
def test_signal_ends_with_an_event(gate: Callable[..., Gate]) -> None:
    """After a signal, the last event contains the gate's exit status."""
    with Server(hang, opened=False) as server:
        waiting = gate(server.address, "--output", "json")
        waiting.wait_output('"change"')
        waiting.signal(signal.SIGTERM)
        done = waiting.wait()
    last = events(done.stdout)[-1]
    assert (done.status, last["status"], last["result"]) == (143, 143, "signal")
    assert last["seen"] == "ended by SIGTERM"
    assert last["blocking"][0]["cause"] == "refused"


@pytest.mark.slow
def test_quiet_writes_only_the_end_of_a_failure() -> None:
    """With -q, a gate that opens writes nothing. A gate that fails writes one event."""
    with Server(hang) as server:
        assert run(server.address, "--output", "json", "-q").stdout == ""
        server.shut()
        failed = run(server.address, "--output", "json", "-q", "--timeout", "200ms")
    (end,) = events(failed.stdout)
    assert end["status"] == 124


def written(use: Callable[[JsonLines], None]) -> bytes:
    """Return the bytes that a report writes to a pipe."""
    reading, writing = os.pipe()
    try:
        use(JsonLines(writing, True, False))
        os.set_blocking(reading, False)
        return os.read(reading, 1 << 20)
    finally:
        os.close(reading)
        os.close(writing)


@pytest.mark.slow
@pytest.mark.parametrize("character", ["x", '"', "\U0001f600", "\x1b", "\u202e"])
def test_line_is_never_longer_than_a_pipe_takes_at_once(character: str) -> None:
    """A line of the JSON output has at most 4 KiB, even for a thousand members with very long names
    and texts."""
    long = character * 5000
    members = [states.leaf(long, Cause.REFUSED, long, hint=long) for _ in range(1000)]
    crowd = states.group(long, *members, seen=long)
    optional = [states.leaf(long, Cause.REFUSED, long, optional=True) for _ in range(1000)]
    gate = states.Gate(crowd, *members, *optional)

    def use(report: JsonLines) -> None:
        report.begin(gate)  # type: ignore[arg-type]
        report.changed(crowd)
        report.changed(members[0])
        report.tick(0.0)
        report.end(Outcome(ExitStatus.TIMED_OUT, 1.0, gate.states()))

    lines = written(use).splitlines(keepends=True)
    assert all(len(line) <= 4096 and line.endswith(b"\n") for line in lines)
    start, change, _, waiting, _ = events(b"".join(lines).decode())
    assert start["dependencies"] == 2001
    assert len(change["members"]) + change["more_members"] == 1000
    assert len(waiting["blocking"]) + waiting["more_blocking"] == 1001
    assert len(waiting["unready_optional"]) + waiting["more_unready_optional"] == 1000


def test_slow_reader_gets_complete_lines_and_a_gap_in_the_numbers() -> None:
    """While a pipe is full, the report skips whole lines.

    The numbers of the events show the gap.
    """
    reading, writing = os.pipe()
    try:
        report = JsonLines(writing, True, False)
        back = states.leaf("a", Cause.REFUSED, "b" * 400)
        report.begin(states.Gate(back))  # type: ignore[arg-type]
        for _ in range(400):
            report.changed(back)
        got = b""
        os.set_blocking(reading, False)
        with pytest.raises(BlockingIOError):
            while True:
                got += os.read(reading, 65536)
        report.end(Outcome(ExitStatus.TIMED_OUT, 1.0, (back,)))
        got += os.read(reading, 65536)
    finally:
        os.close(reading)
        os.close(writing)
    found = [json.loads(line) for line in got.decode().splitlines()]
    numbers = [event["n"] for event in found]
    assert numbers[:-1] == list(range(1, len(numbers)))
    assert numbers[-1] == 402
    assert len(numbers) < 402


@pytest.mark.slow
def test_a_lasting_cause_gets_a_hint(gate: Callable[..., Gate]) -> None:
    """While the gate waits, an event says what to do."""
    waiting = gate("file:///nonexistent", "--output", "json")
    waiting.wait_output('"event":"hint"')
    waiting.signal(signal.SIGTERM)
    (hint,) = (event for event in events(waiting.wait().stdout) if event["event"] == "hint")
    assert (hint["name"], hint["cause"]) == ("file:///nonexistent", "missing-object")
    assert "precheck help missing-object" in hint["hint"]
