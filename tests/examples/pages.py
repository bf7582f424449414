"""The pages about the gate and the monitor."""

from harness.guides import DOCS

PAGES = [
    DOCS / "tutorial.md",
    *(DOCS / f"guides/{name}.md" for name in ("auto", "migrations", "compose", "monitor")),
    *(DOCS / f"reference/{name}.md" for name in ("auto", "migrations", "monitor")),
    *(DOCS / f"reference/{name}.md" for name in ("targets", "library")),
    *sorted(DOCS.glob("services/*.md")),
]
