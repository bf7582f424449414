"""On two public projects, the gate agrees with Django's own `migrate --check`."""

import contextlib
import shutil
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from textwrap import dedent
from typing import NamedTuple

import pytest

from harness.attempts import probe
from harness.process import Gate
from harness.protocols.postgresql.server import PostgreSQL
from service_precheck import reading
from service_precheck.core.causes import Cause
from service_precheck.migrations.options import read_needs
from service_precheck.net.attempt import Shared
from service_precheck.targets.target import Target
from tests.migrations.real.databases import PASSWORD, PostgreSQLShop
from tests.migrations.real.projects import PATIENCE, installed
from tools.servers import django_projects

pytestmark = pytest.mark.timeout(400)


class Project(NamedTuple):
    """A project's apps, and the patterns for their folders.

    label: the app of the first pattern, which has the migration `squashed`.
    partial: a migration that `squashed` replaces, but not the last one.
    later: patterns for the files that cannot exist without `squashed`.
    """

    apps: str
    patterns: tuple[str, ...]
    label: str
    squashed: str
    partial: str
    later: tuple[str, ...] = ()


WAGTAIL = Project(
    "wagtail wagtail.admin wagtail.documents wagtail.embeds wagtail.images wagtail.search "
    "wagtail.users taggit",
    ("wagtail/migrations", "wagtail#migration-ignore=contrib/,project_template/"),
    "wagtailcore",
    "0001_squashed_0016_change_page_url_path_to_text_field",
    "0004_page_locked",
)
DJANGO_CMS = Project(
    "cms menus sekizai treebeard django.contrib.sites",
    ("cms/migrations", "menus/migrations"),
    "cms",
    "0035_auto_20230822_2208_squashed_0036_auto_20240311_1028",
    "0035_auto_20230822_2208",
    later=("003[7-9]_*", "004?_*"),
)


class Site:
    """A project on an empty database."""

    def __init__(self, project: Project, server: PostgreSQL, root: Path) -> None:
        self.database = PostgreSQLShop(server)
        self._project, self._server, self._root = project, server, root
        self._packages = installed(django_projects.folder())
        folders = [f"#migration-dir={self._packages}/{pattern}" for pattern in project.patterns]
        self.target = self.database.target + "".join(folders)
        settings = f"""\
            INSTALLED_APPS = {project.apps.split()} + [
                f"django.contrib.{{name}}" for name in ("admin", "auth", "contenttypes", "postgres")
            ]
            DATABASES = dict(default=dict(
                ENGINE="django.db.backends.postgresql", NAME="{self.database.name}",
                HOST="127.0.0.1", PORT={server.port}, USER="owner", PASSWORD="{PASSWORD}",
            ))
            TEMPLATES = [dict(
                BACKEND="django.template.backends.django.DjangoTemplates",
                OPTIONS=dict(context_processors=["django.template.context_processors.request"]),
            )]
            SECRET_KEY, SITE_ID, STATIC_URL = "key", 1, "/static/"
            LANGUAGE_CODE, LANGUAGES = "en", [("en", "English")]
        """
        (root / "settings.py").write_text(dedent(settings))

    def _migrate(self, *words: str) -> Gate:
        command = [
            sys.executable,
            "-m",
            "django",
            "migrate",
            "--settings=settings",
            "--skip-checks",
        ]
        env = {"PYTHONPATH": str(self._packages)}
        return Gate(*words, command=command, cwd=self._root, env=env)

    def migrate(self, *words: str) -> None:
        with self._migrate(*words) as django:
            done = django.wait(PATIENCE)
        assert done.status == 0, done.stderr

    def migrate_as_before_the_squash(self) -> None:
        """Apply a part of the squashed range, from a copy of the folder without the later files."""
        project = self._project
        later = shutil.ignore_patterns(f"{project.squashed}.*", *project.later)
        shutil.copytree(self._packages / project.patterns[0], self._root / "older", ignore=later)
        settings = f"from settings import *\nMIGRATION_MODULES = dict({project.label}='older')"
        (self._root / "older_settings.py").write_text(settings)
        self.migrate("--settings=older_settings", project.label, project.partial)

    @contextlib.contextmanager
    def migrating(self) -> Iterator[None]:
        """Hold `migrate` before it records its first migration. Others can still read the table."""
        with self._server.connect(database=self.database.name) as connection:
            connection.execute("BEGIN; LOCK TABLE django_migrations IN SHARE MODE")
            with self._migrate() as django:
                while not self.database.is_blocked("owner"):
                    assert django.running(), django.stderr
                    time.sleep(0.2)
                yield
                connection.execute("COMMIT")
                done = django.wait(PATIENCE)
        assert done.status == 0, done.stderr

    def applied(self) -> list[tuple[str, str]]:
        """Return the app and the name of each applied migration, the oldest first."""
        return self.database.sql("SELECT app, name FROM django_migrations ORDER BY id")

    def is_migrated(self) -> bool:
        """Return the answer of `migrate --check`."""
        with self._migrate("--check") as django:
            done = django.wait(PATIENCE)
        # A crash would also give status 1.
        assert "Traceback" not in done.stderr, done.stderr
        return done.status == 0

    def assert_both_open(self) -> None:
        assert self.is_migrated()
        verdict = probe(self.target, Shared(), timeout=30)
        assert verdict.ready, verdict

    def assert_both_wait(self, text: str = "") -> None:
        assert not self.is_migrated()
        verdict = probe(self.target, Shared(), timeout=30)
        assert verdict.cause == Cause.MIGRATION_PENDING, verdict
        assert text in verdict.seen


