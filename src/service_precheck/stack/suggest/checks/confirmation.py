"""Judge whether a guessed target can become ready, and whether its password is for this server."""

from __future__ import annotations

import re

from service_precheck.catalogue.lookup import signs_of_all
from service_precheck.catalogue.rows import LoginRules
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.needs.servers import names_scheme
from service_precheck.stack.model.objects.stack import once_per_instance
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.files import file_contents
from service_precheck.stack.suggest.settings.init_containers import creates_login

from .guesses import Guess
from .ownership import is_own_database
from .server import Accounts, ServerSettings

# With these words in its command or its settings, a client may create its own database.
_SETUP = re.compile(r"(?i)create|prepare|setup")
# Such an image may not answer as the server behind it would.
_PROXY = re.compile(r"proxy|bouncer|pool")
_REQUIRES_LOGIN = re.compile(signs_of_all(lambda rules: rules.signs), re.IGNORECASE)


def can_log_in(guess: Guess, client: ClientSettings, server: ServerSettings | None) -> bool:
    """Return True if the server has the login and the database of a guess with a password."""
    is_trusted = guess.is_own and not _client_may_create(guess, client)
    if server is None or server.accounts.is_empty:
        return is_trusted
    rules, accounts = client.rules, server.accounts
    if not rules.is_shared:
        return False
    if is_trusted and _is_created_before_gate(guess, client):
        return True
    if not _has_user(guess.target.login_user, accounts, rules):
        return False
    if not _has_database(guess, accounts, rules):
        return False
    if server.operated and guess.is_own and is_own_database(client, server):
        return True
    # A trusted password may come from another Secret than the server's.
    return is_trusted or guess.password in accounts.passwords


def _client_may_create(guess: Guess, client: ClientSettings) -> bool:
    """Return True if the workload itself may create the login or the database."""
    workload = client.container.workload
    if workload.lifetime is Lifetime.TASK:
        return True
    if workload.pod.init_containers and not _is_created_before_gate(guess, client):
        return True
    if _SETUP.search(" ".join((client.assignments, *client.container.spec.words))):
        return True
    if not client.rules.is_sql:
        return False
    is_admin = guess.target.login_user in ("", client.rules.built_in_user)
    return is_admin or not guess.database


def _is_created_before_gate(guess: Guess, client: ClientSettings) -> bool:
    """Return True if an init container creates the login of a URL. The gate will follow it."""
    if not guess.target.password:
        # Separate variables may be for the init container itself, and list several databases.
        return False
    containers = resolved_containers(client.container.workload, client.container.stack)
    return client.rules.is_sql and any(map(creates_login, containers))


def _has_user(user: str, accounts: Accounts, rules: LoginRules) -> bool:
    if user:
        return user == rules.built_in_user or user in accounts.users
    if rules.users_replace_built_in and _has_further_users(accounts, rules):
        return False
    return rules.user_is_optional


def _has_further_users(accounts: Accounts, rules: LoginRules) -> bool:
    return any(user != rules.built_in_user for user in accounts.users)


def _has_database(guess: Guess, accounts: Accounts, rules: LoginRules) -> bool:
    if rules.databases_are_numbered:
        return True
    user, database = guess.target.login_user, guess.database
    if rules.users_belong_to_databases:
        # Only a whole URL shows the database of its user. A root user is in the default one.
        is_whole_url = bool(guess.target.password)
        is_root = not database and user in accounts.root_users
        return is_whole_url or is_root
    if not database and rules.database_defaults_to_user:
        database = user
    if not accounts.has_built_in_databases:
        return database in accounts.databases
    return database in (*accounts.databases, *rules.built_in_databases)


def answers_without_login(
    guess: Guess, client: ClientSettings, server: ServerSettings | None
) -> bool:
    """Return True if a guess without a password can become ready."""
    if server is None or not _speaks_protocol(server, client):
        return False
    if guess.target.user or guess.database:
        return False
    if client.rules.is_optional:
        return True
    if client.has_password:
        return False
    return not _may_require_login(server, client.rules)


def _speaks_protocol(server: ServerSettings, client: ClientSettings) -> bool:
    """Return True if more than the port shows the kind of server."""
    if _PROXY.search(server.image):
        return False
    if server.operated and _PROXY.search(f"{server.container.workload} {client.edge.address}"):
        return False
    names = (server.image, *server.container.spec.words, client.edge.scheme, client.address_name)
    return names_scheme(" ".join(names), client.server.scheme)


@once_per_instance
def _may_require_login(server: ServerSettings, rules: LoginRules) -> bool:
    if server.operated:
        return not server.operated.is_open
    if server.accounts.passwords or _has_further_users(server.accounts, rules):
        return True
    if _REQUIRES_LOGIN.search(server.text):
        return True
    if rules.refusing_options and re.search(rules.refusing_options, server.text):
        return True
    if _gets_whole_secret(server.container):
        return True
    if rules.logins_in_config_file and _has_unseen_config_file(server.container):
        return True
    return not _is_open(server, rules)


def _gets_whole_secret(container: ResolvedContainer) -> bool:
    if any(entry.secret_ref for entry in container.spec.env_from):
        return True
    return any(volume.secret for volume in container.workload.pod.volumes)


def _has_unseen_config_file(container: ResolvedContainer) -> bool:
    if any(file_contents(container)):
        return False
    if ".conf" in " ".join(container.spec.words):
        return True
    return any(volume.config_map for volume in container.workload.pod.volumes)


def _is_open(server: ServerSettings, rules: LoginRules) -> bool:
    """Return True if a server that shows no login accepts anonymous clients."""
    if not rules.open_signs:
        return True
    if re.search(rules.open_signs, server.text, re.IGNORECASE):
        return True
    return server.image.startswith(rules.open_images) and not server.container.spec.volume_mounts
