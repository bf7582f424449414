"""`precheck rbac`: print manifests that grant only the permissions that `kube:` targets need.

Each namespace gets a Role and a RoleBinding. Only kinds without a namespace need a ClusterRole and
its binding. For a kind that is not part of Kubernetes, this command requests the resource's name
from the API server. Any logged-in user may do this.
"""

import re
from collections.abc import Mapping

from service_precheck.arguments import FROM
from service_precheck.core.errors import NotReady, invalid
from service_precheck.kubernetes import kinds
from service_precheck.kubernetes.client import Client
from service_precheck.kubernetes.kind_lookup import kind_of
from service_precheck.kubernetes.locate import locate
from service_precheck.kubernetes.rights import WatchRule, rule
from service_precheck.kubernetes.roles import manifests
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.protocols.kube.options import CONTEXT, KUBECONFIG, Spec
from service_precheck.system import clock, extras
from service_precheck.targets.groups import leaves
from service_precheck.targets.option import Option
from service_precheck.targets.target import Target
from service_precheck.targets.values import ValueKind

from .printing import print_error, print_result
from .syntax import Syntax


def _name(text: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9.-]+", text):
        raise invalid(f"{text!r} is not a valid name", "use letters, digits, hyphens and dots")
    return text


_NAME = ValueKind("NAME", _name)
OPTIONS = (
    Option("namespace", _NAME, "the namespace of the gate's pod", "default"),
    Option("service-account", _NAME, "the service account of the gate's pod", "default"),
    Option("name", _NAME, "the name of the Role (default: service-precheck-ACCOUNT)"),
    FROM,
)
DESCRIPTION = """\
Print the smallest Role and RoleBinding that the kube: targets need, as YAML for
`kubectl apply -f -`. Kinds without a namespace need a ClusterRole.

The exit status is 1 if the lookup of a custom kind fails, and 2 for invalid
input.
"""
SYNTAX = Syntax("rbac", "[OPTIONS] TARGET...", DESCRIPTION, OPTIONS)
DISCOVERY_TIMEOUT_SECONDS = 5.0


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Print the manifests, and return the exit status."""
    request = SYNTAX.read_targets(arguments, environment)
    namespace, account = request.options["namespace"], request.options["service-account"]
    targets = [leaf for leaf in leaves(request.root) if leaf.scheme.name == "kube"]
    if not targets:
        raise invalid("no target starts with kube://, so the gate needs no RBAC permissions")
    rules = []
    for target in targets:
        try:
            rules.append(_rule(target, namespace))
        except NotReady as error:
            print_error(
                f"{SYNTAX.program}: cannot look up the custom kind of {target.name}: "
                f"{error.verdict.seen}\n"
                "  hint: a Role needs the resource name of the kind, which only the API server "
                "knows; use a kubeconfig file for a cluster that has this kind\n"
            )
            return 1
    documents = manifests(rules, namespace, account, request.options["name"] or "")
    return print_result("---\n".join(documents), 0)


def _rule(target: Target, namespace: str) -> WatchRule:
    """Return the rule that a target needs. `namespace` is the default namespace."""
    spec = Spec(target)
    kind = kinds.built_in(spec.kind) or _discover(target, spec.kind)
    return rule(spec.query(kind, namespace))


def _discover(target: Target, word: str) -> kinds.Kind:
    """Return the kind that a word names, according to the API server."""
    if missing := extras.missing("a custom kind", target.scheme.requires(target)):
        raise invalid(missing.problem, missing.remedy)
    attempt = Attempt(clock.monotonic() + DISCOVERY_TIMEOUT_SECONDS, Shared())
    try:
        with (
            locate(attempt, target[KUBECONFIG], target[CONTEXT]) as access,
            Client(access, attempt) as client,
        ):
            return kind_of(word, client)
    finally:
        if attempt.kept is not None:
            attempt.kept.close()
