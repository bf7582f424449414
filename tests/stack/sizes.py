"""Applications, the rules of their namespaces, and the resources that their gates should get."""

from __future__ import annotations

from dataclasses import dataclass

from tests.stack.test_suggest import Object, new, pod


def cpu(request: object = None, limit: object = None, **both: str) -> Object:
    """Return the `resources` of a container. `both` are further requests and limits."""
    resources: Object = {"requests": dict(both), "limits": dict(both)}
    if request is not None:
        resources["requests"]["cpu"] = request
    if limit is not None:
        resources["limits"]["cpu"] = limit
    return resources


def gate(request: str | None = "10m", limit: str | None = None, memory: str = "64Mi") -> Object:
    """Return the `resources` of a gate."""
    return cpu(request, limit, memory=memory)


def limit_range(resource: str = "cpu", of: str = "Container", **bounds: object) -> Object:
    """Return a LimitRange for one resource."""
    item = {name: {resource: value} for name, value in bounds.items()}
    return new("LimitRange", resource, spec={"limits": [{"type": of, **item}]})


def quota(name: str, total: str) -> Object:
    """Return a ResourceQuota with one total."""
    return new("ResourceQuota", "budget", spec={"hard": {name: total}})


def shop(*sizes: Object) -> Object:
    """Return a pod that needs a gate. It has a container for each of these `resources`."""
    found = pod("shop", {"REDIS_URL": "redis://cache.platform.svc"})
    (first,) = found["spec"]["containers"]
    found["spec"]["containers"] = [
        first | {"name": f"part-{index}", "resources": size} for index, size in enumerate(sizes)
    ]
    return found


@dataclass(frozen=True)
class Case:
    """A namespace with a `rule` that accepts the `pod`, and the gate's `expected` resources."""

    rule: Object
    pod: Object
    expected: Object


SMALL = shop(cpu("100m", "200m"))
COPY = gate("100m", "200m")
# tests/cluster/test_resources.py shows that Kubernetes accepts each of these gates.
CASES = {
    "default": Case(limit_range(default="100m"), SMALL, COPY),
    "larger default": Case(
        limit_range(default=1, defaultRequest="50m"), shop(cpu("1m", "5m"), {}), gate("50m", "1")
    ),
    "max as default": Case(limit_range(max="300m"), shop({}), gate("300m", "300m")),
    "min": Case(limit_range(min="50m"), SMALL, gate("50m")),
    "ratio": Case(limit_range(maxLimitRequestRatio=2), SMALL, COPY),
    "max of pod": Case(limit_range(of="Pod", max="200m"), SMALL, COPY),
    "min of pod": Case(limit_range(of="Pod", min="100m"), SMALL, gate()),
    "full quota": Case(quota("limits.cpu", "200m"), SMALL, COPY),
    "quota of requests": Case(quota("requests.cpu", "100m"), SMALL, gate()),
    "min memory": Case(limit_range("memory", min="1Gi"), SMALL, gate(memory="1Gi")),
    "max memory": Case(limit_range("memory", max="60M"), SMALL, gate(memory="60M")),
    "ratio of memory": Case(
        limit_range("memory", default="1Gi", maxLimitRequestRatio=1), SMALL, gate()
    ),
}
