"""Find the passwords that Kubernetes or Flux would put into the command line of a gate."""

import re
from collections.abc import Iterator
from functools import lru_cache

from service_precheck.arguments import before_command
from service_precheck.core.secret_names import is_secret_value
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.injection import GATES
from service_precheck.stack.model.containers.gates import has_gate_image
from service_precheck.stack.model.containers.resolved import VARIABLE, ResolvedContainer
from service_precheck.stack.model.containers.secrets import revealed

# Only the variables from Secrets and unknown ones are still in a rendered manifest.
_FLUX_VARIABLE = re.compile(r"\$\{(\w++)[^${}]*+\}")
_URL_NAME = re.compile(r"(?i)url|uri|dsn|conn")
# The arguments may use one long value many times.
_is_secret = lru_cache(maxsize=1024)(is_secret_value)


def check_passwords(container: ResolvedContainer) -> Iterator[Finding]:
    """Yield a warning for each secret that a gate or a monitor would get as an argument."""
    release = container.stack.release(container.workload.applied_by)
    has_post_build = release is not None and release.spec.post_build is not None
    for word in _gate_arguments(container.spec):
        for name in _inserted(word, container):
            remedy = f"write env({name})"
            if has_post_build:
                remedy += "; escaping does not help, because Flux's postBuild turns $$( into $("
            yield _warning(f"Kubernetes puts $({name})", remedy, container)
        if has_post_build:
            yield from _inserted_by_flux(word, container)


def _inserted_by_flux(word: str, container: ResolvedContainer) -> Iterator[Finding]:
    for use in _FLUX_VARIABLE.finditer(word):
        if _may_be_secret(use, ""):
            remedy = f"add it to env from a Secret, and write env({use[1]})"
            yield _warning(f"Flux puts ${{{use[1]}}}", remedy, container)


def _warning(action: str, remedy: str, container: ResolvedContainer) -> Finding:
    problem = (
        f"{action} into the command line of the container {container.name}, "
        "where the process list would reveal a password"
    )
    return Finding(Level.WARNING, Rule.COMMAND_LINE, container.workload, problem, remedy)


def _gate_arguments(container: Container) -> list[str]:
    """Return the words before `--` if a container runs one of our programs."""
    words = list(before_command(container.words))
    if not words:
        return []
    program = words[0].rpartition("/")[2]
    if program in GATES or has_gate_image(container):
        return words
    return []


def _inserted(word: str, container: ResolvedContainer) -> Iterator[str]:
    """Yield the names of the secret variables that Kubernetes replaces in an argument."""
    for use in VARIABLE.finditer(word.replace("$$", "")):
        value = revealed(container.environment.get(use[1], ""))
        if container.may_set(use[1]) and _may_be_secret(use, value):
            yield use[1]


def _may_be_secret(use: re.Match[str], value: str) -> bool:
    """Judge a variable by its place, its name and its value, which is "" if it is unknown."""
    name, argument = use[1], use.string
    if argument.endswith(":", 0, use.start()) and argument.startswith("@", use.end()):
        return True
    if value:
        return _is_secret(name, value)
    # With a path after it, a URL is most likely that of a web service, without credentials.
    is_whole_url = bool(_URL_NAME.search(name)) and not argument.startswith(("/", ":"), use.end())
    return is_whole_url or is_secret_value(name, "unknown")
