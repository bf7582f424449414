"""Read a text with `#on-timeout=start` in which a variable is missing or has an unusable value.

Each member of a group gets its values separately. A target that fails at once takes the place of a
member with such a variable. So the rest of the group keeps its meaning.
"""

import re
from collections.abc import Mapping
from contextlib import suppress

from service_precheck.core.causes import Cause
from service_precheck.core.errors import ErrorKind, InvalidInput, Masked, UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.groups import (
    GROUP_OPTIONS,
    GROUP_START,
    Node,
    leaves,
    skippable_leaves,
)
from service_precheck.targets.masking import mask
from service_precheck.targets.target import NOBODY, Form, Given, Scheme, Target

from .group_reader import GroupReader
from .option_reader import read_options
from .own_errors import Read, own_errors
from .variables import REFERENCE, expand, secret_values

_KEPT_OPTIONS = frozenset(option.name for option in GROUP_OPTIONS)


def _fail(target: Target, _: Attempt) -> Verdict:
    error = target.unusable
    assert error is not None
    return Verdict(Cause.LOCAL, error.problem, error.correction, final=True, inconclusive=True)


# `gone` allows such a target in `not(...)`.
_SCHEME = Scheme("unusable", Form.OBJECT, _fail, proves="", not_proves="", example="", gone=NOBODY)


class SkippingReader:
    """Reads one text that `read` has rejected. `read_unprobed` needs no passwords."""

    def __init__(self, environment: Mapping[str, str], read: Read, read_unprobed: Read) -> None:
        self._environment = environment
        self._read = read
        self._read_unprobed = read_unprobed
        # The reason why each target is unusable, by the target's `path`.
        self._rejections: dict[str, UsageError] = {}

    def read(self, text: str) -> Node:
        """Return the tree of a text. Raises UsageError for an error that is not skipped."""
        if GROUP_START.match(text):
            node = GroupReader(text, self._read_target, self._expand).read()
        else:
            node = self._read_target(text)
        skippable = list(skippable_leaves(node))
        for target in leaves(node):
            if target.unusable and target not in skippable:
                raise self._rejections[target.path]
        return node

    def _read_target(self, text: str) -> Node:
        try:
            return self._read(text, self._environment)
        except UsageError as error:
            rejection = error
        if problems := own_errors(text, self._environment, self._read):
            raise UsageError(*problems)
        # The number keeps these targets apart, so that a quorum may contain several.
        number = str(len(self._rejections))
        self._rejections[number] = rejection
        warning = self._warning(text, rejection.errors)
        return Target(_SCHEME, path=number, given=self._kept_options(text), unusable=warning)

    def _kept_options(self, text: str) -> Given:
        kept = []
        for option in text.split("#")[1:]:
            if option.partition("=")[0] in _KEPT_OPTIONS:
                kept.append(self._expand(f"#{option}").removeprefix("#"))
        return read_options(kept, None)

    def _expand(self, text: str) -> str:
        """Replace the variables in a text that the output shows. Raises UsageError for a secret."""
        secret_values(text, self._environment, shown=str)
        return expand(text, self._environment)

    def _warning(self, text: str, problems: tuple[InvalidInput, ...]) -> InvalidInput:
        """Explain why a target is unusable, without quoting a value."""
        name = self._display_name(text)
        for error in problems:
            if error.kind in (ErrorKind.UNSET, ErrorKind.VARIABLE):
                return InvalidInput(error.problem, error.correction, given=name)
        variables = sorted(self._environment.keys() & REFERENCE.findall(text))
        suspects = " or ".join(variables) if variables else "an environment variable"
        advice = "to see why, run `precheck check` with this target and the same variables"
        return InvalidInput(f"the gate cannot use the value of {suspects}", advice, given=name)

    def _display_name(self, text: str) -> Masked:
        """Return the target's usual name, or else its address as written, without credentials."""
        with suppress(UsageError):
            return Masked(self._read_unprobed(text, self._environment).name)
        address = text.partition("#")[0]
        return mask(re.sub("://[^/?]*@", "://", address))
