"""`precheck why` explains each broken stack of `tests/stack/stacks` in a real cluster, with the
role `view`.

All stacks run at the same time. With `PRECHECK_SNAPSHOTS=write`, the tests also renew the snapshots
that `make test` uses.
"""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime

import pytest
import yaml

from service_precheck.stack.why.reading.requests import KINDS
from tests.cluster.asking import SWAPS, User
from tests.cluster.helpers import Cluster, Namespace, Object
from tests.cluster.recorder import IS_RECORDING, record
from tests.stack.broken import IN_CLUSTER, Broken
from tests.stack.twins.operators import GROUPS

pytestmark = [pytest.mark.timeout(1200)]

# Even on a busy machine, all stacks show their problems within this many seconds.
TIMEOUT_SECONDS = 800


@dataclass
class Running:
    """A stack in its namespace, the time of the next question, and the last answer."""

    stack: Broken
    namespace: Namespace
    due: float = 0.0
    asked: int = 0
    is_held: bool = False
    text: str = ""
    problems: list[str] = field(default_factory=lambda: ["nobody has asked"])

    @property
    def elsewhere(self) -> str:
        """The name of the second namespace, which some stacks have."""
        return f"{self.namespace.name}-elsewhere"

    def objects(self) -> list[Object]:
        manifests = (self.stack.folder / "manifests.yaml").read_text()
        for written, instead in {**SWAPS, "elsewhere": self.elsewhere}.items():
            manifests = manifests.replace(written, instead)
        objects = [resource for resource in yaml.safe_load_all(manifests) if resource]
        for resource in objects:
            resource["metadata"].setdefault("namespace", self.namespace.name)
        return [
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.namespace.name}},
            *objects,
        ]

    def release(self) -> None:
        """In the stack with the back-off, start `orders` at the beginning of a long back-off of
        `shop`.

        Its manifest uses a fixed time for this. On a busy machine, that time may fall into a run of
        the gate.
        """
        (status,) = self.namespace.pod("shop")["status"].get("initContainerStatuses", [{}])
        end = status.get("state", {}).get("terminated") or status.get("lastState", {}).get(
            "terminated"
        )
        if status.get("restartCount", 0) >= 4 and "running" not in status["state"]:
            ago = time.time() - datetime.fromisoformat(end["finishedAt"]).timestamp()
            if ago < 30:
                self.namespace.kubectl("exec", "deployment/orders", "--", "touch", "/go")
                self.is_held = False

    def ask(self, user: User) -> None:
        words = [*self.stack.question.split(), "-n", self.namespace.name]
        done = user.why(*words, "-o", "json")
        self.text, self.asked = done.stdout + done.stderr, self.asked + 1
        document = json.loads(done.stdout)
        self.problems = self.stack.problems(sentences(document), document)
        if done.status != (self.stack.line("verdict") != "up"):
            self.problems.append(f"the exit status is {done.status}")


def sentences(document: Object) -> str:
    """Return the words of an answer. A second run for the text would take as long again."""
    found = [document["answer"], *document["notes"], *document["checked"]]
    for cause in document["causes"]:
        found += (cause["text"], cause["command"], cause["advice"])
        for step in cause["steps"]:
            found += (step["from"], step["text"], *step["quotes"])
    return "\n".join(filter(None, found))


@pytest.fixture(scope="module")
def viewer(cluster: Cluster) -> Iterator[User]:
    with Namespace(cluster, "viewer") as home:
        yield User.viewer(home, everywhere=True)


@pytest.fixture(scope="module")
def stacks(cluster: Cluster, viewer: User) -> Iterator[dict[str, Running]]:
    """Start all stacks, and ask about each until the answer is right.

    The keys are the stacks' names.
    """
    # The stack that takes longest comes first.
    slowest_first = sorted(IN_CLUSTER, key=lambda stack: -int(stack.line("after")))
    # The stack's name must not appear in the answers, whose words we check.
    every = [Running(stack, Namespace(cluster, "why")) for stack in slowest_first]
    back_off = every[0]
    back_off.is_held = True
    try:
        for trial in every:
            objects = {"apiVersion": "v1", "kind": "List", "items": trial.objects()}
            cluster.kubectl("apply", "-f", "-", stdin=json.dumps(objects))
            trial.due = time.monotonic() + int(trial.stack.line("after"))
        back_off.due, end = 0, time.monotonic() + TIMEOUT_SECONDS
        while (left := [trial for trial in every if trial.problems]) and time.monotonic() < end:
            if back_off.is_held:
                back_off.release()
            trial = min(left, key=lambda trial: float("inf") if trial.is_held else trial.due)
            if trial.is_held or trial.due > time.monotonic():
                time.sleep(1)
                continue
            trial.ask(viewer)
            # The back-off lasts only for a while, so it keeps its place at the front.
            trial.due = 0 if trial is back_off and trial.asked < 5 else time.monotonic() + 5
            if not trial.problems and IS_RECORDING:
                text = record(cluster, trial.namespace.name, trial.elsewhere)
                (trial.stack.folder / "snapshot.jsonl").write_text(text)
        yield {str(trial.stack): trial for trial in every}
    finally:
        names = [name for trial in every for name in (trial.namespace.name, trial.elsewhere)]
        cluster.kubectl(
            "delete", "namespace", *names, "--ignore-not-found", "--wait=false", check=False
        )


@pytest.mark.parametrize("stack", IN_CLUSTER, ids=str)
def test_answer(stacks: dict[str, Running], stack: Broken) -> None:
    """The answer names the objects to correct, and contains what `expected.txt` demands."""
    running = stacks[str(stack)]
    assert running.problems == [], running.text + running.namespace.problems()


def test_where_permissions_end(stacks: dict[str, Running]) -> None:
    """Somebody who may read only one namespace gets the host in the other, and the gate's last
    cause."""
    running = stacks["cause-in-another-namespace"]
    done = User.viewer(running.namespace, everywhere=False).why("shop", "-o", "json")
    host = f"db.{running.elsewhere}.svc:5432"
    assert done.status == 1
    (cause,) = json.loads(done.stdout)["causes"]
    assert cause["kind"] == "outside"
    assert host in cause["text"]
    assert "namespace" in cause["text"]
    assert re.search(r"\[(refused|connect-timeout)\]", done.stdout)


def is_list_of_custom_kind(event: Object) -> bool:
    """Return True if an audit event is about a list in a group that Kubernetes does not own."""
    group = event["objectRef"].get("apiGroup", "")
    is_custom = group in GROUPS.values() or ("." in group and not group.endswith(".k8s.io"))
    return is_custom and event["verb"] == "list"


def test_it_only_reads(cluster: Cluster, stacks: dict[str, Running]) -> None:
    """In all these stacks, `why` has requested no Secret, and has changed nothing."""
    requests = {
        (event["verb"], event["objectRef"]["resource"])
        for event in cluster.audit(":viewer")
        if re.search(r":(viewer|why-\d+)-\w+:viewer$", event["user"].get("username", ""))
        and "objectRef" in event
        # Whether kubectl knows custom kinds depends on the tests before this one.
        and not is_list_of_custom_kind(event)
    }
    assert requests == {
        ("get", "pods"),
        *(("list", kind) for kind in (*",".join(KINDS).split(","), "events", "ingresses")),
        ("list", "configmaps"),
        ("list", "cronjobs"),
        ("list", "replicasets"),
    }
