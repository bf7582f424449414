"""Find addresses in the values of Secrets. Only schemes, hosts and ports may be shown.

A password can look like anything. So a host counts only if the whole value has one strict form,
or if it is the name of a Service, which the manifests show anyway.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from service_precheck.core.secret_names import LABEL, is_probably_secret
from service_precheck.discovery.settings.names import Meaning, key_named
from service_precheck.reading import lines
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.objects.configs import Secret
from service_precheck.stack.model.objects.stack import Stack, once_per_instance

from .settings import HOST_NAME, SERVER_SCHEME, Candidate, candidates, port_in

_SCHEME = rf"(?:http|{SERVER_SCHEME.pattern})[a-z\d+]*+"
_SERVERS = rf"{HOST_NAME}(?::\d{{1,5}})?(?>(?:, ?{HOST_NAME}(?::\d{{1,5}})?)*)"
# The credentials end at the last `@`, unless that may be part of a path or a parameter.
_URL = re.compile(
    rf"((?:jdbc:)?{_SCHEME}://)"
    rf"(?:[^\s?;/]*@|[^\s?;/:]*+:(?!\d++[/,])[^\s?;]*@)?({_SERVERS})(?:[/?;][^\s@]*+)?"
)


@dataclass(frozen=True)
class Unknown:
    """A value that is encrypted, or that comes from outside the input."""


@dataclass(frozen=True)
class SecretValue:
    """One value of a Secret. Its text is empty if it is binary."""

    _text: str = field(repr=False)
    key: str

    def reveal(self) -> str:
        """Return the whole text, for comparisons. No part of it may reach any output."""
        return self._text

    def address(self, name: str, namespace: str, stack: Stack) -> str:
        """Return the value of the variable `name` as a port, hosts or `SCHEME://HOSTS`, or ""."""
        key, in_secret = key_named(name), key_named(self.key)
        if in_secret.says_host or in_secret.meaning is Meaning.PORT:
            key = in_secret
        if key.is_skipped or is_probably_secret(name) or is_probably_secret(key.name):
            return ""
        value = self._text.strip()
        if url := _URL.fullmatch(value):
            return url[1] + url[2]
        if key.meaning is Meaning.PORT and not key.is_doubtful and port_in(value):
            return value
        if not re.fullmatch(_SERVERS, value):
            return ""
        is_address = key.is_address and not key.is_doubtful
        if is_address and (":" in value or key.says_host):
            return value
        if not key.is_name and _is_service(value, namespace, stack):
            return value
        return ""

    def targets(self, namespace: str, stack: Stack) -> Iterator[str]:
        """Yield the address in each line of a gate's targets. Groups and options stay unknown."""
        for line, _ in lines(self._text, ""):
            if "#" in line:
                continue
            target = replace(self, _text=line, key="")
            if address := target.address("url", namespace, stack):
                yield address

    def services(self, name: str, namespace: str, stack: Stack) -> Iterator[Candidate]:
        """Yield the Services in a value of any form. `name` is that of the variable or file."""
        value = self.address(name, namespace, stack) or self._text
        may_have_credentials = "@" in value or re.search(LABEL, value, re.IGNORECASE)
        for found in candidates(value, name):
            service = service_at(found.host, namespace, stack)
            if service is None:
                continue
            port = found.port
            if port not in service.ports:
                if not found.scheme and not found.key.is_address:
                    continue
                if may_have_credentials:
                    # `postgres:1234` may be a user and a password.
                    port = None
            scheme = found.scheme if re.fullmatch(_SCHEME, found.scheme) else ""
            yield Candidate(key_named("host"), found.host, port, scheme)


# The value of a variable or a file is public text, from a Secret, or unknown.
Value = str | SecretValue | Unknown


def revealed(value: Value) -> str:
    """Return the text of any value, or "" if it is unknown. No part of it may reach any output."""
    if isinstance(value, Unknown):
        return ""
    return value if isinstance(value, str) else value.reveal()


def _is_service(address: str, namespace: str, stack: Stack) -> bool:
    """Return True if a text is the name of a Service, perhaps with one of its ports."""
    host, _, port = address.partition(":")
    service = service_at(host, namespace, stack)
    if service is None:
        return False
    return not port or port_in(port) in service.ports


@once_per_instance
def secret_values(secret: Secret) -> dict[str, Value]:
    """Return the values of a Secret."""
    texts = secret.reveal().items()
    return {key: Unknown() if text is None else SecretValue(text, key) for key, text in texts}
