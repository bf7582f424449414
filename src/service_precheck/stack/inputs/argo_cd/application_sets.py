"""Create the Applications of an ApplicationSet."""

from __future__ import annotations

from dataclasses import replace

from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.inputs.documents import InvalidYaml, load_values, with_metadata
from service_precheck.stack.inputs.helm.render import Helm
from service_precheck.stack.inputs.manifests import Content, ManifestFiles
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.unknown import has_unknown_part

from .checkouts import Checkouts
from .generators import Generators, kind_of
from .spec import GUESSED
from .templates import NotGenerated, Templates, merged


def generated_applications(
    owner: Document, checkouts: Checkouts, files: ManifestFiles, helm: Helm
) -> Content:
    """Return the Applications of an ApplicationSet, and the generators that we skip."""
    templates = Templates(owner, helm)
    generators = Generators(owner, checkouts, files, templates)
    spec = part(owner.manifest, "spec")
    documents: list[Document] = []
    for generator in parts(spec, "generators"):
        kind = kind_of(generator)
        template = merged(part(spec, "template"), part(generator, kind, "template"))
        patch = text(spec, "templatePatch")
        generators.has_guessed = False
        try:
            rows = generators.rows(generator)
            if generators.has_guessed:
                template = with_metadata(template, "annotations", {GUESSED: "true"})
            for filled in templates.fill({"template": template, "patch": patch}, rows):
                documents.append(_application(filled, owner))
        except (NotGenerated, InvalidYaml):
            generators.leave_out(kind)
    placed = list(filter(_has_known_place, documents))
    return Content(placed, skipped_inputs=generators.skipped_inputs | templates.errors)


def _application(filled: Json, owner: Document) -> Document:
    manifest = part(filled, "template")
    for patch in load_values(text(filled, "patch")):
        manifest = merged(manifest, part(patch))
    header: Json = {
        "apiVersion": owner.api_version,
        "kind": "Application",
        "metadata": {"namespace": owner.namespace},
    }
    return replace(owner, manifest=merged(manifest, header), application=owner.reference)


def _has_known_place(application: Document) -> bool:
    namespace = text(application.manifest, "spec", "destination", "namespace")
    return not has_unknown_part(namespace)
