"""The targets with which the user corrects a guess of `auto`."""

import re
from collections.abc import Iterable

from service_precheck.core.secrets import NO_PASSWORD
from service_precheck.targets.options.security import LOGIN
from service_precheck.targets.spelling import VARIABLE_NAME, quoted
from service_precheck.targets.target import Target

# With more settings for one server, the advice names its host instead.
MAX_NAMED_SETTINGS = 3


def ignoring(target: Target) -> str:
    """Return the advice that drops a guessed target."""
    is_short = len(target.found_in) <= MAX_NAMED_SETTINGS
    return ignore_advice(target.found_in if is_short else (target.host,))


def ignore_advice(names: Iterable[str]) -> str:
    """Return the advice to ignore some settings or hosts. The options of several `auto` add up."""
    options = "".join(f"#ignore={quoted(name)}" for name in names)
    return f"add the target auto{options}"


def can_be_named(setting: str) -> bool:
    """Return True if `env(NAME)` accepts the name of a setting. A key in a file may have spaces."""
    return bool(re.fullmatch(VARIABLE_NAME, setting))


def written_form(target: Target) -> str:
    """Return the target that means the same as one of `auto`, and can take options."""
    setting = (target.settings or target.found_in)[0]
    if can_be_named(setting):
        return f"env({setting})"
    return target.replace(user="", password=NO_PASSWORD).address() + LOGIN
