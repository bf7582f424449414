"""`--env-file`: set variables for the gate, its probes and its command."""

import os
from collections.abc import Mapping, Sequence

from service_precheck.arguments import ENV_FILE, variable
from service_precheck.core.file_settings import INCOMPLETE, Incomplete
from service_precheck.formats import dotenv
from service_precheck.formats.text import InvalidText
from service_precheck.system.environment import command_name
from service_precheck.targets.input_files import MAX_SETTINGS_BYTES, read_input
from service_precheck.targets.masking import mask

from .printing import print_error, wrapped_for_terminal

OPTION = "--env-file"


def load(
    paths: Sequence[str],
    environment: Mapping[str, str],
    timeout: float | None = None,
    *,
    shows_overrides: bool = False,
) -> dict[str, str]:
    """Add the variables in some files to this process, and return the `environment` with them.

    A later file wins, but no file replaces a real variable. With `shows_overrides`, a note names
    each real variable whose value differs. Raises UsageError and TimeoutError.
    """
    loaded: dict[str, str] = {}
    for path in paths:
        text = read_input(path, OPTION, MAX_SETTINGS_BYTES, timeout)
        try:
            loaded |= dotenv.read(text, environment, loaded)
        except InvalidText as error:
            error.correction += "; for other formats, write auto#file=PATH"
            raise error.in_file(mask(path), OPTION) from None
    # The option's own variable keeps the advice from proposing it again.
    result = {**loaded, **environment, variable(ENV_FILE): paths[-1]}
    for name, value in loaded.items():
        if isinstance(value, Incomplete) and name not in environment:
            # The name of the missing variable may be a part of a password.
            _note(f"{name} {INCOMPLETE}, so the reference stays in its value")
        if shows_overrides and environment.get(name, value) != value:
            _note(f"the variable {name} overrides {OPTION}; to use the file's value, unset it")
        # The command gets UTF-8, even if the locale has another encoding.
        os.environ.setdefault(os.fsdecode(name.encode()), os.fsdecode(value.encode()))
    return result


def _note(text: str) -> None:
    print_error(wrapped_for_terminal(f"{command_name()}: note: {text}\n"))
