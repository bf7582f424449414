"""The facts about a service of Docker Compose for which a pod has no field."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum

from .conversion import Fields


class StartCondition(StrEnum):
    """The state that `depends_on` waits for."""

    STARTED = "service_started"
    HEALTHY = "service_healthy"
    COMPLETED = "service_completed_successfully"


class DependsOn(Fields, frozen=True):
    """An entry of `depends_on`. Compose also adds one for each link and shared network."""

    condition: StartCondition = StartCondition.STARTED
    required: bool = True

    @property
    def waits(self) -> bool:
        """True if the start of the other container is not enough."""
        return self.condition is not StartCondition.STARTED


class EnvFile(Fields, frozen=True):
    """An item of `env_file`. Its path starts at the project's folder."""

    path: str
    required: bool = True
    format: str = ""
    is_unseen: bool = False


class PublishedPort(Fields, frozen=True):
    """A port of the host, and the container's port to which it leads."""

    published: int
    target: int


class ComposeSpec(Fields, frozen=True):
    """The settings of a service.

    is_task: True if another service waits for its end.
    aliases: its further names and fixed addresses.
    extra_hosts: the names that it adds to `/etc/hosts`.
    ports: the container's ports, as far as the file and the name of the image show them.
    references: the variables that a gate can share. Each has its text, such as `${PASSWORD}`, or
        None if it comes from the `env_files`.
    """

    depends_on: Mapping[str, DependsOn] = {}
    is_task: bool = False
    has_store_image: bool = False
    profiles: tuple[str, ...] = ()
    networks: tuple[str, ...] = ()
    network_mode: str = ""
    aliases: tuple[str, ...] = ()
    links: tuple[str, ...] = ()
    extra_hosts: tuple[str, ...] = ()
    ports: tuple[int, ...] = ()
    published: tuple[PublishedPort, ...] = ()
    env_files: tuple[EnvFile, ...] = ()
    references: Mapping[str, str | None] = {}
