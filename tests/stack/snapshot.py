"""Snapshots of a real cluster, and an API server that answers from them.

`tests/cluster/recorder.py` takes the snapshots. A test may change one to show what our cluster
cannot, such as a node that is lost.
"""

import json
from collections import deque
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from pathlib import Path
from typing import Any

import pytest

from service_precheck.kubernetes.kinds import built_in
from service_precheck.stack.inputs import api
from service_precheck.stack.inputs.requests import CustomKinds, Listing, Log, Reply, Request
from service_precheck.stack.model.objects.parsing import BUILT_IN_GROUP
from service_precheck.stack.why.answer import show
from service_precheck.stack.why.answer.answer import Answer
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.search.search import why

Json = dict[str, Any]
STACKS = Path(__file__).parent / "stacks"
HOME = "shop"
LACKS_KIND = Reply(error="the server has no such kind", status=HTTPStatus.NOT_FOUND)
# These fields only make snapshots longer.
NOISE = frozenset(
    (
        *(
            "allocatedResources",
            "containerID",
            "hostIPs",
            "imageID",
            "podIPs",
            "projected",
            "resourceVersion",
        ),
        *(
            "kubectl.kubernetes.io/last-applied-configuration",
            "terminationMessagePath",
            "tolerations",
            "user",
        ),
        *(
            "enableServiceLinks",
            "ipFamilies",
            "lastProbeTime",
            "preemptionPolicy",
        ),
        *(
            "recursiveReadOnly",
            "reportingComponent",
            "reportingInstance",
            "terminationMessagePolicy",
        ),
    )
)


