"""The same four versions of the shop as a Django project, with Debian's Django.

Its first app has a label that differs from the name of its folder. The last version adds a second
app. The shop also crashes if `migrate --check` fails, so Django itself judges each start.
"""

from pathlib import Path

from harness.cluster.helpers import Cluster, exclusively
from harness.cluster.migrations.versions import (
    CHANGES,
    FAILING,
    FIRST,
    QUICK,
    SLOW,
    VERSIONS,
    Shop,
    as_files,
    example_app,
    load_image,
)
from tools.cluster import images

DJANGO_SHOP = Shop("django-shop", "/srv/shop")
PACKAGES = ("mariadb-client-core", "python3-django", "python3-mysqldb")
MIGRATE = "PYTHONPATH=/srv/shop python3 -m django migrate --settings=settings"
SETTINGS = """\
import os
SECRET_KEY = "test"
INSTALLED_APPS = {apps!r}
DATABASES = {{"default": {{
    "ENGINE": "django.db.backends.mysql", "HOST": "database", "NAME": "shop",
    "USER": "app", "PASSWORD": os.environ["DB_PASSWORD"],
}}}}
"""
PRODUCTS_APP = """\
from django.apps import AppConfig
class ProductsConfig(AppConfig):
    name = "products"
    label = "catalog"
"""
MIGRATION = """\
from django.db import migrations
class Migration(migrations.Migration):
    dependencies = {dependencies!r}
    operations = [migrations.RunSQL({sql!r})]
"""
# The app, the name and the dependencies of the migration that each version adds.
MIGRATIONS = {
    FIRST: ("products", "0001_initial", []),
    QUICK: ("products", "0002_price", [("catalog", "0001_initial")]),
    SLOW: ("products", "0003_stock", [("catalog", "0002_price")]),
    FAILING: ("orders", "0001_initial", [("catalog", "0003_stock")]),
}


def load_django_images(cluster: Cluster) -> None:
    """Import the images `django-shop:1` to `django-shop:4` into all nodes."""
    base = _base_image()
    for version in VERSIONS:
        load_image(cluster, f"{DJANGO_SHOP.image}:{version}", as_files(_project(version)), base)


def _base_image() -> Path:
    """Return the archive of a Debian with Django. Building it takes a minute."""
    archive = images.FOLDER / f"{images.SUITE}-{'-'.join(PACKAGES)}.tar"
    with exclusively():
        if not archive.exists():
            images.write(archive, "django:1", images.bootstrap(PACKAGES), ["/bin/sh"])
        archive.touch()
    return archive


def _project(version: int) -> dict[str, str]:
    """Return the texts of a version's own files, by path."""
    example = example_app(version)
    statements = {number: change.migration for number, change in CHANGES.items()}
    statements[FIRST] = example["app/migrations/1_products.up.sql"]
    files = {
        "app/migrate.sh": MIGRATE,
        "app/shop.sh": f"set -e\n{MIGRATE} --check\n{example['app/shop.sh']}",
        "app/queries.sql": example["app/queries.sql"],
        "srv/shop/products/apps.py": PRODUCTS_APP,
    }
    apps = set()
    for number in range(FIRST, version + 1):
        app, name, dependencies = MIGRATIONS[number]
        apps.add(app)
        folder = f"srv/shop/{app}/migrations"
        files[f"srv/shop/{app}/__init__.py"] = files[f"{folder}/__init__.py"] = ""
        text = MIGRATION.format(dependencies=dependencies, sql=statements[number])
        files[f"{folder}/{name}.py"] = text
    return files | {"srv/shop/settings.py": SETTINGS.format(apps=sorted(apps))}
