"""The fields of all workload kinds, besides the pod template. Each kind has only some of them.

See "Workload Resources" in Kubernetes's API reference, and Argo's "Rollout Specification".
"""

import msgspec

from .conversion import Fields, Timestamp
from .meta import ObjectMeta, ObjectReference


class Ordinals(Fields, frozen=True):
    """The number of a StatefulSet's first pod."""

    start: int = 0


class RollingUpdate(Fields, frozen=True):
    """The pods below the `partition` keep their old template."""

    partition: int = 0


class UpdateStrategy(Fields, frozen=True):
    """How a StatefulSet or a DaemonSet replaces its pods."""

    type: str = "RollingUpdate"
    rolling_update: RollingUpdate = RollingUpdate()


class ObjectTemplate(Fields, frozen=True):
    """The template of an object, such as a Job or a claim."""

    metadata: ObjectMeta = ObjectMeta()


class WorkloadRef(ObjectReference, frozen=True):
    """The workload from which a Rollout takes its pod template."""

    scale_down: str = "never"


class GradualStrategy(Fields, frozen=True):
    """The Service for a Rollout's new version. Each strategy has its own field for it."""

    canary_service: str = ""
    preview_service: str = ""


class RolloutStrategy(Fields, frozen=True):
    """How a Deployment or a Rollout moves traffic to a new version."""

    type: str = ""
    canary: GradualStrategy = GradualStrategy()
    blue_green: GradualStrategy = GradualStrategy()


class PauseCondition(Fields, frozen=True):
    """Why a controller has paused an update, such as `CanaryPauseStep`."""

    reason: str = ""


class WorkloadSpec(Fields, frozen=True):
    """The spec of a workload."""

    replicas: int | None = None
    paused: bool = False
    suspend: bool = False
    ttl_seconds_after_finished: int | None = None
    service_name: str = ""
    pod_management_policy: str = "OrderedReady"
    ordinals: Ordinals = Ordinals()
    strategy: RolloutStrategy = RolloutStrategy()
    update_strategy: UpdateStrategy = UpdateStrategy()
    volume_claim_templates: tuple[ObjectTemplate, ...] = ()
    job_template: ObjectTemplate = ObjectTemplate()
    workload_ref: WorkloadRef | None = None


class WorkloadStatus(Fields, frozen=True):
    """The status of a workload. The numbers count pods."""

    replicas: int = 0
    updated_replicas: int = 0
    current_revision: str = ""
    update_revision: str = ""
    desired_number_scheduled: int | None = None
    updated_number_scheduled: int = 0
    succeeded: int = 0
    failed: int = 0
    completion_time: Timestamp = Timestamp()

    # A Rollout writes this number as a string.
    observed_generation: int | str | None = None
    phase: str = ""
    message: str = ""
    abort: bool = False
    pause_conditions: tuple[PauseCondition, ...] = ()
    current_pod_hash: str = ""
    # The pods with this revision keep the traffic until the new ones are promoted.
    stable_revision: str | None = msgspec.field(name="stableRS", default=None)
