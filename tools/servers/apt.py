"""Find the mirror of Debian that this machine uses.

Debian's container images list it in a `.sources` file. Its installer and mmdebstrap write
`sources.list`.
"""

from __future__ import annotations

import platform
from pathlib import Path

ETC = Path("/etc/apt")


def sources_file() -> Path | None:
    """Return the file with Debian's own sources, or None if this machine has none."""
    files = (ETC / "sources.list.d/debian.sources", ETC / "sources.list")
    return next(filter(Path.exists, files), None) if _codename() else None


def source(suite: str) -> str | None:
    """Return a source for a suite in the deb822 format, or None without a mirror."""
    codename = _codename()
    for file in sorted(ETC.glob("sources.list.d/*.sources")):
        for paragraph in file.read_text().split("\n\n"):
            suites, components = _field(paragraph, "Suites"), _field(paragraph, "Components")
            if codename in suites and "main" in components:
                lines = ["Types: deb", f"Suites: {suite}", "Components: main"]
                lines += [f"URIs: {' '.join(_field(paragraph, 'URIs'))}"]
                if keyring := _field(paragraph, "Signed-By"):
                    lines += [f"Signed-By: {' '.join(keyring)}"]
                return "\n".join(lines) + "\n"
    for file in [ETC / "sources.list", *sorted(ETC.glob("sources.list.d/*.list"))]:
        for line in file.read_text().splitlines() if file.exists() else []:
            words = line.split()
            if words[:1] == ["deb"] and codename in words and "main" in words:
                uri = words[words.index(codename) - 1]
                return f"Types: deb\nSuites: {suite}\nComponents: main\nURIs: {uri}\n"
    return None


def _codename() -> str:
    """Return the name of this machine's release of Debian, or "" on another system."""
    try:
        release = platform.freedesktop_os_release()
    except OSError:
        return ""
    return release.get("VERSION_CODENAME", "") if release["ID"] == "debian" else ""


def _field(paragraph: str, name: str) -> list[str]:
    for line in paragraph.splitlines():
        key, colon, value = line.partition(":")
        if colon and key.lower() == name.lower():
            return value.split()
    return []
