"""A container together with the ConfigMaps and Secrets that it refers to.

Values from objects that are not in the stack are unknown. Of a Secret, only addresses are known.
"""

import re
from collections import ChainMap
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

from service_precheck.discovery.settings.names import Meaning, key_named
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.sources import EnvVar, Source, SourceKind, Volume
from service_precheck.stack.model.objects.configs import Config, ConfigMap, Secret
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Where, Workload

from .secrets import SecretValue, Unknown, Value, revealed, secret_values

# Linux starts no program with a longer variable.
MAX_VARIABLE_LENGTH = 128 * 1024
VARIABLE = re.compile(r"\$\(([A-Za-z_.-][\w.-]*)\)")
# The container runtime sets these variables.
_AUTOMATIC = ("HOME", "HOSTNAME", "PATH")

# The webhook of Bank-Vaults replaces such a reference when the container starts.
_VAULT_REFERENCE = re.compile(r"(?:^(?:>>)?|\$\{)vault:[\w./-]*[a-z][\w./-]*#")

Values = Mapping[str, Value]
# The variables that match `url` contain `tcp://IP:PORT`.
_LINK = re.compile(
    r"(?P<service>[A-Z\d_]{1,63}?)_(?:SERVICE_(?:HOST|PORT(?:_\w+)?)"
    r"|PORT_\d+_(?:TCP|UDP|SCTP)_(?:ADDR|PORT|PROTO)|(?P<url>PORT(?:_\d+_(?:TCP|UDP|SCTP))?))"
)
_LINK_USE = re.compile(r"\b(?P<service>[A-Z\d_]+)_SERVICE_(?:HOST|PORT)\b")


