"""Apply `.precheck.yaml` to one workload."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from service_precheck.core.errors import invalid
from service_precheck.discovery.keys import names_scheme, products_in
from service_precheck.stack.inputs.settings import FILE_NAME, Pattern, Settings, WrittenTarget
from service_precheck.stack.model.api.sources import EnvFrom, EnvVar
from service_precheck.stack.model.containers.gates import is_gate, written_targets
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.needs.evidence import Evidence, Origin
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.suggest.targets.check import Strength, TargetCheck
from service_precheck.stack.suggest.targets.sharing import (
    LIBPQ_VARIABLES,
    paths_in,
    shared_mount,
    shared_variables,
)
from service_precheck.targets.parsing.variables import REFERENCE

from .reasons import Reason
from .suggestion import Decision, Plans, Suggestion

_SECRET_VARIABLE = re.compile(r"-env=([\w.-]+)")
_WHOLE_VARIABLE = re.compile(r"(?:^|[(, ])env\(")
_FILE = re.compile(r"(?:(?:-file|-dir|-socket|#ca|#cert|#key)=|file://|unix://)(/[^#,) ]+)")
# Each container has these, from the gate's image or from Kubernetes.
_COMMON_FOLDERS = ("/etc/ssl/", "/var/run/secrets/")


class Decisions:
    """All entries of the file that match a workload."""

    def __init__(self, workload: Workload, settings: Settings) -> None:
        entries = [entry for entry in settings.workloads if entry.applies_to(workload)]
        self._workload = workload
        self._require = [pattern for entry in entries for pattern in entry.require]
        self._ignore = [pattern for entry in entries for pattern in entry.ignore]
        self._wait_for = [target for entry in entries for target in entry.wait_for]

    def about(self, names: set[str]) -> Decision:
        """Return the decision about a dependency with these hosts and variables."""
        if _any_match(self._require, names):
            return Decision.REQUIRE
        if _any_match(self._ignore, names):
            return Decision.IGNORE
        for target in self._wait_for:
            if not names.isdisjoint((*target.hosts, *REFERENCE.findall(target.text))):
                return Decision.REPLACE
        return Decision.NONE

    def written(self, stack: Stack) -> Iterator[Suggestion]:
        """Yield a suggestion for each target in `wait-for`. Raises UsageError."""
        containers = resolved_containers(self._workload, stack)
        applications = [container for container in containers if container.where is Where.MAIN]
        gates = filter(is_gate, self._workload.containers)
        present = {
            text for gate in gates for text in written_targets(gate, self._workload.template)
        }
        for target in {target.text: target for target in self._wait_for}.values():
            container = _best_container(target, applications)
            if container is None:
                continue
            evidence = Evidence(Origin.FILE, container.name, FILE_NAME)
            suggestion = Suggestion(self._workload, "wait-for", evidence, decision=Decision.WRITE)
            suggestion.checks[target.text] = _written_check(target, container)
            if target.text in present:
                suggestion.reason = Reason.ALREADY_CHECKED
            yield suggestion


def _any_match(patterns: Iterable[Pattern], names: set[str]) -> bool:
    return any(pattern.matches(name) for pattern in patterns for name in names)


def _variable_names(target: WrittenTarget) -> list[str]:
    return [*REFERENCE.findall(target.text), *_SECRET_VARIABLE.findall(target.text)]


def _best_container(
    target: WrittenTarget, containers: list[ResolvedContainer]
) -> ResolvedContainer | None:
    """Return the first container that has the most of a target's variables and files."""

    def count(container: ResolvedContainer) -> int:
        variables = sum(name in container.declarations for name in _variable_names(target))
        return variables + sum(bool(container.spec.mount_at(p)) for p in paths_in(target.text))

    return max(containers, key=count, default=None)


def _written_check(target: WrittenTarget, container: ResolvedContainer) -> TargetCheck:
    """Return a target with the variables and mounts that it names. Raises UsageError."""
    names = _variable_names(target)
    for path in _FILE.findall(target.text):
        if not shared_mount(path, container) and not path.startswith(_COMMON_FOLDERS):
            problem = f"{container.workload} has no volume with a file that this target names"
            advice = "mount one in its container, because the gate cannot read its image"
            raise invalid(problem, advice, target.source)
    if _may_be_postgresql(target.text):
        names += (name for name in LIBPQ_VARIABLES if name in container.declarations)
    variables: list[EnvVar] = []
    env_from: list[EnvFrom] = []
    for name in names:
        if name in container.declarations:
            variables += _variables_for(name, target, container)
        else:
            env_from += _sources_for(name, target, container)
    texts = (target.text, *(container.variables.get(name, "") for name in names))
    mounts = (shared_mount(path, container) for text in texts for path in paths_in(text))
    # The target may log in, so it counts as much as a URL.
    return TargetCheck(target.text, Strength.URL, "", variables, [*filter(None, mounts)], env_from)


def _may_be_postgresql(target: str) -> bool:
    """Return True if a target names PostgreSQL, or is a variable that names no other product."""
    if names_scheme(target, "postgresql"):
        return True
    return bool(_WHOLE_VARIABLE.search(target)) and not products_in(target.partition("#")[0])


def _variables_for(name: str, target: WrittenTarget, container: ResolvedContainer) -> list[EnvVar]:
    variables = shared_variables(name, container)
    is_password = name in _SECRET_VARIABLE.findall(target.text)
    if variables is None or (is_password and any(item.value for item in variables)):
        problem = f"the gate of {container.workload} cannot share the variable {name}"
        advice = "read it from a Secret with a fixed name, and use the same one in all containers"
        raise invalid(problem, advice, target.source)
    return variables


def _sources_for(name: str, target: WrittenTarget, container: ResolvedContainer) -> list[EnvFrom]:
    """Return the items of `envFrom` whose keys are unknown, and that may provide a variable."""
    sources = [
        item
        for item in container.spec.env_from
        if item.source and container.keys_of(item.source) is None and name.startswith(item.prefix)
    ]
    if not sources:
        problem = f"{container.workload} has no variable {name}"
        advice = "use one of the application's variables"
        raise invalid(problem, advice, target.source)
    return sources


def unmatched_names(settings: Settings, plans: Plans) -> Iterator[str]:
    """Yield a warning for each item of `require` and `ignore` that matches no dependency."""
    suggestions = [suggestion for found in plans.values() for suggestion in found]
    for entry in settings.workloads:
        # An entry without a workload gets its own warning.
        if not any(entry.applies_to(item) for stack in plans for item in stack.workloads):
            continue
        names = {
            name for item in suggestions if entry.applies_to(item.workload) for name in item.names
        }
        for pattern in (*entry.require, *entry.ignore):
            if pattern.text != "*" and not _any_match([pattern], names):
                problem = f"{pattern.text} matches no dependency of {entry.workloads.text}"
                yield f"{pattern.source}: warning: {problem}; to add one, use wait-for"
