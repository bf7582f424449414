"""Render the sources of Applications, and send the objects to their destinations."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from service_precheck.kubernetes.objects import text
from service_precheck.stack.inputs.follow import Turn
from service_precheck.stack.inputs.helm.render import Helm
from service_precheck.stack.inputs.helm.requests import ChartRequest
from service_precheck.stack.inputs.kustomize.build import Kustomize
from service_precheck.stack.inputs.kustomize.layer import Layer
from service_precheck.stack.inputs.kustomize.loading import Layers
from service_precheck.stack.inputs.manifests import Content
from service_precheck.stack.inputs.skipped_inputs import SkippedInput
from service_precheck.stack.model.api.argo_cd import SyncDestination
from service_precheck.stack.model.api.documents import Document

from .application_sets import generated_applications
from .checkouts import Checkouts
from .sources import ApplicationSources
from .spec import applications

_SECRET_TYPE = "argocd.argoproj.io/secret-type"  # noqa: S105


class ArgoCd:
    """The `Controller` for the Applications and ApplicationSets of the whole input."""

    def __init__(self, layers: Layers, kustomize: Kustomize, helm: Helm) -> None:
        self._layers = layers
        self._kustomize = kustomize
        self._helm = helm
        self._checkouts = Checkouts(layers.files)
        self._applied: dict[Document, Content] = {}
        # The servers of the clusters that Secrets register, by name.
        self._servers: dict[str, str] = {}
        # The first name that a destination has used for each server. It is not from a Secret.
        self._shown: dict[str, str] = {}

    def learn(self, documents: list[Document]) -> list[Document]:
        """Take note of repositories and clusters. Return the Applications and their sets."""
        for document in documents:
            if text(document.manifest, "metadata", "labels", _SECRET_TYPE) == "cluster":
                name = text(document.manifest, "stringData", "name")
                self._servers[name] = text(document.manifest, "stringData", "server")
        found = applications(documents)
        for gitops_object in found:
            self._checkouts.learn(gitops_object)
        return found

    def turn(self, gitops_object: Document) -> Turn:
        """Return FIRST for a set, so that its Applications render in parallel with the others."""
        return Turn.FIRST if gitops_object.kind == "ApplicationSet" else Turn.NORMAL

    def apply(self, gitops_objects: list[Document]) -> list[Content]:
        """Return the objects of each Application, and the Applications of each set."""
        new = []
        for gitops_object in gitops_objects:
            if gitops_object in self._applied:
                continue
            if gitops_object.kind == "ApplicationSet":
                self._applied[gitops_object] = generated_applications(
                    gitops_object, self._checkouts, self._layers.files, self._helm
                )
            else:
                new.append(ApplicationSources(gitops_object, self._checkouts, self._layers))
        rendered = self._render(new)
        for sources in new:
            self._applied[sources.application] = self._synced(sources, rendered)
        return [self._applied[gitops_object] for gitops_object in gitops_objects]

    def _render(self, batch: list[ApplicationSources]) -> dict[Layer | ChartRequest, Content]:
        prepared = [item for sources in batch for item in sources.prepared]
        layers = [item for item in prepared if isinstance(item, Layer)]
        requests = [item for item in prepared if isinstance(item, ChartRequest)]
        rendered: dict[Layer | ChartRequest, Content] = {}
        rendered.update(zip(layers, self._kustomize.render(layers), strict=True))
        rendered.update(zip(requests, self._helm.render(requests), strict=True))
        return rendered

    def _synced(
        self, sources: ApplicationSources, rendered: Mapping[Layer | ChartRequest, Content]
    ) -> Content:
        content = Content(skipped_inputs=sources.skipped_inputs)
        for item in sources.prepared:
            found = item if isinstance(item, Content) else rendered[item]
            if sources.is_guess and not isinstance(item, ChartRequest):
                # An error need not be the user's. Helm knows this from the request.
                found = replace(
                    found,
                    skipped_inputs={
                        skipped_input
                        for skipped_input in found.skipped_inputs
                        if isinstance(skipped_input, SkippedInput)
                    },
                )
            content.add(found)
        application = sources.application
        cluster = self._cluster(sources.spec.destination) or application.cluster
        content.documents = [
            replace(
                document,
                default_namespace=sources.namespace,
                application=application.reference,
                cluster=cluster,
            )
            for document in content.documents
        ]
        return content

    def _cluster(self, destination: SyncDestination) -> str:
        """Return a name for a destination, or "" for the cluster of Argo CD itself."""
        server = destination.server or self._servers.get(destination.name, "")
        if destination.name == "in-cluster":
            return ""
        # A URL may contain a password.
        address = server.rpartition("@")[2].removeprefix("https://").partition("?")[0].rstrip("/")
        if address.startswith("kubernetes.default"):
            return ""
        if not address:
            return destination.name
        return self._shown.setdefault(address, destination.name or address)
