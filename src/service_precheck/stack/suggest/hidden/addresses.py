"""Recognize the variables that hide the address of a backing service, mostly by their names."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.catalogue.lookup import BACKING_SERVICES
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.discovery.keys import Meaning, key_named, products_in
from service_precheck.stack.model.api.sources import EnvVar
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.containers.settings import port_in
from service_precheck.stack.suggest.targets.sharing import application_containers

_URL_START = re.compile(r"([a-z][\w+:]*)://")


@dataclass(frozen=True)
class HiddenAddress:
    """A variable with a hidden address. `backing_service` is None if only the category is known."""

    variable: EnvVar
    container: ResolvedContainer
    meaning: Meaning
    category: Category
    backing_service: KnownService | None

    @property
    def name(self) -> str:
        """The name of the variable."""
        return self.variable.name

    @property
    def scheme(self) -> str:
        """The server's scheme. Without a `backing_service`, this is a guess from the pod, or ""."""
        product = self.backing_service or _only_product(
            _names_in_pod(self.container), self.category
        )
        return product.name if product else ""


def hidden_address(variable: EnvVar, container: ResolvedContainer) -> HiddenAddress | None:
    """Return what a variable's name, source or scheme shows, or None for other variables."""
    if key_named(variable.name).meaning is Meaning.CREDENTIAL:
        return None
    url = _URL_START.match(container.reveal(variable.name) or "")
    if url and (product := _only_product(url[1])):
        return HiddenAddress(variable, container, Meaning.URL, product.category, product)
    if url and not url[1].startswith(("http", "tcp")):
        return None
    if key_named(variable.name).is_no_destination:
        return None
    for key in map(key_named, (*_names(variable), _without_own_name(variable.name, container))):
        named = key.backing_service
        product = named if named and named.urls_name_servers else None
        category = product.category if product else key.category
        if key.is_address and category:
            product = product or _product_in_settings(variable, container)
            meaning = Meaning.URL if url else key.meaning
            return HiddenAddress(variable, container, meaning, category, product)
    return None


def _names(variable: EnvVar) -> Iterator[str]:
    """Yield the names that describe a variable's value, the most reliable one first."""
    yield variable.name
    if source := variable.source:
        yield source.key
        if source.key != variable.name:
            yield f"{source.name} {source.key}"
    elif variable.value and variable.value.startswith("$"):
        yield variable.value


def _without_own_name(name: str, container: ResolvedContainer) -> str:
    """Return `DSN` for `SHOP_DSN` in the image `shop`."""
    return name.removeprefix(f"{container.spec.image_name.upper()}_")


def _product_in_settings(variable: EnvVar, container: ResolvedContainer) -> KnownService | None:
    """Return the product that a variable's names, its port or a setting such as `DB_TYPE` shows."""
    names = container.partners(variable.name, Meaning.PORT)
    ports = {port_in(container.reveal(name) or "") for name in names}
    for known in BACKING_SERVICES:
        if ports.intersection(known.ports):
            return known
    drivers = map(container.reveal, container.partners(variable.name, Meaning.DRIVER))
    return _only_product(" ".join(filter(None, (*_names(variable), variable.value, *drivers))))


def _names_in_pod(container: ResolvedContainer) -> str:
    names: list[str] = []
    for other in application_containers(container):
        names += (other.spec.image_name, *other.declarations)
        names += (source.name for source in other.spec.variable_sources)
    return " ".join(names)


def _only_product(text: str, category: Category | None = None) -> KnownService | None:
    """Return the product that a text names, or None if it names none or several."""
    named = (
        known
        for known in products_in(text)
        if known in BACKING_SERVICES and known.urls_name_servers
    )
    products = [known for known in named if category in (None, known.category)]
    return products[0] if len(products) == 1 else None


def shared_reference(name: str, container: ResolvedContainer) -> EnvVar | None:
    """Return a variable from a Secret or ConfigMap, unless its source differs within the pod."""
    variable = container.declarations.get(name)
    if variable is None or variable.source is None:
        return None
    for other in application_containers(container):
        if other.declarations.get(name, variable).source not in (None, variable.source):
            return None
    return variable
