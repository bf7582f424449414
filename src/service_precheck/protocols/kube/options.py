"""The options of a `kube:` target, their validation, and `Spec`, which reads a target."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto
from typing import Self

from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.kubernetes.kinds import Kind, Query, built_in
from service_precheck.kubernetes.locate import own_namespace
from service_precheck.kubernetes.rules import has_rule
from service_precheck.kubernetes.selector import check_selector
from service_precheck.targets import values
from service_precheck.targets.options.json_option import JSON
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import FLAG, NUMBER, PATH, TEXT, choice

from .fields import read_condition, read_path
from .paths import read_names


def _read_selector(text: str) -> str:
    try:
        check_selector(text)
    except ValueError as error:
        advice = "write it like app=web,tier!=db"
        if text.count("(") > text.count(")"):
            # The target is probably in a group. There, a comma or a closing parenthesis ends the
            # target.
            advice += "; in a group, write %2C for a comma and %29 for a )"
        raise invalid(f"{text!r} is not a label selector: {error}", advice) from error
    return text


NODE_NAME_HINT = (
    "add this to the container: "
    "env: [{name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]"
)

OPTIONS = (
    Option(
        "selector",
        values.ValueKind("LABELS", _read_selector),
        "choose objects by their labels, such as app=web,tier!=db, instead of by name",
    ),
    Option("all", FLAG, "all objects of the kind in the namespace must be ready", False),
    Option("all-namespaces", FLAG, "like #all, in all namespaces", False),
    Option("min", NUMBER, "how many endpoints or selected objects must be ready"),
    Option(
        "condition",
        values.ValueKind("NAME:STATUS", read_condition),
        "a condition that the object must have, such as Ready or Ready:False",
        many=True,
    ),
    Option(
        "jsonpath",
        values.ValueKind(JSON.shape, read_path),
        "a field and its value, such as .status.phase:Running or .status.replicas:>1; "
        "without a value, the field only has to exist",
        many=True,
    ),
    Option("exists", FLAG, "ready as soon as the object exists", False),
    Option("absent", FLAG, "ready when the object is gone", False),
    Option("key", TEXT, "a key that the configmap or secret must have", many=True),
    Option(
        "same-node",
        FLAG,
        "check only the pods on the node where the gate runs ($NODE_NAME)",
        False,
    ),
    Option(
        "failed",
        choice("fail", "wait"),
        "fail: a failed job, or a deployment past its progress deadline, makes the gate exit with "
        "an error; wait: keep waiting (default: fail for jobs, wait for deployments)",
    ),
    PROXY,
    Option(
        "kubeconfig",
        PATH,
        "the kubeconfig file to use instead of the files that kubectl uses",
        # The file can name an exec plugin, and an annotation is itself a file.
        allowed_in_annotation=False,
    ),
    Option(
        "context", TEXT, "the context to use instead of the current context of the kubeconfig file"
    ),
)


class Criterion(Enum):
    """The ways to judge an object. Options can replace RULES, the rules of the object's kind."""

    ABSENT = auto()
    EXISTS = auto()
    FIELDS = auto()
    KEYS = auto()
    ENDPOINTS = auto()
    RULES = auto()


# These options replace the rules of any kind.
_REPLACE_RULES = {"exists", "absent", "condition", "jsonpath"}
_ENDPOINT_SLICES = Kind("endpointslice", "endpointslices", "discovery.k8s.io", "v1")
_PODS = Kind("pod", "pods", "", "v1")


