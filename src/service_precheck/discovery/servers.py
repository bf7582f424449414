"""Decide whether a setting names a backing service, and find its kind and its port."""

import re
from collections.abc import Mapping

from service_precheck.catalogue.lookup import BACKING_SERVICES
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.net.addresses import is_address, read_port

from .keys import (
    CATEGORIES,
    DRIVER_ENDINGS,
    Key,
    Meaning,
    backing_service_in,
    key_named,
    products_in,
)
from .values import DATABASE_FILES, Address, Skip, addresses_in

MAX_VALUE_LENGTH = 16_384
_BY_PORT = {port: service for service in BACKING_SERVICES for port in service.ports}
_BY_SHARED_PORT = {port: service for service in BACKING_SERVICES for port in service.shared_ports}
# If nothing shows the kind of a database or its port, one of these must answer.
_USUAL_DATABASES = (_BY_PORT[5432], _BY_PORT[3306])
_SQL_SERVER = _BY_PORT[1433]
_URL_WITHOUT_PORT = re.compile(r"\w+://[\w.-]+/?")
# See "Environment variables" in the documentation of Kubernetes' Services.
_PORT_LINK = r"_PORT_\d+_(?:TCP|UDP|SCTP)(?:_[A-Z]+)?$"


def is_service_link(name: str, value: str) -> bool:
    """Return True for a variable that Kubernetes sets for each Service, even an unused one."""
    if name.endswith("_SERVICE_HOST"):
        return is_address(value)
    if name.endswith("_PORT") and value.startswith(("tcp://", "udp://", "sctp://")):
        return True
    return "_PORT_" in name and bool(re.search(_PORT_LINK, name))


class Settings:
    """The names and values of an application's settings, without service links."""

    def __init__(self, values: Mapping[str, str]) -> None:
        # A variable such as `DB_HOST` replaces an earlier `db.host` from a file.
        names = {_letters(name): name for name in values}
        # `docker run --env-file` keeps the quotes around a value.
        self.values = {name: _unquoted(values[name].strip()) for name in names.values()}
        self._by_letters = {letters: self.values[name] for letters, name in names.items()}

    def servers(self, name: str) -> list[Address]:
        """Return the backing services in a setting, each with a port.

        Raises Skip if the setting seems to be about one, but yields none.
        """
        value = self.values[name]
        if not value:
            return []
        key = key_named(name)
        if key.meaning in (Meaning.CREDENTIAL, Meaning.PORT):
            return []
        is_expected = key.is_address and bool(key.backing_service or key.category)
        try:
            if len(value) > MAX_VALUE_LENGTH:
                raise Skip("its value is too long")
            addresses = addresses_in(value)
            if key.says_host and _URL_WITHOUT_PORT.fullmatch(value) and (port := self._port(key)):
                addresses = [address._replace(port=port) for address in addresses]
            found = [server for one in addresses for server in self._complete(key, one)]
        except Skip:
            if is_expected:
                raise
            return []
        if found and key.suggests_secret and not all(map(_shows_its_kind, addresses)):
            raise Skip("its name shows that it may contain a secret")
        if found and key.is_no_destination:
            raise Skip("its name shows that the application does not connect to it")
        if found and self._is_switched_off(key):
            raise Skip("another setting switches it off")
        if is_expected and not found:
            raise Skip("it is not the address of a database, cache, queue or search server")
        return found

    def _is_switched_off(self, key: Key) -> bool:
        """Return True beside `REDIS_ENABLED=false` or `DB_TYPE=sqlite`."""
        if any(switch.lower() == "false" for switch in self._partners(key, "enabled")):
            return True
        drivers = self._partners(key, *DRIVER_ENDINGS) if key.says_host else []
        return any("sqlite" in driver.lower() for driver in drivers)

    def _complete(self, key: Key, address: Address) -> list[Address]:
        """Return an address with its service and its port, or its alternatives, or nothing."""
        is_bare = not (address.port or address.service or address.is_database)
        if is_bare:
            is_file = address.host.endswith(DATABASE_FILES) and key.meaning is not Meaning.HOST
            if is_file or not key.is_address:
                return []
            address = address._replace(port=self._port(key))
        service = address.service or self._service(key, address)
        if address.is_http and not (service and service.serves_http):
            return []
        if service:
            # Object stores are often far away, and few applications need them to start.
            if service.name == "s3":
                return []
            return [address._replace(service=service, port=address.port or service.default_port)]
        if address.port:
            return [address] if address.is_database or (key.is_address and key.category) else []
        if address.is_database:
            return _at_default_ports(address, *_USUAL_DATABASES, _SQL_SERVER)
        if key.category is Category.DATABASE and key.meaning is not Meaning.URL:
            return _at_default_ports(address, *_USUAL_DATABASES)
        if key.category:
            raise Skip("the settings show neither its port nor its protocol")
        return []

    def _port(self, key: Key) -> int | None:
        """Return the port for a host, such as `DB_PORT` for `DB_HOST`. Raises Skip."""
        for text in self._partners(key, "port", "portnumber", "hostport"):
            if port := read_port(text):
                return port
            raise Skip("the setting for its port is not a port number")
        return None

    def _service(self, key: Key, address: Address) -> KnownService | None:
        """Return the kind of server that the port, the name, the driver or the host shows."""
        if address.port in _BY_PORT:
            return _BY_PORT[address.port]
        if named := key.backing_service or backing_service_in(key.name):
            return named
        has_category = address.is_database or any(word in CATEGORIES for word in key.words)
        if has_category:
            for driver in self._partners(key, *DRIVER_ENDINGS, ""):
                if services := [
                    known for known in products_in(driver) if known in BACKING_SERVICES
                ]:
                    return services[0]
        # Many things have a product in their name, so each of these needs a second sign.
        by_host = backing_service_in(address.host.partition(".")[0])
        by_port = _BY_SHARED_PORT.get(address.port or 0)
        if by_host and (address.port in by_host.shared_ports or by_host in products_in(key.name)):
            return by_host if address.port in (None, *by_host.shared_ports) else None
        if by_port in products_in(key.name):
            return by_port
        return (by_host or by_port) if key.category or address.is_database else None

    def _partners(self, key: Key, *endings: str) -> list[str]:
        """Return the values of the settings for the same connection that have these endings."""
        names = (start + ending for start in key.connections for ending in endings)
        return [value for name in names if (value := self._by_letters.get(name))]


def _shows_its_kind(address: Address) -> bool:
    """Return True if a value names a server even without its setting's name, unlike a password."""
    has_known_port = address.port in _BY_PORT or address.port in _BY_SHARED_PORT
    return bool(address.service) or address.is_database or address.is_http or has_known_port


def _at_default_ports(address: Address, *services: KnownService) -> list[Address]:
    return [
        address._replace(service=known, port=known.default_port, is_assumed=True)
        for known in services
    ]


def _letters(name: str) -> str:
    return name.lower().replace("_", "").replace(".", "").replace("-", "")


def _unquoted(value: str) -> str:
    is_quoted = value.startswith(("'", '"')) and value.endswith(value[0])
    return value[1:-1] if is_quoted else value
