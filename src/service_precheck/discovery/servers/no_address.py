"""Judge a setting that should have an address, but has none. Is the application healthy anyway?"""

import re
from collections.abc import Iterable

from service_precheck.catalogue.rows import Category
from service_precheck.connections.kinds import is_sqlite
from service_precheck.discovery.settings.names import Key
from service_precheck.discovery.settings.placeholders import DEFINE_EARLIER, UNREPLACED
from service_precheck.discovery.settings.values import Settings, shown
from service_precheck.discovery.settings.words import CATEGORIES

from .addresses import Broken

_EMBEDDED_URLS = ("jdbc:h2:", "jdbc:hsqldb:", "jdbc:derby:", "duckdb:")
_EMBEDDED_DATABASE = r"(?i)sqlite|^file:|:memory:|\.(db3?|duckdb)(;|$)"
# Go's templates write these for a value that is not set.
_UNSET_IN_TEMPLATE = ("<no value>", "<nil>")
_PORT_WITHOUT_HOST = r"[\w+:-]+://([^/]*@)?:\d*([/?]|$)"
# A template has left out the start of the host, as in `-postgresql` or `.shop.svc`.
_CUT_HOST = r"(?:[\w+:-]+://(?:[^/@]*@)?)?[.-][a-z][\w.-]+(?::\d+)?(?:/[\w-]*)?(?:\?.*)?"
_PORT = r"(?:^|:)(\d{5,9})(?:/[\w-]*)?(?:\?.*)?$"
MAX_PORT = 65_535


def names_embedded_database(key: Key, value: str) -> bool:
    """Return True for `sqlite:///shop.db`, `DB_TYPE=sqlite` or `DB_PATH=/data/shop.db`."""
    if is_sqlite(value) or value.startswith(_EMBEDDED_URLS):
        return True
    is_about_database = value.lower().startswith("data source=") or any(
        CATEGORIES.get(word) is Category.DATABASE for word in key.words
    )
    if "sqlite" in key.words:
        return is_about_database or "/" in value
    return is_about_database and bool(re.search(_EMBEDDED_DATABASE, value))


def broken_address(settings: Settings, name: str, ports: Iterable[str]) -> Broken | None:
    """Return why no client can use a variable and the settings for its port, or None.

    An application may replace `${NAME}` on its own, and anything in a file of its own.
    """
    for part in (part for part in (name, *ports) if part in settings.variables):
        subject = "it" if part == name else shown(part)
        # A password may contain any text.
        address = settings.values[part].rpartition("@")[2]
        if re.search(UNREPLACED, address):
            return Broken(f"{subject} has a $(NAME) that nothing has replaced", DEFINE_EARLIER)
        if mark := next((mark for mark in _UNSET_IN_TEMPLATE if mark in address), ""):
            return Broken(f"{subject} contains {mark}", "set the value that its template needs")
        port = re.search(_PORT, address) if part != name or "@" in settings.values[part] else None
        if port and int(port[1]) > MAX_PORT:
            return Broken(f"{subject} has a port above {MAX_PORT}", "correct the port")
    value = settings.values[name]
    if name in settings.variables and re.fullmatch(_CUT_HOST, value):
        return Broken("its host begins with a dot or a hyphen", "write the whole name")
    has_other_host = "PGHOST" in settings.values or re.search(r"(?i)[?&]\w*(host|socket)", value)
    if name in settings.variables and re.match(_PORT_WITHOUT_HOST, value) and not has_other_host:
        return Broken("it has no host before its port", "write the host there")
    return None