@dataclass(frozen=True)
class Spec:
    """The requirements of a `kube:` target.

    `kind` is the kind as the target writes it. `namespace` is empty if the target names none.
    Without a `name`, the target is about all objects that match `selector`, or about all objects of
    its kind if `selector` is empty, too. `min_ready` is the number of objects or endpoints that
    must be ready, or 0 if the target does not set one. With `needs_all`, all of them must be ready,
    even if `min_ready` is smaller.
    """

    namespace: str
    kind: str
    name: str
    selector: str
    min_ready: int
    needs_all: bool
    conditions: tuple[str, ...]
    paths: tuple[str, ...]
    keys: tuple[str, ...]
    exists: bool
    absent: bool
    all_namespaces: bool
    same_node: bool
    # The value of `#failed=`, or "" for the default of the kind.
    failed: str

    @classmethod
    def from_target(cls, target: Target) -> Self:
        """Return the requirements of a target. Raises UsageError for an invalid path."""
        namespace, kind, name = read_names(target)
        return cls(
            namespace=namespace,
            kind=kind,
            name=name,
            selector=target.text("selector"),
            min_ready=int(target.number("min") or 0),
            needs_all=target.flag("all") or target.flag("all-namespaces"),
            conditions=target.texts("condition"),
            paths=target.texts("jsonpath"),
            keys=target.texts("key"),
            exists=target.flag("exists"),
            absent=target.flag("absent"),
            all_namespaces=target.flag("all-namespaces"),
            same_node=target.flag("same-node"),
            failed=target.text("failed"),
        )

    def judged_by(self, kind: Kind) -> Criterion:
        """Return the way to judge objects of this kind."""
        if self.absent:
            return Criterion.ABSENT
        if self.exists:
            return Criterion.EXISTS
        if self.conditions or self.paths:
            return Criterion.FIELDS
        if self.keys:
            return Criterion.KEYS
        if kind.plural == "services" and not kind.group and self.name:
            return Criterion.ENDPOINTS
        return Criterion.RULES if has_rule(kind) else Criterion.EXISTS

    def needed(self, total: int) -> int:
        """Return how many of the `total` selected objects must be ready."""
        return max(self.min_ready, total if self.needs_all or not self.min_ready else 0)

    def query(self, kind: Kind, namespace: str, node: str = "") -> Query:
        """Return the query for the objects that decide whether the target is ready.

        For a service, these are its endpoints. With `same-node`, they are the pods on `node`, the
        node of this pod. `namespace` is the default namespace.
        """
        namespace = "" if self.all_namespaces else self.namespace or namespace
        rule = self.judged_by(kind)
        if rule == Criterion.ENDPOINTS:
            labels = f"kubernetes.io/service-name={self.name}"
            return Query(_ENDPOINT_SLICES, namespace, labels=labels)
        if self.same_node:
            return Query(_PODS, namespace, labels=self.selector, fields=f"spec.nodeName={node}")
        return Query(
            kind,
            namespace,
            self.name,
            labels=self.selector,
            metadata_only=rule in (Criterion.EXISTS, Criterion.ABSENT),
            keys_only=rule is Criterion.KEYS,
        )


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target, such as an option that does not fit the kind."""
    try:
        spec = Spec.from_target(target)
    except UsageError as error:
        yield from error.errors
        return
    known = built_in(spec.kind)
    kind = known.name if known is not None else spec.kind
    given = {option for option, value in target.given if value is not False}
    prefix = f"{spec.namespace}/" if spec.namespace else ""
    where = f"kube://{prefix}{spec.kind}"
    if {"exists", "absent"} <= given:
        yield InvalidInput("#exists and #absent contradict each other", "remove one")
    for flag in ("exists", "absent"):
        others = given & {"condition", "jsonpath", "key", "same-node", "min"}
        if flag in given and others:
            names = ", ".join(f"#{name}" for name in sorted(others))
            yield InvalidInput(f"#{flag} ignores the object's content", f"remove it or {names}")
    if "all-namespaces" in given and spec.namespace:
        right = f"write kube://{spec.kind}#all-namespaces"
        yield InvalidInput(f"#all-namespaces contradicts the namespace {spec.namespace}", right)
    if "all-namespaces" in given and known is not None and not known.namespaced:
        yield InvalidInput(f"a {kind} has no namespace", f"write {where}#all")
    if kind == "pod" and not spec.name and not spec.selector and _is_among(target, spec):
        right = f"write {where}#selector=..."
        yield InvalidInput("the gate would wait for its own pod, which is one of these", right)
    if kind == "service" and not spec.name and not given & _REPLACE_RULES:
        right = f"write {where}/NAME, or add #exists"
        yield InvalidInput("the gate counts the endpoints of only one service", right)
    if kind in ("endpoints", "endpointslice") and not given & _REPLACE_RULES:
        service = spec.name if kind == "endpoints" and spec.name else "NAME"
        right = f"write {where.removesuffix(spec.kind)}service/{service}, or add #exists"
        yield InvalidInput(f"an {kind} object exists even if no endpoint is ready", right)
    if "key" in given and kind not in ("configmap", "secret"):
        yield InvalidInput(f"a {kind} has no keys", "use #key= with a configmap or a secret")
    if "key" in given and given & {"condition", "jsonpath"}:
        yield InvalidInput(
            "#key= cannot be combined with #condition= or #jsonpath=", "write a target for each"
        )
    if "min" in given and spec.name and kind != "service":
        right = "use it with a service, #selector= or #all"
        yield InvalidInput("#min= applies only to several objects", right)
    if "same-node" in given and kind != ("daemonset" if spec.name else "pod"):
        right = "write kube://daemonset/NAME#same-node or kube://pod#selector=...#same-node"
        yield InvalidInput("#same-node needs a daemonset or pods", right)
    if "failed" in given and kind not in ("job", "deployment"):
        yield InvalidInput(f"#failed= is for jobs and deployments, not for a {kind}", "remove it")
    elif "failed" in given and (replacing := given & _REPLACE_RULES):
        names = " and ".join(f"#{name}" for name in sorted(replacing))
        goal = "the job to complete" if kind == "job" else "the rollout"
        right = f"remove #failed=, or remove {names} to wait for {goal}"
        yield InvalidInput(f"#failed= has no effect with {names}", right)


def _is_among(target: Target, spec: Spec) -> bool:
    """Return whether the gate runs in a pod of the target's namespace."""
    if names_cluster(target):
        return False
    own = own_namespace()
    return bool(own) and (spec.all_namespaces or spec.namespace in ("", own))


def names_cluster(target: Target) -> bool:
    """Return True if a `kube:` target may be about another cluster than the gate's own."""
    return bool(target.text("kubeconfig") or target.text("context"))
