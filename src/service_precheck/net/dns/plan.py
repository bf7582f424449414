"""The names that a target can refer to, in the resolver's order, and how often to try each.

The search list turns one name into many candidates. In a cluster, most of them cannot exist:
`a.b.c` is a pod of a headless service or an external name, but never `a.b.c.NAMESPACE.svc.DOMAIN`.
The resolver tries such names only at the start and then every 30 s, in case the cluster is unusual.
This is called a sweep. `precheck explain` prints the same plan.

If the cluster does not know a name, its DNS server looks the name up on the Internet. Somebody may
own `db.dev` there, so the answer for a name as written may be about somebody else's server.
"""

from enum import StrEnum
from typing import NamedTuple

from .config import Config


class Frequency(StrEnum):
    """How often the resolver tries a candidate."""

    EACH = "each poll"
    FOURTH = "every fourth poll"
    SWEEP = "a sweep"


class Candidate(NamedTuple):
    """A fully qualified name that a target can refer to.

    `suffix` comes from the search list, and is empty for the name as written. `trusted` is True if
    no other name can get the same answer by accident: the name is in the cluster's own domain, or
    the user wrote it in full. `service` is set only for a name as written that a Service or a
    pod could have, too. It contains the spelling that means nothing else, such as `db.shop.svc`.
    """

    name: str
    suffix: str
    when: Frequency
    trusted: bool = False
    service: str = ""

    @property
    def is_foreign(self) -> bool:
        """True if the suffix is a search domain outside the cluster."""
        return bool(self.suffix) and not self.trusted


def plan(name: str, config: Config, absolute: bool = False) -> tuple[Candidate, ...]:
    """Return the candidates for `name` in the order in which the C library would try them."""
    bare = name.rstrip(".").lower()
    zone = config.zone
    is_full = absolute or name.endswith(".") or (zone and bare.endswith(f".{zone}"))
    if is_full or not config.search:
        return (Candidate(bare, "", Frequency.EACH, trusted=True),)
    possible = _cluster_suffixes(bare, zone, config.search) if zone else config.search
    candidates = [
        Candidate(
            f"{bare}.{suffix}",
            suffix,
            Frequency.EACH if suffix in possible else Frequency.SWEEP,
            trusted=bool(zone) and f".{suffix}".endswith(f".{zone}"),
        )
        for suffix in config.search
        if len(bare) + len(suffix) < 253
    ]
    likely = [candidate for candidate in candidates if zone and candidate.when is Frequency.EACH]
    if bare.endswith(".svc"):
        # Only a cluster has names like this one, wherever the gate runs.
        if likely:
            return tuple(likely)
        candidates = [other for other in candidates if _is_cluster_domain(other.suffix, config)]
    as_written = Candidate(
        bare,
        "",
        Frequency.FOURTH if likely else Frequency.EACH,
        trusted=not zone,
        service=_service(bare, config.namespace) if zone else "",
    )
    if bare.count(".") >= config.ndots:
        return (as_written, *candidates)
    return (*candidates, as_written)


def _is_cluster_domain(suffix: str, config: Config) -> bool:
    """Return True if a search domain is `cluster.local`, or follows `svc` in another one."""
    follows_svc = any(f".{domain}".endswith(f".svc.{suffix}") for domain in config.search)
    return follows_svc or suffix == "cluster.local"


def _service(name: str, namespace: str) -> str:
    """Return the full spelling of a name that a Service or a pod could have, or else "".

    `namespace` is the pod's own namespace. A pod of a StatefulSet has a name like `db-0`.
    """
    first, *rest = _without_port(name).split(".")
    is_pod = "-" in first and first.rpartition("-")[2].isdecimal()
    if not rest or (is_pod and len(rest) == 1):
        return f"{name}.{namespace}.svc" if namespace else ""
    return f"{name}.svc" if len(rest) == 1 or (is_pod and len(rest) == 2) else ""


def _without_port(name: str) -> str:
    """Return a name without the prefix `_PORT._PROTOCOL` of SRV records."""
    return name.split(".", 2)[2] if name.startswith("_") and name.count(".") > 1 else name


def _cluster_suffixes(name: str, zone: str, search: tuple[str, ...]) -> tuple[str, ...]:
    """Return the suffixes that can complete `name` (Kubernetes DNS specification 1.1)."""
    own = tuple(s for s in search if s.endswith(f".svc.{zone}"))
    service = _without_port(name)
    # An SRV record belongs to a Service, never to one of its pods.
    may_name_pod = service == name
    dots = service.count(".")
    if service.endswith(".svc") and dots:
        return (zone,)
    if dots == 0:
        return own
    if dots == 1:
        return (*own, f"svc.{zone}") if may_name_pod else (f"svc.{zone}",)
    # The name can be POD.SERVICE.NAMESPACE.
    return (f"svc.{zone}",) if dots == 2 and may_name_pod else ()
