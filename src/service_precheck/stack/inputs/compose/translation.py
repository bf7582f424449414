"""Turn the output of `docker compose config` into the objects of the model.

A service becomes a workload with one container, and a headless Service. Each value from `.env` or
an `env_file` goes into a Secret, so the model's rules for Secrets keep it out of the output.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from hashlib import sha256

import msgspec

from service_precheck.catalogue.lookup import service_named
from service_precheck.kubernetes.objects import Json
from service_precheck.stack.model.api.compose import (
    ComposeSpec,
    DependsOn,
    PublishedPort,
    StartCondition,
)
from service_precheck.stack.model.api.containers import Container, ExecAction, Probe
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.pods import PodSpec
from service_precheck.stack.model.api.sources import (
    EnvVar,
    Source,
    SourceKind,
    SourceRef,
    Volume,
    VolumeMount,
)
from service_precheck.stack.model.api.unknown import UNKNOWN
from service_precheck.stack.model.containers.gates import is_gate
from service_precheck.stack.model.containers.resolved import MASKED
from service_precheck.stack.model.needs.store_names import store_in
from service_precheck.stack.model.objects.base import IGNORE, Object
from service_precheck.stack.model.objects.compose import ComposeService
from service_precheck.stack.model.objects.configs import Secret
from service_precheck.stack.model.objects.networking import Service

from .cleaning import ENV_FILES, PORTS, WRITTEN, CleanCopy
from .variables import CALLERS, has_variables, may_be_printed

_PORT = re.compile(r"(?:^|:)(?:(?P<published>\d{1,5}):)?(?P<target>\d{1,5})(?:/tcp)?$")
_CONFIG_PATH = re.compile(r"/etc/(?!localtime|timezone)|conf")
# No service can have this name.
_FILES = "secret files"


class _Network(msgspec.Struct):
    aliases: list[str] = []
    ipv4_address: str = ""


class _Mount(msgspec.Struct):
    source: str = ""
    target: str = ""


class _Healthcheck(msgspec.Struct, frozen=True):
    test: tuple[str, ...] = ()
    disable: bool = False


class _Deploy(msgspec.Struct, frozen=True):
    replicas: int = 1


class _Service(msgspec.Struct, rename={"ports": PORTS, "env_files": ENV_FILES}):
    image: str = ""
    entrypoint: tuple[str, ...] | None = None
    command: tuple[str, ...] | None = None
    environment: dict[str, str | None] = {}
    env_files: list[str] = []
    secrets: list[_Mount] = []
    configs: list[_Mount] = []
    volumes: list[_Mount] = []
    healthcheck: _Healthcheck = _Healthcheck()
    depends_on: dict[str, DependsOn] = {}
    profiles: tuple[str, ...] = ()
    labels: dict[str, str] = {}
    deploy: _Deploy = _Deploy()
    scale: int = 1
    container_name: str = ""
    hostname: str = ""
    networks: dict[str, _Network | None] = {}
    network_mode: str = ""
    links: tuple[str, ...] = ()
    extra_hosts: list[str] = []
    ports: list[str] = []
    expose: list[str] = []


class _Output(msgspec.Struct):
    services: dict[str, _Service] = {}


def objects_in(output: str, copy: CleanCopy) -> list[Object]:
    """Return the objects of a project. Raises msgspec.DecodeError."""
    # Compose doubles each dollar sign, so that its output is a valid file again.
    services = msgspec.json.decode(output.replace("$$", "$"), type=_Output).services
    return list(_Translation(services, copy).objects())


class _Translation:
    def __init__(self, services: dict[str, _Service], copy: CleanCopy) -> None:
        self._services = services
        self._copy = copy
        self._secrets = defaultdict[str, dict[str, str]](dict)
        self._tasks = set()
        for service in services.values():
            for name, entry in service.depends_on.items():
                if entry.condition is StartCondition.COMPLETED:
                    self._tasks.add(name)

    def objects(self) -> Iterator[Object]:
        for name, service in self._services.items():
            workload = self._workload(name, service)
            yield workload
            ports = [{"port": port} for port in workload.compose.ports]
            spec = {"clusterIP": "None", "selector": workload.labels, "ports": ports}
            yield Service(self._document("Service", name, spec=spec))
        for name, values in self._secrets.items():
            yield Secret(self._document("Secret", name, stringData=values))

    def _document(self, kind: str, name: str, **fields: object) -> Document:
        manifest: Json = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}}
        return Document(
            manifest | msgspec.to_builtins(fields), "default", self._copy.sources.get(name, "")
        )

    def _workload(self, name: str, service: _Service) -> ComposeService:
        mounts = dict(self._mounts(service))
        container = _container(name, service, tuple(self._variables(name, service)), tuple(mounts))
        pod = PodSpec(
            containers=(container,), volumes=tuple(mounts.values()), enable_service_links=False
        )
        template = {"metadata": {"labels": {"service": name}}, "spec": pod}
        document = self._document(
            "Service",
            name,
            apiVersion="compose/v1",
            metadata={"name": name, "annotations": {IGNORE: service.labels.get(IGNORE, "")}},
            spec={"template": template, "replicas": min(service.scale, service.deploy.replicas)},
            compose=self._spec(service, container),
        )
        return ComposeService(document)

    def _spec(self, service: _Service, container: Container) -> ComposeSpec:
        aliases = [service.container_name, service.hostname]
        for network in filter(None, service.networks.values()):
            aliases += (*network.aliases, network.ipv4_address)
        found = list(filter(None, map(_PORT.search, service.ports + service.expose)))
        ports = [int(port["target"]) for port in found]
        published = [
            PublishedPort(int(port["published"]), int(port["target"]))
            for port in found
            if port["published"]
        ]
        # Compose files rarely declare the port of a store.
        if store_port := _store_port(container.image_name):
            ports.insert(0, store_port)
        return ComposeSpec(
            depends_on=service.depends_on,
            is_task=container.name in self._tasks,
            has_store_image=bool(store_port),
            profiles=service.profiles,
            networks=tuple(service.networks),
            network_mode=service.network_mode,
            aliases=tuple(filter(None, aliases)),
            links=service.links,
            extra_hosts=tuple(re.split("[=:]", entry)[0] for entry in service.extra_hosts),
            ports=tuple(dict.fromkeys(ports)),
            published=tuple(published),
            env_files=tuple(self._copy.env_files[int(index)] for index in service.env_files),
            references=dict(_references(service, container)),
        )

    def _variables(self, owner: str, service: _Service) -> Iterator[EnvVar]:
        secret_paths = set(map(_secret_path, service.secrets))
        for name, value in service.environment.items():
            if value is None or name.startswith(WRITTEN) or CALLERS.fullmatch(name):
                continue
            written = service.environment.get(WRITTEN + name)
            is_literal = written is not None and not has_variables(written)
            if is_literal or value in secret_paths:
                yield EnvVar(name, _as_literal(value))
                continue
            secret, key = owner, name
            if UNKNOWN.fullmatch(value):
                # A common key shows that a client and its server get the same unknown password.
                secret, key = value, "value"
            self._secrets[secret][key] = value
            yield EnvVar.from_key(name, Source(SourceKind.SECRET, secret), key)

    def _mounts(self, service: _Service) -> Iterator[tuple[VolumeMount, Volume]]:
        for secret in service.secrets:
            name = secret.source
            # We never read a secret. This value only shows which services share it.
            self._secrets[_FILES][name] = sha256(name.encode()).hexdigest()
            mode = 0o444 if self._copy.readable_secrets.get(name) else 0
            volume = Volume(name=name, secret=SourceRef(_FILES, default_mode=mode))
            yield VolumeMount(name, _secret_path(secret), sub_path=name), volume
        for mount in service.volumes + service.configs:
            unseen = (
                SourceRef("unseen", default_mode=0) if _CONFIG_PATH.search(mount.target) else None
            )
            if mount.target:
                yield (
                    VolumeMount(mount.target, mount.target),
                    Volume(name=mount.target, config_map=unseen),
                )


def _store_port(image: str) -> int | None:
    known = service_named(image.removesuffix("-server")) or store_in(image)
    return known.default_port if known and known.category.is_store else None


def _references(service: _Service, container: Container) -> Iterator[tuple[str, str | None]]:
    for variable in container.env:
        # The gate would take the path of an unknown file for the password.
        if not variable.source or variable.name.endswith("_FILE"):
            continue
        written = service.environment.get(WRITTEN + variable.name)
        if written is None or may_be_printed(variable.name, written):
            yield variable.name, written


def _container(
    name: str, service: _Service, env: tuple[EnvVar, ...], mounts: tuple[VolumeMount, ...]
) -> Container:
    command, args = service.entrypoint or (), service.command or ()
    if not command and is_gate(Container(command=args)):
        command, args = args, ()
    unknown = f"${{{MASKED}}}"
    if is_gate(Container(image=service.image, command=command, args=args)):
        unknown = f"env({MASKED})"
    return Container(
        name,
        service.image,
        command=tuple(UNKNOWN.sub(unknown, _as_literal(word)) for word in command),
        args=tuple(UNKNOWN.sub(unknown, _as_literal(word)) for word in args),
        env=env,
        volume_mounts=mounts,
        readiness_probe=_probe(service.healthcheck),
    )


def _probe(check: _Healthcheck) -> Probe | None:
    if check.disable:
        return None
    match check.test:
        case ("CMD", *words):
            return Probe(ExecAction(tuple(words)))
        case ("CMD-SHELL", *words):
            return Probe(ExecAction(("sh", "-c", *words)))
        case _:
            return None


def _as_literal(text: str) -> str:
    """Keep the model from replacing `$(NAME)`, which only Kubernetes does."""
    return text.replace("$(", "$$(")


def _secret_path(secret: _Mount) -> str:
    if secret.target.startswith("/"):
        return secret.target
    return f"/run/secrets/{secret.target or secret.source}"
