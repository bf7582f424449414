"""Find the folders that a gate needs at its start, but that none of its mounts can supply."""

import posixpath
import re
from collections.abc import Iterator
from fnmatch import fnmatchcase

from service_precheck.core.project import documentation
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.api.injection import is_injected
from service_precheck.stack.model.api.sources import VolumeMount
from service_precheck.stack.model.containers.gates import gate, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.targets.app_image import APP_IMAGE, is_in_image, prefix_advice

from .exits import is_closed
from .programs import has_only_our_files

# This matches `shop`, `shop:2` and `shop:2@DIGEST`, but not `shop@DIGEST`, whose tag is unknown.
_TAGGED = re.compile(r"(?P<repository>[^@]+?)(:(?P<tag>[\w.-]+)(@.*)?)?")


def check_folders(container: ResolvedContainer) -> Iterator[Finding]:
    """Yield a finding for each folder that no mount supplies, or only another version's image."""
    spec, workload = container.spec, container.workload
    if not is_gate(spec) or not has_only_our_files(container) or not is_closed(container):
        return
    for folder in gate(container).folders:
        path = posixpath.normpath(posixpath.join("/", spec.working_dir, folder))
        mounts = [mount for mount in spec.volume_mounts if _may_supply(mount, path)]
        if mounts:
            yield from _other_versions(mounts, container)
            continue
        shown = APP_IMAGE if is_in_image(path) and not _mount_in_image(container) else folder
        problem = f"the gate {spec.name} needs the folder {shown}, but has no mount there"
        yield Finding(Level.ERROR, Rule.FOLDER, workload, problem, _remedy(folder, container))


def _may_supply(mount: VolumeMount, pattern: str) -> bool:
    """Return True if a mount contains a folder that matches the pattern, or is inside one."""
    pairs = zip(mount.folder.split("/"), pattern.split("/"), strict=False)
    return all(name == part or fnmatchcase(name, part) for name, part in pairs)


def _other_versions(mounts: list[VolumeMount], container: ResolvedContainer) -> Iterator[Finding]:
    """Yield a warning for each image volume that has another tag than the application."""
    workload = container.workload
    pod = workload.template.spec
    for volume in (pod.volume(mount.name) for mount in mounts):
        mounted = volume.image.reference if volume.image else ""
        running = [app.image for app in pod.containers if _is_other_version(app.image, mounted)]
        if running and all(app.image != mounted for app in pod.containers):
            problem = f"the gate {container.name} reads {mounted}, but the pod runs {running[0]}"
            remedy = f"set the reference of the volume {volume.name} to {running[0]}"
            yield Finding(Level.WARNING, Rule.FOLDER, workload, problem, remedy)


def _is_other_version(image: str, other: str) -> bool:
    """Return True if two images have the same repository, but different tags."""
    first, second = _TAGGED.fullmatch(image), _TAGGED.fullmatch(other)
    if not first or not second or first["repository"] != second["repository"]:
        return False
    return (first["tag"] or "latest") != (second["tag"] or "latest")


def _mount_in_image(container: ResolvedContainer) -> str:
    """Return the path of a mount that takes the place of the application's image, or ""."""
    paths = (mount.mount_path for mount in container.spec.volume_mounts)
    return next(filter(is_in_image, paths), "")


def _remedy(folder: str, container: ResolvedContainer) -> str:
    guide = documentation("guides/migrations")
    if not is_injected(container.spec):
        return f"mount the application's image or a copy of its files; see {guide}"
    if container.spec is not container.workload.injected_gate:
        return (
            "only the admission policy mounts the application's image, and only on a cluster with "
            f"image volumes; to copy the files instead, see {guide}"
        )
    if not is_in_image(folder):
        return prefix_advice(folder)
    own_mount = _mount_in_image(container)
    if own_mount:
        return f"copy the files there, or move the mount {own_mount}, which replaces the image"
    return f"write a path that starts with {APP_IMAGE}/ directly into the annotation"
