"""Find a second account for a database: its administrator, or a migration tool's user.

With it, an application may create its own user, database or schema at its first start. The gate
only needs to know that it exists, so this module changes no login.
"""

import re
from collections.abc import Iterator, Sequence

from service_precheck.catalogue.rows import Category

from .logins.credentials import PASSWORDS, USERS
from .servers.addresses import Place
from .servers.search import Guess
from .settings.names import Key, key_named
from .settings.values import Settings
from .settings.words import CATEGORIES, products_in
from .tls_doubts.same_server import ConnectionIndex

_MIGRATION_TOOLS = {"flyway", "liquibase"}
_MIGRATORS = {*_MIGRATION_TOOLS, "migrate", "migration", "migrations", "migrator", "owner"}
_ADMINISTRATORS = {"admin", "administrator", "dba", "root", "super", "superuser"}
_ROLES = _ADMINISTRATORS | _MIGRATORS
# Splitting each name into words would be slow with thousands of settings.
_MAY_BE_ACCOUNT = re.compile("|".join((*_ROLES, *USERS)), re.IGNORECASE)
# The accounts with which the servers' images begin
_BUILT_IN = ("postgres", "root")
# Many stacks give one file of variables to all containers, so those of a server's image say nothing
# about the application. This covers the official images, Bitnami's, Red Hat's and Spilo.
_OF_IMAGES = (
    r"(MYSQL|MARIADB|MONGODB|MONGO_INITDB)_(RANDOM_|ALLOW_EMPTY_)?ROOT_(PASSWORD|USER)"
    r"|(POSTGRESQL|MONGODB|CLICKHOUSE)_ADMIN_PASSWORD|PGPASSWORD_"
)


def has_second_account(
    index: ConnectionIndex, guess: Guess, user: str, own_settings: Sequence[str]
) -> bool:
    """Return True if the settings have another account than `user`, which may prepare the server.

    `own_settings` have supplied the login of that user. The first one has the address.
    """
    services = {address.service for address in guess.addresses if address.service}
    if user in _BUILT_IN or any(known.category is not Category.DATABASE for known in services):
        return False
    databases = {found.connection.database for found in index.in_setting(own_settings[0])} - {""}
    for key in _candidates(index.settings, guess):
        if key.name in own_settings:
            continue
        has_role = not _ROLES.isdisjoint(key.words)
        for other in (found.connection for found in index.in_setting(key.name)):
            # Migrations often bypass the pooler, so their URL may have another host.
            is_same_server = key.name in guess.settings or (
                has_role and other.database in databases
            )
            may_prepare = has_role or other.user in _BUILT_IN
            if is_same_server and may_prepare and other.user not in ("", user):
                return True
        if _is_other_account(index.settings, key, user) and _is_for(index, key, guess):
            return True
    return False


def _candidates(settings: Settings, guess: Guess) -> Iterator[Key]:
    """Yield the settings that may have an account of the application."""
    for name, value in settings.values.items():
        # Laravel writes `null` for none.
        has_value = value not in ("", "null")
        may_be_account = name in guess.settings or _MAY_BE_ACCOUNT.search(name)
        if has_value and may_be_account and not re.match(_OF_IMAGES, name):
            yield key_named(name)


def _is_other_account(settings: Settings, key: Key, user: str) -> bool:
    """Return True for `DB_ROOT_PASSWORD`, unless `DB_ROOT_USER` is this user."""
    words, value = key.words, settings.values[key.name]
    if words and words[-1] in USERS:
        # `POSTGRES_USER` is for the server's image, but `DB_INSTALL_USER=root` is not.
        is_administrator = value in _BUILT_IN and len(words) > 2 and not products_in(words[-2])
        # A migration tool may use the application's password, or none.
        return value != user and (is_administrator or not _MIGRATORS.isdisjoint(words))
    end = next((place for place, word in enumerate(words) if word in PASSWORDS), None)
    if end is None or end < len(words) - 2 or _ROLES.isdisjoint(words):
        return False

    def beside(*endings: str) -> list[str]:
        names = ("".join((*words[:end], ending, *words[end + 1 :])) for ending in endings)
        return [settings.values[name] for name in settings.named(names)]

    # With an email address, `PG_ADMIN_PASSWORD` is for pgAdmin.
    return user not in beside(*USERS) and not beside("email")


def _is_for(index: ConnectionIndex, key: Key, guess: Guess) -> bool:
    """Return False for `ADMIN_PASSWORD`, and for the account of another server."""
    places = _places_with_same_prefix(index, key)
    if places and places.isdisjoint(guess.places):
        return False
    if named := {known for known in products_in(key.name) if known.category.is_backing_service}:
        return any(address.service in (None, *named) for address in guess.addresses)
    is_of_database = any(CATEGORIES.get(word) is Category.DATABASE for word in key.words)
    return is_of_database or not _MIGRATION_TOOLS.isdisjoint(key.words)


def _places_with_same_prefix(index: ConnectionIndex, key: Key) -> set[Place]:
    """Return the hosts and ports in the addresses that share the longest prefix with a setting."""
    for end in range(len(key.words) - 1, 0, -1):
        owners = index.with_prefix(key.words[:end])
        if places := {place for name in owners for place in index.servers.places(name)}:
            return places
    return set()
