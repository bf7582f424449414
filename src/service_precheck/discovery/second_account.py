"""Find a second account for a database: its administrator, or a migration tool's user.

With it, an application may create its own user, database or schema at its first start. The gate
only needs to know that it exists, so this module reads no password.
"""

import re
from collections.abc import Collection

from service_precheck.catalogue.rows import Category, KnownService

from .logins.credentials import PASSWORDS, USERS
from .servers.search import Guess
from .settings.names import Key, Meaning, key_named
from .settings.words import CATEGORIES, products_in
from .tls_doubts.same_server import ConnectionIndex

_MIGRATION_TOOLS = {"flyway", "liquibase"}
_MIGRATORS = {*_MIGRATION_TOOLS, "migrate", "migration", "migrations", "migrator", "owner"}
_ADMINISTRATORS = {"admin", "administrator", "dba", "root", "super", "superuser"}
_ROLES = _ADMINISTRATORS | _MIGRATORS
# The accounts with which the servers' images begin
_BUILT_IN = ("postgres", "root")
# Many stacks give one file of variables to all containers, so those of a server's image say nothing
# about the application. This covers the official images, Bitnami's, Red Hat's and Spilo.
_OF_IMAGES = (
    r"((MYSQL|MARIADB|MONGODB|MONGO_INITDB)_ROOT|(POSTGRESQL|MONGODB|CLICKHOUSE)_ADMIN)_PASSWORD"
    r"|PGPASSWORD_"
)


def has_second_account(
    index: ConnectionIndex, guess: Guess, user: str, own_settings: Collection[str]
) -> bool:
    """Return True if the settings have another account than `user`, which may prepare the server.

    `own_settings` have supplied the login of that user.
    """
    services = {address.service for address in guess.addresses if address.service}
    if user in _BUILT_IN or any(known.category is not Category.DATABASE for known in services):
        return False
    for name, value in index.settings.values.items():
        # Laravel writes `null` for none.
        if name in own_settings or value in ("", "null") or re.match(_OF_IMAGES, name):
            continue
        key = key_named(name)
        if name in guess.settings:
            others = {found.connection.user for found in index.in_setting(name)} - {"", user}
            if others and (_ROLES.intersection(key.words) or others.intersection(_BUILT_IN)):
                return True
        elif _is_other_account(index, key, user) and _is_for(index, key, guess, services):
            return True
    return False


def _is_other_account(index: ConnectionIndex, key: Key, user: str) -> bool:
    """Return True for `DB_ROOT_PASSWORD`, unless `DB_ROOT_USER` is this user."""
    if _ROLES.isdisjoint(key.words):
        return False
    if any(word in PASSWORDS for word in key.words[-2:]):
        end = max(place for place, word in enumerate(key.words) if word in PASSWORDS)
        names = ("".join((*key.words[:end], ending, *key.words[end + 1 :])) for ending in USERS)
        return all(index.settings.values[name] != user for name in index.settings.named(names))
    # A migration tool may use the application's password, or none.
    is_user = key.meaning is Meaning.CREDENTIAL and key.words[-1] in USERS
    return is_user and bool(_MIGRATORS & {*key.words}) and index.settings.values[key.name] != user


def _is_for(index: ConnectionIndex, key: Key, guess: Guess, services: set[KnownService]) -> bool:
    """Return False for `ADMIN_PASSWORD`, and for the account of another server."""
    role = next(place for place, word in enumerate(key.words) if word in _ROLES)
    if owners := index.with_prefix(key.words[:role]):
        places = {place for name in owners for place in index.servers.places(name)}
        if places:
            return not places.isdisjoint(guess.places)
    if named := [known for known in products_in(key.name) if known.category.is_backing_service]:
        return not services or not services.isdisjoint(named)
    is_of_database = any(CATEGORIES.get(word) is Category.DATABASE for word in key.words)
    return is_of_database or not _MIGRATION_TOOLS.isdisjoint(key.words)
