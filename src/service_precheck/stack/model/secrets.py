"""Decode the values in Secrets. Only schemes, hosts and ports may be shown.

A password can look like anything. So a host counts only if the whole value has one strict form,
or if it is the name of a Service, which the manifests show anyway.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from service_precheck.kubernetes.objects import part, text
from service_precheck.stack.shell.expansion import SECRET_NAME
from service_precheck.targets.parsing.grammar import lines

from .names import service_at
from .objects import Object, Stack
from .settings import HOST_NAME, SERVER_SCHEME, Candidate, Meaning, candidates, key_named, port_in

_SCHEME = rf"(?:http|{SERVER_SCHEME.pattern})[a-z\d+]*+"
_SERVERS = rf"{HOST_NAME}(?::\d{{1,5}})?(?:, ?{HOST_NAME}(?::\d{{1,5}})?)*+"
# The login ends at the last `@`, unless that may be part of a path or a parameter.
_URL = re.compile(
    rf"((?:jdbc:)?{_SCHEME}://)"
    rf"(?:[^\s?;/]*@|[^\s?;/:]*+:(?!\d++[/,])[^\s?;]*@)?({_SERVERS})(?:[/?;][^\s@]*+)?"
)


@dataclass(frozen=True)
class SecretValue:
    """One value of a Secret. Its text is empty if it is encrypted or binary."""

    _text: str = field(repr=False)
    key: str

    def reveal(self) -> str:
        """Return the whole text, for comparisons. No part of it may reach any output."""
        return self._text

    def address(self, name: str, namespace: str, stack: Stack) -> str:
        """Return the value of the variable `name` as a port, hosts or `SCHEME://HOSTS`, or ""."""
        if self.key.lower().endswith(("host", "port")) and not SECRET_NAME.search(name):
            name = self.key
        meaning, value = key_named(name).meaning, self._text.strip()
        if meaning in (Meaning.LOGIN, Meaning.UNUSED) or SECRET_NAME.search(name):
            return ""
        if url := _URL.fullmatch(value):
            return url[1] + url[2]
        if meaning is Meaning.PORT and port_in(value):
            return value
        if not re.fullmatch(_SERVERS, value):
            return ""
        is_host = meaning is Meaning.HOST and (":" in value or "host" in name.lower())
        host, _, port = value.partition(":")
        service = service_at(host, namespace, stack) if meaning is not Meaning.NAME else None
        is_service = service and (not port or port_in(port) in service.ports)
        return value if is_host or is_service else ""

    def targets(self, namespace: str, stack: Stack) -> Iterator[str]:
        """Yield the address in each line of a gate's targets. Groups and options stay unknown."""
        for line, _ in lines(self._text, ""):
            if "#" not in line:
                yield from filter(None, [SecretValue(line, "").address("url", namespace, stack)])

    def services(self, name: str, namespace: str, stack: Stack) -> Iterator[Candidate]:
        """Yield the Services in a value of any form. `name` is that of the variable or file."""
        value = self.address(name, namespace, stack) or self._text
        # `postgres:1234` may be part of a login, so a port that the Service lacks stays unknown.
        may_be_login = "@" in value or SECRET_NAME.search(value)
        for found in candidates(value, name):
            if service := service_at(found.host, namespace, stack):
                is_known = found.port in service.ports
                if is_known or found.scheme or found.key.meaning is Meaning.HOST:
                    port = found.port if is_known or not may_be_login else None
                    scheme = found.scheme if re.fullmatch(_SCHEME, found.scheme) else ""
                    yield Candidate(key_named("host"), found.host, port, scheme)


def values_of(secret: Object) -> dict[str, SecretValue]:
    """Return the values in `data` and `stringData`."""
    encoded, plain = part(secret.manifest, "data"), part(secret.manifest, "stringData")
    values = {key: _decoded(text(encoded, key)) for key in encoded}
    values |= {key: str(value or "") for key, value in plain.items()}
    return {str(key): SecretValue(value, str(key)) for key, value in values.items()}


def _decoded(value: str) -> str:
    try:
        return base64.b64decode("".join(value.split()), validate=True).decode()
    except ValueError:
        return ""
