"""Let Compose resolve a project's copy. We never show its errors, because they quote values."""

from __future__ import annotations

import os
from dataclasses import dataclass
from functools import partial
from pathlib import Path, PurePath

import msgspec

from service_precheck.stack.inputs.gaps import BrokenFile, Gaps
from service_precheck.stack.inputs.manifests import ManifestFiles, oversized
from service_precheck.stack.inputs.renderer import LIMITS, Renderer, Word, first_match
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.system import programs

from .cleaning import BrokenProject, CleanCopy
from .projects import Project
from .translation import objects_in

_PHRASES = {
    "the files include or extend each other": "(?i)cycle|circular",
    "a file with variables has a syntax error": r"\.env\b",
    "a variable has a syntax error": "interpolat",
    "it names a service that does not exist": "not found|no such service|undefined service",
    "a field has the wrong type": "validating|decoding",
}


@dataclass(frozen=True)
class Rendered:
    """A project's stack, which is empty if it is broken, and all of its Compose files."""

    stack: Stack
    paths: set[Path]
    gaps: Gaps


def render(projects: list[Project], files: ManifestFiles, renderer: Renderer) -> list[Rendered]:
    """Return the result for each project that is not a part of another one."""
    program = _find_compose(renderer)
    if not program:
        problem = "cannot read Compose files without Docker Compose 2 or later"
        remedy = "put docker with its plugin, or docker-compose, on the PATH"
        absence = BrokenFile(files.name(projects[0][0]), 1, problem, remedy)
        return [Rendered(Stack([]), {project[0] for project in projects}, {absence})]
    results = renderer.each(partial(_render, program, files, renderer), projects)
    return [item for item in results if not any(item.paths < other.paths for other in results)]


def _variables() -> dict[str, Word]:
    """Return the variable with which docker finds its plugins."""
    folder = os.environ.get("DOCKER_CONFIG", "")
    return {"DOCKER_CONFIG": folder} if os.path.isabs(folder) else {}


def _find_compose(renderer: Renderer) -> list[str]:
    for name, *verb in (("docker", "compose"), ("docker-compose",)):
        path = programs.find(name)
        if path is None:
            continue
        try:
            done = renderer.run([path, *verb, "version", "--short"], (), _variables(), LIMITS)
        except (OSError, programs.LimitExceeded):
            continue
        if done.status == 0 and not done.output.startswith("1."):
            return [path, *verb]
    return []


def _render(
    program: list[str], files: ManifestFiles, renderer: Renderer, project: Project
) -> Rendered:
    name = files.name(project[0])
    try:
        copy = CleanCopy(project, files)
        done = renderer.run(
            [*program, *_arguments(copy)], copy.contents.items(), _variables(), LIMITS
        )
        if done.status == 0:
            objects = objects_in(done.output, copy)
            if broken := next(filter(None, map(oversized, objects)), None):
                return Rendered(Stack([]), copy.paths, {broken})
            return Rendered(
                Stack(objects, name, has_unseen_parts=bool(copy.gaps)), copy.paths, copy.gaps
            )
        reason = first_match(_PHRASES, done.errors, "Compose rejects it")
    except BrokenProject as error:
        return Rendered(Stack([]), set(project), {error.file})
    except OSError as error:
        reason = str(error.strerror)
    except programs.LimitExceeded as error:
        reason = str(error)
    except msgspec.DecodeError:
        reason = "the output of Compose has an unknown form"
    problem = f"the project does not load: {reason}"
    broken = BrokenFile(name, 1, problem, "docker compose config shows the details")
    return Rendered(Stack([]), set(project), {broken})


def _arguments(copy: CleanCopy) -> list[Word]:
    """Return the arguments. They replace the settings in `.env`, such as `COMPOSE_FILE`."""
    words: list[Word] = ["--project-name=project", "--profile=*", "--project-directory", PurePath()]
    words += ("--env-file", PurePath(copy.dot_env))
    for name in copy.main_files:
        words += ("--file", PurePath(name))
    # The copy lacks builds, volumes and secrets. lint checks `depends_on` itself.
    return [*words, "config", "--format=json", "--no-consistency"]
