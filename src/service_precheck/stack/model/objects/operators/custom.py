"""The objects of operators, whose fields we do not know."""

from collections.abc import Iterator

from service_precheck.kubernetes.objects import Json, part
from service_precheck.kubernetes.readiness_overrides import KINDS
from service_precheck.kubernetes.status import STATE_NAMES
from service_precheck.stack.model.api.meta import ObjectMeta
from service_precheck.stack.model.objects.base import Object

# In the values of charts and the specs of operators, these fields often name what they create.
_NAME_FIELDS = ("chart", "fullnameOverride", "nameOverride", "releaseName", "secretName")


class CustomResource(Object):
    """An object of a kind that Kubernetes itself does not have."""

    @property
    def has_clear_status(self) -> bool:
        """True if the status shows whether it is ready. Otherwise, a gate asks for an option."""
        return self.has_status and not self.verdict.inconclusive

    @property
    def phase(self) -> str:
        """The field `status.phase`, or ""."""
        return self._try_to_read(str, "status", "phase")

    @property
    def states(self) -> list[str]:
        """The texts in the status whose fields have names such as `phase` or `printableStatus`."""
        fields = part(self._document.manifest, "status").items()
        named = (value for name, value in fields if name.lower().endswith(STATE_NAMES))
        return [value for value in named if isinstance(value, str)]

    @property
    def has_own_rule(self) -> bool:
        """True if the gate knows what "ready" means for this kind."""
        return self.reference.full_kind in KINDS

    @property
    def message(self) -> str:
        """The field `status.message`, or ""."""
        return self._try_to_read(str, "status", "message")

    @property
    def target_namespace(self) -> str:
        """The namespace in which it probably creates objects."""
        for path in (("targetNamespace",), ("destination", "namespace")):
            if namespace := self._try_to_read(str, "spec", *path):
                return namespace
        return self.namespace

    @property
    def name_prefixes(self) -> list[str]:
        """The words after which it may name and label the objects that it creates."""
        name_prefixes = [self.name, self._try_to_read(str, "spec", "target", "name")]
        if self.kind != "Service":
            name_prefixes.append(self.kind.lower())
        name_prefixes += self._try_to_read(
            ObjectMeta, "spec", "template", "metadata"
        ).labels.values()
        name_prefixes += _overrides(part(self._document.manifest, "spec"))
        return list(filter(None, name_prefixes))


def _overrides(fields: Json) -> Iterator[str]:
    for key, value in fields.items():
        if isinstance(value, dict):
            yield from _overrides(value)
        elif key in _NAME_FIELDS:
            yield str(value)