@pytest.mark.parametrize("project", [WAGTAIL, DJANGO_CMS], ids=["Wagtail", "django CMS"])
def test_the_gate_agrees_with_django(
    project: Project, postgresql: PostgreSQL, tmp_path: Path
) -> None:
    """The database is empty, inside a squashed range, complete, one behind, and being migrated."""
    site = Site(project, postgresql, tmp_path)
    site.assert_both_wait()

    site.migrate_as_before_the_squash()
    site.assert_both_wait(f"is at {project.label}.{project.partial}")
    site.migrate()
    site.assert_both_open()

    # A version from before the squash leaves only the rows of the original migrations.
    site.database.sql(f"DELETE FROM django_migrations WHERE name = '{project.squashed}'")
    site.assert_both_open()

    *_, previous, newest = sorted(name for app, name in site.applied() if app == project.label)
    site.migrate(project.label, previous)
    site.assert_both_wait(f"needs {project.label}.{newest}")
    with site.migrating():
        site.assert_both_wait(f"needs {project.label}.{newest}")
    site.assert_both_open()


@pytest.mark.parametrize("project", [WAGTAIL, DJANGO_CMS], ids=["Wagtail", "django CMS"])
def test_a_new_database(project: Project, postgresql: PostgreSQL, tmp_path: Path) -> None:
    """Django runs a squashed migration instead of its originals. The gate misses no migration."""
    site = Site(project, postgresql, tmp_path)
    site.migrate()
    site.assert_both_open()
    target = reading.parse(site.target)
    assert isinstance(target, Target)
    outside = {"admin", "auth", "contenttypes", "sites", "taggit"}
    applied = {f"{app}.{name}" for app, name in site.applied() if app not in outside}
    assert {migration.id for migration in read_needs(target).candidates[0].migrations} == applied


def test_an_app_that_is_not_installed(postgresql: PostgreSQL, tmp_path: Path) -> None:
    """Here the gate differs from Django, until one option leaves out the app."""
    patterns = (*DJANGO_CMS.patterns, "django/contrib/flatpages/migrations")
    site = Site(DJANGO_CMS._replace(patterns=patterns), postgresql, tmp_path)
    site.migrate()
    assert site.is_migrated()
    verdict = probe(site.target, Shared(), timeout=30)
    assert verdict.cause == Cause.MIGRATION_PENDING
    assert "nothing for the app flatpages" in verdict.seen
    site.target += "#migration-ignore=flatpages"
    site.assert_both_open()
