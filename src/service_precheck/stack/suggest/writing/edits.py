"""Build the new text of each file. Nothing here writes to the disk."""

from __future__ import annotations

import re
from collections import defaultdict
from pathlib import Path

from service_precheck.stack.inputs.boundary import Boundary, git_root
from service_precheck.stack.inputs.editing import NotEditable, with_folder
from service_precheck.stack.inputs.manifests import KUSTOMIZATIONS
from service_precheck.stack.suggest.output.component import SIGNATURE, component_with
from service_precheck.stack.suggest.reasons import Reason

from .placements import COMPONENT, Placement

_SOPS = re.compile(r"^sops:|ENC\[AES256_GCM,", re.MULTILINE)


class _Refused(Exception):
    def __init__(self, refusal: Reason) -> None:
        self.refusal = refusal


def edited_files(placements: list[Placement], boundary: Boundary) -> dict[Path, bytes]:
    """Return the files that change, in a safe order. A failed placement gets a refusal."""
    by_file = defaultdict(list)
    for placement in placements:
        if not placement.refusal:
            by_file[placement.file].append(placement)

    texts: dict[Path, str] = {}
    for group in by_file.values():
        try:
            texts |= _component(group, boundary)
        except _Refused as error:
            for placement in group:
                placement.refusal = error.refusal

    changed = {}
    for file, text in texts.items():
        old = boundary.read(file) if boundary.is_file(file) else b""
        # Git may have converted the line breaks.
        if old.replace(b"\r\n", b"\n") != text.encode().replace(b"\r\n", b"\n"):
            changed[file] = text.encode()
    return changed


def _component(placements: list[Placement], boundary: Boundary) -> dict[Path, str]:
    """Return an overlay's Component, and then the kustomization that lists it."""
    home, file = placements[0].home, placements[0].file
    if boundary.has_entry(home, COMPONENT.parent.name):
        is_ours = boundary.is_file(file) and SIGNATURE.search(_editable_text(file, boundary))
        if not is_ours:
            raise _Refused(Reason.FOREIGN)
    names = [name for name in KUSTOMIZATIONS if boundary.has_entry(home, name)]
    if not names:
        raise _Refused(Reason.NO_KUSTOMIZATION)
    overlay = _editable_text(home / names[0], boundary)
    try:
        overlay = with_folder(overlay, "components", COMPONENT.parent.name)
    except NotEditable:
        raise _Refused(Reason.NOT_EDITABLE) from None
    return {
        file: component_with("".join(placement.lines for placement in placements)),
        home / names[0]: overlay,
    }


def _editable_text(file: Path, boundary: Boundary) -> str:
    if not boundary.contains(file) or boundary.resolve(file) != file:
        raise _Refused(Reason.LINKED)
    repositories = set(map(git_root, boundary.operands))
    if None not in repositories and git_root(file) not in repositories:
        raise _Refused(Reason.LINKED)
    try:
        text = boundary.read(file).decode()
    except (OSError, UnicodeDecodeError):
        raise _Refused(Reason.NOT_EDITABLE) from None
    if _SOPS.search(text):
        raise _Refused(Reason.ENCRYPTED)
    return text
