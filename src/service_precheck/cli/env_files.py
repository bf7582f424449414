"""`--env-file`: set variables for the gate, its probes and its command."""

import os
import re
from collections.abc import Mapping, Sequence

from service_precheck.arguments import ENV_FILE, variable
from service_precheck.core.file_settings import DOTENV_FILES, INCOMPLETE, Incomplete
from service_precheck.core.text import listed
from service_precheck.discovery.files import with_env_file
from service_precheck.formats.text import InvalidText
from service_precheck.system.environment import command_name
from service_precheck.targets.input_files import MAX_SETTINGS_BYTES, read_input
from service_precheck.targets.masking import mask
from service_precheck.targets.spelling import quoted

from .printing import print_error, wrapped_for_terminal

OPTION = "--env-file"
# Frameworks and test runners prefer these files to `.env`, but not to a real variable.
_PREFERRED_FILE = r"\.env\..+|phpunit(\.dist)?\.xml(\.dist)?"
# No program loads these templates, copies and encrypted files.
_UNUSED_FILE = (
    r"\.env.*\.(example|sample|template|tmpl|tpl|dist|schema|bak|backup|old|orig|sw."
    r"|enc|vault|keys)(\..*)?"
)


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
            loaded = with_env_file(loaded, text, environment)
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


def warn_about_outranked(paths: Sequence[str]) -> None:
    """Warn if a command would ignore a file such as `.env.test`, and so use the wrong database."""
    named = set(map(os.path.normpath, paths))
    # In a monorepo, the command's own files are in the working directory.
    folders = dict.fromkeys(os.path.normpath(os.path.dirname(path)) for path in (*paths, ""))
    found = (other for folder in folders for other in _preferred_files(folder))
    if outranked := [mask(other) for other in found if other not in named]:
        problem = f"the command gets the values of {OPTION}, which outrank {listed(outranked)}"
        # Such a file applies to every run, and often has the real password.
        local = [other for other in outranked if os.path.basename(other) in DOTENV_FILES]
        target = "auto" + "".join(f"#file={quoted(mask(path))}" for path in (*paths, *local))
        advice = f"if it loads such files itself, write the target {target} instead"
        _note(f"{problem}; {advice}", "warning")


def _preferred_files(folder: str) -> list[str]:
    try:
        names = sorted(os.listdir(folder))
    except OSError:
        return []
    return [
        os.path.normpath(os.path.join(folder, name))
        for name in names
        if re.fullmatch(_PREFERRED_FILE, name) and not re.fullmatch(_UNUSED_FILE, name)
    ]


def _note(text: str, label: str = "note") -> None:
    print_error(wrapped_for_terminal(f"{command_name()}: {label}: {text}\n"))
