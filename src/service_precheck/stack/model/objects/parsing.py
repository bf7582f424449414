"""Turn a document into the typed object for its kind."""

import re

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.gateways import GATEWAY_GROUP
from service_precheck.stack.model.api.meta import Reference

from .autoscalers import Autoscaler, ScaledObject
from .base import Object
from .cloudnative_pg import Pooler, PostgresCluster
from .configs import ConfigMap, Secret
from .events import Event
from .networking import NetworkPolicy, Service
from .operators.applications import Application
from .operators.custom import CustomResource
from .operators.releases import FluxSource, Release
from .operators.secret_producers import (
    Certificate,
    ExternalSecret,
    SealedSecret,
)
from .pods import Claim, Pod
from .rbac import AccessRole, RoleBinding
from .routers import ROUTE_KINDS, GatewayRoute, Ingress
from .workload_kinds import workload_kind
from .workloads import ControllerRevision, Workload

# The kinds that create one Secret of any name. The keys are KIND.GROUP.
SECRET_PRODUCERS: dict[str, type[CustomResource]] = {
    "externalsecret.external-secrets.io": ExternalSecret,
    "sealedsecret.bitnami.com": SealedSecret,
    "certificate.cert-manager.io": Certificate,
}
# Workloads have a table of their own.
_CLASSES: dict[str, type[Object]] = {
    "configmap": ConfigMap,
    "secret": Secret,
    "pod": Pod,
    "persistentvolumeclaim": Claim,
    "event": Event,
    "controllerrevision.apps": ControllerRevision,
    # Traffic
    "service": Service,
    "ingress.networking.k8s.io": Ingress,
    "ingress.extensions": Ingress,
    **{f"{kind}.{GATEWAY_GROUP}": GatewayRoute for kind in ROUTE_KINDS},
    "gateway.gateway.networking.k8s.io": CustomResource,
    "networkpolicy.networking.k8s.io": NetworkPolicy,
    # Permissions
    "role.rbac.authorization.k8s.io": AccessRole,
    "clusterrole.rbac.authorization.k8s.io": AccessRole,
    "rolebinding.rbac.authorization.k8s.io": RoleBinding,
    "clusterrolebinding.rbac.authorization.k8s.io": RoleBinding,
    # Autoscalers
    "horizontalpodautoscaler.autoscaling": Autoscaler,
    "scaledobject.keda.sh": ScaledObject,
    # Releases
    "application.argoproj.io": Application,
    "helmrelease.helm.toolkit.fluxcd.io": Release,
    "kustomization.kustomize.toolkit.fluxcd.io": Release,
    # Their sources
    "bucket.source.toolkit.fluxcd.io": FluxSource,
    "externalartifact.source.toolkit.fluxcd.io": FluxSource,
    "gitrepository.source.toolkit.fluxcd.io": FluxSource,
    "helmchart.source.toolkit.fluxcd.io": FluxSource,
    "helmrepository.source.toolkit.fluxcd.io": FluxSource,
    "ocirepository.source.toolkit.fluxcd.io": FluxSource,
    # Operators
    "cluster.postgresql.cnpg.io": PostgresCluster,
    "pooler.postgresql.cnpg.io": Pooler,
    **SECRET_PRODUCERS,
}
BUILT_IN_GROUP = re.compile(r"\w*|.*\.k8s\.io")


def class_for(reference: Reference) -> type[Object]:
    """Return the class for an object's kind."""
    if reference.full_kind in _CLASSES:
        return _CLASSES[reference.full_kind]
    if workload_kind(reference):
        return Workload
    if BUILT_IN_GROUP.fullmatch(reference.group):
        return Object
    return CustomResource


def parse_object(document: Document) -> Object:
    """Return the object in a document. This never fails: see `Object.schema_errors`."""
    return class_for(document.reference)(document)