@dataclass(frozen=True, eq=False)
class ResolvedContainer:
    """A container of a workload in a stack. It computes each of its views once."""

    spec: Container
    where: Where
    workload: Workload
    stack: Stack

    @property
    def name(self) -> str:
        """The name of the container."""
        return self.spec.name

    def config(self, source: Source) -> Config | None:
        """Return the ConfigMap or Secret that a reference means, if it is in the stack."""
        found = self.stack.named(source.kind.lower(), self.workload.namespace, source.name)
        return found if isinstance(found, Config) else None

    def _values_from(self, source: Source) -> Values:
        """Return the known values of a ConfigMap or Secret."""
        match self.config(source):
            case ConfigMap() as config_map:
                return config_map.values
            case Secret() as secret:
                return secret_values(secret)
            case _:
                return {}

    @cached_property
    def declarations(self) -> Mapping[str, EnvVar]:
        """The variables whose names are known. Those from `envFrom` look as if `env` had them."""
        found = {}
        for entry in self.spec.env_from:
            if source := entry.source:
                for key in self._values_from(source):
                    name = entry.prefix + key
                    found[name] = EnvVar.from_key(name, source, key)
        for variable in self.spec.env:
            # The order matters, because a value can use only the variables before it.
            found.pop(variable.name, None)
            found[variable.name] = variable
        return found

    @cached_property
    def environment(self) -> Values:
        """The value of each variable that has a value or a source."""
        return {
            name: _unless_reference(self._value_of(variable))
            for name, variable in self.declarations.items()
            if variable.value is not None or variable.value_from
        }

    def reveal(self, name: str) -> str | None:
        """Return the text of a variable: "" if it is not declared, and None if it is unknown.

        No part of it may reach any output.
        """
        value = self.environment.get(name, "")
        if isinstance(value, str):
            return value
        # Something else may fill an empty value of a Secret.
        return revealed(value) or None

    def partners(self, setting: str, meaning: Meaning) -> list[str]:
        """Return the variables of the same connection, such as `DB_PORT` for `DB_HOST`."""
        connection = key_named(setting).connection
        keys = (key_named(name) for name in self.declarations if connection and name != setting)
        return [key.name for key in keys if (key.connection, key.meaning) == (connection, meaning)]

    def _value_of(self, variable: EnvVar) -> Value:
        written = Unknown() if variable.value is None else variable.value
        if source := variable.source:
            return self._values_from(source).get(source.key, written)
        if variable.field_path == "metadata.namespace":
            return self.workload.namespace
        return written

    @cached_property
    def variables(self) -> dict[str, str]:
        """The variables whose values are known, except those from Secrets."""
        return _public(self.environment)

    @cached_property
    def secret_addresses(self) -> dict[str, str]:
        """The variables from Secrets with an address that may be shown, and with nothing else."""
        found = {}
        for name, value in self.environment.items():
            if not isinstance(value, SecretValue):
                continue
            if address := value.address(name, self.workload.namespace, self.stack):
                found[name] = address
        return found

    def started_value(self, name: str, value: str, known: Mapping[str, str]) -> str:
        """Return the value of a variable, after the kubelet has inserted the `known` variables.

        It replaces no `$(NAME)` in a value from a ConfigMap or a Secret.
        """
        variable = self.declarations.get(name)
        return value if variable is None or variable.source else as_started(value, known)

    def expanded(self) -> dict[str, str]:
        """Return the variables and the addresses from Secrets, as the container gets them."""
        values = dict(self.secret_addresses)
        known = ChainMap(values, self.links)
        for name, value in self.variables.items():
            if key_named(name).meaning is not Meaning.CREDENTIAL:
                values[name] = self.started_value(name, value, known)[:MAX_VARIABLE_LENGTH]
        return values

    @cached_property
    def mounted(self) -> Values:
        """The paths and contents of the files from ConfigMaps and Secrets."""
        found: dict[str, Value] = {}
        for mount in self.spec.volume_mounts:
            contents = self._files_in(self.workload.pod.volume(mount.name))
            if mount.sub_path:
                found[mount.folder] = contents.get(mount.sub_path, "")
                continue
            for name, content in contents.items():
                found[f"{mount.folder}/{name}"] = content
        return found

    def _files_in(self, volume: Volume) -> Values:
        contents: dict[str, Value] = {}
        for source in volume.sources:
            values = self._values_from(source)
            if not source.items:
                contents.update(values)
            for item in source.items:
                contents[item.path] = values.get(item.key, "")
        return contents

    @cached_property
    def files(self) -> dict[str, str]:
        """The paths and texts of the files from ConfigMaps."""
        return _public(self.mounted)

    @property
    def texts(self) -> list[str]:
        """The command, and the variables and files that are not from Secrets."""
        return [*self.spec.words, *self.variables.values(), *self.files.values()]

    @cached_property
    def links(self) -> dict[str, str]:
        """The service links that the container mentions. A Service's name replaces its address."""
        found = {}
        uses = (
            use for text in self.texts if "_SERVICE_" in text for use in _LINK_USE.finditer(text)
        )
        for use in uses:
            service = self.stack.services.get((self.workload.namespace, _service_in(use)))
            if service and service.ports and self._may_link_to(service.name):
                found[use[0]] = service.name if use[0].endswith("HOST") else str(service.ports[0])
        return found

    def may_set(self, name: str) -> bool:
        """Return True if the manifest may set a variable."""
        if name in self.variables:
            return True
        for entry in self.spec.env_from:
            if name.startswith(entry.prefix) and not self._shows_all_keys(entry.source):
                return True
        return any(variable.name == name for variable in self.spec.env)

    @property
    def has_hidden_variables(self) -> bool:
        """True if the manifests may set a variable whose value they do not show."""
        if not all(self._shows_all_keys(entry.source) for entry in self.spec.env_from):
            return True
        return any(not isinstance(value, str) for value in self.environment.values())

    @property
    def has_unseen_names(self) -> bool:
        """True if `envFrom` may add variables whose names the stack does not show."""
        configs = (entry.source and self.config(entry.source) for entry in self.spec.env_from)
        # A controller or a Job may fill an empty object.
        return not all(config and config.is_complete and config.keys for config in configs)

    def _shows_all_keys(self, source: Source | None) -> bool:
        if source is None or source.kind is SourceKind.SECRET:
            return False
        return bool(self._values_from(source))

    def may_have(self, name: str, *, as_port: bool = False) -> bool:
        """Return True if the manifest, Kubernetes or the runtime may set a variable.

        With `as_port`, a service link that contains a URL does not count.
        """
        return name in _AUTOMATIC or self.may_set(name) or self.may_link(name, as_port=as_port)

    def may_link(self, name: str, *, as_port: bool = False) -> bool:
        """Return True if Kubernetes may set a variable for a Service."""
        link = _LINK.fullmatch(name)
        if link is None or (as_port and link["url"]):
            return False
        return self._may_link_to(_service_in(link))

    def _may_link_to(self, name: str) -> bool:
        """Return True if the container may get the variables of a Service, even an unknown one."""
        if name == "kubernetes":
            return True
        service = self.stack.services.get((self.workload.namespace, name))
        return self.workload.pod.enable_service_links and (
            service is None or service.has_cluster_ip
        )

    def linked_service(self, name: str) -> str:
        """Return the name of the Service without which the container lacks a variable, or ""."""
        link = _LINK.fullmatch(name)
        if link is None or link["service"] == "KUBERNETES" or self.may_set(name):
            return ""
        return _service_in(link)


@once_per_stack
def resolved_containers(workload: Workload, stack: Stack) -> list[ResolvedContainer]:
    """Return the containers of a workload in the order of their start."""
    places = workload.containers.items()
    return [ResolvedContainer(spec, where, workload, stack) for spec, where in places]


def resolved_container(name: str, workload: Workload, stack: Stack) -> ResolvedContainer:
    """Return the container with a name. Raises KeyError if there is none."""
    by_name = {container.name: container for container in resolved_containers(workload, stack)}
    return by_name[name]


def as_started(word: str, values: Mapping[str, str]) -> str:
    """Return a text as Kubernetes passes it on: it replaces `$(NAME)`, but not `$$(NAME)`."""
    if "$(" not in word:
        return word
    inserted = 0

    def value_of(use: re.Match[str]) -> str:
        nonlocal inserted
        value = values.get(use[1], use[0])
        inserted += len(value)
        # Variables that repeat each other would fill the memory.
        return value if inserted <= MAX_VARIABLE_LENGTH else use[0]

    return "$(".join(VARIABLE.sub(value_of, piece) for piece in word.split("$$("))


def _unless_reference(value: Value) -> Value:
    """Return a value, or Unknown if it only names a secret in Vault."""
    return Unknown() if _VAULT_REFERENCE.search(revealed(value)) else value


def _public(values: Values) -> dict[str, str]:
    return {name: value for name, value in values.items() if isinstance(value, str)}


def _service_in(match: re.Match[str]) -> str:
    return match["service"].lower().replace("_", "-")
