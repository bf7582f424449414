"""Find out which dependencies keep `precheck monitor` from passing its probe. Its log names their causes."""

from __future__ import annotations

from ...kubernetes.objects import parts, text
from ...targets.groups import leaves
from ..containers import command, variables
from ..mentions import expanded, valid_targets
from ..names import LOCAL
from . import gate_log
from .dependencies import Dependencies
from .pods import time_of

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .answer import Step
    from .cluster import Cluster
    from .pods import Container


def not_ready(cluster: Cluster, container: Container, log: str) -> list[Step]:
    """Return what is in the way of a monitor's dependencies. For another program, the list is empty."""
    words = command(container.spec)
    is_monitor = [word.rpartition("/")[2] for word in words[:2]] == ["precheck", "monitor"]
    if not is_monitor or text(container.spec, "readinessProbe", "httpGet", "path") != "/readyz":
        return []
    values = variables(container.spec, container.pod, cluster.stack)
    lines, was_ready = gate_log.read_monitor(log), _was_ready(container)
    nodes = [
        node
        for node in valid_targets([expanded(word, values) for word in words[2:]])
        if any(line.is_about(node.name) for line in lines)
        # Once the monitor has been ready, it stays ready without the other dependencies.
        and (not was_ready or node.option("on-lost") == "leave")
        # The application's own container explains why it does not answer.
        and not any(target.host in LOCAL for target in leaves(node))
    ]
    dependencies = Dependencies(cluster, container, lines)
    state = "is not ready, and its monitor reports that {} is down"
    return dependencies.steps(dependencies.follow_all(nodes), state)


def _was_ready(container: Container) -> bool:
    """Return True if the pod, which is not ready now, has been ready since the container started."""
    return any(
        text(one, "type") == "Ready"
        and time_of(one, "lastTransitionTime") > container.running_since
        for one in parts(container.pod.thing, "status", "conditions")
    )
