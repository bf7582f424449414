"""The options of a `kube:` target, their validation, and `Spec`, which reads a target."""

from collections.abc import Iterator
from enum import Enum, auto

from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.kubernetes.kinds import Kind, Query, built_in
from service_precheck.kubernetes.locate import own_namespace
from service_precheck.kubernetes.rules import has_rule
from service_precheck.kubernetes.selector import check_selector
from service_precheck.targets import values
from service_precheck.targets.option import Option
from service_precheck.targets.options.json_rules import JSON_RULE
from service_precheck.targets.options.kube import ALL, ALL_NAMESPACES, SELECTOR
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.options.readiness import ABSENT, MIN
from service_precheck.targets.target import Target
from service_precheck.targets.values import FLAG, PATH, TEXT, choice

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

CONDITION = Option(
    "condition",
    values.ValueKind("NAME:STATUS", read_condition),
    "a condition that the object must have, such as Ready or Ready:False",
    many=True,
)
JSONPATH = Option(
    "jsonpath",
    values.ValueKind(JSON_RULE.shape, read_path),
    "a field and its value, such as .status.phase:Running or .status.replicas:>1; "
    "without a value, the field only has to exist",
    many=True,
)
EXISTS = Option("exists", FLAG, "ready as soon as the object exists", False)
KEY = Option("key", TEXT, "a key that the configmap or secret must have", many=True)
SAME_NODE = Option(
    "same-node", FLAG, "check only the pods on the node where the gate runs ($NODE_NAME)", False
)
FAILED = Option(
    "failed",
    choice("fail", "wait"),
    "fail: a failed job, or a deployment past its progress deadline, makes the gate exit with "
    "an error; wait: keep waiting (default: fail for jobs, wait for deployments)",
    "",
)
KUBECONFIG = Option(
    "kubeconfig",
    PATH,
    "the kubeconfig file to use instead of the files that kubectl uses",
    "",
    # The file can name an exec plugin, and an annotation is itself a file.
    allowed_in_annotation=False,
)
CONTEXT = Option(
    "context", TEXT, "the context to use instead of the current context of the kubeconfig file", ""
)
OPTIONS = (
    SELECTOR.replace(kind=values.ValueKind("LABELS", _read_selector)),
    ALL,
    ALL_NAMESPACES,
    MIN,
    CONDITION,
    JSONPATH,
    EXISTS,
    ABSENT,
    KEY,
    SAME_NODE,
    FAILED,
    PROXY,
    KUBECONFIG,
    CONTEXT,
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
_REPLACE_RULES = {EXISTS, ABSENT, CONDITION, JSONPATH}
_ENDPOINT_SLICES = Kind("endpointslice", "endpointslices", "discovery.k8s.io", "v1")
_PODS = Kind("pod", "pods", "", "v1")


class Spec:
    """The requirements of a `kube:` target. Raises UsageError for an invalid path.

    `kind` is the kind as the target writes it. `namespace` is empty if the target names none.
    Without a `name`, the target is about all objects that match `selector`, or about all objects of
    its kind if `selector` is empty, too. `min_ready` is the number of objects or endpoints that
    must be ready, or 0 if the target does not set one. With `needs_all`, all of them must be ready,
    even if `min_ready` is smaller.
    """

    def __init__(self, target: Target) -> None:
        self.namespace, self.kind, self.name = read_names(target)
        self.selector = target[SELECTOR]
        self.min_ready = target[MIN] or 0
        self.needs_all = target[ALL] or target[ALL_NAMESPACES]
        self.conditions = target[CONDITION]
        self.paths = target[JSONPATH]
        self.keys = target[KEY]
        self.exists = target[EXISTS]
        self.absent = target[ABSENT]
        self.all_namespaces = target[ALL_NAMESPACES]
        self.same_node = target[SAME_NODE]
        # The value of `#failed=`, or "" for the default of the kind.
        self.failed = target[FAILED]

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
        spec = Spec(target)
    except UsageError as error:
        yield from error.errors
        return
    known = built_in(spec.kind)
    kind = known.name if known is not None else spec.kind
    given = set(filter(target.is_set, OPTIONS))
    prefix = f"{spec.namespace}/" if spec.namespace else ""
    where = f"kube://{prefix}{spec.kind}"
    if {EXISTS, ABSENT} <= given:
        yield InvalidInput("#exists and #absent contradict each other", "remove one")
    for flag in (EXISTS, ABSENT):
        others = given & {CONDITION, JSONPATH, KEY, SAME_NODE, MIN}
        if flag in given and others:
            names = ", ".join(sorted(f"#{option.name}" for option in others))
            yield InvalidInput(
                f"#{flag.name} ignores the object's content", f"remove it or {names}"
            )
    if ALL_NAMESPACES in given and spec.namespace:
        right = f"write kube://{spec.kind}#all-namespaces"
        yield InvalidInput(f"#all-namespaces contradicts the namespace {spec.namespace}", right)
    if ALL_NAMESPACES in given and known is not None and not known.namespaced:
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
    if KEY in given and kind not in ("configmap", "secret"):
        yield InvalidInput(f"a {kind} has no keys", "use #key= with a configmap or a secret")
    if KEY in given and given & {CONDITION, JSONPATH}:
        yield InvalidInput(
            "#key= cannot be combined with #condition= or #jsonpath=", "write a target for each"
        )
    if MIN in given and spec.name and kind != "service":
        right = "use it with a service, #selector= or #all"
        yield InvalidInput("#min= applies only to several objects", right)
    if SAME_NODE in given and kind != ("daemonset" if spec.name else "pod"):
        right = "write kube://daemonset/NAME#same-node or kube://pod#selector=...#same-node"
        yield InvalidInput("#same-node needs a daemonset or pods", right)
    if FAILED in given and kind not in ("job", "deployment"):
        yield InvalidInput(f"#failed= is for jobs and deployments, not for a {kind}", "remove it")
    elif FAILED in given and (replacing := given & _REPLACE_RULES):
        names = " and ".join(sorted(f"#{option.name}" for option in replacing))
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
    return bool(target[KUBECONFIG] or target[CONTEXT])
