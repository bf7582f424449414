"""Judge from the name of a setting which server it refers to."""

from __future__ import annotations

import re
from collections.abc import Iterator

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.containers.settings import letters
from service_precheck.stack.model.needs.servers import names_scheme
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.names import stem_of

from .vocabulary import LIBPQ_PARAMETERS, SECURITY_WORD

# Patterns for the letters of names that may mean any server of a category.
_CATEGORY_WORDS = {
    Category.DATABASE: re.compile("db|database|datasource|sql|^pg"),
    Category.CACHE: re.compile("cache|broker|queue|session"),
    Category.QUEUE: re.compile("broker|queue|mq"),
}
# The letters of the names that have a security word, but are about the application's users.
_OTHER_SUBJECT = re.compile(
    "(?:trust|secure|verify)(?:ssl)?(?:prox(?:y|ies)$|cookie|e?mail|hsts|redirect|x?forwarded)"
)


def variables_in_scope(client: ClientSettings) -> Iterator[tuple[str, str | None]]:
    """Yield the variables that may configure the connection, with None for a hidden value.

    This leaves out the server's addresses, empty variables, and those of other servers.
    """
    for name in client.container.declarations:
        if name in client.neighbors.same or _is_for_other_server(name, client):
            continue
        value = client.container.reveal(name)
        if value != "":
            yield name, value


def _is_for_other_server(name: str, client: ClientSettings) -> bool:
    if name in LIBPQ_PARAMETERS:
        return not client.rules.reads_libpq_variables
    own = own_stem(name, client)
    for address, scheme in client.neighbors.others.items():
        stem = stem_of(address)
        is_closer = len(stem) > len(own) and letters(name).startswith(stem)
        if not scheme or not is_closer:
            continue
        # A replica may inherit the settings of its primary, but not the other way round.
        may_inherit = scheme == client.server.scheme and not own
        if not may_inherit:
            return True
    return False


def own_stem(name: str, client: ClientSettings) -> str:
    """Return the longest stem of the server's addresses that starts a name, or ""."""
    stems = map(stem_of, client.neighbors.same)
    fitting = [stem for stem in stems if letters(name).startswith(stem)]
    return max(fitting, key=len, default="")


def may_concern(name: str, client: ClientSettings) -> bool:
    """Return False if the name of a setting shows another subject, as `SMTP_TLS` does."""
    subject = letters(SECURITY_WORD.split(name, maxsplit=1)[0])
    if own_stem(name, client):
        return True
    if _OTHER_SUBJECT.search(letters(name)):
        return False
    if not subject:
        return True
    # `SHOP_TLS` may apply to `SHOP_DB_HOST`.
    if any(stem_of(address).startswith(subject) for address in client.neighbors.same):
        return True
    scheme = client.server.scheme
    if names_scheme(name, scheme) or scheme in letters(name):
        return True
    words = _CATEGORY_WORDS.get(client.server.category)
    if words and words.search(letters(name)):
        return True
    # Java applies `javax.net.ssl` to all connections.
    return letters(name).startswith("javaxnet")
