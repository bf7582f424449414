"""Find the folders that a gate needs at its start, but that none of its mounts can supply."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from fnmatch import fnmatchcase

from service_precheck.core.project import documentation
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.api.injection import is_injected, is_opened
from service_precheck.stack.model.api.sources import VolumeMount
from service_precheck.stack.model.containers.gates import gate, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.targets.app_image import APP_IMAGE, is_in_image, prefix_advice

from .programs import has_only_our_files


def check_folders(container: ResolvedContainer) -> Iterator[Finding]:
    """Yield an error for each such folder, if the gate runs in our image."""
    spec, workload = container.spec, container.workload
    if not is_gate(spec) or not has_only_our_files(container):
        return
    if is_injected(spec) and is_opened(workload.template):
        return
    for folder in gate(container).folders:
        path = posixpath.normpath(posixpath.join("/", spec.working_dir, folder))
        if any(_may_supply(mount, path) for mount in spec.volume_mounts):
            continue
        shown = APP_IMAGE if is_in_image(path) else folder
        problem = f"the gate {spec.name} needs the folder {shown}, but has no mount there"
        yield Finding(Level.ERROR, Rule.FOLDER, workload, problem, _remedy(folder, container))


def _may_supply(mount: VolumeMount, pattern: str) -> bool:
    """Return True if a mount contains a folder that matches the pattern, or is inside one."""
    pairs = zip(mount.folder.split("/"), pattern.split("/"), strict=False)
    return all(name == part or fnmatchcase(name, part) for name, part in pairs)


def _remedy(folder: str, container: ResolvedContainer) -> str:
    guide = documentation("guides/migrations")
    if not is_injected(container.spec):
        return f"mount the application's image or a copy of its files; see {guide}"
    if container.spec is not container.workload.injected_gate:
        return (
            "only the admission policy mounts the application's image, and only on a cluster with "
            f"image volumes; to copy the files instead, see {guide}"
        )
    if is_in_image(folder):
        return f"write a path that starts with {APP_IMAGE}/ directly into the annotation"
    return prefix_advice(folder)
