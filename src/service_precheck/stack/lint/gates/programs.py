"""Find the programs and extras that a container needs, but that the gate's image lacks."""

import posixpath
import re
from collections.abc import Iterator

from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.containers.gates import GateCall, gate, has_gate_image, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.needs.waits import targets_of
from service_precheck.stack.shell.script import SHELLS
from service_precheck.system.extras import FULL_IMAGE, Images
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import skippable_leaves

# Another name, or a tag such as `1.0-psql`, may belong to an image with more programs.
_OWN_IMAGE = re.compile(
    r"(?:.*/)?service-precheck(?::(?P<tag>latest|full|v?\d[\d.]*(?:-full)?))?(?P<digest>@.*)?"
)
# The programs of the image, and the folders with its libraries or with files of the container
# runtime.
_PRESENT = (
    *(f"/precheck/bin/{name}" for name in ("kubectl-precheck", "precheck", "service-precheck")),
    *("/dev", "/precheck/lib", "/precheck/libexec", "/proc"),
)


def check_programs(container: ResolvedContainer) -> Iterator[Finding]:
    """Yield an error for each thing that a container with the gate's image cannot run."""
    # Only the admission policy knows which variant of the image its gate has.
    if not has_gate_image(container.spec) or container.spec is container.workload.injected_gate:
        return
    if is_gate(container.spec):
        found = gate(container)
        yield from _missing_programs(found, container)
        yield from _missing_extras(found, container)
    elif container.spec.command:
        yield from _missing_command(container)


def _missing_command(container: ResolvedContainer) -> Iterator[Finding]:
    name, program = container.name, container.spec.command[0]
    remedy = "remove command, and write the targets into args"
    if posixpath.basename(program) in SHELLS:
        problem = f"the container {name} runs {program}, but the gate's image has no shell"
        yield Finding(Level.ERROR, Rule.SHELL, container.workload, problem, remedy)
    elif _lacks(program, container):
        # The message omits the command, because a target may contain a password.
        problem = f"the command of the container {name} is not a program in the gate's image"
        yield Finding(Level.ERROR, Rule.PROGRAM, container.workload, problem, remedy)


def _missing_programs(found: GateCall, container: ResolvedContainer) -> Iterator[Finding]:
    name = container.name
    for program in _needed_programs(found, container.spec.words):
        if not _lacks(program, container):
            continue
        # This may be a whole command in quotes, with a password in it.
        shown = program if re.fullmatch(r"[\w./-]+", program) else "a program"
        problem = f"the container {name} runs {shown}, which the gate's image does not have"
        remedy = "add the gate to your application's image, and use that image"
        yield Finding(Level.ERROR, Rule.PROGRAM, container.workload, problem, remedy)


def _needed_programs(found: GateCall, words: list[str]) -> Iterator[str]:
    """Yield the programs of required `exec:` targets, and the one after `--`."""
    for node in found.targets:
        if node[OPTIONAL]:
            continue
        for target in targets_of(node):
            if target.scheme.name == "exec" and target not in skippable_leaves(node):
                yield target.path
    # If the arguments are those of another tool, the word after `--` may be a second waiter.
    if "--" in words[:-1] and not found.errors:
        yield words[words.index("--") + 1]


def _missing_extras(found: GateCall, container: ResolvedContainer) -> Iterator[Finding]:
    modules = set()
    for target in found.leaves:
        for package in target.scheme.requires(target):
            if package.images is not Images.BOTH:
                modules.add(package.module)
    if modules and _is_default_image(container.spec.image):
        name, needed = container.name, ", ".join(sorted(modules))
        problem = f"the container {name} needs {needed}, which the default image does not have"
        remedy = f"use the image {FULL_IMAGE}"
        yield Finding(Level.ERROR, Rule.PROGRAM, container.workload, problem, remedy)


def _is_default_image(image: str) -> bool:
    match = _OWN_IMAGE.fullmatch(image)
    if not match:
        return False
    if match["tag"]:
        return not match["tag"].endswith("full")
    # A mere digest may be that of the full image.
    return not match["digest"]


def has_only_our_files(container: ResolvedContainer) -> bool:
    """Return True if the name of a container's image shows that nobody has added files to it."""
    return bool(_OWN_IMAGE.fullmatch(container.spec.image))


def _lacks(program: str, container: ResolvedContainer) -> bool:
    """Return True if a container with the gate's own image cannot have a program."""
    if not has_only_our_files(container):
        return False
    path = _path_of(program, container)
    # With `..`, the path may lead through a link in a volume.
    if path is None or ".." in path.split("/"):
        return False
    mounts = [mount.mount_path for mount in container.spec.volume_mounts]
    present = tuple(map(_folder, (*_PRESENT, *mounts)))
    return not _folder(path).startswith(present)


def _path_of(program: str, container: ResolvedContainer) -> str | None:
    """Return the path at which a container looks for a program, or None if it is unknown."""
    if not program or "$(" in program:
        return None
    if "/" in program:
        return posixpath.join(container.spec.working_dir, program)
    if container.may_set("PATH"):
        return None
    return f"/precheck/bin/{program}"


def _folder(path: str) -> str:
    """Return a path with one slash before and after each name."""
    return "/" + "".join(f"{name}/" for name in path.split("/") if name not in ("", "."))
