"""Build the Secrets that operators will create. Nothing here decrypts or fetches a value.

See "Advanced Templating" and the provider "Kubernetes" in the documentation of the External Secrets
Operator.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from service_precheck.kubernetes.objects import Json
from service_precheck.stack.model.api.secret_operators import (
    ExternalSecretSpec,
    SecretTemplate,
    StoreRef,
)
from service_precheck.stack.model.api.templates import rendered
from service_precheck.stack.model.api.unknown import MARK
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.configs import ConfigMap, Secret
from service_precheck.stack.model.objects.operators.backing_services import BackingServiceResource
from service_precheck.stack.model.objects.operators.secret_producers import (
    ClusterExternalSecret,
    ExternalSecret,
    SealedSecret,
    SecretStore,
)
from service_precheck.stack.model.objects.stack import Stack


@dataclass
class _Content:
    """Keys with their values. It `is_complete` if there are no further keys."""

    values: dict[str, str] = field(default_factory=dict, repr=False)
    is_complete: bool = True

    def add(self, other: _Content) -> None:
        self.values.update(other.values)
        if not other.is_complete:
            self.is_complete = False


def expected_secrets(written: Stack) -> Iterator[Secret]:
    """Yield the Secrets with known keys that the files lack, or leave empty."""
    forecast = _Forecast(written)
    for resource in written.all(BackingServiceResource):
        for secret in resource.creates.secrets:
            content = _Content(dict(secret.values), secret.is_complete)
            forecast.add(resource, resource.namespace, secret.name, content)
    for sealed in written.all(SealedSecret):
        forecast.add(sealed, sealed.namespace, sealed.secret_name, _sealed(sealed))
    # These come last, because they may copy the others.
    for external in written.all(ExternalSecret):
        forecast.add_external(external, external.namespace)
    for shared in written.all(ClusterExternalSecret):
        for namespace in sorted(written.namespaces):
            if shared.covers(namespace, written.namespace_labels(namespace)):
                forecast.add_external(shared, namespace)
    return forecast.secrets()


class _Forecast:
    """The Secrets that are expected so far, by their namespaces and names."""

    def __init__(self, written: Stack) -> None:
        self._written = written
        self._stores = written.all(SecretStore)
        self._contents: dict[tuple[str, str], _Content] = {}
        self._producers: dict[tuple[str, str], Object] = {}

    def add(self, producer: Object, namespace: str, name: str, content: _Content) -> None:
        first = self._producers.setdefault((namespace, name), producer)
        if first != producer or producer.schema_errors:
            content.is_complete = False
        self._contents.setdefault((namespace, name), _Content()).add(content)

    def add_external(
        self, producer: ExternalSecret | ClusterExternalSecret, namespace: str
    ) -> None:
        target = producer.spec.target
        if target.creation_policy == "None":
            return
        fetched = self._fetched(producer.spec, namespace)
        content = _Content(is_complete=target.creation_policy != "Merge")
        has_templates = target.template.data or target.template.template_from
        if target.template.merge_policy == "Merge" or not has_templates:
            content.add(fetched)
        templates = self._templates(target.template, namespace)
        content.add(_rendered(templates, fetched.values))
        self.add(producer, namespace, producer.secret_name, content)

    def secrets(self) -> Iterator[Secret]:
        for (namespace, name), content in self._contents.items():
            present = self._written.named("secret", namespace, name)
            if not content.values or (isinstance(present, Secret) and present.keys):
                continue
            manifest: Json = {"apiVersion": "v1", "kind": "Secret", "stringData": content.values}
            producer = self._producers[namespace, name]
            yield Secret(
                producer.expects(manifest, namespace, name, is_complete=content.is_complete)
            )

    def _fetched(self, spec: ExternalSecretSpec, namespace: str) -> _Content:
        """Return what an ExternalSecret gets from its stores."""
        content = _Content(is_complete=not spec.data_from)
        for entry in spec.data_from:
            if not entry.rewrite:
                store = entry.source_ref.store_ref or spec.secret_store_ref
                content.values.update(self._copied(store, namespace, entry.extract.key))
        for key in spec.data:
            store = key.source_ref.store_ref or spec.secret_store_ref
            copied = self._copied(store, namespace, key.remote_ref.key)
            content.values[key.secret_key] = copied.get(key.remote_ref.property, MARK)
        return content

    def _copied(self, wanted: StoreRef, namespace: str, name: str) -> Mapping[str, str]:
        """Return the values of an expected Secret, if a store reads it from this cluster."""
        for store in self._stores:
            if store.is_meant_by(wanted, namespace):
                return self._contents.get((store.source_namespace, name), _Content()).values
        return {}

    def _templates(self, template: SecretTemplate, namespace: str) -> _Content:
        content = _Content()
        for source in template.template_from:
            if source.target != "Data":
                continue
            config_map = self._written.named("configmap", namespace, source.config_map.name)
            if not isinstance(config_map, ConfigMap):
                content.is_complete = False
                continue
            for item in source.config_map.items:
                if item.template_as == "Values" and item.key in config_map.values:
                    content.values[item.key] = config_map.values[item.key]
                else:
                    content.is_complete = False
        content.values.update(template.texts)
        return content


def _sealed(sealed: SealedSecret) -> _Content:
    values = dict.fromkeys(sealed.spec.encrypted_data, MARK)
    content = _Content(values, is_complete=not sealed.is_patch)
    content.add(_rendered(_Content(sealed.spec.template.texts), values))
    return content


def _rendered(templates: _Content, inputs: Mapping[str, str]) -> _Content:
    content = _Content(is_complete=templates.is_complete)
    for key, template in templates.values.items():
        if "{" in key:
            # The key is a template or a variable itself.
            content.is_complete = False
        else:
            content.values[key] = rendered(template, inputs)
    return content
