"""The log has a line for each change, and the result is `why`'s answer."""

import json
import os
import re
import shlex

import pytest

from service_precheck.stack.inputs.manifests import objects_in
from service_precheck.stack.model.containers.known_secrets import ReleaseSecrets
from service_precheck.stack.why.answer.show import next_step
from tests.stack.rollout.simulation import rollout
from tests.stack.snapshot import Snapshot
from tests.stack.why.situations import with_log


def test_a_line_each_minute():
    """Otherwise, a CI system may take the job for dead. Growing durations are not changes."""
    run = rollout(Snapshot.of("job-still-running"), "--timeout=150s")
    progress, _, _ = run.log.partition("\n\n")
    times = [line.split()[0] for line in progress.splitlines()]
    assert times == ["0:00", "0:00", "0:00", "1:00", "2:00", "2:30"]


def test_the_answer_is_that_of_why():
    """For one workload, even the headline is the same."""
    snapshot = Snapshot.of("name-misspelt")
    run = rollout(snapshot, "cart", "--output=text")
    assert run.stdout == snapshot.text("cart")


def test_a_log_cannot_command_the_ci_system():
    """The output quotes logs, which anybody may influence."""
    snapshot = with_log(Snapshot.of("crash-with-last-words"), "search", "::error::x\x1b[2J\r")
    run = rollout(snapshot, "--timeout=1s", "--output=text")
    assert "error::x" in run.stdout
    assert not re.search(r"(?m)^\s*::|[\r\x1b]", run.stdout + run.log)


@pytest.mark.parametrize(
    ("stack", "lines"),
    [
        ("secret-missing", [" 0:20  stops in 40 s: there is no secret api-database [missing]"]),
        ("crash-with-last-words", [" 1:10  stops at the next failure: search keeps crashing"]),
        ("readiness-gets-404", [" 0:30  times out in 60 s: the readiness probe of api fails"]),
    ],
)
def test_the_live_line(monkeypatch, stack, lines):
    """It shows the cause and the end, fits the terminal, and leaves nothing behind."""
    monkeypatch.setattr(os, "get_terminal_size", lambda _: os.terminal_size((80, 24)))
    log = rollout(Snapshot.of(stack), "--timeout=90s").log
    assert all(f"\r{line}" in log for line in lines)
    assert max(map(len, re.split("[\r\n]", log))) <= 80
    assert not log.rpartition("\r")[2].strip().startswith(("stops", "times"))


def test_a_long_command_in_a_terminal():
    """It breaks only between words, and a shell still understands the lines."""
    command = (
        "kubectl logs kratos-automigrate-7d4b9c8f6d-x1x2x -c kratos-automigrate -n a-long-name"
    )
    lines = next_step(command, "then fix the cause, and " * 4, 80)
    assert max(map(len, lines)) <= 80
    pasted = "\n".join(lines).removeprefix("Next:").replace("\\\n", "")
    assert shlex.split(pasted, comments=True) == command.split()


def test_the_secrets_of_the_manifests():
    """A log may repeat a value that only the release's Secret shows to be secret."""
    snapshot = with_log(Snapshot.of("crash-with-last-words"), "search", "bad input: Tr0ub4dor-x9")
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}}
    secret["stringData"] = {"url": "redis://app:Tr0ub4dor-x9@cache"}
    manifests = [secret, snapshot.manifest("Deployment", "search")]
    run = rollout(snapshot, "--timeout=1s", manifests=manifests)
    assert "bad input: ***" in run.stdout
    assert not any("get secret" in request for request in snapshot.requests)


@pytest.mark.parametrize(
    ("key", "value", "text", "shown"),
    [
        ("app.yaml", "db:\n  password: Zx81kQpw77\n  pool: 5", "bad Zx81kQpw77", "bad ***"),
        ("tls.key", "-----BEGIN\nMIIEvQIBADANBgkq\n-----END", "at MIIEvQIBADANBgkq", "at ***"),
        ("password", "crocodile", "cannot parse crocodile", "cannot parse ***"),
        ("user", "api-database-user", "there is no secret api-database", ""),
        ("hook", "https://hooks.example.com/T0/B1", "https://api.example.com is down", ""),
        ("key-file", "/etc/app/tls.key", "cannot read /etc/app/config.yaml", ""),
        ("mode", "crashing", "it keeps crashing", ""),
    ],
)
def test_what_a_secret_masks(key, value, text, shown):
    """A file's lines count, too. A value that is not a password masks nothing that resembles it."""
    secret = {"apiVersion": "v1", "kind": "Secret", "stringData": {key: value}}
    secrets = ReleaseSecrets(objects_in(json.dumps(secret), "shop"))
    assert secrets.redact(text) == (shown or text)


def test_a_host_from_a_secret():
    """The cause would name it, too."""
    snapshot = with_log(
        Snapshot.of("crash-with-last-words"),
        "search",
        "dial tcp: lookup tenant-db7 on 10.96.0.10:53: no such host",
    )
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}}
    secret["stringData"] = {"host": "tenant-db7"}
    run = rollout(
        snapshot, "--timeout=1s", manifests=[secret, snapshot.manifest("Deployment", "search")]
    )
    assert run.kinds == ["missing"]
    assert "tenant-db7" not in run.stdout + run.log


@pytest.mark.parametrize(("stack", "count"), [("all-is-up", 0), ("command-not-found", 1)])
def test_in_github_actions(tmp_path, capfd, stack, count):
    """A failure gets one annotation, and the whole answer goes into the summary."""
    summary = tmp_path / "summary.md"
    summary.touch()
    rollout(Snapshot.of(stack), env={"GITHUB_ACTIONS": "true", "GITHUB_STEP_SUMMARY": str(summary)})
    assert len(re.findall(r"(?m)^::error title=.*::.*cannot run", capfd.readouterr().err)) == count
    assert summary.read_text().count("\n    Next: kubectl") == count
