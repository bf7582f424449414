"""The objects of CloudNativePG, and those that its operator creates with its default settings.

See pkg/specs in github.com/cloudnative-pg/cloudnative-pg. We predict no other operator.
"""

from collections.abc import Iterable, Iterator

import msgspec

from service_precheck.kubernetes.objects import Json
from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Labels, Named, ObjectMeta, Reference
from service_precheck.stack.model.api.workloads import ObjectTemplate

from .base import Object
from .configs import Secret
from .networking import Service
from .operators.custom import CustomResource
from .workload_kinds import WorkloadKind
from .workloads import Workload

GROUP = "postgresql.cnpg.io"
PORT = 5432
# The ends of the names that the operator gives to the Secrets and the Services of a Cluster.
SUFFIXES = {
    "secret": ("-app", "-superuser", "-ca", "-server", "-replication"),
    "service": ("-rw", "-r", "-ro"),
}


class _Switch(Fields, frozen=True):
    enabled: bool = False


class _BootstrapMethod(Fields, frozen=True):
    database: str = ""
    owner: str = ""
    secret: Named = Named()


class _Bootstrap(Fields, frozen=True):
    initdb: _BootstrapMethod | None = None
    recovery: _BootstrapMethod | None = None
    pg_basebackup: _BootstrapMethod | None = msgspec.field(default=None, name="pg_basebackup")

    @property
    def method(self) -> _BootstrapMethod:
        return self.initdb or self.recovery or self.pg_basebackup or _BootstrapMethod()


class _AdditionalService(Fields, frozen=True):
    selector_type: str = ""
    service_template: ObjectTemplate = ObjectTemplate()


class _ManagedServices(Fields, frozen=True):
    disabled_default_services: tuple[str, ...] = ()
    additional: tuple[_AdditionalService, ...] = ()


class _Managed(Fields, frozen=True):
    services: _ManagedServices = _ManagedServices()


class _ClusterSpec(Fields, frozen=True):
    instances: int = 1
    bootstrap: _Bootstrap = _Bootstrap()
    replica: _Switch = _Switch()
    enable_superuser_access: bool = False
    superuser_secret: Fields | None = None
    managed: _Managed = _Managed()
    inherited_metadata: ObjectMeta = ObjectMeta()


class _PoolerSpec(Fields, frozen=True):
    cluster: Named = Named()
    type: str = "rw"
    instances: int = 1
    template: ObjectTemplate = ObjectTemplate()


class OperatedPods(Workload):
    """The pods that the operator will run. They have the kind of its object, as in `cluster/db`."""

    def _traits(self) -> WorkloadKind:
        return WorkloadKind(self.kind, "", self.reference.group)


