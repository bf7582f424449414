"""Write folders of migrations, and read them as the gate does."""

from pathlib import Path

from service_precheck import reading
from service_precheck.migrations.candidates import NeededMigrations
from service_precheck.migrations.tools import DJANGO, OLD_DRIZZLE, TYPEORM, MigrationTool
from service_precheck.targets.target import Target

DATABASE = "postgresql://app@db/shop"
TRUSTING = "#on-unknown-revision=ready"


def write(folder: Path, *paths: str, text: str = "") -> None:
    for path in paths:
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)


def needs(folder: Path, options: str = "") -> NeededMigrations:
    """Parse a target as the gate does, and return its needs."""
    (target,) = reading.parse_all([(f"{DATABASE}#migration-dir={folder}{options}", "")]).members
    assert isinstance(target, Target)
    return target.from_files


def ids(folder: Path, options: str = "", tool: str = "") -> list[str]:
    """Return the ids for the first tool that fits, or for the one with this name."""
    found = next(each for each in needs(folder, options).candidates if tool in ("", each.tool.name))
    return [migration.id for migration in found.migrations]


def heads(folder: Path, options: str = TRUSTING) -> list[str]:
    (candidate,) = needs(folder, options).candidates
    return candidate.revisions.heads(candidate.revisions.required([]))


def example_text(tool: MigrationTool) -> str:
    """Return a text for a tool's `example_file`."""
    texts = {
        DJANGO: "class Migration(Base): pass",
        TYPEORM: f"class {TYPEORM.example_id} {{}}",
        OLD_DRIZZLE: '{"entries": [{"tag": "0000_a", "when": 1}]}',
    }
    return texts.get(tool, "revision = 'a'")
