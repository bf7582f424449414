"""Turn files and folders with plain manifests into stacks."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from service_precheck.core.errors import invalid
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.containers.resolved import MAX_VARIABLE_LENGTH
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.cloudnative_pg import with_expected
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.producer import unread_gitops_objects

from .documents import load
from .environments import Environment, environments
from .files import STDIN, ManifestFiles, name_of
from .helm import Chart
from .schema_errors import wrong_fields
from .skipped_inputs import BrokenFile, SkipReason


@dataclass(frozen=True)
class Inputs:
    """The stacks in the input, its broken files, and the place of each part that is unseen."""

    stacks: list[Stack]
    broken: Sequence[BrokenFile] = ()
    unseen: Mapping[SkipReason, list[str]] = field(default_factory=dict)


def read_stacks(
    paths: list[str],
    namespace: str = "default",
    program: str = "precheck lint",
    chart: Chart | None = None,
) -> Inputs:
    """Read files and folders. `-` is standard input. Raises UsageError.

    `namespace` is for objects that do not name one. `program` is our command, for advice.
    `chart` is the chart from which Helm has rendered the files.
    """
    files = ManifestFiles(paths, namespace, program, chart)
    if "-" in paths and files.documents and STDIN not in files.documents and not files.broken:
        # The other operands would hide that the first command of a pipeline has failed.
        problem = "there are no Kubernetes objects in standard input"
        raise invalid(problem, "check the command that renders them")

    stacks = [_stack(environment, files) for environment in environments(files.documents)]
    for stack in stacks:
        for resource in unread_gitops_objects(stack):
            files.skipped[SkipReason.RELEASE].add(f"{resource} ({resource.source})")
    unseen = {kind: sorted(files.skipped[kind]) for kind in SkipReason if kind in files.skipped}

    running = [stack for stack in stacks if stack.workloads or stack.releases or stack.services]
    return Inputs(running or stacks, sorted(files.broken), unseen)


def read_objects(paths: Sequence[str], namespace: str, program: str) -> list[Object]:
    """Like `read_stacks`, but return all objects, and raise UsageError for a broken file."""
    files = ManifestFiles(paths, namespace, program, None)
    for broken in sorted(files.broken):
        raise invalid(broken.problem, broken.remedy, broken.source)
    for place in sorted(files.skipped[SkipReason.TEMPLATE]):
        raise invalid("this is a template", f"pipe the rendered YAML to {program} -", place)
    return [parse_object(item) for documents in files.documents.values() for item in documents]


def objects_in(text: str, namespace: str) -> list[Object]:
    """Return the objects in a program's output. Raises InvalidText."""
    documents = (Document(manifest, namespace) for manifest, _ in load(text))
    return [parse_object(document) for document in documents if document.kind]


def _stack(environment: Environment, files: ManifestFiles) -> Stack:
    """Return the stack of some files, and add the errors in its objects to `files.broken`."""
    objects = []
    for path in environment.paths:
        for resource in map(parse_object, files.documents[path]):
            if broken := _oversized(resource):
                files.broken.add(broken)
            else:
                objects.append(resource)
    for wrong in wrong_fields(objects):
        if wrong.is_error:
            problem = f"{wrong.owner}: {wrong.problem}"
            files.broken.add(BrokenFile.at(wrong.owner, problem, wrong.remedy))
    # A HelmRelease names its objects after itself. The others may apply anything.
    appliers = [
        item for item in unread_gitops_objects(Stack(objects)) if item.kind != "HelmRelease"
    ]
    harmless = {SkipReason.COMPOSE, SkipReason.ENCRYPTED, SkipReason.LARGE}
    hiding = files.skipped.keys() - harmless
    is_partial = environment.is_partial or bool(files.broken or hiding or appliers)
    return Stack(with_expected(objects), name_of(environment.top), has_unseen_parts=is_partial)


def _oversized(resource: Object) -> BrokenFile | None:
    """Return an error for a workload with an argument or a variable that Linux rejects."""
    if not isinstance(resource, Workload):
        return None
    for container in resource.containers:
        variables = (item.name + item.value for item in container.env if item.value)
        if any(len(word) > MAX_VARIABLE_LENGTH for word in (*container.words, *variables)):
            problem = f"an argument or a variable exceeds Linux's {MAX_VARIABLE_LENGTH >> 10} KiB"
            return BrokenFile.at(resource, problem, "move the value to a file")
    return None
