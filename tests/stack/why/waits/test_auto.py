"""`why` follows a gate or a monitor that has only the default target."""

import pytest

from harness.builders import pod
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, ask, expect
from tests.stack.why.situations import ago, waiting_for_api, with_log

HIDDEN = {"secretKeyRef": {"name": "login", "key": "value"}}
LOGIN = {"DB_HOST": "api:80", "DB_TYPE": "postgres", "DB_USER": "app", "DB_PASSWORD": HIDDEN}
DATABASE = "postgresql://app:***@api:80/shop"


def gate_with(variables: dict[str, object], *lines: str, args: tuple[str, ...] = ()) -> Snapshot:
    """Return a stack in which the gate of `web` has these variables, and has logged these lines."""
    log = "".join(f"2026-12-25T03:00:00Z {line}\n" for line in lines)
    snapshot = with_log(waiting_for_api("api:80: unused"), "web", log)
    (gate,) = snapshot.manifest("Pod", "web")["spec"]["initContainers"]
    gate.update(args=list(args), env=pod("gate", variables)["spec"]["containers"][0]["env"])
    return snapshot


def scaled_to_zero(snapshot: Snapshot) -> Snapshot:
    snapshot.objects.remove(snapshot.manifest("Pod", "api"))
    snapshot.manifest("Deployment", "api")["spec"]["replicas"] = 0
    return snapshot


def test_a_gate_without_arguments_or_a_log() -> None:
    """Its variables show the server."""
    assert ask(scaled_to_zero(gate_with(LOGIN)), "web").chain == ["web", "api"]


@pytest.mark.parametrize("args", [(), ("auto", "api:80")])
def test_a_refused_login(args: tuple[str, ...]) -> None:
    """The answer names the Secret, even if a written target checks the same port."""
    lines = ("ready: api:80: yes", f"waiting: {DATABASE}: no [auth-refused]")
    cause = ask(gate_with(LOGIN, *lines, args=args), "web").cause
    assert cause.sentence.endswith("the password in DB_PASSWORD comes from secret/login")


@pytest.mark.parametrize("is_off", [True, False])
def test_a_written_port_beside_the_login(is_off: bool) -> None:
    """The gate has two lines about one server, but the answer has one cause."""
    lines = (f"waiting: {name}: no [refused]" for name in ("api:80", DATABASE))
    snapshot = gate_with(LOGIN, *lines, args=("auto", "api:80"))
    assert len(ask(scaled_to_zero(snapshot) if is_off else snapshot, "web").answer.causes) == 1


@pytest.mark.parametrize(
    ("url", "cause", "args", "is_limited"),
    [
        ("redis://kv:6379", "refused", (), False),
        ("redis://kv:6379", "refused", ("auto#timeout=3m",), True),
        ("redis://kv:6379", "name-not-found", (), True),
        ("redis://kv:6379", "name-not-found", ("auto#required",), False),
        ("redis://:pw@kv:6379", "name-not-found", (), False),
        ("memcached://kv:11211", "refused", (), True),
    ],
)
def test_waits_that_end(url: str, cause: str, args: tuple[str, ...], is_limited: bool) -> None:
    """Only a timeout or the one-minute rule ends the wait for a server of `auto`."""
    lines = (f"ready: {DATABASE}: yes", f"waiting: {url.replace('pw', '***')}: no [{cause}]")
    (step,) = ask(gate_with(LOGIN | {"CACHE_URL": url}, *lines, args=args), "web").answer.steps
    assert step.is_limited == is_limited


def test_a_skipped_server() -> None:
    """It is not a cause of the further wait."""
    skipped = "no [name-not-found]; the gate no longer waits for it, because it is a leftover"
    lines = (
        "waiting: redis://old:6379: no [name-not-found]",
        f"warning: redis://old:6379: {skipped}",
        f"waiting: {DATABASE}: no [auth-refused]",
    )
    assert "old" not in ask(gate_with(LOGIN, *lines), "web").text


def exited(snapshot: Snapshot, code: int, message: str) -> Snapshot:
    (status,) = snapshot.manifest("Pod", "web")["status"]["initContainerStatuses"]
    end = {"exitCode": code, "finishedAt": ago(snapshot, 30), "message": message}
    waiting = {"waiting": {"reason": "CrashLoopBackOff"}}
    status.update(restartCount=3, lastState={"terminated": end}, state=waiting)
    return snapshot


def test_a_gate_that_finds_no_server() -> None:
    """It has no arguments to correct, so the advice is about its variables."""
    message = "precheck: 1 error in the input\n  auto found no database in the variables\n"
    fault = Fault(CauseKind.TARGET, "deployment/web", "variables")
    assert "auto found no database" in expect(exited(gate_with({}), 2, message), "web", fault).text


def test_a_restart_after_ten_minutes() -> None:
    """The server is the cause, and the note does not blame only a password."""
    message = (
        f"restarting after 11 min to read the variables again, because the settings for {DATABASE} "
        f"may have changed\n{DATABASE}: no [refused]"
    )
    found = ask(exited(scaled_to_zero(gate_with(LOGIN)), 75, message), "web")
    assert found.chain == ["web", "api"]
    assert "never worked" in found.notes
