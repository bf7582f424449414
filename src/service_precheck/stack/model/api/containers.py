"""A container and its status. See "Pod" in Kubernetes's API reference."""

from collections.abc import Mapping

from .conversion import Fields, Timestamp
from .sources import EnvFrom, EnvVar, Source, VolumeMount

# An amount such as `100m` or `0.5`.
Quantity = str | int | float


class ContainerPort(Fields, frozen=True):
    """A declared port. Its number is 0 if it is unknown, such as `${PORT}`."""

    container_port: int = 0
    name: str = ""
    protocol: str = ""


class ExecAction(Fields, frozen=True):
    """The command of a probe."""

    command: tuple[str, ...] = ()


class NetworkAction(Fields, frozen=True):
    """The connection of a probe. Without a `host`, it goes to the pod."""

    host: str = ""
    port: int | str = 0
    path: str = ""


class Probe(Fields, frozen=True):
    """A startup, readiness or liveness probe."""

    exec: ExecAction = ExecAction()
    http_get: NetworkAction | None = None
    tcp_socket: NetworkAction | None = None
    grpc: NetworkAction | None = None
    initial_delay_seconds: int = 0
    period_seconds: int = 10
    timeout_seconds: int = 1
    success_threshold: int = 1
    failure_threshold: int = 3

    @property
    def connection(self) -> NetworkAction | None:
        """The probe's connection with any protocol, or None for a command."""
        return self.http_get or self.tcp_socket or self.grpc


class Resources(Fields, frozen=True):
    """The amounts of CPU, memory and other resources."""

    requests: Mapping[str, Quantity] = {}
    limits: Mapping[str, Quantity] = {}


class SecurityContext(Fields, frozen=True):
    """The restrictions of a container."""

    read_only_root_filesystem: bool = False


class Container(Fields, frozen=True, eq=False):
    """The spec of a container. Each is equal only to itself, so it can be a key."""

    name: str = ""
    image: str = ""
    command: tuple[str, ...] = ()
    args: tuple[str, ...] = ()
    working_dir: str = ""
    env: tuple[EnvVar, ...] = ()
    env_from: tuple[EnvFrom, ...] = ()
    ports: tuple[ContainerPort, ...] = ()
    volume_mounts: tuple[VolumeMount, ...] = ()
    restart_policy: str = ""
    startup_probe: Probe | None = None
    readiness_probe: Probe | None = None
    liveness_probe: Probe | None = None
    lifecycle: Fields | None = None
    resources: Resources = Resources()
    security_context: SecurityContext = SecurityContext()

    @property
    def words(self) -> list[str]:
        """The command, followed by its arguments."""
        return [*self.command, *self.args]

    @property
    def image_name(self) -> str:
        """The image without its registry, path, tag and digest, such as `postgres`."""
        without_digest = self.image.partition("@")[0]
        return without_digest.rpartition("/")[2].partition(":")[0]

    @property
    def probes(self) -> list[Probe]:
        """The probes that the container has."""
        probes = (self.startup_probe, self.readiness_probe, self.liveness_probe)
        return [probe for probe in probes if probe]

    @property
    def variable_sources(self) -> list[Source]:
        """The ConfigMaps and Secrets in `envFrom` and `env`."""
        entries: list[EnvFrom | EnvVar] = [*self.env_from, *self.env]
        return [entry.source for entry in entries if entry.source]

    def mount_at(self, path: str) -> VolumeMount | None:
        """Return the innermost mount that contains a path, or None."""
        innermost_first = sorted(self.volume_mounts, key=lambda mount: -len(mount.folder))
        for mount in innermost_first:
            if f"{path}/".startswith(f"{mount.folder}/"):
                return mount
        return None


class Waiting(Fields, frozen=True):
    """Why a container does not run."""

    reason: str = ""
    message: str = ""


class Running(Fields, frozen=True):
    """Since when a container runs."""

    started_at: Timestamp = Timestamp()


class Terminated(Fields, frozen=True):
    """How a container has ended."""

    exit_code: int = 0
    reason: str = ""
    message: str = ""
    started_at: Timestamp = Timestamp()
    finished_at: Timestamp = Timestamp()


class ContainerState(Fields, frozen=True):
    """The state of one run. At most one of these fields has content."""

    waiting: Waiting = Waiting()
    running: Running = Running()
    terminated: Terminated | None = None


class ContainerStatus(Fields, frozen=True):
    """What the kubelet reports about a container."""

    name: str = ""
    ready: bool = False
    started: bool = False
    restart_count: int = 0
    state: ContainerState = ContainerState()
    last_state: ContainerState = ContainerState()
