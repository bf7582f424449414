"""`precheck rbac`: print manifests that grant only the permissions that `kube:` targets need.

Each namespace gets a Role and a RoleBinding. Only kinds without a namespace need a ClusterRole and its
binding. For a kind that is not part of Kubernetes, this command requests the resource's name from the API
server. Any logged-in user may do this.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator, Mapping

from service_precheck.core.errors import NotReady
from service_precheck.kubernetes import kinds
from service_precheck.kubernetes.rights import VERBS, Rule, role_name, rule
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.protocols.kube.options import Spec
from service_precheck.system import clock
from service_precheck.targets.grammar import leaves
from service_precheck.targets.target import Option, Target
from service_precheck.targets.values import Kind, Wrong

from .targets import FROM, MISTAKE, understood


def _name(text: str) -> str:
    if not text or not all(c.isascii() and (c.isalnum() or c in "-.") for c in text):
        raise Wrong(f"{text!r} is not a valid name")
    return text


_NAME = Kind("NAME", _name)
OPTIONS = (
    Option("namespace", _NAME, "the namespace of the gate's pod", "default"),
    Option("service-account", _NAME, "the service account of the gate's pod", "default"),
    Option(
        "name",
        _NAME,
        "the name of the Role (default: service-precheck-ACCOUNT)",
    ),
    FROM,
)
PURPOSE = (
    "Prints the smallest Role and RoleBinding that the `kube:` targets need, as YAML for\n"
    "kubectl apply -f -. Kinds without a namespace need a ClusterRole.\n\n"
    "exit status: 0 for success, 1 if a custom kind cannot be looked up, 2 for a mistake"
)
# The time limit for each request about a custom kind, in seconds.
PATIENCE = 5.0


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Print the manifests, and return the exit status."""
    command = understood("rbac", PURPOSE, OPTIONS, arguments, environment)
    if isinstance(command, int):
        return command
    namespace, account, name = (
        str(command.options[key] or "") for key in ("namespace", "service-account", "name")
    )
    targets = [leaf for leaf in leaves(command.root) if leaf.scheme.name == "kube"]
    if not targets:
        sys.stderr.write("precheck rbac: no target starts with kube://, so none needs rights\n")
        return MISTAKE
    rules = []
    for target in targets:
        try:
            rules.append(_rule(target, namespace))
        except NotReady as error:
            sys.stderr.write(
                f"precheck rbac: cannot look up the custom kind of {target.name}: {error.verdict.seen}\n"
                "  hint: a Role needs the resource name of the kind, which only the API server knows; "
                "use a kubeconfig file for a cluster that has this kind\n"
            )
            return 1
    sys.stdout.write("---\n".join(manifests(rules, namespace, account, name)))
    return 0


def _rule(target: Target, namespace: str) -> Rule:
    """Return the rule that a target needs. `namespace` is the default namespace."""
    spec = Spec.from_target(target)
    kind = kinds.built_in(spec.kind) or _discover(target, spec.kind)
    return rule(spec.query(kind, namespace))


def _discover(target: Target, word: str) -> kinds.Kind:
    """Return the kind that a word names, according to the API server."""
    from service_precheck.kubernetes.client import Client
    from service_precheck.kubernetes.discovery import kind_of
    from service_precheck.kubernetes.locate import locate

    attempt = Attempt(clock.monotonic() + PATIENCE, Shared())
    try:
        with (
            locate(attempt, target.text("kubeconfig"), target.text("context")) as access,
            Client(access, attempt) as client,
        ):
            return kind_of(word, client)
    finally:
        if attempt.kept is not None:
            attempt.kept.close()


def manifests(rules: Iterable[Rule], namespace: str, account: str, name: str) -> Iterator[str]:
    """Yield a role and its binding as YAML for each namespace, and then those for the whole cluster."""
    places: dict[str, list[Rule]] = {}
    for one in rules:
        places.setdefault(one.namespace, []).append(one)
    for place in sorted(places, key=lambda place: (not place, place)):
        kind = "Role" if place else "ClusterRole"
        role = role_name(place, namespace, account, name)
        where = f"  namespace: {place}\n" if place else ""
        head = "apiVersion: rbac.authorization.k8s.io/v1\n"
        yield (
            f"{head}kind: {kind}\nmetadata:\n  name: {role}\n{where}rules:\n"
            + "".join(_rules(places[place]))
        )
        yield (
            f"{head}kind: {kind}Binding\nmetadata:\n  name: {role}\n{where}"
            f"roleRef:\n  apiGroup: rbac.authorization.k8s.io\n  kind: {kind}\n  name: {role}\n"
            f"subjects:\n- kind: ServiceAccount\n  name: {account}\n  namespace: {namespace}\n"
        )


def _rules(rules: list[Rule]) -> Iterator[str]:
    """Yield the rules of a role as YAML, with one rule for all names of a resource."""
    named: dict[tuple[str, str], set[str]] = {}
    for one in rules:
        named.setdefault((one.group, one.resource), set()).add(one.name)
    for (group, resource), names in sorted(named.items()):
        yield f'- apiGroups: ["{group}"]\n  resources: ["{resource}"]\n'
        if "" not in names:
            listed = ", ".join(f'"{name}"' for name in sorted(names))
            yield f"  resourceNames: [{listed}]\n"
        verbs = ", ".join(f'"{verb}"' for verb in VERBS)
        yield f"  verbs: [{verbs}]\n"