@dataclass
class Snapshot:
    """The objects and logs of a cluster at the time `now`.

    The keys of `logs` are `NAMESPACE/POD/CONTAINER`, followed by ` --previous` for the run before
    the current one. A key that ends with ` --since-time` has the recent lines, if these differ from
    the whole log. `forbidden` contains words such as `logs` or `--namespace=x`. Requests with one
    of these words fail. `discovery` has the output of `api-resources --output=name` and of
    `api-versions`. Without it, the cluster has every kind. `requests` lists those that would reach
    the cluster.
    """

    now: float
    objects: list[Json]
    logs: dict[str, str]
    forbidden: set[str] = field(default_factory=set)
    requests: list[str] = field(default_factory=list)
    discovery: dict[str, str] = field(default_factory=dict)

    @classmethod
    def of(cls, name: str) -> Snapshot:
        """Read the snapshot of the stack in the folder with this name."""
        return cls.read(STACKS / name / "snapshot.jsonl")

    @classmethod
    def read(cls, path: Path) -> Snapshot:
        """Read a snapshot's file."""
        first, *objects = map(json.loads, path.read_text().splitlines())
        return cls(first["now"], objects, first["logs"], discovery=first.get("discovery", {}))

    def lines(self) -> str:
        """Return the text of a snapshot's file."""
        first = {"now": self.now, "logs": self.logs, "discovery": self.discovery}
        rows = (first, *map(_without_noise, self.objects))
        return "".join(json.dumps(row, separators=(",", ":")) + "\n" for row in rows)

    def manifest(self, kind: str, start: str) -> Json:
        """Return the only object of a kind whose name starts with a text."""
        (found,) = (
            resource
            for resource in self.objects
            if resource["kind"] == kind and resource["metadata"]["name"].startswith(start)
        )
        return found

    def send(self, request: Request) -> Reply:
        """Answer as `Api` would."""
        match request:
            case Listing():
                replies = [
                    self._list(replace(request, kinds=word)) for word in request.kinds.split(",")
                ]
                failure = next((reply for reply in replies if reply.error), Reply())
                return replace(failure, pages=deque(p for reply in replies for p in reply.pages))
            case Log():
                return self._log(request)
            case CustomKinds():
                names = self.discovery.get("api-resources", "").split()
                custom = (n for n in names if not BUILT_IN_GROUP.fullmatch(n.partition(".")[2]))
                return self._refusal("api-resources") or Reply("\n".join(custom))

    def _refusal(self, *words: str) -> Reply | None:
        """Note a request in the words of kubectl. Return a reply if it is forbidden."""
        self.requests.append(" ".join(words))
        if self.forbidden & set(words):
            return Reply(error=f"{words[:2][-1]} is forbidden", status=HTTPStatus.FORBIDDEN)
        return None

    def _log(self, log: Log) -> Reply:
        key = f"{log.namespace}/{log.pod}/{log.container}" + " --previous" * log.previous
        if log.since and f"{key} --since-time" in self.logs:
            key += " --since-time"
        if refusal := self._refusal("logs", log.pod, f"--namespace={log.namespace}", key):
            return refusal
        if key not in self.logs:
            return Reply(error="no such log", status=HTTPStatus.BAD_REQUEST)
        return Reply(self.logs[key])

    def _list(self, listing: Listing) -> Reply:
        word, namespace = listing.kinds, listing.namespace
        if self._lacks_kind(word):
            return LACKS_KIND
        scope = f"--namespace={namespace}" if namespace else "--all-namespaces"
        if refusal := self._refusal("get", word, scope, listing.labels, listing.fields):
            return refusal
        name = word.partition(".")[0]
        kinds = {name, name.removesuffix("ies") + "y"}
        if kind := built_in(name):
            kinds.add(kind.name)
        items = [
            resource
            for resource in self.objects
            if kinds & {resource["kind"].lower() + ending for ending in ("", "s", "es")}
            and (not namespace or resource["metadata"].get("namespace") in (namespace, None))
            and _has_field(resource, listing.fields)
            and _has_labels(resource, listing.labels)
        ]
        return Reply(pages=deque([json.dumps({"metadata": {}, "items": items})]))

    def _lacks_kind(self, word: str) -> bool:
        kind, _, group = word.partition(".")
        if not group or not self.discovery:
            return False
        if f"{group}/" not in self.discovery["api-versions"]:
            return True
        # A test may have added an object of a further kind.
        added = {resource["kind"].lower() for resource in self.objects}
        if added & {kind, kind.removesuffix("s")}:
            return False
        return kind not in self.discovery.get("api-resources", kind)

    def answer(self, question: str = "", *, logs: bool = True) -> Answer:
        return why(Cluster(Replay(self), "", logs=logs), question)

    def text(self, question: str = "", *, logs: bool = True) -> str:
        return "".join(f"{line}\n" for line in show.text(self.answer(question, logs=logs)))

    def document(self, question: str = "") -> Json:
        found: Json = json.loads("".join(show.as_json(self.answer(question))))
        return found

    def replace_cluster(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Let the commands in this process read the snapshot."""
        monkeypatch.setattr(api, "running_proxy", lambda _: nullcontext())
        monkeypatch.setattr(api, "Api", lambda *_: Replay(self))


@dataclass
class Replay:
    """Replaces `Api`."""

    snapshot: Snapshot
    options: tuple[str, ...] = ()
    namespace: str = HOME

    @property
    def count(self) -> int:
        return len(self.snapshot.requests)

    def now(self) -> float:
        return self.snapshot.now

    def time_of_next_change(self) -> float:
        return self.snapshot.now

    def send(self, request: Request) -> Reply:
        return self.snapshot.send(request)

    def log_in(self) -> None:
        pass

    def begin_round(self, _deadline: float = 0) -> None:
        pass

    def watch(self, *_) -> tuple[()]:
        return ()


def _has_field(manifest: Any, selector: str) -> bool:
    path, _, value = selector.partition("=")
    for name in path.split(".") if path else ():
        manifest = manifest.get(name, {})
    return not path or manifest == value


def _has_labels(manifest: Json, selector: str) -> bool:
    wanted = dict(pair.split("=") for pair in selector.split(",") if pair)
    return bool(wanted.items() <= manifest["metadata"].get("labels", {}).items())


def _without_noise(value: object) -> object:
    if isinstance(value, dict):
        return {key: _without_noise(entry) for key, entry in value.items() if key not in NOISE}
    return list(map(_without_noise, value)) if isinstance(value, list) else value
