"""Whether a cause can go away without a fix. `precheck rollout` decides by this when to stop.

The manual's table comes from the two tables here.
"""

from enum import Enum


class Outlook(Enum):
    """When `rollout` stops for a cause."""

    HOPELESS = "when it has seen the cause twice in a row"
    # No other workload can take such a cause away.
    REFUSED = "after the grace period"
    LASTING = "after the grace period, which begins when nothing else is starting"
    # A new node can take four minutes.
    UNSCHEDULABLE = "likewise, but after five times as long"
    OPEN = "only at the timeout"


class Reason(Enum):
    """What exactly is wrong, and its outlook. A `CauseKind` is too coarse for that."""

    FAILED_JOB = Outlook.HOPELESS, "a Job or a single pod has finally failed"
    NO_COMMAND = Outlook.HOPELESS, "command not found"
    RUNS_AS_ROOT = Outlook.HOPELESS, "the image runs as root"
    INVALID_TARGET = Outlook.HOPELESS, "a gate has an invalid target"
    DEADLOCK = Outlook.HOPELESS, "gates wait for each other"
    BROKEN_COMMIT = Outlook.HOPELESS, "a commit does not build, or the controller rejects a field"
    GIVEN_UP = Outlook.HOPELESS, "Flux or Argo CD will not try again"

    NO_IMAGE = Outlook.REFUSED, "the image or its registry does not exist"
    PRIVATE_IMAGE = Outlook.REFUSED, "the registry denies a pod without pull secrets"
    FINAL_FAILURE = Outlook.REFUSED, "a custom resource reports a final failure"
    SUSPENDED = Outlook.REFUSED, "an object of Flux is suspended"

    CRASH = Outlook.LASTING, "a crash, also through a liveness probe or a postStart hook"
    FAILING_JOB = Outlook.LASTING, "a Job's attempts keep failing, and blame no server"
    OLD_POD = Outlook.LASTING, "a StatefulSet keeps a broken old pod"
    OUT_OF_MEMORY = Outlook.LASTING, "out of memory"
    BROKEN_LOOP = Outlook.LASTING, "a wait loop lacks its command"
    REFUSED_LOGIN = Outlook.LASTING, "a gate's refused login"
    MISSING = Outlook.LASTING, "a missing Secret, ConfigMap, account, Service or storage class"
    # A Job or an operator of the same release may still write the Secret.
    REFUSED_PULL_SECRET = Outlook.LASTING, "a refused pull secret"
    REJECTED_POD = Outlook.LASTING, "a quota or another refusal of the pod"
    WRONG_ROUTE = Outlook.LASTING, "a wrong selector or port"
    REFUSED_ADDRESS = Outlook.LASTING, "a provider's error for a LoadBalancer or an Ingress"
    SCALED_TO_ZERO = Outlook.LASTING, "a dependency that is scaled to zero"
    FAILED_SYNC = Outlook.LASTING, "another error while Flux or Argo CD applies a commit"
    CYCLE = Outlook.LASTING, "any other cycle"

    NO_NODE = (
        Outlook.UNSCHEDULABLE,
        "no node fits, unless an autoscaler has announced one in the namespace",
    )

    OTHER = Outlook.OPEN, "readiness probes, refused connections, and everything else"

    def __init__(self, outlook: Outlook, words: str) -> None:
        self.outlook = outlook
        self.words = words
