"""The input that `lint` and `graph` share, and the notes about it."""

import os
from collections.abc import Iterator, Sequence
from dataclasses import replace

from service_precheck.arguments import Arguments
from service_precheck.core.errors import Masked, invalid
from service_precheck.core.project import documentation
from service_precheck.core.text import escaped
from service_precheck.stack.inputs.api import connected
from service_precheck.stack.inputs.cluster import read_cluster
from service_precheck.stack.inputs.helm import Chart
from service_precheck.stack.inputs.manifests import Inputs, read_stacks
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.targets.advice.foreign_syntax import Operand
from service_precheck.targets.masking import mask

from . import garbage
from .printing import print_error
from .stack_options import reads_cluster

MAX_PLACES = 3
_NOTES = {
    SkipReason.CHART: "skipped {n} chart{s}; run `helm template DIR | {program} -` for",
    SkipReason.KUSTOMIZATION: (
        "skipped {n} kustomization{s}; run `kustomize build DIR | {program} -` for"
    ),
    SkipReason.RELEASE: (
        "the workloads of {n} Flux or Argo CD object{s} were not read; pipe them, or use --cluster"
    ),
    SkipReason.TEMPLATE: "skipped {n} template{s}; pipe the rendered YAML to `{program} -`",
    SkipReason.LINK: "skipped {n} symbolic link{s}; to read one, name it as a path",
    SkipReason.ENCRYPTED: "skipped the values of {n} encrypted Secret{s}",
    SkipReason.COMPOSE: "skipped {n} Compose file{s}",
    SkipReason.LARGE: (
        "skipped {n} large file{s} without an early Kubernetes object; to read one, name it"
    ),
}


def read_inputs(
    program: str, parsed: Arguments, more_kinds: Sequence[str] = (), chart: Chart | None = None
) -> Inputs:
    """Read the operands or a cluster, and report what is broken or unseen on standard error.

    A cluster is also asked for `more_kinds`. Raises UsageError, also if there are no objects.
    """
    garbage.collect_rarely()
    parsed.operands += [Operand(path, "--filename") for path in parsed.options["filename"]]
    if reads_cluster(parsed):
        inputs = _from_cluster(program, parsed, more_kinds)
    else:
        inputs = _from_files(program, parsed, chart)
    # The gates run elsewhere. So the check of a `kube:` target must not see the pod of a CI job.
    os.environ.pop("KUBERNETES_SERVICE_HOST", None)
    return inputs


def _from_cluster(program: str, parsed: Arguments, more_kinds: Sequence[str]) -> Inputs:
    if parsed.operands:
        problem, remedy = "the input is either files or a cluster", "remove the path or the option"
        raise invalid(problem, remedy, parsed.operands[0][1])
    options = parsed.options
    with connected(options["context"], options["kubeconfig"]) as api:
        namespace = "" if options["all-namespaces"] else options["namespace"] or api.namespace
        stack, unread = read_cluster(api, namespace, more_kinds)
    for kind in unread:
        print_error(f"{program}: cannot read {kind}, so the result may be incomplete\n")
    if not stack.workloads and not stack.releases:
        raise invalid("there are no workloads", "check the namespace, or add -A")
    return Inputs([stack])


def _from_files(program: str, parsed: Arguments, chart: Chart | None) -> Inputs:
    paths = [path for path, _ in parsed.operands]
    if not paths:
        advice = f"write {program} PATH..., {program} - for standard input, or add --cluster"
        raise invalid("there is no file to read", advice)
    inputs = read_stacks(paths, parsed.options["namespace"] or "default", program, chart)
    for line in _notes(program, inputs):
        print_error(f"{escaped(line)}\n")
    if inputs.stacks:
        return inputs
    if inputs.broken:
        return replace(inputs, stacks=[Stack([])])
    advice = "check the path, or the command that renders the manifests"
    if list(inputs.unseen) == [SkipReason.COMPOSE]:
        advice = f"to add a gate to a Compose file, see {documentation('guides/compose')}"
    given = Masked(" ".join(map(mask, paths)))
    raise invalid("there are no Kubernetes objects in the input", advice, given=given)


def _notes(program: str, inputs: Inputs) -> Iterator[str]:
    for kind, places in inputs.unseen.items():
        plural = "s" if len(places) > 1 else ""
        yield f"{program}: {_NOTES[kind].format(n=len(places), s=plural, program=program)}:"
        yield from (f"  {place}" for place in places[:MAX_PLACES])
        if more := places[MAX_PLACES:]:
            yield f"  and {len(more)} more"
    for broken in inputs.broken:
        yield f"{broken.source}: error: {broken.problem}; {broken.remedy}"
