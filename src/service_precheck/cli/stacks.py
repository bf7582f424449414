"""The input that `lint`, `graph` and `suggest` share: its options, and the notes about it."""

from __future__ import annotations

import gc
import os
import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from service_precheck.command_line import Arguments
from service_precheck.core.errors import Masked, invalid
from service_precheck.core.project import documentation
from service_precheck.core.text import escaped
from service_precheck.stack.inputs.boundary import read_named
from service_precheck.stack.inputs.helm.downloads import Downloads
from service_precheck.stack.inputs.helm.requests import ChartSettings
from service_precheck.stack.inputs.kubectl import Kubectl, read_cluster
from service_precheck.stack.inputs.manifests import CHART_FILE, decoded
from service_precheck.stack.inputs.reader import Reader
from service_precheck.stack.inputs.renderer import Renderer
from service_precheck.stack.inputs.repository import Inputs, boundary_for
from service_precheck.stack.inputs.schema_errors import WrongField, wrong_fields
from service_precheck.stack.inputs.settings import (
    FILE_NAME,
    RELEASE_ADVICE,
    RELEASE_NAME,
    Settings,
    read_settings,
)
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.targets.masking import mask
from service_precheck.targets.target import Option
from service_precheck.targets.values import FLAG, PATH, TEXT

from .printing import print_error

INPUT_OPTIONS = (
    Option("namespace", TEXT, "the namespace of objects that do not name one"),
    Option("values", PATH, "a Helm values file, if PATH is a single chart", many=True),
    Option("release", TEXT, "the name of the Helm release, if PATH is a single chart"),
    Option("charts", PATH, "look for Helm charts in this folder, as NAME or NAME-VERSION"),
    Option("download", FLAG, "download Helm charts and kustomize's remote resources", False),
)
CLUSTER_OPTIONS = (
    Option("cluster", FLAG, "read a namespace of a cluster instead of files", False),
    Option("all-namespaces", FLAG, "read all namespaces of a cluster", False),
    Option("context", TEXT, "read the cluster of this kubectl context"),
    Option("kubeconfig", PATH, "read the cluster of this kubeconfig file"),
)
MAX_PLACES = 3
# We cannot render these parts, but a cluster has the result.
_ONLY_IN_CLUSTER = {SkipReason.GENERATOR, SkipReason.PLUGIN, SkipReason.TOOL, SkipReason.UNRENDERED}
_NOTES = {
    SkipReason.TEMPLATE: "skipped {n} template{s}; run helm template . | {program} -",
    SkipReason.REMOTE: "skipped {n} remote resource{s}; add --download",
    SkipReason.PLUGIN: "skipped {n} kustomize plugin{s}",
    SkipReason.ENCRYPTED: "skipped the values of {n} encrypted Secret{s}",
}
_NOTES_BEFORE_PLACES = {
    SkipReason.CHART: "skipped {n} Helm chart{s}; add --download or --charts DIR:",
    SkipReason.UNAVAILABLE: "cannot download {n} Helm chart{s}; add --charts DIR:",
    SkipReason.OTHER_VERSION: "used another version of {n} chart{s} from --charts:",
    SkipReason.UNRENDERED: "cannot render {n} release{s} without the exact chart and values:",
    SkipReason.UNUSED_CHART: "warning: cannot render {n} chart{s} that nothing applies:",
    SkipReason.SOURCE: "skipped {n} Flux path{s} outside this repository or cluster:",
    SkipReason.APPLICATION: "cannot find files of {n} Application{s} in this repository:",
    SkipReason.GENERATOR: "skipped {n} ApplicationSet generator{s}:",
    SkipReason.TOOL: "skipped the plugin or the Jsonnet of {n} Application{s}:",
    SkipReason.ABSENT: "skipped {n} missing file{s} for Secrets, listed in:",
    SkipReason.OUTSIDE: "skipped {n} path{s} outside the repository or in .git, used by:",
    SkipReason.UNLISTED: "skipped {n} manifest{s} that no kustomization lists:",
    SkipReason.UNBUILT: "cannot fully render {n} folder{s} without the skipped parts:",
    SkipReason.COMPOSE: "skipped {n} Compose file{s}:",
    SkipReason.HELMFILE: "skipped {n} helmfile{s}; run `helmfile template | {program} -`:",
}


def read_inputs(program: str, parsed: Arguments) -> Inputs:
    """Read the operands, and report broken files and unseen parts on standard error.

    Raises UsageError if there are neither objects nor broken files.
    """
    reader = reader_for(program, parsed)
    inputs = require_objects(program, reader.paths, reader.read())
    report_skipped_inputs(program, inputs)
    return inputs


def names_cluster(parsed: Arguments) -> bool:
    """Return True if the options ask for a cluster instead of files."""
    return any(parsed.options[option.name] for option in CLUSTER_OPTIONS)


