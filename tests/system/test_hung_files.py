"""The gate reacts to signals, to its timeout and to all other targets while a file system
hangs."""

import signal
import time
from pathlib import Path

import pytest

from harness.http_servers import ScriptedHTTP, respond
from harness.netns import HUNG
from harness.process import CLI, Gate, run
from harness.sockets import Server, hang

pytestmark = pytest.mark.system

# The gate may take this many seconds longer than it should, because the machine may be busy.
SOON = 5.0

# Each of these command lines makes the gate access a file in /mnt, which is on the file system that
# hangs.
TARGETS = [
    "mysql://app@127.0.0.1:1#password-file=/mnt/password",
    "https://127.0.0.1:1#ca=/mnt/ca.pem",
    "file:///mnt/ready",
    "file:///mnt/state.json#json=count:>0",
    "unix:///mnt/socket",
    "exec:///mnt/check",
    "kube://pod/db#kubeconfig=/mnt/config",
]
WORDS = {
    "targets": TARGETS,
    "--from": ["--from=/mnt/targets"],
    "--termination-log": ["127.0.0.1:1", "--termination-log=/mnt/log"],
}


@pytest.mark.parametrize("words", WORDS.values(), ids=WORDS)
def test_a_signal_while_a_file_hangs(words: list[str]) -> None:
    """SIGTERM ends the gate although it waits for a file."""
    with Gate(*words, inside=[HUNG]) as gate:
        while signal.SIGTERM not in gate.signals("SigCgt"):
            time.sleep(0.001)
        time.sleep(1.5)
        gate.signal(signal.SIGTERM)
        assert gate.wait(SOON).status == 143


@pytest.mark.parametrize("words", WORDS.values(), ids=WORDS)
def test_the_timeout_while_a_file_hangs(words: list[str]) -> None:
    """The timeout ends the gate although it waits for a file."""
    assert run(*words, "--timeout=1s", inside=[HUNG], timeout=1 + SOON).status == 124


def test_an_error_while_the_termination_log_hangs() -> None:
    """The gate reports an error in the input even if it cannot write the termination log."""
    done = run("db:x", "--termination-log=/mnt/log", inside=[HUNG], timeout=SOON)
    assert done.status == 2
    assert "the port is not valid" in done.stderr


def test_other_targets_while_files_hang() -> None:
    """The gate probes the other targets as usual."""
    with Server(hang) as server, Gate(*TARGETS, server.address, inside=[HUNG]) as gate:
        gate.wait_output(f"ready: {server.address} accepts", SOON)


def test_the_log_says_that_an_attempt_hangs() -> None:
    """A few seconds after the timeout of an attempt that hangs, the cause is `local`."""
    with Gate(f"{TARGETS[0]}#attempt-timeout=100ms", inside=[HUNG]) as gate:
        gate.wait_output("the attempt is still running after its timeout [local]")
        gate.wait_output("check that the volumes or mounts that contain the target's files")


def test_a_single_check_while_a_file_hangs() -> None:
    """`precheck check` ends although an attempt hangs."""
    target = f"{TARGETS[0]}#attempt-timeout=100ms"
    done = run("check", target, command=CLI, inside=[HUNG], timeout=30)
    assert done.status == 1
    assert "the attempt is still running" in done.stdout


def test_a_credential_file_that_hangs_later(tmp_path: Path) -> None:
    """After a refused login, the gate checks once a second whether the credentials have changed.

    It reacts to signals even if the file system hangs during this check.
    """
    secret, other = tmp_path / "secret", tmp_path / "other"
    (tmp_path / "real").write_text("wrong")
    secret.symlink_to("real")
    other.symlink_to("/mnt/secret")
    with ScriptedHTTP() as web:
        web.on("/", respond(401))
        target = f"{web.url}/#user=me#password-file={secret}"
        with Gate(target, inside=[HUNG]) as gate:
            gate.wait_output("[auth-refused]")
            other.rename(secret)
            time.sleep(2.5)
            gate.signal(signal.SIGTERM)
            assert gate.wait(SOON).status == 143
