"""`precheck why` explains each broken stack of `tests/stack/stacks` in a real cluster, with the
role `view`.

All stacks run at the same time. With `PRECHECK_SNAPSHOTS=write`, the tests also renew the snapshots
that `make test` uses.
"""

import json
import re
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property

import pytest
import yaml

from harness.cluster.asking import SWAPS, User
from harness.cluster.helpers import Cluster, Namespace, Object
from harness.cluster.policy import installed
from service_precheck.arguments import WAIT_FOR
from service_precheck.stack.why.fetching.requests import KINDS
from tests.cluster.progress import gate_has_reported, stages
from tests.cluster.recorder import IS_RECORDING, record
from tests.stack.broken import IN_CLUSTER, Broken
from tests.stack.snapshot import Snapshot
from tests.stack.twins.operators import GROUPS

pytestmark = [pytest.mark.timeout(1200)]

# Even on a busy machine, all stacks show their problems within this many seconds.
TIMEOUT_SECONDS = 800
POLL_SECONDS = 5
BACK_OFF = "timeout-causes-a-back-off"


@dataclass
class Running:
    """A stack in its namespace, and the answer about it.

    `due` is the time of the question, or None while the cluster does not show the problem.
    """

    stack: Broken
    namespace: Namespace
    due: float | None = None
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

    @cached_property
    def expected_stages(self) -> Counter[str]:
        """The stages in the snapshot. A new stack has none yet."""
        snapshot = self.stack.folder / "snapshot.jsonl"
        return stages(Snapshot.read(snapshot).objects if snapshot.exists() else ())

    def observe(self, all_pods: list[Object]) -> None:
        """Set the time of the question, once the pods have reached their stages."""
        if self.is_held:
            self.release()
        homes = self.namespace.name, self.elsewhere
        pods = [pod for pod in all_pods if pod["metadata"]["namespace"] in homes]
        if missing := self.expected_stages - stages(pods):
            self.problems = [f"the cluster does not show {dict(missing)}"]
        elif all(gate_has_reported(self.namespace.cluster, pod) for pod in pods):
            self.due = time.monotonic() + int(self.stack.line("after"))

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
        self.text = done.stdout + done.stderr
        document = json.loads(done.stdout)
        self.problems = self.stack.problems(sentences(document), document)
        if done.status != (self.stack.line("verdict") != "up"):
            self.problems.append(f"the exit status is {done.status}")
        if IS_RECORDING and not self.problems:
            text = record(user.cluster, self.namespace.name, self.elsewhere)
            (self.stack.folder / "snapshot.jsonl").write_text(text)


def ask_each_once(trials: list[Running], user: User) -> None:
    """Ask about each stack when it is due. If several are, the earlier in the list comes first."""
    left, end = list(trials), time.monotonic() + TIMEOUT_SECONDS
    next_poll = 0.0
    while left and (now := time.monotonic()) < end:
        starting = [trial for trial in left if trial.due is None]
        due = [trial for trial in left if trial.due is not None and trial.due <= now]
        if starting and next_poll <= now:
            listed = user.cluster.kubectl("get", "pods", "--all-namespaces", "--output=json")
            pods = json.loads(listed)["items"]
            for trial in starting:
                trial.observe(pods)
            next_poll = time.monotonic() + POLL_SECONDS
        elif due:
            due[0].ask(user)
            left.remove(due[0])
        else:
            time.sleep(1)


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
    """Start all stacks, and ask about each. The keys are the stacks' names."""
    # The stack's name must not appear in the answers, whose words we check.
    every = [
        Running(stack, Namespace(cluster, "why"), is_held=str(stack) == BACK_OFF)
        for stack in IN_CLUSTER
    ]
    # A back-off and a slow start last only for a while, so they come first.
    every.sort(key=lambda trial: (not trial.is_held, trial.stack.line("verdict") != "starting"))
    policies = ExitStack()
    try:
        for trial in every:
            if WAIT_FOR in json.dumps(trial.objects()):
                trial.namespace.create()
                policies.enter_context(installed(trial.namespace))
        for trial in every:
            objects = {"apiVersion": "v1", "kind": "List", "items": trial.objects()}
            cluster.kubectl("apply", "-f", "-", stdin=json.dumps(objects))
        ask_each_once(every, viewer)
        yield {str(trial.stack): trial for trial in every}
    finally:
        policies.close()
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
        *(("list", kind) for kind in (*KINDS, "events", "ingresses")),
        ("list", "configmaps"),
        ("list", "cronjobs"),
        ("list", "replicasets"),
    }