def from_cluster(program: str, parsed: Arguments, more_kinds: Sequence[str] = ()) -> Stack:
    """Read a cluster, and report what is unreadable on standard error. Raises UsageError."""
    if parsed.operands:
        problem, remedy = "the input is either files or a cluster", "remove the path or the option"
        raise invalid(problem, remedy, parsed.operands[0][1])
    names = ("all-namespaces", "context", "kubeconfig", "namespace")
    flags = (f"--{name}={parsed.options[name]}" for name in names if parsed.options[name])
    stack, unread = read_cluster(Kubectl(tuple(flags)), more_kinds)
    for kind in unread:
        print_error(f"{program}: cannot read {kind}, so the result may be incomplete\n")
    for field in wrong_fields(stack.objects):
        note = f"in {field.owner}, {field.problem}"
        print_error(f"{program}: {escaped(note)}\n")
    return stack


def reader_for(program: str, parsed: Arguments) -> Reader:
    """Return the reader for the operands and the options. Raises UsageError."""
    if not parsed.operands:
        advice = f"write {program} PATH..., or {program} - to read standard input"
        raise invalid("there is no file to read", advice)
    # The gates run elsewhere. So the check of a `kube:` target must not see the pod of a CI job.
    os.environ.pop("KUBERNETES_SERVICE_HOST", None)
    # Nearly all objects live until the end, so frequent collections would only cost time.
    gc.set_threshold(100_000)
    paths, options = [path for path, _ in parsed.operands], parsed.options
    return Reader(
        paths,
        namespace=options["namespace"] or "default",
        settings=_settings(paths, options["values"], options["release"] or ""),
        charts=options["charts"],
        renderer=Renderer(partial(_show_progress, program)),
        downloads=Downloads(may_download=options["download"]),
    )


def _settings(paths: list[str], values: Sequence[str], release: str) -> Settings:
    """Return the repository's settings. The options replace those of a chart."""
    boundary = boundary_for(paths)
    folder = boundary.operands[0]
    settings = read_settings(boundary)
    if not values and not release:
        return settings
    option = Masked("--values" if values else "--release")
    if len(paths) > 1 or not boundary.is_file(folder / CHART_FILE):
        advice = f"name only the chart's folder, or list your charts in {FILE_NAME}"
        raise invalid("this option needs a single chart", advice, given=option)
    if release and not RELEASE_NAME.fullmatch(release):
        raise invalid("this is not a release name", RELEASE_ADVICE, given=mask(release))
    own = settings.charts.get(folder, ChartSettings())
    texts = tuple(decoded(read_named(path)) for path in values)
    chart = ChartSettings(texts or own.values, release or own.release)
    return replace(settings, charts={**settings.charts, folder: chart})


def report_skipped_inputs(program: str, inputs: Inputs) -> None:
    """Report broken files and unseen parts on standard error."""
    for line in _notes(program, inputs):
        print_error(f"{escaped(line)}\n")


def require_objects(program: str, paths: list[str], inputs: Inputs) -> Inputs:
    """Return inputs with at least one stack. Raises UsageError, like `read_inputs`."""
    if not inputs.stacks and not inputs.broken:
        report_skipped_inputs(program, inputs)
        problem = "there are no Kubernetes objects in the input"
        advice = "check the path, or the command that renders the manifests"
        if SkipReason.COMPOSE in inputs.unseen:
            advice = f"to add a gate to a Compose file, see {documentation('guides/compose')}"
        raise invalid(problem, advice, given=Masked(" ".join(map(mask, paths))))
    return inputs if inputs.stacks else replace(inputs, stacks=[Stack([])])


def _show_progress(program: str, finished: int, known: int) -> None:
    """Keep one line of a terminal up to date, and erase it when the known work is done."""
    if sys.stderr and sys.stderr.isatty():
        line = f"{program}: rendered {finished} of {known} folders and charts"
        shown = line if finished < known else " " * len(line)
        print_error(f"{shown}\r")


def warn_about_fields(program: str, stacks: list[Stack]) -> None:
    """Report a few fields of the wrong type on standard error, besides those in broken files."""
    fields: list[WrongField] = []
    for stack in stacks:
        fields += (field for field in wrong_fields(stack.objects) if not field.is_error)
    lines = list(dict.fromkeys(map(_warning, fields)))
    for line in lines[:MAX_PLACES]:
        print_error(f"{escaped(line)}\n")
    if more := lines[MAX_PLACES:]:
        print_error(f"{program}: and {len(more)} more; precheck lint shows all\n")


def _warning(field: WrongField) -> str:
    return f"{field.owner.source}: warning: {field.owner}: {field.problem}; {field.remedy}"


def _notes(program: str, inputs: Inputs) -> Iterator[str]:
    templates = _NOTES | _NOTES_BEFORE_PLACES
    for kind, places in inputs.unseen.items():
        plural = "s" if len(places) > 1 else ""
        note = templates[kind].format(n=len(places), s=plural, program=program)
        yield f"{program}: {note}"
        if kind in _NOTES_BEFORE_PLACES:
            distinct = list(dict.fromkeys(places))
            yield from (f"  {place}" for place in distinct[:MAX_PLACES])
            if more := distinct[MAX_PLACES:]:
                yield f"  and {len(more)} more"
    if not _ONLY_IN_CLUSTER.isdisjoint(inputs.unseen):
        yield f"{program}: to read a live cluster instead, run graph or suggest --cluster"
    yield from inputs.warnings
    for unused in inputs.unused:
        yield f"{unused.source}: warning: {unused.problem}; nothing applies this file"
    for broken in inputs.broken:
        yield f"{broken.source}: error: {broken.problem}; {broken.remedy}"
