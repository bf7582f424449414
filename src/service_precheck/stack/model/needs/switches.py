"""Read the settings that choose a store or turn it off. Charts often set its address anyway."""

from __future__ import annotations

import re

from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.secrets import SecretValue, revealed
from service_precheck.stack.model.containers.settings import key_named, letters
from service_precheck.stack.model.needs.store_names import drivers_of
from service_precheck.targets.drivers.demands import OFF

_EMBEDDED = re.compile(r"(?i)sqlite|\b(?:h2|memory)\b")


def is_turned_off(address: str, container: ResolvedContainer) -> bool:
    """Return True if a setting such as `DB_TYPE=sqlite` or `REDIS_ENABLED=false` exists."""
    stem = letters(key_named(address).stem)
    if not stem:
        return False
    switches = (f"{stem}enable", f"{stem}enabled", f"enable{stem}", f"use{stem}")
    for name, value in container.environment.items():
        if letters(name) in switches and _is_off(value):
            return True
    return any(map(_EMBEDDED.search, drivers_of(address, container)))


def _is_off(value: str | SecretValue) -> bool:
    if isinstance(value, SecretValue) and value.is_encrypted:
        return False
    return revealed(value).lower() in OFF
