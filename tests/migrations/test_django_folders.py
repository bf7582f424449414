"""The migrations that the gate finds in the folders of a Django project."""

from pathlib import Path

import pytest

from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.migrations.needed import NeededMigrations
from service_precheck.migrations.needs import read_needs
from service_precheck.targets.target import Target

MIGRATION = "def upgrade(apps, editor): pass\nclass Migration(migrations.Migration):\n"


def add_app(app: Path, *migrations: str, text: str = MIGRATION) -> None:
    (app / "migrations").mkdir(parents=True)
    (app / "migrations/__init__.py").touch()
    for name in migrations:
        (app / "migrations" / name).write_text(text)


def needs(pattern: Path, options: str = "") -> NeededMigrations:
    target = reading.parse(f"postgresql://app@db/shop#migration-dir={pattern}{options}")
    assert isinstance(target, Target)
    return read_needs(target)


@pytest.mark.parametrize("options", ["", "#migration-tool=django"])
def test_only_the_migrations_that_django_loads_count(options: str, tmp_path: Path) -> None:
    """The gate skips helper modules, apps without migrations, and folders that are not packages."""
    add_app(tmp_path / "shop", "0001_a-b.py", "_base.py", "~old.py", "0002.old.py")
    add_app(tmp_path / "blog", "0001_a.py", text="from base import Migration")
    add_app(tmp_path / "empty")
    add_app(tmp_path / "blocks", "operations.py", text="class MigrationHelper(Base): pass")
    add_app(tmp_path / "loose", "0001_a.py")
    (tmp_path / "loose/migrations/__init__.py").unlink()
    (tmp_path / "__pycache__").mkdir()
    (tmp_path / "manage.py").touch()
    assert needs(tmp_path / "*/migrations", options).ids == ("blog.0001_a", "shop.0001_a-b")


def test_a_star_matches_part_of_one_visible_name(tmp_path: Path) -> None:
    """Other characters, such as a bracket, mean themselves."""
    for app in ("[v2]/shop_a", "[v2]/shop_a/nested", "[v2]/blog", "[v2]/.shop_b", "v/shop_c"):
        add_app(tmp_path / app, "0001_a.py")
    assert needs(tmp_path / "[v2]*/*shop*/migrations").ids == ("shop_a.0001_a",)


@pytest.mark.parametrize(
    ("body", "label"),
    [
        ("label = 'store'", "store"),
        ("label: str = 'store'  # a comment", "store"),
        ("name = 'shop'  # label = 'store'", "shop"),
        ("class Menu(Base):\n        label = 'Store'", "shop"),
        ("pass\nif NEW:\n  class Mixin:\n    label = 'store'", "store"),
        ("menu = dict(\n        label=_('Store'),\n    )", "shop"),
        ("def ready(self):\n\n        label = name()\n    label = 'store'", "store"),
    ],
)
def test_the_label(body: str, label: str, tmp_path: Path) -> None:
    """Only an attribute of an outermost class replaces the name of the app's folder."""
    add_app(tmp_path / "shop", "0001_a.py")
    (tmp_path / "shop/apps.py").write_text(f"class Config(AppConfig):\n    {body}\n")
    assert needs(tmp_path / "shop/migrations").ids == (f"{label}.0001_a",)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("class A(B):\n    label = 'a' + NAME", r"not a literal in .*shop/apps\.py"),
        ("class A(B):\n    label = 'a'\nclass C(B):\n    label = 'c'", "several labels"),
        ("class A(B:\n    label = 'a'", "cannot parse"),
    ],
)
def test_a_label_that_the_gate_cannot_read(text: str, message: str, tmp_path: Path) -> None:
    """With a guessed label, the gate might wait forever."""
    add_app(tmp_path / "shop", "0001_a.py")
    (tmp_path / "shop/apps.py").write_text(text)
    with pytest.raises(UsageError, match=message):
        needs(tmp_path / "*/migrations")


@pytest.mark.parametrize(
    ("value", "replaced"),
    [
        ("[('shop', '0001_a'), ('old', '0002_b')]", ("shop.0001_a", "old.0002_b")),
        (
            '[\n        (\n            "shop",\n            "0001_a",\n        ),\n    ]',
            ("shop.0001_a",),
        ),
        ("[('shop', '0001_a')] + MORE", ()),
        ("[('shop', '0001_a'), (APP, '0002_b')]", ()),
    ],
)
def test_squashed_migrations(value: str, replaced: tuple[str, ...], tmp_path: Path) -> None:
    """A part of `replaces` would open the gate early, so the gate reads either all or nothing."""
    add_app(tmp_path / "shop", "0001_all.py", text=f"{MIGRATION}    replaces = {value}\n")
    assert needs(tmp_path / "shop/migrations").replaced == {"shop.0001_all": replaced}


@pytest.mark.parametrize(
    ("pattern", "message"),
    [
        ("shop/*/migrations", "no folder matches"),
        ("**/migrations", "does not support"),
        ("no/*/migrations", "no does not exist"),
        ("empty/*", "contains no migrations"),
    ],
)
def test_errors_in_a_pattern(pattern: str, message: str, tmp_path: Path) -> None:
    """A pattern that finds no migration never means "nothing to wait for"."""
    add_app(tmp_path / "shop", "0001_a.py")
    add_app(tmp_path / "empty")
    with pytest.raises(UsageError, match=message):
        needs(tmp_path / pattern)
