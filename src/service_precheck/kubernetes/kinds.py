"""The kinds of objects that come with Kubernetes, and queries for objects of any kind.

The names and short names are those that `kubectl api-resources` lists for Kubernetes 1.34. Any
other kind is written `KIND.GROUP` or `KIND.VERSION.GROUP`, as in kubectl. The module
`kind_lookup` finds such kinds.
"""

import re
from dataclasses import KW_ONLY, dataclass
from functools import lru_cache
from urllib.parse import quote

# The patterns for names of RFC 1123, in lower case.
_DNS_LABEL = r"[a-z0-9](?:[a-z0-9-]*[a-z0-9])?"
DNS_SUBDOMAIN = rf"{_DNS_LABEL}(?:\.{_DNS_LABEL})*"


@dataclass(frozen=True)
class Kind:
    """A kind of Kubernetes object, such as `deployment`.

    Messages show `name`. Paths and RBAC rules contain `plural`.
    """

    name: str
    plural: str
    group: str
    version: str
    namespaced: bool = True

    def path(self, namespace: str) -> str:
        """Return the path that lists this kind, in all namespaces if `namespace` is empty.

        See "Resource URIs" in "Kubernetes API Concepts".
        """
        root = f"/apis/{self.group}/{self.version}" if self.group else f"/api/{self.version}"
        inside = f"/namespaces/{namespace}" if self.namespaced and namespace else ""
        return f"{root}{inside}/{self.plural}"


@dataclass(frozen=True)
class Query:
    """A request for a list of objects of one kind.

    The list contains all objects unless `name`, the label selector `labels` or the field selector
    `fields` restricts it. With `metadata_only`, the API server sends only the objects' metadata.
    With `keys_only`, the client drops long values. An empty `namespace` means all namespaces. For
    kinds without namespaces, it is ignored.
    """

    kind: Kind
    namespace: str
    name: str = ""
    _: KW_ONLY
    labels: str = ""
    fields: str = ""
    metadata_only: bool = False
    keys_only: bool = False

    def path(self) -> str:
        """Return the path and the query string of the URL that lists the objects."""
        name = f"metadata.name={self.name}" if self.name else ""
        selectors = {
            # RBAC can allow a list that selects one object by its name, without access to the other
            # objects.
            "fieldSelector": ",".join(filter(None, (name, self.fields))),
            "labelSelector": self.labels,
        }
        query = [
            f"{key}={quote(value, safe='', errors='surrogateescape')}"
            for key, value in selectors.items()
            if value
        ]
        return f"{self.kind.path(self.namespace)}?{'&'.join(query)}"


_APPS, _BATCH, _NET, _RBAC = "apps", "batch", "networking.k8s.io", "rbac.authorization.k8s.io"
# These groups exist in a cluster only after somebody has installed their CustomResourceDefinitions.
_ADDED = ("gateway.networking.k8s.io",)
# Each row has a name, a plural, a short name, a group and a version. All kinds of the core group
# must be in these tables. That group has no name, so nobody can write such a kind as `KIND.GROUP`.
_NAMESPACED = (
    ("pod", "pods", "po", "", "v1"),
    ("service", "services", "svc", "", "v1"),
    ("configmap", "configmaps", "cm", "", "v1"),
    ("secret", "secrets", "", "", "v1"),
    ("persistentvolumeclaim", "persistentvolumeclaims", "pvc", "", "v1"),
    ("serviceaccount", "serviceaccounts", "sa", "", "v1"),
    ("replicationcontroller", "replicationcontrollers", "rc", "", "v1"),
    ("resourcequota", "resourcequotas", "quota", "", "v1"),
    ("limitrange", "limitranges", "limits", "", "v1"),
    ("podtemplate", "podtemplates", "", "", "v1"),
    ("endpoints", "endpoints", "ep", "", "v1"),
    ("event", "events", "ev", "", "v1"),
    ("endpointslice", "endpointslices", "", "discovery.k8s.io", "v1"),
    ("deployment", "deployments", "deploy", _APPS, "v1"),
    ("statefulset", "statefulsets", "sts", _APPS, "v1"),
    ("daemonset", "daemonsets", "ds", _APPS, "v1"),
    ("replicaset", "replicasets", "rs", _APPS, "v1"),
    ("job", "jobs", "", _BATCH, "v1"),
    ("cronjob", "cronjobs", "cj", _BATCH, "v1"),
    ("ingress", "ingresses", "ing", _NET, "v1"),
    ("networkpolicy", "networkpolicies", "netpol", _NET, "v1"),
    ("role", "roles", "", _RBAC, "v1"),
    ("rolebinding", "rolebindings", "", _RBAC, "v1"),
    ("gateway", "gateways", "gtw", *_ADDED, "v1"),
)
_CLUSTER_WIDE = (
    ("namespace", "namespaces", "ns", "", "v1"),
    ("node", "nodes", "no", "", "v1"),
    ("persistentvolume", "persistentvolumes", "pv", "", "v1"),
    ("storageclass", "storageclasses", "sc", "storage.k8s.io", "v1"),
    ("clusterrole", "clusterroles", "", _RBAC, "v1"),
    ("clusterrolebinding", "clusterrolebindings", "", _RBAC, "v1"),
    ("customresourcedefinition", "customresourcedefinitions", "crd", "apiextensions.k8s.io", "v1"),
)


@lru_cache
def built_in(word: str) -> Kind | None:
    """Return the built-in kind that `word` names, or None if there is none.

    The word may be a name, a plural or a short name, with or without the kind's group.
    """
    bare, _, group = word.lower().partition(".")
    for namespaced, rows in ((True, _NAMESPACED), (False, _CLUSTER_WIDE)):
        for name, plural, short, kind_group, version in rows:
            known = bare in (name, plural) or (bare == short and bare)
            if known and group in ("", kind_group, f"{version}.{kind_group}".removesuffix(".")):
                return Kind(name, plural, kind_group, version, namespaced)
    return None


def names() -> tuple[str, ...]:
    """Return the names of all built-in kinds."""
    return tuple(row[0] for row in (*_NAMESPACED, *_CLUSTER_WIDE))


def is_always_served(kind: Kind) -> bool:
    """Return whether every API server has this kind, even without a CustomResourceDefinition."""
    return kind.group not in _ADDED and built_in(f"{kind.plural}.{kind.group}") is not None


def is_object_name(kind: Kind, name: str) -> bool:
    """Return whether an object of a built-in kind may have this name."""
    # Roles and their bindings may have other names, too. For example, there is a ClusterRole
    # `system:node`.
    return kind.group == _RBAC or bool(re.fullmatch(DNS_SUBDOMAIN, name))


def is_namespace(name: str) -> bool:
    """Return whether a namespace may have this name (a lower-case label of RFC 1123)."""
    return len(name) <= 63 and bool(re.fullmatch(_DNS_LABEL, name))


def split_kind(word: str) -> tuple[str, str, str]:
    """Return the name, the version or "", and the group in `KIND.GROUP` or `KIND.VERSION.GROUP`."""
    name, _, rest = word.partition(".")
    version, _, group = rest.partition(".")
    # A version looks like `v1` or `v2beta3`.
    return (name, version, group) if re.match(r"v\d", version) and group else (name, "", rest)
