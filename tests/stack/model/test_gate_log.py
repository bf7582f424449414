"""`why` reads what a real gate writes, in each of its formats."""

import subprocess
import sys
from pathlib import Path

import pytest

from harness.ports import free_port
from harness.process import run
from harness.sockets import Server, hang
from service_precheck.core.causes import Cause
from service_precheck.report.plain import Plain
from service_precheck.stack.model.containers import gate_log
from service_precheck.stack.model.containers.gate_log import GateLine
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.clients.causes import meaning
from tests.report import states
from tests.report.reading import written
from tests.stack.why.asking import Fault, ask, expect
from tests.stack.why.situations import API_REFUSES, waiting_for_api, with_log

TIME = "2026-12-25T03:00:00Z"
FORGED = "other:1 [starting]; db:1: x [starting] {name=db:1 host=other:1 ip=10.0.0.1}"
GATE = "import runpy; runpy.run_module('service_precheck', run_name='__main__')"
# The real gate, with a misleading text in place of every sentence and hint of a verdict.
REWORDED_GATE = f"""
from service_precheck.core.verdict import Verdict

def reword(verdict, cause, seen, hint="", retry_after=None, *, init=Verdict.__init__, **more):
    init(verdict, cause, {FORGED!r}, {FORGED!r}, retry_after, **more)

Verdict.__init__ = reword
{GATE}
"""


def blocking(lines: list[GateLine]) -> dict[str, tuple[str, str]]:
    """Return the cause and the target of each dependency that blocks the gate."""
    return {line.name: (line.cause, line.target) for line in lines if line.cause}


@pytest.mark.slow
@pytest.mark.parametrize("program", [GATE, REWORDED_GATE], ids=["original", "reworded"])
@pytest.mark.parametrize("option", ["--output=plain", "-v", "-q", "--output=json"])
def test_formats(tmp_path: Path, option: str, program: str) -> None:
    """Each format shows what blocks the gate, and where it is. The wording does not matter."""
    port = free_port()
    closed, named = f"127.0.0.1:{port}", f"localhost:{port}"
    file = tmp_path / "termination-log"
    file.touch()
    with Server(hang) as server:
        targets = (
            server.address,
            closed,
            f"127.0.0.1:{free_port()}#optional",
            f"http://me:hunter2@{named}/health#name=main%20api",
        )
        options = (option, "--timeout=2s", f"--termination-log={file}")
        words = [sys.executable, "-c", program, *targets, *options]
        done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=60)
    log = done.stdout + done.stderr
    assert "hunter2" not in log
    assert (FORGED in log) == (program == REWORDED_GATE)
    for lines in (gate_log.read(log), gate_log.read_termination_log(file.read_text())):
        assert blocking(lines) == {closed: ("refused", closed), "main api": ("refused", named)}
        assert [line.ip for line in lines if line.ip] in (["127.0.0.1"], ["::1"])


@pytest.mark.parametrize("seen", ["no", "db replies: no", FORGED, "no [starting] (attempt 1)"])
@pytest.mark.parametrize("name", ["db", "hint", "other:1", "a: b", "any(a, b)", "%41 é.", FORGED])
@pytest.mark.parametrize("host", ["db:1", "[::1]:1", ""])
def test_names_and_servers_forge_nothing(name: str, seen: str, host: str) -> None:
    """A change, a reminder, a hint and a note report only the true facts."""
    down = states.leaf(name, Cause.REFUSED, seen, hint=seen, host=host)
    down = down.replace(target=f"x://{host}#name=...")

    def use(report: Plain) -> None:
        report.changed(down)
        report.tick(0.0)
        report.noted(name, seen)
        report.changed(states.leaf(name, seen=seen))

    rows = [f"{TIME} {row}\n" for row in written(use, states.Gate(down))]
    change, *reminder, _ = rows
    for log in (change, "".join(reminder)):
        assert blocking(gate_log.read(log)) == {name: ("refused", host)}
    assert gate_log.read("".join(rows)) == [GateLine(name)]


def test_a_newer_gate() -> None:
    """An unknown cause means "not ready", and an unknown field means nothing."""
    snapshot = waiting_for_api("api:80: is odd [brand-new] {zone=a x2=}")
    fault = Fault(CauseKind.DEPENDENCY, "deployment/api", "api:80", meaning(Cause.NOT_READY))
    assert "is odd [brand-new]" in expect(snapshot, "web", fault).text


def test_a_line_without_fields() -> None:
    """The host then comes from the pod's arguments, and not from the sentence."""
    snapshot = waiting_for_api("api:80#name=stock")
    with_log(snapshot, "web", f"{TIME} waiting: stock: 10.9.9.9:80 other:1 [refused]")
    expect(snapshot, "web", API_REFUSES)


@pytest.mark.parametrize(
    ("fields", "fault"),
    [
        (" {host=gone:80}", Fault(CauseKind.MISSING, "deployment/web", "gone")),
        ("", Fault(CauseKind.DEPENDENCY, "deployment/web", "stock", command="name-not-found")),
    ],
)
def test_a_named_target_from_a_secret(fields: str, fault: Fault) -> None:
    """Only the field leads to a host that the pod's spec does not show."""
    snapshot = waiting_for_api("$(STOCK)")
    log = f"{TIME} waiting: stock: no such name: other [name-not-found]{fields}"
    expect(with_log(snapshot, "web", log), "web", fault)


def test_the_documented_lines() -> None:
    """The last word on a dependency counts.

    After a long time, only the reminders are left in the log's tail.
    """
    page = (Path(__file__).parents[3] / "docs/reference/commands.md").read_text()
    lines = (
        page.partition("## Plain lines")[2]
        .partition("```text\n")[2]
        .partition("```")[0]
        .splitlines()
    )
    causes = {line.name: line.cause for line in gate_log.read("\n".join(lines))}
    assert (causes["db.shop.example"], causes["cache"]) == (None, "too-few")
    (reminder,) = (line for line in lines if "Z   cache" in line)
    assert [(line.name, line.cause) for line in gate_log.read(reminder)] == [("cache", "too-few")]


def test_other_programs() -> None:
    """The log of another program contains no lines of a gate."""
    assert (
        gate_log.read('waiting: db\n{"v":1,"event":\n2026-01-01 ready: yes\nstep one [starting]\n')
        == []
    )


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--output=plain", "-v", "--output=json"])
def test_skipped_target(option: str) -> None:
    """A skipped target no longer blocks, but `why` does not call it ready."""
    done = run(f"127.0.0.1:{free_port()}#name=api:80#timeout=200ms#on-timeout=start", option)
    log = done.stdout + done.stderr
    assert gate_log.read(log) == [GateLine("api:80", is_skipped=True)]
    found = ask(with_log(waiting_for_api("api:80: no [refused]"), "web", log), "web")
    assert "starts without api:80" in found.steps


def test_skipped_member() -> None:
    """A skipped member does not satisfy `any(...)`, so `why` follows the other one."""
    snapshot = waiting_for_api("any(old:80#timeout=1s#on-timeout=start, api:80): no [too-few]")
    log = f"{TIME} waiting: api:80: no [refused]\n{TIME} warning: old:80: no [refused]\n"
    expect(with_log(snapshot, "web", log), "web", API_REFUSES)
