"""The variables with which a gate will start, exactly as `auto` reads them.

`discovered` makes the best of incomplete manifests. This module serves proofs instead, such as
"`auto` finds no server". So it keeps track of each value that the manifests hide.
"""

import re
from collections import Counter
from dataclasses import dataclass

from service_precheck.discovery.settings.names import Meaning, key_named
from service_precheck.stack.model.api.sources import EnvVar
from service_precheck.stack.model.objects.stack import once_per_instance

from .gates import may_have_any_variable
from .resolved import VARIABLE, ResolvedContainer, as_started

# Discovery takes this for one of the application's own placeholders.
_HIDDEN = "${HIDDEN}"
# Flux or a template may still replace these, and Flux turns `$$(` into `$(`.
_UNRENDERED = ("${", "{{", "$$(")
_URL = re.compile(r"[\w+:-]+://(?:.*@)?(?P<server>[^/?;\s]*)")


@dataclass(frozen=True)
class ShownSettings:
    """All variables of a gate. No part of a value may reach any output.

    hidden: the variables whose values are only stand-ins.
    """

    values: dict[str, str]
    hidden: frozenset[str]

    @property
    def may_hide_server(self) -> bool:
        """False if only credentials are hidden, in which `auto` never looks for a server."""
        return not all(map(_is_credential, self.hidden))

    @property
    def may_hide_switch(self) -> bool:
        """True if a hidden value, such as that of `DB_TYPE`, may make a server unnecessary."""
        meanings = (key_named(name).meaning for name in self.hidden)
        return any(meaning in (Meaning.DRIVER, Meaning.OTHER) for meaning in meanings)


@once_per_instance
def shown_settings(gate: ResolvedContainer) -> ShownSettings | None:
    """Return the variables of a gate, or None if the manifests do not even show all their names."""
    if may_have_any_variable(gate) or gate.has_unseen_names:
        return None
    definitions = Counter(variable.name for variable in gate.spec.env)
    for entry in gate.spec.env_from:
        config = entry.source and gate.config(entry.source)
        definitions.update(entry.prefix + key for key in (config.keys if config else ()))
    values: dict[str, str] = {}
    hidden: set[str] = set()
    for name, variable in gate.declarations.items():
        value = _written_value(variable, gate)
        # Kubernetes replaces no `$(NAME)` in a value from a ConfigMap or a Secret.
        used = set(VARIABLE.findall(variable.value or ""))
        is_open = any(
            definitions[other] > 1 or (other not in values and gate.may_link(other))
            for other in used
        )
        uses_hidden_setting = not all(map(_is_credential, used & hidden))
        may_vary = is_open or uses_hidden_setting
        # No hidden value can repair a URL whose host is undefined.
        if value is None or (may_vary and not _has_undefined_host(variable, gate)):
            values[name] = _HIDDEN
            hidden.add(name)
            continue
        values[name] = as_started(value, values) if used else value
        if used & hidden:
            hidden.add(name)
    return ShownSettings(values, frozenset(hidden))


def _has_undefined_host(variable: EnvVar, gate: ResolvedContainer) -> bool:
    """Return True for a URL whose host or port has a `$(NAME)` that nothing can replace."""
    url = _URL.match(variable.value or "")
    return url is not None and not all(map(gate.may_have, VARIABLE.findall(url["server"])))


def _written_value(variable: EnvVar, gate: ResolvedContainer) -> str | None:
    """Return the text of a variable, or None if it is unknown."""
    value = gate.reveal(variable.name)
    if value is None and variable.value_from and variable.value_from.is_plain_field:
        # It is a server only under a name such as `REDIS_HOST`.
        return "field"
    return None if value is None or any(mark in value for mark in _UNRENDERED) else value


def _is_credential(name: str) -> bool:
    return key_named(name).meaning is Meaning.CREDENTIAL
