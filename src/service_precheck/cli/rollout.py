"""`precheck rollout`: follow a release, and stop early with the cause."""

# The help and the completion need only the options, and must not wait for the model of a stack.
# ruff: noqa: PLC0415

import re
from collections.abc import Mapping, Sequence
from contextlib import closing
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from service_precheck.arguments import before_command
from service_precheck.core.errors import invalid
from service_precheck.kubernetes.kinds import built_in, is_namespace
from service_precheck.targets.option import Option
from service_precheck.targets.values import DURATION, FLAG, PATH, ValueKind, choice

from .stack_options import CLUSTER_OPTIONS, LABELS, NAMESPACE
from .syntax import Syntax

if TYPE_CHECKING:
    from service_precheck.stack.inputs.api import Api
    from service_precheck.stack.rollout.release import Release
    from service_precheck.stack.rollout.sources.cluster import Name

COMMIT = ValueKind("COMMIT", str)
# The spellings of kubectl, Flux and Argo CD, with the kind and its API group.
_GITOPS_KINDS = {
    **dict.fromkeys(("ks", "kustomization"), ("kustomization", "kustomize.toolkit.fluxcd.io")),
    **dict.fromkeys(("hr", "helmrelease"), ("helmrelease", "helm.toolkit.fluxcd.io")),
    **dict.fromkeys(("app", "application"), ("application", "argoproj.io")),
}
OPTIONS = (
    Option(
        "filename",
        PATH,
        "follow the objects in this file or folder, or - for standard input",
        many=True,
    ),
    Option("selector", LABELS, "follow the workloads with these labels"),
    Option(
        "revision", COMMIT, "follow this commit through a Kustomization, HelmRelease or Application"
    ),
    NAMESPACE,
    Option("all-namespaces", FLAG, "with --selector, look in all namespaces", False),
    Option("timeout", DURATION, "give up after this long (default: 10m; with Helm, from its end)"),
    Option("grace", DURATION, "the time in which a cause may go away", 60.0),
    Option("output", choice("text", "json"), "the format of the result", "text"),
    *CLUSTER_OPTIONS,
)
DESCRIPTION = """\
Follow the objects of a release until they are up. If a cause proves to last,
stop early, and explain it. This command uses the kubectl on your PATH. It
changes nothing, except through the Helm command after --.

  precheck rollout -- helm upgrade --install shop ./chart --atomic
  kubectl apply -f app.yaml && precheck rollout -f app.yaml
  git push && precheck rollout kustomization/apps -n flux-system --revision HEAD

The exit status is 0 if the release is up. It is 1 after a lasting cause, an
exceeded progressDeadlineSeconds, the timeout or a failure of Helm. It is 2 if
the input is invalid, if kubectl cannot read the workloads, or if somebody has
replaced the release.
"""
USAGE = "[OPTIONS] (NAME... | -f PATH | -l LABELS | -- COMMAND)"
SYNTAX = Syntax("rollout", USAGE, DESCRIPTION, OPTIONS, runs_command=True)


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Print the progress and the result, and return the exit status."""
    if not {("helm", "upgrade"), ("helm", "install")}.isdisjoint(
        pairwise(before_command(arguments))
    ):
        raise invalid("Helm's command lacks the -- before it", "write precheck rollout -- helm ...")
    parsed = SYNTAX.read(arguments)
    from service_precheck.stack.inputs.api import connected
    from service_precheck.stack.rollout.release import Deployed

    from .rollout_run import Run

    options, names = parsed.options, _names(parsed.operands, parsed.options["revision"])
    _check_revision(names, options["revision"])
    if sum(map(bool, (names, options["filename"], options["selector"], parsed.command))) != 1:
        problem = "this needs names, -f, -l or a command, and only one of them"
        advice = "write deployment/shop, -f app.yaml, -l app=shop or -- helm upgrade shop ./chart"
        raise invalid(problem, advice)
    if options["all-namespaces"] and not options["selector"]:
        raise invalid("-A needs a selector", "write -l LABELS, or NAMESPACE/KIND/NAME")

    with closing(Run(options, environment)) as current:
        if parsed.command:
            return current.with_helm(parsed.command)
        if options["revision"]:
            (root,) = names
            return current.with_commit(_GITOPS_KINDS[root.kind][1], root)
        with connected(options["context"], options["kubeconfig"]) as api:
            return current.finish(current.follow(api, Deployed(_release(api, names, options))))


def _check_revision(names: list[Name], revision: str | None) -> None:
    """Raise UsageError unless a commit and one object of Flux or Argo CD come together."""
    root = next((name for name in names if name.kind in _GITOPS_KINDS), None)
    if root and not revision:
        problem = (
            f"{root.kind}/{root.name} needs a commit, because it may still have the previous one"
        )
        raise invalid(problem, "add --revision HEAD; precheck why explains its present state")
    if revision is not None and (not root or len(names) > 1):
        problem = "--revision needs exactly one Kustomization, HelmRelease or Application"
        raise invalid(problem, "write kustomization/apps, helmrelease/shop or application/shop")


def _release(api: Api, names: list[Name], options: Mapping[str, Any]) -> Release:
    from service_precheck.stack.inputs.manifests import read_objects
    from service_precheck.stack.rollout.sources import cluster
    from service_precheck.stack.rollout.sources.manifests import described_by

    namespace = options["namespace"] or api.namespace
    if names:
        return cluster.named(api, names, namespace)
    if options["filename"]:
        manifests = read_objects(options["filename"], namespace, f"{SYNTAX.program} -f")
        if not manifests:
            advice = "check the path, or the command before the pipe"
            raise invalid("there are no Kubernetes objects in the input", advice)
        return described_by(manifests, namespace)
    scope = "" if options["all-namespaces"] else namespace
    release = cluster.selected(api, options["selector"], scope)
    if not release.members:
        problem = "there is no Deployment, StatefulSet, DaemonSet or Job to follow"
        raise invalid(problem, "check the labels and the namespace")
    return release


def _names(operands: Sequence[tuple[str, str]], revision: str | None) -> list[Name]:
    """Read `[[NAMESPACE/]KIND/]NAME`, and kubectl's `KIND NAME...`. Raises UsageError."""
    from service_precheck.stack.rollout.sources.cluster import KINDS, Name

    if len(operands) > 1 and operands[0][0] == "status":
        raise invalid("this command has no subcommands", "leave out the word status")
    prefix = ""
    # A workload may have the name app.
    is_kind = _kind if revision else built_in
    if len(operands) > 1 and is_kind(operands[0][0]) and "/" not in operands[1][0]:
        prefix, operands = f"{operands[0][0]}/", operands[1:]
    names = []
    for text, place in operands:
        found = re.fullmatch(r"(?:(?:([^/]+)/)?([\w.]+)/)?([a-z0-9.-]+)", prefix + text)
        if not found or text.endswith((".yaml", ".yml", ".json")):
            advice = "write NAME, KIND/NAME or NAMESPACE/KIND/NAME; a file needs -f"
            raise invalid("this is not the name of a workload", advice, place)
        namespace, word, name = found.groups("")
        kind = _kind(word)
        if word and kind not in (*KINDS, *_GITOPS_KINDS):
            advice = "name a Deployment, a StatefulSet, a DaemonSet or a Job; other kinds need -f"
            raise invalid("this command does not follow this kind by its name", advice, place)
        if namespace and not is_namespace(namespace):
            raise invalid("this is not a valid namespace", "write NAMESPACE/KIND/NAME", place)
        names.append(Name(name, kind, namespace))
    return names


def _kind(word: str) -> str:
    """Return the name of a built-in kind, or of one of Flux or Argo CD. Otherwise, return ""."""
    if known := built_in(word):
        return known.name
    name, _, group = word.lower().partition(".")
    kind, own_group = _GITOPS_KINDS.get(name) or _GITOPS_KINDS.get(name.removesuffix("s"), ("", ""))
    return kind if own_group.startswith(group) else ""
