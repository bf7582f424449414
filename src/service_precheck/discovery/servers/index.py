"""Decide whether a setting names a backing service, and find its kind and its port."""

import re
from functools import cached_property

from service_precheck.catalogue.lookup import BACKING_SERVICES, service_named
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.connections.demands import OFF, Tls
from service_precheck.connections.kinds import Format, kind_of
from service_precheck.discovery.settings import tls
from service_precheck.discovery.settings.names import (
    DRIVER_ENDINGS,
    Key,
    Meaning,
    around_host,
    key_named,
)
from service_precheck.discovery.settings.placeholders import has_reference, is_placeholder
from service_precheck.discovery.settings.values import Settings
from service_precheck.discovery.settings.words import (
    CATEGORIES,
    backing_service_in,
    category_in,
    product_named,
    products_in,
)
from service_precheck.net.addresses import read_port

from .addresses import (
    DATABASE_FILES,
    UNEXPANDED,
    Address,
    Embedded,
    Local,
    NoDestination,
    OutOfReach,
    Place,
    Skip,
    Unneeded,
    addresses_in,
    has_backing_scheme,
    with_direct_tls,
)
from .no_address import broken_address, names_embedded_database

MAX_VALUE_LENGTH = 16_384
_BY_PORT = {port: service for service in BACKING_SERVICES for port in service.ports}
_BY_SHARED_PORT = {port: service for service in BACKING_SERVICES for port in service.shared_ports}
# If nothing shows the kind of a database or its port, one of these must answer.
USUAL_DATABASES = (_BY_PORT[5432], _BY_PORT[3306])
_SQL_SERVER = _BY_PORT[1433]
S3 = service_named("s3")
_PORTS = ("port", "portnumber", "hostport")
_OF_LOGIN = ("password", "passwordfile", "username", "user", "database", "port")
_SWITCHED_OFF = "another setting switches it off"
_URL_WITHOUT_HOST = r"[\w+:-]+://([^/]*@)?([/?]|$)"
_URL_WITHOUT_PORT = re.compile(r"\w+://[\w.-]+/?")


class ServerIndex:
    """The backing services in an application's settings. It parses each value only once."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        # The addresses, or the reason to skip the setting
        self._parsed: dict[Key, list[Address] | Skip] = {}

    def addresses(self, key: Key) -> list[Address]:
        """Return the backing services in a setting, each with a port. Raises Skip."""
        if key not in self._parsed:
            try:
                self._parsed[key] = _servers_in(self.settings, self.understood(key))
            except Skip as reason:
                self._parsed[key] = reason
        parsed = self._parsed[key]
        if isinstance(parsed, Skip):
            raise parsed.with_traceback(None)
        return parsed

    def understood(self, key: Key) -> Key:
        """Return the key of `REDMINE_DB_HOST` for `REDMINE_DB_MYSQL=db`, or else the same key."""
        host = self._host_before_product if self._may_be_host(key) else None
        return host or key

    @cached_property
    def _host_before_product(self) -> Key | None:
        """The key for such a setting, which may also have the name of a database.

        So it needs an application's prefix and a part of a login, and it must have no competitor.
        """
        keys = list(map(key_named, self.settings.values))
        key, *others = filter(self._may_be_host, keys)
        host = key._replace(meaning=Meaning.HOST, subject=key.words[:-1], ending="host")
        if others or not _partners(self.settings, host, *_OF_LOGIN):
            return None
        return None if any(self._competes(other, key) for other in keys if other != key) else host

    def _may_be_host(self, key: Key) -> bool:
        if key.meaning is not Meaning.OTHER or len(key.words) < 3:
            return False
        *_, category, kind = key.words
        product = product_named(kind) if CATEGORIES.get(category) is Category.DATABASE else None
        is_word = re.fullmatch(r"[\w.-]+", self.settings.values[key.name])
        return bool(product and product.is_database and is_word) and not key.suggests_secret

    def _competes(self, other: Key, key: Key) -> bool:
        """Return True if a setting may have a database's address, even one that we cannot use."""
        value, named = self.settings.values[other.name], other.backing_service
        is_for_database = other.category is Category.DATABASE or (named and named.is_database)
        is_for_application = other.says_host and other.subject == key.words[:-2]
        if value and other.is_address and (is_for_database or is_for_application):
            return True
        services = (address.service for address in self.readable(other.name))
        has_server = any(known is None or known.is_database for known in services)
        return has_server or names_embedded_database(other, value)

    def readable(self, name: str) -> list[Address]:
        """Return the same for a setting's name, or none if the gate cannot read its value."""
        try:
            return self.addresses(key_named(name))
        except Skip:
            return []

    def places(self, name: str) -> set[Place]:
        """Return each host with its port in a setting."""
        return {address.place for address in self.readable(name)}


