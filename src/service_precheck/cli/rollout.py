"""`precheck rollout`: follow a release, and stop early with the cause."""

# The help and the completion need only the options, and must not wait for the model of a stack.
# ruff: noqa: PLC0415

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING, Any

from service_precheck.core.errors import invalid
from service_precheck.kubernetes.kinds import built_in, is_namespace
from service_precheck.report.output import STDERR
from service_precheck.targets.option import Option
from service_precheck.targets.values import DURATION, FLAG, PATH, choice

from .printing import print_error
from .stack_options import CLUSTER_OPTIONS, LABELS, NAMESPACE
from .syntax import Syntax

if TYPE_CHECKING:
    from service_precheck.stack.inputs.api import Api
    from service_precheck.stack.rollout.release import Name, Release

OPTIONS = (
    Option(
        "filename",
        PATH,
        "follow the workloads in this file or folder, or - for standard input",
        many=True,
    ),
    Option("selector", LABELS, "follow the workloads with these labels"),
    NAMESPACE,
    Option("all-namespaces", FLAG, "with --selector, look in all namespaces", False),
    Option("timeout", DURATION, "give up after this long", 600.0),
    Option("grace", DURATION, "the time in which a cause may go away", 60.0),
    Option("output", choice("text", "json"), "the format of the result", "text"),
    *CLUSTER_OPTIONS,
)
DESCRIPTION = """\
Follow the Deployments, StatefulSets, DaemonSets and Jobs of a release until
they are up. If a cause proves to last, stop early, and explain it. This command
uses the kubectl on your PATH, and changes nothing.

  kubectl apply -f app.yaml && precheck rollout -f app.yaml
  helm upgrade shop ./chart && helm get manifest shop | precheck rollout -f -

The exit status is 0 if the release is up. It is 1 after a lasting cause, an
exceeded progressDeadlineSeconds or the timeout. It is 2 if the input is
invalid, or if kubectl cannot read the workloads.
"""
SYNTAX = Syntax("rollout", "[OPTIONS] (KIND/NAME... | -f PATH | -l LABELS)", DESCRIPTION, OPTIONS)


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Print the progress and the result, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    from service_precheck.stack.inputs.api import connected
    from service_precheck.stack.rollout import show
    from service_precheck.stack.rollout.follow import Ending, Follower

    options, names = parsed.options, _names(parsed.operands)
    if sum(map(bool, (names, options["filename"], options["selector"]))) != 1:
        problem = "this needs names, -f or -l, and only one of them"
        raise invalid(problem, "write deployment/shop, -f app.yaml or -l app=shop")
    if options["all-namespaces"] and not options["selector"]:
        raise invalid("-A needs a selector", "write -l LABELS, or NAMESPACE/KIND/NAME")

    is_terminal = os.isatty(STDERR) and environment.get("TERM") != "dumb"
    with (
        connected(options["context"], options["kubeconfig"]) as api,
        closing(show.Lines(print_error, is_terminal=is_terminal)) as lines,
    ):
        release = _release(api, names, options)
        lines.begin(release)
        if not release.workloads:
            remedy = "check the labels and the namespace"
            if options["filename"]:
                remedy = "check the path, or the command before the pipe"
            raise invalid("there is no Deployment, StatefulSet, DaemonSet or Job to follow", remedy)
        limits = {name: options[name] for name in ("timeout", "grace")}
        result = Follower(api, release, lines, **limits, logs=not options["no-logs"]).follow()
        lines.end(result)
    form = show.as_json if options["output"] == "json" else show.text
    print(*form(release, result), sep="\n")
    return 0 if result.ending is Ending.UP else 1


def _release(api: Api, names: list[Name], options: Mapping[str, Any]) -> Release:
    from service_precheck.stack.inputs.manifests import read_objects
    from service_precheck.stack.rollout import release

    namespace = options["namespace"] or api.namespace
    if names:
        return release.named(api, names, namespace)
    if options["filename"]:
        manifests = read_objects(options["filename"], namespace, f"{SYNTAX.program} -f")
        return release.applied(api, manifests)
    scope = "" if options["all-namespaces"] else namespace
    return release.selected(api, options["selector"], scope)


def _names(operands: Sequence[tuple[str, str]]) -> list[Name]:
    """Read `[[NAMESPACE/]KIND/]NAME`, and kubectl's `KIND NAME...`. Raises UsageError."""
    from service_precheck.stack.rollout.release import KINDS, Name

    if len(operands) > 1 and operands[0][0] == "status":
        raise invalid("this command has no subcommands", "leave out the word status")
    prefix = ""
    if len(operands) > 1 and built_in(operands[0][0]) and "/" not in operands[1][0]:
        prefix, operands = f"{operands[0][0]}/", operands[1:]
    names = []
    for text, place in operands:
        found = re.fullmatch(r"(?:(?:([^/]+)/)?([\w.]+)/)?([a-z0-9.-]+)", prefix + text)
        if not found or text.endswith((".yaml", ".yml", ".json")):
            advice = "write NAME, KIND/NAME or NAMESPACE/KIND/NAME; a file needs -f"
            raise invalid("this is not the name of a workload", advice, place)
        namespace, word, name = found.groups("")
        kind = built_in(word)
        if word and (kind is None or kind.name not in KINDS):
            advice = "name a Deployment, a StatefulSet, a DaemonSet or a Job"
            raise invalid("this command does not follow this kind", advice, place)
        if namespace and not is_namespace(namespace):
            raise invalid("this is not a valid namespace", "write NAMESPACE/KIND/NAME", place)
        names.append(Name(name, kind.name if kind else "", namespace))
    return names
