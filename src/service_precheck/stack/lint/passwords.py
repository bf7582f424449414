"""Find the passwords that Kubernetes or Flux would put into the command line of a gate."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import lru_cache

from service_precheck.command_line import before_command
from service_precheck.kubernetes.objects import Json, part, text
from service_precheck.stack.model.containers import (
    GATES,
    VARIABLE,
    command,
    containers,
    environment,
    may_set,
)
from service_precheck.stack.model.gates import has_gate_image
from service_precheck.stack.model.objects import Stack, Workload
from service_precheck.stack.model.secrets import SecretValue
from service_precheck.targets.parsing.variables import is_secret

from .findings import Finding, Level, Rule

# Only the variables from Secrets and unknown ones are still in a rendered manifest.
_FLUX_VARIABLE = re.compile(r"\$\{(\w++)[^${}]*+\}")
_URL_NAME = re.compile(r"(?i)url|uri|dsn|conn")
# The arguments may use one long value many times.
_is_secret = lru_cache(maxsize=1024)(is_secret)


def check_passwords(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield a warning for each secret that a gate or a monitor would get as an argument."""
    release = stack.release(workload.applied_by)
    has_post_build = bool(release and part(release.manifest, "spec", "postBuild"))
    for container, _ in containers(workload):
        for word in _gate_arguments(container):
            for name in _inserted(word, container, workload, stack):
                remedy = f"write env({name})"
                if has_post_build:
                    remedy += ", because Flux's postBuild also turns $$( into $("
                yield _warning(f"Kubernetes puts $({name})", remedy, container, workload)
            for use in _FLUX_VARIABLE.finditer(word):
                if has_post_build and _may_be_secret(use, ""):
                    remedy = f"add it to env from a Secret, and write env({use[1]})"
                    yield _warning(f"Flux puts ${{{use[1]}}}", remedy, container, workload)


def _warning(action: str, remedy: str, container: Json, workload: Workload) -> Finding:
    problem = (
        f"{action} into the command line of the container {text(container, 'name')}, "
        "where the list of processes would show a password"
    )
    return Finding(Level.WARNING, Rule.COMMAND_LINE, workload, problem, remedy)


def _gate_arguments(container: Json) -> list[str]:
    """Return the words before `--` if a container runs one of our programs."""
    words = list(before_command(command(container)))
    is_ours = bool(words) and words[0].rpartition("/")[2] in GATES
    return words if is_ours or has_gate_image(container) else []


def _inserted(word: str, container: Json, workload: Workload, stack: Stack) -> Iterator[str]:
    """Yield the names of the secret variables that Kubernetes replaces in an argument."""
    for use in VARIABLE.finditer(word.replace("$$", "")):
        value = environment(container, workload, stack).get(use[1], "")
        if isinstance(value, SecretValue):
            value = value.reveal()
        if may_set(use[1], container, workload, stack) and _may_be_secret(use, value):
            yield use[1]


def _may_be_secret(use: re.Match[str], value: str) -> bool:
    """Judge a variable by its place, its name and its value, which is "" if it is unknown."""
    name, argument = use[1], use.string
    if argument.endswith(":", 0, use.start()) and argument.startswith("@", use.end()):
        return True
    if value:
        return _is_secret(name, value)
    # With a path after it, a URL is most likely that of a web service, without a login.
    is_whole_url = bool(_URL_NAME.search(name)) and not argument.startswith(("/", ":"), use.end())
    return is_whole_url or is_secret(name, "unknown")