def servers_for_auto(index: ServerIndex, name: str) -> list[Address]:
    """Return the backing services that the application seems to use, according to one setting.

    Raises Skip if the setting seems to be about one, but yields none.
    """
    key, settings = key_named(name), index.settings
    try:
        # Object stores are often far away, and few applications need them to start.
        found = [address for address in index.addresses(key) if address.service is not S3]
    except Skip as reason:
        return _without_address(settings, key, reason)
    if not found:
        return _without_address(settings, key, None)
    if key.is_no_destination:
        raise NoDestination("its name shows that the application does not connect to it")
    if is_switched_off(settings, key):
        raise Unneeded(_SWITCHED_OFF)
    return found


def _without_address(settings: Settings, key: Key, unreadable: Skip | None) -> list[Address]:
    """Raise Skip for a setting that should have had a server. For any other, return none."""
    value = settings.values[key.name]
    if key.meaning is not Meaning.CREDENTIAL and names_embedded_database(key, value):
        raise Embedded("it names a database without a server")
    is_expected = key.is_address and bool(key.backing_service or key.category)
    if is_expected and not value and key.says_host and _partners(settings, key, "password"):
        raise Skip("it is empty")
    if not (value and (is_expected or (unreadable and has_backing_scheme(value)))):
        return []
    is_needed = not (key.is_no_destination or key.backing_service is S3)
    if is_needed and (
        broken := broken_address(settings, key.name, _partners(settings, key, *_PORTS))
    ):
        raise Unneeded(_SWITCHED_OFF) if is_switched_off(settings, key) else broken
    if re.match(_URL_WITHOUT_HOST, value) and unreadable and not unreadable.explains_absence:
        raise Local("it has no host, so it means a Unix socket or the driver's default")
    is_url = "://" in value
    if (is_placeholder(value) and not is_url) or (has_reference(value) and not unreadable):
        raise OutOfReach(UNEXPANDED)
    # The application may use a product that the gate does not know, or resolve `op://` on its own.
    kind = OutOfReach if is_url and is_needed else Skip
    raise unreadable or kind("it is not the address of a database, cache, queue or search server")


def port_beside(settings: Settings, name: str) -> tuple[str, int] | None:
    """Return the setting and the port for a host with any name, as `PG_PORT` is for `PG_HOST_W`."""
    before, after = map("".join, around_host(name))
    # `PORT` alone is the application's own.
    letters = (f"{before}port{after}", f"{before}{after}port", f"{before}port") if before else ()
    for partner in settings.named(letters):
        # The first one is the most specific, so the others do not count.
        return (partner, port) if (port := read_port(settings.values[partner])) else None
    return None


def suggests_backing_service(name: str) -> bool:
    """Return True for a name such as `CACHE_HOST`, `REDIS` or `PG_HOST_W`, but not for S3."""
    before, _ = around_host(name)
    service = backing_service_in(" ".join(before))
    return service is not S3 and bool(service or category_in(before))


def _servers_in(settings: Settings, key: Key) -> list[Address]:
    value = settings.values[key.name]
    if not value or key.meaning in (Meaning.CREDENTIAL, Meaning.PORT):
        return []
    if len(value) > MAX_VALUE_LENGTH:
        raise Skip("its value is too long")
    addresses = addresses_in(value)
    if _only_resembles_address(settings, key, value):
        return []
    if key.says_host and _URL_WITHOUT_PORT.fullmatch(value):
        addresses = [_with_port(settings, key, address) for address in addresses]
    found = [server for address in addresses for server in _complete(settings, key, address)]
    if found and key.suggests_secret and not all(map(_shows_its_kind, addresses)):
        raise Skip("its name shows that it may contain a secret")
    if settings.values.get("PGSSLNEGOTIATION") == "direct":
        return with_direct_tls(found, value)
    return found


def _only_resembles_address(settings: Settings, key: Key, value: str) -> bool:
    """Return True for `TAGS="host=web1 env=prod"`, and for `DB_CONN=postgres` beside `DB_HOST`."""
    if key.says_host:
        return False
    if not key.is_address:
        is_libpq = kind_of(value).format is Format.LIBPQ
        return is_libpq and not re.search(r"\b(dbname|password) *=", value)
    return bool(service_named(value.lower()) and _partners(settings, key, "host"))


def is_switched_off(settings: Settings, key: Key) -> bool:
    """Return True beside `REDIS_ENABLED=false` or `DB_TYPE=sqlite`."""
    # In `MEMCACHED_LOCATION`, the last word is an ending that we do not know.
    named = key if key.ending else key._replace(subject=key.words[:-1])
    if any(value.lower() in OFF for value in _partners(settings, named, "enabled").values()):
        return True
    drivers = _partners(settings, key, *DRIVER_ENDINGS) if key.says_host else {}
    return any("sqlite" in driver.lower() for driver in drivers.values())


