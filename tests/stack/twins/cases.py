"""The right answers of `precheck why --output json` for the stacks in `stacks.py`."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.stack.snapshot import Json
from tests.stack.twins import stacks
from tests.stack.twins.operators import ELSEWHERE

CREATE_BY_HAND = r"\bcreate (it|secret|the secret)\b"


@dataclass(frozen=True)
class Case:
    """A stack, and the answer for its namespace."""

    build: stacks.Builder
    # The only cause names one of these objects, and no others. If empty, it may name any.
    blames: tuple[str, ...] = ()
    # The cause contains these names, numbers and quotes.
    facts: tuple[str, ...] = ()
    verdicts: tuple[str, ...] = ("broken",)
    # A question about this object has the same answer.
    victim: str = ""
    # A note names this object.
    noted: str = ""
    # No cause mentions this object.
    innocent: str = ""
    # Neither the advice nor the command matches this pattern.
    bad_advice: str = ""
    # The stack has settled when all pods are ready, except those of the app `stuck`, and its
    # objects, events or logs contain `symptom`.
    stuck: str = ""
    symptom: str = ""

    def __str__(self) -> str:
        return self.build.__name__.replace("_", "-")

    @property
    def snapshot(self) -> Path:
        """The file with the recording of a real cluster."""
        return Path(__file__).with_name("snapshots") / f"{self}.jsonl"

    def problems(self, document: Json) -> list[str]:
        """Return what is wrong with an answer."""
        if document["verdict"] not in self.verdicts:
            return [f"the verdict is {document['verdict']}"]
        if document["verdict"] == "up":
            return list(self._problems_of_notes(document["notes"]))
        if len(document["causes"]) != 1:
            return [f"there are {len(document['causes'])} causes"]
        return list(self._problems_of_cause(document["causes"][0]))

    def _problems_of_notes(self, notes: list[str]) -> Iterator[str]:
        if self.noted not in " ".join(notes):
            yield f"no note names {self.noted}"

    def _problems_of_cause(self, cause: Json) -> Iterator[str]:
        blamed = set(map(_without_group, cause["objects"]))
        if self.blames and not blamed:
            yield "it blames no object"
        if self.blames and blamed - set(self.blames):
            yield f"it blames {sorted(blamed)}"
        whole = json.dumps(cause)
        for fact in self.facts:
            if not re.search(rf"\b{re.escape(fact)}\b", whole, re.IGNORECASE):
                yield f"it lacks {fact!r}"
        if self.innocent and self.innocent in whole:
            yield f"it mentions {self.innocent}"
        advice = f"{cause['command']}, {cause['advice']}"
        if self.bad_advice and re.search(self.bad_advice, advice):
            yield f"it advises: {advice}"


def _without_group(name: str) -> str:
    """Return `[NAMESPACE/]KIND/NAME` for `[NAMESPACE/]KIND.GROUP/NAME`."""
    return re.sub(r"\.[^/]+/", "/", name)


BROKEN = (
    Case(stacks.route_service, ("httproute/north",), ("atlass",), victim="httproute/north"),
    Case(stacks.route_port, ("httproute/south",), ("bakery", "8080", "80")),
    Case(stacks.route_not_accepted, ("httproute/east",), ("no listener allows it",)),
    Case(
        stacks.sync_by_annotation,
        blames=(f"{ELSEWHERE}/application/diary-live",),
        facts=("field is immutable",),
        victim="deployment/diary",
    ),
    Case(
        stacks.sync_by_label,
        blames=(f"{ELSEWHERE}/application/editor-live",),
        facts=("field is immutable",),
        victim="deployment/editor",
    ),
    Case(stacks.rollout_aborted, ("rollout/forum",), ("aborted", "error-rate"), victim="forum"),
    Case(
        stacks.rollout_workload_ref,
        blames=("rollout/gallery", "deployment/gallery-template"),
        facts=("absent:1", "gallery-template"),
        victim="rollout/gallery",
        bad_advice="scale",
        stuck="gallery",
        symptom="ErrImageNeverPull",
    ),
    Case(stacks.target_port, ("service/hotel",), ("8000", "8080"), victim="service/hotel"),
    Case(
        stacks.external_secret,
        blames=("externalsecret/from-vault",),
        facts=("inbox-login", "could not get secret data from provider"),
        victim="deployment/inbox",
        bad_advice=CREATE_BY_HAND,
        stuck="inbox",
        symptom="CreateContainerConfigError",
    ),
    Case(
        stacks.sealed_secret,
        blames=("sealedsecret/journal-login",),
        facts=("no key could decrypt",),
        victim="deployment/journal",
        bad_advice=CREATE_BY_HAND,
        stuck="journal",
        symptom="CreateContainerConfigError",
    ),
    Case(
        stacks.certificate,
        blames=("certificate/www",),
        facts=("kitchen-tls", "rateLimited"),
        victim="deployment/kitchen",
        bad_advice=CREATE_BY_HAND,
        stuck="kitchen",
        symptom="not found",
    ),
    Case(
        stacks.sleeping_database,
        blames=("cluster/loans",),
        facts=("hibernated",),
        victim="deployment/library",
        bad_advice="selector",
        stuck="library",
        symptom="[refused",
    ),
    Case(
        stacks.unknown_operator,
        blames=("spooler/prints",),
        facts=("the licence has expired",),
        victim="service/plotter",
        bad_advice="selector",
    ),
    Case(
        stacks.webhook,
        blames=(f"{ELSEWHERE}/deployment/warden",),
        facts=("absent:1", "pods.policy.example.org"),
        victim="deployment/nursery",
        bad_advice="correct the template",
        stuck="nursery",
        symptom="ReplicaFailure",
    ),
    # A cloud needs minutes to provide an address.
    Case(stacks.load_balancer, ("service/opera",), verdicts=("starting", "broken")),
    Case(stacks.strange_status, verdicts=("up",), noted="riddle"),
    Case(
        stacks.namesake,
        blames=("deployment/radio", "service/tunes"),
        facts=("tunes",),
        victim="deployment/radio",
        bad_advice=ELSEWHERE,
        stuck="radio",
        symptom="name-not-found",
    ),
    Case(
        stacks.harmless_policy,
        facts=("vineyard", "connect-timeout"),
        victim="deployment/tavern",
        innocent="allow-all",
        stuck="tavern",
        symptom="connect-timeout",
    ),
)


def healthy(**_: bool) -> list[Json]:
    """Return the healthy forms of all stacks. One question about all of them saves time."""
    objects = []
    for case in BROKEN:
        objects += case.build(broken=False)
    return objects


HEALTHY = Case(healthy, verdicts=("up",))
CASES = (*BROKEN, HEALTHY)

# The suite `operator` records these with the real CloudNativePG.
FAILED_DATABASE = Case(stacks.failed_database, ("database/orders",), ("nobody", "does not exist"))
FENCED = Case(
    stacks.fenced,
    blames=("cluster/pg",),
    facts=("cnpg.io/fencedInstances", "pg-rw:5432"),
    victim="deployment/web",
    bad_advice="probe",
)
