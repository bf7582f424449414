"""The objects that give permissions to service accounts."""

from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import ObjectReference

from .base import Object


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


class AccessRole(Object):
    """A Role or a ClusterRole. If it `is_aggregated`, Kubernetes fills in its rules."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        content = self._read(RoleRules)
        self.rules = content.rules
        self.is_aggregated = content.aggregation_rule is not None


class RoleBinding(Object):
    """A RoleBinding or a ClusterRoleBinding."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.is_cluster_wide = self.kind == "ClusterRoleBinding"
        self.role = self._read(ObjectReference, "roleRef")
        subjects = self._read(tuple[ObjectReference, ...], "subjects")
        self.subjects = [subject.seen_from(self.namespace) for subject in subjects]
