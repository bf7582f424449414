"""Snapshots of a real cluster, and a kubectl that answers from them.

`tests/cluster/recorder.py` takes the snapshots. A test may change one to show what our cluster
cannot, such as a node that is lost.
"""

import json
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from service_precheck.kubernetes.kinds import built_in

# The program `kubectl` imports this module for each request, and must not load the model.
# ruff: noqa: PLC0415
if TYPE_CHECKING:
    from service_precheck.stack.inputs.kubectl import Reply
    from service_precheck.stack.why.answer.answer import Answer

Json = dict[str, Any]
STACKS = Path(__file__).parent / "stacks"
HOME = "shop"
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


class Printed(NamedTuple):
    output: str = ""
    error: str = ""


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

    def run(self, words: tuple[str, ...]) -> Reply:
        from service_precheck.stack.inputs.kubectl import Reply

        return Reply(*self.respond(words))

    def respond(self, words: tuple[str, ...]) -> Printed:
        """Answer as kubectl would."""
        if words[0] == "config":
            return Printed(json.dumps(kubeconfig()))
        if words[0] == "get" and words[1].startswith("--raw="):
            return self._page(words[1].removeprefix("--raw="))
        self.requests.append(" ".join(words))
        if self.forbidden & set(words):
            return Printed(error=f"Error from server (Forbidden): {words[1]} is forbidden")
        if words[0] in ("api-resources", "api-versions"):
            return Printed(self.discovery.get(words[0], ""))
        options = dict(word.partition("=")[::2] for word in words[2:])
        namespace = options.get("--namespace", HOME)
        if words[0] == "logs":
            key = f"{namespace}/{words[1]}/{options['--container']}"
            key += " --previous" if "--previous" in options else ""
            if "--since-time" in options and f"{key} --since-time" in self.logs:
                key += " --since-time"
            return (
                Printed(self.logs[key])
                if key in self.logs
                else Printed(error="Error from server (BadRequest): no such log")
            )
        allowed = [word for word in words[1].split(",") if word not in self.forbidden]
        error = "" if ",".join(allowed) == words[1] else "Error from server (Forbidden): forbidden"
        kinds = {word.partition(".")[0] for word in allowed}
        for word in allowed:
            if self._lacks_kind(word):
                return Printed(error=f'error: the server doesn\'t have a resource type "{word}"')
        kinds |= {kind.name for word in kinds if (kind := built_in(word))}
        kinds |= {f"{word[:-3]}y" for word in kinds if word.endswith("ies")}
        items = [
            resource
            for resource in self.objects
            if kinds & {resource["kind"].lower() + ending for ending in ("", "s", "es")}
            and (
                "--all-namespaces" in options
                or resource["metadata"].get("namespace") in (namespace, None)
            )
            and _has_field(resource, options.get("--field-selector", ""))
            and _has_labels(resource, options.get("--selector", ""))
        ]
        return Printed(json.dumps({"items": items}), error)

    def _page(self, url: str) -> Printed:
        """Answer a raw request with one page. It counts as the usual request for that kind."""
        *folders, plural = url.partition("?")[0].split("/")
        scope = f"--namespace={folders[-1]}" if "namespaces" in folders else "--all-namespaces"
        listed = self.respond(("get", plural, scope))
        if listed.error:
            return listed
        items = json.loads(listed.output)["items"]
        page = {"metadata": {}, "items": items}
        for item in items:
            page["apiVersion"] = item.pop("apiVersion", "v1")
            page["kind"] = f"{item.pop('kind')}List"
        return Printed(json.dumps(page))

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
        from service_precheck.stack.inputs.kubectl import Kubectl
        from service_precheck.stack.why.reading.cluster import Cluster
        from service_precheck.stack.why.search.search import why

        snapshot = self

        class Replay(Kubectl):
            def run(self, words: tuple[str, ...]) -> Reply:
                return snapshot.run(words)

        return why(Cluster(Replay(), "", self.now, logs=logs), question)

    def text(self, question: str = "", *, logs: bool = True) -> str:
        from service_precheck.stack.why.answer import show

        return "".join(f"{line}\n" for line in show.text(self.answer(question, logs=logs)))

    def document(self, question: str = "") -> Json:
        from service_precheck.stack.why.answer import show

        found: Json = json.loads("".join(show.as_json(self.answer(question))))
        return found


def kubeconfig(server: str = "https://cluster.example", namespace: str = HOME) -> Json:
    """Return the output of `kubectl config view --minify`."""
    return {
        "clusters": [{"name": "test", "cluster": {"server": server}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "namespace": namespace}}],
    }


def install_kubectl(folder: Path, stack: str) -> Path:
    """Create a program `kubectl` that answers from a stack's snapshot.

    Return the file that lists its requests.
    """
    requests, program = folder / "requests", folder / "kubectl"
    program.write_text(f"""#!{sys.executable}
import sys
sys.path.insert(0, {str(STACKS.parents[2])!r})
from tests.stack.snapshot import Snapshot
print(*sys.argv[1:], file=open({str(requests)!r}, "a"))
reply = Snapshot.of({stack!r}).respond(tuple(sys.argv[1:]))
print(reply.output)
sys.exit(reply.error or None)
""")
    program.chmod(0o755)
    return requests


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
