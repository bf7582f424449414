"""Roles and their bindings. See "Authorization Resources" in Kubernetes's API reference."""

from __future__ import annotations

from .conversion import Fields


class AccessRule(Fields, frozen=True):
    """An item of a role's `rules`. Without `resource_names`, it applies to all objects."""

    api_groups: tuple[str, ...] = ()
    resources: tuple[str, ...] = ()
    resource_names: tuple[str, ...] = ()
    verbs: tuple[str, ...] = ()


class RoleRules(Fields, frozen=True):
    """The content of a role. With an `aggregation_rule`, it gets the rules of other roles."""

    rules: tuple[AccessRule, ...] = ()
    aggregation_rule: Fields | None = None
