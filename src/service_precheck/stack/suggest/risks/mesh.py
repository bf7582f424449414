"""Judge whether a service mesh's proxy starts only after the init containers."""

from __future__ import annotations

from service_precheck.stack.model.objects.stack import Stack, once_per_instance
from service_precheck.stack.model.objects.workloads import Workload

_ON = ("enabled", "true")
_LINKERD_NATIVE = tuple(
    f"config.{stage}.linkerd.io/proxy-enable-native-sidecar" for stage in ("alpha", "beta")
)


def has_late_proxy(workload: Workload, stack: Stack) -> bool:
    """Return True if Istio or Linkerd injects a proxy that may not be a native sidecar."""
    marks = {
        **stack.namespace_labels(workload.namespace),
        **workload.labels,
        **workload.template.metadata.annotations,
    }
    if marks.get("linkerd.io/inject") in _ON:
        return not any(marks.get(name) in _ON for name in _LINKERD_NATIVE)
    own, namespace = marks.get("sidecar.istio.io/inject"), marks.get("istio-injection")
    if own == "false" or namespace == "disabled":
        return False
    if own not in _ON and namespace not in _ON and "istio.io/rev" not in marks:
        return False
    if "sidecar.istio.io/nativeSidecar" in marks:
        return marks["sidecar.istio.io/nativeSidecar"] not in _ON
    return not _istio_has_native_sidecars(stack)


@once_per_instance
def _istio_has_native_sidecars(stack: Stack) -> bool:
    return any(
        variable.name == "ENABLE_NATIVE_SIDECARS" and variable.value == "true"
        for workload in stack.workloads
        for container in workload.pod.containers
        for variable in container.env
    )