class PostgresCluster(CustomResource):
    """A Cluster. If it `is_hibernated`, it has no pods."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        # Another version of the operator may give a field another type, so that is not an error.
        self.spec = self._try_to_read(_ClusterSpec, "spec")
        self.is_hibernated = self.annotations.get("cnpg.io/hibernation") == "on"

    @property
    def products(self) -> list[Reference]:
        """Its Secrets and Services."""
        suffixes = ("ca", "server", "replication", *self._accounts)
        names = [("secret", f"{self.name}-{suffix}") for suffix in suffixes]
        names += [("service", name) for name in self._services]
        return [Reference("", kind, self.namespace, name) for kind, name in names]

    def expected(self) -> Iterator[Object]:
        """Yield its pods with the labels of the primary, their Services, and the credentials."""
        labels = {
            **self.spec.inherited_metadata.labels,
            "cnpg.io/cluster": self.name,
            "cnpg.io/podRole": "instance",
            "cnpg.io/instanceRole": "primary",
            "role": "primary",
            "app.kubernetes.io/name": "postgresql",
            "app.kubernetes.io/instance": self.name,
            "app.kubernetes.io/component": "database",
            "app.kubernetes.io/managed-by": "cloudnative-pg",
        }
        yield _pods(self, labels, "postgresql", is_stopped=self.is_hibernated)
        for name, selector_type in self._services.items():
            # The Service for replicas may have no pods.
            if selector_type != "ro":
                is_default = name == f"{self.name}-{selector_type}"
                yield _service(self, name, labels, is_complete=is_default)
        for suffix, (user, database) in self._accounts.items():
            if suffix == "app" or self.spec.enable_superuser_access:
                yield self._secret(suffix, user, database)

    @property
    def _services(self) -> dict[str, str]:
        """The name of each Service, with the pods that it selects: rw, r or ro."""
        managed = self.spec.managed.services
        defaults = [kind for kind in ("r", "ro") if kind not in managed.disabled_default_services]
        found = {f"{self.name}-{kind}": kind for kind in ("rw", *defaults)}
        for additional in managed.additional:
            if name := additional.service_template.metadata.name:
                found[name] = additional.selector_type
        return found

    @property
    def _accounts(self) -> dict[str, tuple[str, str]]:
        """The user and the database for each Secret that the operator may generate."""
        found = {}
        bootstrap = self.spec.bootstrap.method
        if not bootstrap.secret.name and not self.spec.replica.enabled:
            database = bootstrap.database or "app"
            found["app"] = (bootstrap.owner or database, database)
        if not self.spec.superuser_secret:
            found["superuser"] = ("postgres", "*")
        return found

    def _secret(self, suffix: str, user: str, database: str) -> Secret:
        host = f"{self.name}-rw"
        values: Json = {"username": user, "user": user, "dbname": database, "host": host}
        values |= {"port": str(PORT), "password": None, "pgpass": None}
        for prefix, domain in (("", ""), ("fqdn-", ".svc.cluster.local")):
            address = f"{host}.{self.namespace}{domain}:{PORT}/{database}"
            values[f"{prefix}uri"] = f"postgresql://{user}:unknown@{address}"
            values[f"{prefix}jdbc-uri"] = (
                f"jdbc:postgresql://{address}?password=unknown&user={user}"
            )
        manifest: Json = {"apiVersion": "v1", "kind": "Secret", "stringData": values}
        return Secret(self.expects(manifest, f"{self.name}-{suffix}", is_complete=True))


class Pooler(CustomResource):
    """A Pooler, which runs PgBouncer behind a Service with its own name."""

    @property
    def products(self) -> list[Reference]:
        """Its Service."""
        return [Reference("", "service", self.namespace, self.name)]

    def expected(self) -> Iterator[Object]:
        """Yield its pods, and its Service unless that leads only to replicas."""
        spec = self._try_to_read(_PoolerSpec, "spec")
        labels = {
            **spec.template.metadata.labels,
            "cnpg.io/cluster": spec.cluster.name,
            "cnpg.io/poolerName": self.name,
            "cnpg.io/podRole": "pooler",
        }
        yield _pods(self, labels, "pgbouncer", is_stopped=spec.instances == 0)
        if spec.type != "ro":
            yield _service(self, self.name, labels, is_complete=False)


def with_expected(objects: Iterable[Object]) -> list[Object]:
    """Return objects from files, followed by the expected ones. Earlier expectations are dropped.

    Never use this for the objects of a cluster. There, an absent object is missing.
    """
    written = [resource for resource in objects if not resource.expected_from]
    present = set(written)
    expected: list[Object] = []
    for owner in written:
        if isinstance(owner, PostgresCluster | Pooler) and owner.name:
            expected += (resource for resource in owner.expected() if resource not in present)
    return written + expected


def _pods(owner: Object, labels: Labels, port_name: str, *, is_stopped: bool) -> Workload:
    ports = [{"name": port_name, "containerPort": PORT}]
    container = {"name": "postgresql", "image": "postgresql", "ports": ports}
    spec: Json = {"template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}
    if is_stopped:
        spec["replicas"] = 0
    # An API group of their own keeps the pods apart from the operator's object.
    manifest: Json = {"apiVersion": f"pods.{owner.api_version}", "kind": owner.kind, "spec": spec}
    return OperatedPods(owner.expects(manifest, owner.name, is_complete=False))


def _service(owner: Object, name: str, labels: Labels, *, is_complete: bool) -> Service:
    spec = {"selector": labels, "ports": [{"name": "postgresql", "port": PORT}]}
    manifest: Json = {"apiVersion": "v1", "kind": "Service", "spec": spec}
    return Service(owner.expects(manifest, name, is_complete=is_complete))
