"""Run `precheck rollout` on a snapshot, with a simulated clock."""

import io
import json
import re
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path

import jsonschema
import pytest

from harness.cluster.asking import SWAPS
from harness.process import call
from harness.transcripts import COLUMNS, check_transcript
from service_precheck.cli import rollout_run
from service_precheck.report.output import STDERR, STDOUT
from service_precheck.stack.inputs import api
from service_precheck.stack.rollout.changes import Changes
from service_precheck.stack.rollout.sources.cluster import KINDS
from service_precheck.system import clock
from tests.stack.snapshot import STACKS, Json, Replay, Snapshot
from tests.stack.why.situations import ago

SCHEMA = json.loads((Path(__file__).parents[3] / "docs/schemas/rollout-v1.json").read_text())
# It gets the seconds since the start before each look, and may change the snapshot.
Script = Callable[[float], object]


@dataclass
class Run:
    status: int
    stdout: str
    log: str

    @property
    def document(self) -> Json:
        document = json.loads(self.stdout)
        jsonschema.validate(document, SCHEMA)
        return document

    @property
    def result(self) -> str:
        return self.document["result"]

    @property
    def seconds(self) -> float:
        return self.document["seconds"]

    @property
    def kinds(self) -> list[str]:
        return sorted(cause["kind"] for cause in self.document["why"]["causes"])

    @property
    def states(self) -> dict[str, str]:
        return {item["name"].partition("/")[2]: item["state"] for item in self.document["objects"]}

    @property
    def notes(self) -> str:
        return "\n".join(self.document["notes"])


def rollout(
    snapshot: Snapshot,
    *words: str,
    script: Script = lambda _: None,
    manifests: list[Json] | str | None = None,
    env: dict[str, str] | None = None,
) -> Run:
    """Run the command. Without words or manifests that choose workloads, it follows all."""
    began = snapshot.now

    class Cluster(Replay):
        def begin_round(self, _deadline: float = 0) -> None:
            script(snapshot.now - began)

    def sleep(seconds: float) -> None:
        snapshot.now += max(seconds, 0.001)

    with pytest.MonkeyPatch.context() as patch:
        if manifests is not None:
            is_text = isinstance(manifests, str)
            text = manifests if is_text else "\n---\n".join(map(json.dumps, manifests))
            patch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(text.encode())))
            words = ("-f", "-", *words)
        elif "--" not in words and all(word.startswith("--") for word in words):
            words = (*names_in(snapshot), *words)
        patch.setattr(api, "running_proxy", lambda _: nullcontext())
        patch.setattr(api, "Api", lambda *_: Cluster(snapshot))
        patch.setattr(Changes, "watch", lambda *_: None)
        patch.setattr(clock, "monotonic", lambda: snapshot.now)
        patch.setattr(clock, "sleep", sleep)
        patch.setattr("time.process_time", lambda: 0)
        done = call("rollout", "--output=json", *words, env=env)
    return Run(done.status, done.stdout, done.stderr)


def check_example(
    mark: str, arguments: str, output: str, page: str = "docs/guides/rollout.md"
) -> None:
    """Assert that a page has this output. With `PRECHECK_SNAPSHOTS=write`, renew it."""
    check_transcript(page, f"rollout:{mark}", f"precheck rollout {arguments}", output)


def use_a_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    """Wrap the result as the examples do. The progress gets no live line."""
    widths = {STDOUT: COLUMNS, STDERR: 0}
    monkeypatch.setattr(rollout_run, "terminal_columns", widths.get)


def manifests_of(stack: str) -> str:
    """Return the manifests of a stack, with the images that its snapshot has."""
    text = (STACKS / stack / "manifests.yaml").read_text()
    for written, instead in SWAPS.items():
        text = text.replace(written, instead)
    return text


def names_in(snapshot: Snapshot) -> list[str]:
    return [
        f"{item['metadata']['namespace']}/{item['kind']}/{item['metadata']['name']}"
        for item in snapshot.objects
        if item["kind"].lower() in KINDS
    ]


def retrying(snapshot: Snapshot) -> Script:
    """Return a script in which each failed attempt has just failed again."""

    def script(_elapsed: float) -> None:
        now = ago(snapshot, 0)
        for item in snapshot.objects:
            if item["kind"] == "Event":
                item["lastTimestamp"] = now
            for status in statuses(item):
                for state in (status["state"], status["lastState"]):
                    if "terminated" in state and status["restartCount"]:
                        state["terminated"] |= {"startedAt": now, "finishedAt": now}
                if "running" in status["state"] and status["restartCount"]:
                    status["state"]["running"]["startedAt"] = now

    return script


def with_pull_error(message: str) -> Snapshot:
    """Return a stack in which the image of `pricing` fails with this message."""
    snapshot = Snapshot.of("image-cannot-be-pulled")
    for item in snapshot.objects:
        if item["kind"] == "Event" and item["message"].startswith("Failed to pull"):
            item["message"] = re.sub(r'(?s)": .*', f'": {message}', item["message"])
    return snapshot


def with_retries_left(log: str) -> Snapshot:
    """Return a stack whose Job `migrate` has failed twice with this log, and will try again."""
    snapshot = Snapshot.of("migration-failed")
    snapshot.manifest("Job", "migrate")["status"] = {"failed": 2}
    snapshot.logs |= {key: log for key in snapshot.logs if key.startswith("shop/migrate")}
    return snapshot


def failing_again(snapshot: Snapshot) -> Script:
    """Return a script in which an attempt of the Job `migrate` has always just failed."""

    def script(_elapsed: float) -> None:
        now = ago(snapshot, 0)
        for item in snapshot.objects:
            for status in statuses(item) if item["metadata"]["name"].startswith("migrate") else ():
                status["state"]["terminated"] |= {"startedAt": now, "finishedAt": now}

    return script


def statuses(item: Json) -> list[Json]:
    status = item.get("status", {})
    return [*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())]


def replace_workload(snapshot: Snapshot, name: str, source: Snapshot, original: str) -> None:
    """Give the snapshot a copy of another one's Deployment and pod, in place of its own."""
    snapshot.objects[:] = [item for item in snapshot.objects if not _belongs_to(item, name)]
    for item in source.objects:
        if _belongs_to(item, original):
            copy = json.loads(json.dumps(item).replace(f'"{original}', f'"{name}'))
            for status in statuses(copy):
                if "running" in status["state"]:
                    status["state"]["running"]["startedAt"] = ago(snapshot, 20)
            snapshot.objects.append(copy)


def _belongs_to(item: Json, name: str) -> bool:
    return item["kind"] in ("Deployment", "Pod") and item["metadata"]["name"].startswith(name)
