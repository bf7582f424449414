"""Find the commands that a container runs."""

import re
from collections.abc import Mapping
from dataclasses import replace

from service_precheck.core.secret_names import is_probably_secret
from service_precheck.stack.model.api.injection import GATES
from service_precheck.stack.model.objects.stack import once_per_instance
from service_precheck.stack.shell.script import SHELLS, Command, commands_of
from service_precheck.targets.syntax.template import REFERENCE

from .resolved import MAX_VARIABLE_LENGTH, ResolvedContainer, as_started

# The images whose entrypoint is a known tool.
_TOOL_IMAGE = re.compile(r"dockerize|wait4x|(?:k8s-)?wait-for|(?:curl|kubectl)(?=[:@][^/]*$|$)")
_PROGRAM = re.compile(r"[\w./][\w./-]*")
_NAMESPACE_FILE = "/run/secrets/kubernetes.io/serviceaccount/namespace"


@once_per_instance
def commands_run(container: ResolvedContainer) -> list[Command]:
    """Return the commands that a container runs, including those in scripts from ConfigMaps."""
    spec = container.spec
    if not spec.words:
        return []
    values = _public_values(container)
    words = [as_started(word, values).replace("$${", "${") for word in spec.words]
    if not spec.command:
        words = _entrypoint(spec.image, words[0]) + words
    unknown = {variable.name: f"${{{variable.name}}}" for variable in spec.env}
    files = container.files | {_NAMESPACE_FILE: container.workload.namespace}
    commands = commands_of(words, unknown | values, files, container.may_set)
    return [_with_values(command, values) for command in commands]


def _public_values(container: ResolvedContainer) -> dict[str, str]:
    """Return the variables that a message may quote."""
    given = container.variables | container.secret_addresses
    public = {name: value for name, value in given.items() if not is_probably_secret(name)}
    known = container.links | public
    return {name: container.started_value(name, value, known) for name, value in known.items()}


def _entrypoint(image: str, first_argument: str) -> list[str]:
    """Guess an image's entrypoint. Without one, the arguments start with the program."""
    if tool := _TOOL_IMAGE.search(image):
        is_path = first_argument.startswith(("/", "./"))
        if not is_path and first_argument not in (*SHELLS, tool[0]):
            return [tool[0]]
    if first_argument == "-c":
        return ["sh"]
    if _PROGRAM.fullmatch(first_argument):
        return []
    return ["entrypoint"]


def _with_values(command: Command, values: Mapping[str, str]) -> Command:
    """In a call of the gate, replace each `env(NAME)`, by `${NAME}` if it is unknown."""
    if command.program not in GATES:
        return command
    inserted = 0

    def value(use: re.Match[str]) -> str:
        nonlocal inserted
        unknown = f"${{{use[1]}}}"
        found = command.variables.get(use[1], values.get(use[1], unknown))
        inserted += len(found)
        # Many uses of a long value would fill the memory.
        return found if inserted <= MAX_VARIABLE_LENGTH else unknown

    arguments = tuple(REFERENCE.sub(value, word) for word in command.arguments)
    return replace(command, arguments=arguments)