def _complete(settings: Settings, key: Key, address: Address) -> list[Address]:
    """Return an address with its service and its port, or its alternatives, or nothing."""
    is_bare = not (address.port or address.service or address.is_database)
    if is_bare:
        is_file = address.host.endswith(DATABASE_FILES) and key.meaning is not Meaning.HOST
        if is_file or not key.is_address:
            return []
        address = _with_port(settings, key, address)
    if not address.service:
        address = _with_service(settings, key, address)
    service = address.service
    if address.is_http and not (service and service.serves_http):
        return []
    if service:
        return [address] if address.port else _at_usual_port(settings, key, address, service)
    if address.port:
        return [address] if address.is_database or (key.is_address and key.category) else []
    if address.is_database:
        others = (_SQL_SERVER,) if address.may_be_sql_server else ()
        return assuming(address, *USUAL_DATABASES, *others)
    if key.category is Category.DATABASE and key.meaning is not Meaning.URL:
        return assuming(address, *USUAL_DATABASES)
    if key.category:
        # A URL would have a scheme, so this is a word such as `changeme`.
        kind = Skip if key.meaning is Meaning.URL else OutOfReach
        raise kind("the settings show neither its port nor its protocol")
    return []


def _with_port(settings: Settings, key: Key, address: Address) -> Address:
    """Return an address with the port from a setting such as `DB_PORT`. Raises Skip."""
    for name, text in _partners(settings, key, *_PORTS).items():
        if port := read_port(text):
            return address._replace(port=port, partners=(name,))
        if has_reference(text) or is_placeholder(text):
            raise OutOfReach("its port is a placeholder that the gate cannot replace")
        raise Skip("the setting for its port is not a port number")
    return address


def _at_usual_port(
    settings: Settings, key: Key, address: Address, service: KnownService
) -> list[Address]:
    """Return an address with its service's default port, which may depend on TLS."""
    if service is S3:
        # Each provider has another one.
        return []
    tls_port = service.native.https if service.native else service.tls and service.tls.port
    if tls_port and _expects_tls(settings, key, service):
        return [address._replace(port=tls_port, uses_tls=True)]
    return [address._replace(port=service.default_port)]


def _expects_tls(settings: Settings, key: Key, service: KnownService) -> bool:
    """Return True for `AMQP_HOST` beside `AMQP_SSL=true`, or beside `AMQP_URL=amqps://mq`."""
    urls = _partners(settings, key, "url", "uri", "dsn").values()
    tls_scheme = service.tls.name if service.tls else "https"
    if any(kind_of(url).scheme == tls_scheme for url in urls):
        return True
    return tls.interpret(tls.settings_of(settings, key)).demands.tls >= Tls.ENCRYPTED


def _with_service(settings: Settings, key: Key, address: Address) -> Address:
    """Return an address with the service that the port, the name, the driver or the host shows."""
    named = _BY_PORT.get(address.port or 0) or key.backing_service or backing_service_in(key.name)
    if named:
        return address._replace(service=named)
    if address.is_database or any(word in CATEGORIES for word in key.words):
        for name, driver in _partners(settings, key, *DRIVER_ENDINGS, "conn", "").items():
            if services := [known for known in products_in(driver) if known in BACKING_SERVICES]:
                return address._replace(service=services[0], partners=(*address.partners, name))
    return address._replace(service=_service_with_two_signs(key, address))


def _service_with_two_signs(key: Key, address: Address) -> KnownService | None:
    """Many things have a product in their name, so a host or a shared port is not enough."""
    by_host = backing_service_in(address.host.partition(".")[0])
    if by_host and by_host.category is Category.QUEUE and key.category is Category.DATABASE:
        # `DB_HOST=temporal-rw` is the database in which Temporal keeps its data.
        by_host = None
    by_port = _BY_SHARED_PORT.get(address.port or 0)
    if by_host and (address.port in by_host.shared_ports or by_host in products_in(key.name)):
        return by_host if address.port in (None, *by_host.shared_ports) else None
    if by_port in products_in(key.name):
        return by_port
    return (by_host or by_port) if key.category or address.is_database else None


def _partners(settings: Settings, key: Key, *endings: str) -> dict[str, str]:
    """Return the settings for the same connection that have one of these endings, and a value."""
    names = settings.named(start + ending for start in key.connections for ending in endings)
    return {name: settings.values[name] for name in names if settings.values[name]}


def _shows_its_kind(address: Address) -> bool:
    """Return True if a value names a server even without its setting's name, unlike a password."""
    has_known_port = address.port in _BY_PORT or address.port in _BY_SHARED_PORT
    return bool(address.service) or address.is_database or address.is_http or has_known_port


def assuming(address: Address, *services: KnownService) -> list[Address]:
    """Return an alternative for each service, at the address's port or else at the default."""
    return [
        address._replace(service=known, port=address.port or known.default_port, is_assumed=True)
        for known in services
    ]
