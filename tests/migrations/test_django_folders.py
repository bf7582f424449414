"""The migrations that the gate finds in the folders of a Django project."""

import compileall
from pathlib import Path

import pytest

from service_precheck.core.errors import UsageError
from tests.migrations.folders import ids, needs, write

MIGRATION = "def upgrade(apps, editor): pass\nclass Migration(migrations.Migration):\n"


def add_app(app: Path, *migrations: str, text: str = MIGRATION) -> None:
    (app / "migrations").mkdir(parents=True)
    (app / "migrations/__init__.py").touch()
    for name in migrations:
        (app / "migrations" / name).write_text(text)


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
    assert ids(tmp_path / "*/migrations", options) == ["blog.0001_a", "shop.0001_a-b"]


def test_a_star_matches_part_of_one_visible_name(tmp_path: Path) -> None:
    """Other characters, such as a bracket, mean themselves."""
    for app in ("[v2]/shop_a", "[v2]/blog", "[v2]/.shop_b", "v/shop_c"):
        add_app(tmp_path / app, "0001_a.py")
    assert ids(tmp_path / "[v2]*/*shop*/migrations") == ["shop_a.0001_a"]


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
    assert ids(tmp_path / "shop/migrations") == [f"{label}.0001_a"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("class A(B):\n    label = 'a' + NAME", r"not a literal in .*shop/apps\.py"),
        ("class A(B):\n    label = 'a'\nclass C(B):\n    label = 'c'", "several labels"),
        ("class A(AppConfig:\n    label = 'a'", "cannot parse"),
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
    (migration,) = needs(tmp_path / "shop/migrations").candidates[0].migrations
    assert migration.replaces == replaced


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


@pytest.mark.parametrize("pattern", [".", "*/migrations"])
def test_all_apps_of_a_project(pattern, tmp_path):
    """Nested apps count, but not those in tests, hidden folders and installed packages."""
    own = ("shop", "shop/reviews", "plugins/payments/paypal")
    tests = ("tests", "tests/app", "shop/test/app")
    installed = (".venv/a", "venv/lib/site-packages/b", "node_modules/c", "vendor/d")
    for app in (*own, *tests, *installed):
        add_app(tmp_path / app, "0001_a.py")
    write(tmp_path, "vendor/d-1.0.dist-info/METADATA", "static/1_app.js", "sql/V1__a.sql")
    assert sorted(ids(tmp_path / pattern)) == ["paypal.0001_a", "reviews.0001_a", "shop.0001_a"]
    (note,) = needs(tmp_path / pattern).notes
    assert "3 Django apps" in note


@pytest.mark.parametrize(
    "ignored", ["blog,wiki", "blog.*,wiki.0001_a", "blog,%20wiki", "apps/", "weblog/,apps/wiki/"]
)
def test_apps_that_are_not_installed(ignored, tmp_path):
    """One option leaves them out, by their labels, ids or folders."""
    for app in ("shop", "apps/weblog", "apps/wiki"):
        add_app(tmp_path / app, "0001_a.py")
    write(tmp_path, "apps/weblog/apps.py", text="class A(AppConfig):\n    label = 'blog'")
    assert ids(tmp_path, f"#migration-ignore={ignored}") == ["shop.0001_a"]
    assert needs(tmp_path, f"#migration-ignore={ignored}").notes[0].endswith("1 Django app")


def test_a_label_does_not_drop_a_folder(tmp_path):
    """The apps in a folder with that name, or below it, may be installed."""
    for app in ("blog", "blog/export", "cms/blog"):
        add_app(tmp_path / app, "0001_a.py")
    write(tmp_path, "cms/blog/apps.py", text="class A(AppConfig):\n    label = 'cms_blog'")
    assert ids(tmp_path, "#migration-ignore=blog") == ["export.0001_a", "cms_blog.0001_a"]


def test_a_model_named_migration(tmp_path):
    """The modules beside a package of migrations are not migrations."""
    add_app(tmp_path / "shop", "0001_a.py")
    write(tmp_path, "shop/__init__.py", "shop/models.py", text="class Migration(Model): pass")
    assert ids(tmp_path / "shop") == ["shop.0001_a"]


def test_compiled_files(tmp_path):
    """An image may have no sources. The gate cannot read a label there, so it does not guess."""
    add_app(tmp_path / "shop", "0001_a.py", text=f"{MIGRATION}    pass")
    write(tmp_path, "shop/apps.py", text="class A(AppConfig):\n    name = 'shop'")

    def compile_all():
        compileall.compile_dir(tmp_path, legacy=True, quiet=1, force=True)
        for source in list(tmp_path.rglob("*.py")):
            source.unlink()

    compile_all()
    assert ids(tmp_path) == ["shop.0001_a"]
    write(tmp_path, "shop/apps.py", text="class A(AppConfig):\n    label = 'store'")
    compile_all()
    with pytest.raises(UsageError, match=r"label in .*apps\.pyc"):
        needs(tmp_path)


STORE = "class Store(AppConfig):\n    label = 'store'\n"


@pytest.mark.parametrize(
    "files",
    [
        {"shop/__init__.py": f"PATTERN = '\\d'\n{STORE}"},
        {"shop/apps.py": f"lazy import json\n{STORE}class B(a{'.a' * 600}): pass"},
        {"shop/apps.py": STORE, "shop/config.py": STORE.replace("store", "other")},
        {"shop/config.py": f"{STORE}class Menu(Base):\n    label = _('Menu')"},
        {"shop/apps/__init__.py": "from .main import Store", "shop/apps/main.py": STORE},
        {"shop/apps.py": f"{STORE.replace('store', 'old')}class A(Store):\n    label = 'store'"},
        {"shop/apps.py": "from .base import Store\nclass A(Store): pass", "shop/base.py": STORE},
        {"shop/apps.py": "from core import b\nclass A(Mixin, b.Store): pass", "core/b.py": STORE},
        {
            "shop/apps.py": "from core import Store\nclass Store(Store): pass",
            "core/__init__.py": "from .base import Store",
            "core/base.py": STORE,
        },
    ],
)
def test_a_label_outside_of_apps_py(files, tmp_path):
    """The configuration may be in another module, or inherit its label."""
    add_app(tmp_path / "shop", "0001_a.py")
    for name, text in files.items():
        write(tmp_path, name, text=text)
    assert ids(tmp_path) == ["store.0001_a"]


@pytest.mark.parametrize(("own", "folder"), [("store", "shop"), ("shop", "shop"), ("shop", "a-b")])
def test_the_label_in_the_dependencies(own, folder, tmp_path):
    """The label may come from a library. The app's later migrations then show it."""
    add_app(tmp_path / folder, "0001_a.py")
    for name, earlier in (("0002_b", "0001_a"), ("0003_c", "0002_b")):
        text = f"{MIGRATION}    dependencies = [('{own}', '{earlier}'), ('users', '0001_x')]"
        write(tmp_path / folder, f"migrations/{name}.py", text=text)
    assert ids(tmp_path)[0] == f"{own}.0001_a"


def test_a_squashed_migration_without_its_originals(tmp_path):
    """It replaces a name that another app has, too."""
    lines = "    replaces = [('shop', '0001_a')]\n    dependencies = [('auth', '0001_a')]"
    add_app(tmp_path / "shop", "0001_all.py", text=MIGRATION + lines)
    assert ids(tmp_path) == ["shop.0001_all"]


def test_dependencies_that_leave_a_doubt(tmp_path):
    """Another app has a migration with the same name, so the configuration decides."""
    add_app(tmp_path / "shop", "0001_a.py")
    text = f"{MIGRATION}    dependencies = [('users', '0001_a'), ('store', '0001_a')]"
    write(tmp_path, "shop/migrations/0002_b.py", text=text)
    with pytest.raises(UsageError, match="finds no label"):
        needs(tmp_path)
    write(tmp_path, "shop/apps.py", text=STORE)
    assert ids(tmp_path) == ["store.0001_a", "store.0002_b"]


def test_classes_that_inherit_from_each_other(tmp_path):
    """The search for a label ends."""
    add_app(tmp_path / "shop", "0001_a.py")
    write(tmp_path, "shop/apps.py", text="class A(B): pass\nclass B(A): pass")
    assert ids(tmp_path) == ["shop.0001_a"]
