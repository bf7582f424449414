"""Collect the security settings that clearly belong to a server."""

from __future__ import annotations

import re
from collections.abc import Iterator

from service_precheck.stack.model.api.unknown import UNKNOWN
from service_precheck.stack.model.containers.settings import letters
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.targets.drivers.demands import TLS_SCHEMES, may_demand

from .scope import own_stem, variables_in_scope
from .vocabulary import ASSIGNMENT, LIBPQ_PARAMETERS, SECURITY_WORD, SecuritySetting, translate

_URL_SCHEME = re.compile(r"\b(\w++)://")
# A scheme or its end, such as `rediss` or the `ssl` of `mqtt+ssl`.
_TLS_SCHEME = re.compile(rf"(?i)\b(?:{'|'.join(TLS_SCHEMES)})$")
# A variable, or libpq's file of services, adds parameters to an address.
_UNSEEN_PARAMETERS = re.compile(r"[?&;]\$[({]|[?& ]service=")
# MongoDB's `authSource` is only the name of a database, and the other one asks for a login.
_NO_DEMANDS = ("authsource", "authenabled")


def own_settings(client: ClientSettings) -> Iterator[SecuritySetting]:
    """Yield the settings in the server's addresses, and in the variables with their stems."""
    for name, scheme in client.neighbors.same.items():
        place = name
        if not name:
            place = "the command"
        if _TLS_SCHEME.search(scheme):
            yield translate(place, "tls", "on")
        yield from _in_address(place, client.container.reveal(name))
    for name, value in variables_in_scope(client):
        setting = _in_variable(name, value, own_stem(name, client))
        if setting:
            yield setting


def _in_address(place: str, address: str | None) -> Iterator[SecuritySetting]:
    """Yield the settings in a URL or a connection string, which is None if it is hidden."""
    unknown = SecuritySetting(place)
    if address is None:
        yield unknown
        return
    if any(map(_TLS_SCHEME.search, _URL_SCHEME.findall(address))):
        yield translate(place, "tls", "on")
    if _UNSEEN_PARAMETERS.search(UNKNOWN.sub("${UNKNOWN}", address)):
        yield unknown
    for assignment in ASSIGNMENT.finditer(address):
        if "=" not in assignment[0]:
            continue
        name, value = assignment.groups("")
        if SECURITY_WORD.search(name) or _is_suspicious(name, value):
            yield translate(place, name, value)


def _in_variable(name: str, value: str | None, stem: str) -> SecuritySetting | None:
    if name in LIBPQ_PARAMETERS:
        return translate(name, name, value)
    if not stem:
        return None
    rest = letters(name).removeprefix(stem)
    if _has_security_word_after(stem, name):
        return translate(name, rest, value)
    if value is None and rest in ("protocol", "scheme"):
        return translate(name, "tls", None)
    if value and _TLS_SCHEME.fullmatch(value):
        return translate(name, "tls", "on")
    if _is_suspicious(rest, value):
        return translate(name, rest, value)
    return None


def _has_security_word_after(stem: str, name: str) -> bool:
    """Return True for `CERTS_DB_SSL`, but not for `CERTS_DB_USER`, if the stem is `certsdb`."""
    for word in SECURITY_WORD.finditer(name):
        up_to_word = letters(name[: word.end()])
        if len(up_to_word) > len(stem):
            return True
    return False


def _is_suspicious(name: str, value: str | None) -> bool:
    """Return True if the gate would take this for a demand if it were a parameter of a URL."""
    if name.lower() in _NO_DEMANDS:
        return False
    if not value:
        value = "unknown"
    return may_demand(name, value)
