"""Find addresses in the values of Secrets. Only schemes, hosts and ports may be shown.

A password can look like anything. So a host counts only if the whole value has one strict form,
or if it is the name of a Service, which the manifests show anyway.

`SecretValue.address` decides in two steps. First, the names must allow it: nothing appears from a
variable such as DB_PASSWORD, whatever it contains. Then the value must have one of these forms:

| form    | example                  | further condition          | visible part       |
|---------|--------------------------|----------------------------|--------------------|
| URL     | redis://:pw@cache:6379/0 | none                       | redis://cache:6379 |
| port    | 5432                     | the name is for a port     | all                |
| servers | db-0:5432,db-1:5432      | the name is for an address | all                |
| Service | db                       | the manifests contain it   | all                |

A server without a port needs a name for a host. A Service does not count under a name for a user
or a database.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from service_precheck.core.secret_names import LABEL, is_probably_secret
from service_precheck.discovery.settings.names import Key, Meaning, key_named
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.objects.configs import Secret
from service_precheck.stack.model.objects.stack import Stack, once_per_instance
from service_precheck.targets.lines import lines

from .settings import HOST_NAME, SERVER_SCHEME, Candidate, candidates, port_in

_SCHEME = re.compile(rf"(?:http|{SERVER_SCHEME.pattern})[a-z\d+]*+")
_SERVER = re.compile(rf"{HOST_NAME}(?::\d{{1,5}})?")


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
        key = self._describing_key(name)
        if _forbids_showing(name, key):
            return ""
        value = self._text.strip()
        is_public = (
            _is_named_port(value, key)
            or _is_named_address(value, key)
            or _is_known_service(value, key, namespace, stack)
        )
        return value if is_public else _public_part_of_url(value)

    def _describing_key(self, name: str) -> Key:
        """Return the Secret's own key if it names a host or a port, or else the variable's name."""
        own = key_named(self.key)
        return own if own.says_host or own.meaning is Meaning.PORT else key_named(name)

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
            scheme = found.scheme if _SCHEME.fullmatch(found.scheme) else ""
            yield Candidate(key_named("host"), found.host, port, scheme)


# The value of a variable or a file is public text, from a Secret, or unknown.
Value = str | SecretValue | Unknown


def revealed(value: Value) -> str:
    """Return the text of any value, or "" if it is unknown. No part of it may reach any output."""
    if isinstance(value, Unknown):
        return ""
    return value if isinstance(value, str) else value.reveal()


def _forbids_showing(name: str, key: Key) -> bool:
    """Return True if the names rule out an address, or suggest a secret."""
    return key.is_skipped or is_probably_secret(name) or is_probably_secret(key.name)


def _is_named_port(value: str, key: Key) -> bool:
    """Return True for a port under a name that is clearly for one."""
    return key.meaning is Meaning.PORT and not key.is_doubtful and bool(port_in(value))


def _is_named_address(value: str, key: Key) -> bool:
    """Return True for servers under a name that is clearly for an address."""
    if not key.is_address or key.is_doubtful:
        return False
    # A single word may be a token, unless the name is for a host.
    return _is_server_list(value) and (":" in value or key.says_host)


def _is_known_service(value: str, key: Key, namespace: str, stack: Stack) -> bool:
    """Return True for the name of a Service, perhaps with one of its ports."""
    # A user or a database often has the same name as a Service.
    if key.is_name or not _is_server_list(value):
        return False
    host, _, port = value.partition(":")
    service = service_at(host, namespace, stack)
    return service is not None and (not port or port_in(port) in service.ports)


def _is_server_list(text: str) -> bool:
    """Return True for one or more `HOST[:PORT]`, with commas between them."""
    return all(_SERVER.fullmatch(server) for server in re.split(", ?", text))


def _public_part_of_url(value: str) -> str:
    """Return `SCHEME://SERVERS`, or "" unless the whole value is clearly the URL of servers."""
    scheme, _, rest = value.partition("://")
    credentials, _, location = rest.rpartition("@")
    servers, *path_and_parameters = re.split("[/?;]", location, maxsplit=1)
    is_url = (
        _SCHEME.fullmatch(scheme.removeprefix("jdbc:"))
        and _are_only_credentials(credentials)
        and _is_server_list(servers)
        and not re.search(r"\s", "".join(path_and_parameters))
    )
    return f"{scheme}://{servers}" if is_url else ""


def _are_only_credentials(text: str) -> bool:
    """Return True unless the text before a URL's last `@` may reach into its path or parameters.

    The text after that `@` would then be the rest of a secret, and not a host, as in
    `mysql://db/shop?password=p@ss`. An empty text passes.
    """
    if re.search(r"[\s?;]", text):
        return False
    if "/" not in text:
        return True
    # Generated passwords contain slashes. But `db:5432/shop` and `a:1,b:2/shop` are addresses.
    user, _, password = text.partition(":")
    starts_with_port = re.match(r"\d+[/,]", password)
    return "/" not in user and not starts_with_port


@once_per_instance
def secret_values(secret: Secret) -> dict[str, Value]:
    """Return the values of a Secret."""
    texts = secret.reveal().items()
    return {key: Unknown() if text is None else SecretValue(text, key) for key, text in texts}
