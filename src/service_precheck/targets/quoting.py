"""Quote the user's target in the parser's error. Only errors need this module.

In most targets, a `#` may have cut a password, so `mask` hides all options. But `auto` and a whole
`env(NAME)` contain no password. Their options appear as typed, up to the first one that may be
secret. The rest stays masked, because a `#` may have cut that secret.
"""

import re

from service_precheck.core.errors import InvalidInput, Masked, suggestion
from service_precheck.core.secret_names import is_secret, may_be_secret

from . import auto, schemes
from .groups import AUTO
from .masking import mask
from .option import AnyOption
from .syntax.template import REFERENCE
from .values import VARIABLE


def for_display(error: InvalidInput, argument: str, place: str) -> InvalidInput:
    """Return the parser's error about `argument`, the user's text, without any unmasked input."""
    shown = _quoted(argument)
    address, _, options = error.member.partition("#")
    correction = error.correction
    if error.corrected and address and address in shown:
        whole = f"{error.corrected}#{options}"
        if error.corrected.startswith("#"):
            if error.member == address + error.part:
                correction = suggestion(address + error.corrected)
        elif options and _quoted(whole) == whole:
            correction = suggestion(whole)
        else:
            correction = suggestion(error.corrected) + (" with the same options" if options else "")
    member = error.member if error.member and error.member in argument else argument
    start = argument.find(member)
    if error.part and error.part in member:
        start += member.rfind(error.part)
    given = Masked("") if shown == "***" else shown
    position = start + 1 if start else None
    earlier = (option.partition("=")[0] for option in argument[:start].split("#")[1:])
    if error.part.startswith("#") and any(map(is_secret, earlier)):
        # The problem may quote the rest of that secret.
        problem = "the text after a secret is not a valid option"
        return InvalidInput(problem, "write %23 for a # in a value", place, given, position)
    return InvalidInput(
        error.problem, correction + error.remark, place, given, position, error.kind, error.option
    )


def _quoted(target: str) -> Masked:
    """Return a target with `***` in place of all that may be secret."""
    shown, *options = target.split("#")
    if shown != AUTO and not REFERENCE.fullmatch(shown):
        return mask(target)
    for option in options:
        name, equals, value = option.partition("=")
        if not re.fullmatch("[A-Za-z_-]+", name):
            return Masked(f"{shown}#***")
        # Everything before an @ may belong to the credentials in a URL.
        may_be_cut = ":" in value and "@" in target
        if equals and (may_be_cut or not _is_harmless(name, value)):
            return Masked(f"{shown}#{name}=***")
        if is_secret(name) and not equals:
            return Masked(f"{shown}#***")
        shown += f"#{option}"
    return Masked(shown)


def _is_harmless(name: str, value: str) -> bool:
    """Return True for a plain value of a known option that is secret in no scheme."""
    known = _options_named(name)
    if not known or mask(value) != value or any(option.is_secret(value) for option in known):
        return False
    # People write the secret itself in place of its file or its variable.
    is_pointer = value.isupper() if known[0].kind is VARIABLE else value.startswith("/")
    return is_pointer or not may_be_secret(name)


def _options_named(name: str) -> list[AnyOption]:
    possible = (auto.SCHEME, *map(schemes.built_in, schemes.BUILT_IN))
    return [option for scheme in possible if scheme and (option := scheme.option(name))]
