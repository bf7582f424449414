"""The reasons why a dependency gets no target, or why a run does not deliver a gate."""

from enum import Enum

from service_precheck.stack.inputs.settings import FILE_NAME

_ADD_BY_HAND = "copy the init container from --output helm into the pod"
_WRITE_TARGET = f"to wait for it, add a target to wait-for in {FILE_NAME}"


class Reason(Enum):
    """A reason. Its value is a sentence, which any release may reword."""

    # The target is needless.
    IGNORED = f"{FILE_NAME} ignores it"
    ALREADY_CHECKED = "the workload already waits for it"
    TELEMETRY = "the server collects telemetry, which should not delay the application"
    NOT_BACKING_SERVICE = (
        "the server is not a database, cache or queue; to wait for it, add --services"
    )
    UNKNOWN_KIND = (
        "the variable's value is not in the manifests, and its name does not suggest a database,"
        " cache or queue"
    )
    MAY_BE_UNUSED = "the address appears in the settings, but the workload might not connect to it"
    TURNED_OFF = "another setting turns this dependency off"
    SHARED_SETTINGS = (
        "the workload is itself a database, cache or queue, and might not connect to this address"
    )

    # The target might never become ready. The user can overrule these, and gets a warning.
    OWN_PODS = "the address may lead to the workload's own pods"
    PEER = "the server runs the same image as this workload, so the two might wait for each other"
    DEADLOCK = "waiting for it could cause a deadlock"
    EARLY_HOOK = (
        "the workload is a Helm or Argo CD hook that can run while the server does not exist"
    )
    SERVER_IS_HOOK = "the server is a Helm or Argo CD hook, which may be deleted after it has run"
    APPLIED_LATER = "Flux applies the server only after this workload is ready"
    MESH = (
        "the gate needs the service mesh's proxy, which may start only after the init containers;"
        " make the proxy a native sidecar"
    )
    NETWORK_POLICY = "a NetworkPolicy may block the connection"
    HOST_ALIAS = "the host is in hostAliases, so it may be a sidecar that starts after the gate"
    UNSEEN_SERVER = "the manifests do not show whether this server exists when the workload starts"
    NO_PODS = "the manifests have no workload that keeps pods running for this Service"
    NO_SUCH_POD = "the address names a pod that may not exist"
    NO_TCP_PORT = "the Service does not have this TCP port"
    UNDECLARED_PORT = "the Service's targetPort matches no containerPort of the server"
    INVALID_FIELD = (
        "a field of the workload or of a related object has the wrong type, so the wait may be"
        " unsafe; precheck lint shows the field"
    )

    # We cannot write the target.
    UNKNOWN_ADDRESS = (
        "the port is unknown, or the host cannot be passed to the gate; " + _WRITE_TARGET
    )
    EXCLUDED_BY_NAME = (
        "the variable's name suggests credentials, or an address to which the workload does not"
        " connect; " + _WRITE_TARGET
    )
    UNKNOWN_FORM = (
        "the variable's value is not in the manifests, and may be a host, HOST:PORT or a URL; "
        + _WRITE_TARGET
    )
    SEPARATE_TLS = (
        "the URL is not in the manifests, and the application has separate TLS settings that the"
        " gate would lack"
    )
    SEPARATE_PASSWORD = "the URL is secret, and its password is in another variable"  # noqa: S105
    UNSTABLE_SOURCE = "the gate would need a Secret or ConfigMap whose name changes, or is unknown"
    TOO_LITTLE_MEMORY = "a LimitRange allows less memory than a gate needs"
    RANDOM_NAME = "the chart gives the workload a random name"
    HELM_HOOK = "suggest does not add gates to Helm hooks"
    IMMUTABLE = (
        "Jobs and Pods are immutable, so a patch would make the next sync fail; add a hook or force"
        " annotation so that Argo CD or Flux recreates them, or " + _ADD_BY_HAND
    )

    # This run does not deliver the gate.
    NEEDS_ANNOTATION = (
        "kustomize cannot patch the chart, or the pods already have the annotation"
        " service-precheck/wait-for; add the targets that --output annotation prints"
    )
    HAS_INIT_CONTAINER = (
        "the pod already has a gate, so the admission policy would ignore an annotation; add the"
        " targets that --output helm prints to that gate"
    )
    NO_CONTAINER_FITS = (
        "an annotation gives the gate the variables and mounts of one container, but no container"
        " has all that the targets need; " + _ADD_BY_HAND
    )
    DIFFERS = (
        "different clusters or overlays need different gates, so one Component cannot fit them"
        " all; use --write, or pass only one cluster or overlay"
    )
    NO_KUSTOMIZATION = (
        "the folder has no kustomization; create one with `kustomize create --autodetect`,"
        " or " + _ADD_BY_HAND
    )
    NOT_APPLIED = "no cluster applies this folder; to change it anyway, pass it as the only path"
    SHARED = (
        "another cluster or overlay shares these files, and would also get the gate; give each"
        " cluster its own overlay"
    )
    IN_BASE = "these files are the base of an overlay; pass the overlay's folder instead"
    OTHER_VERSION = "the available chart is not the version that the release uses; add --download"
    UNREAD = "the gate may depend on a chart or file that this run has skipped; try --download"
    COMPONENT_KEPT = (
        "the Component also contains a gate that this run cannot regenerate, so the whole file"
        " stays unchanged"
    )
    ENCRYPTED = (
        "the kustomization is encrypted with SOPS; create an unencrypted overlay on top of it"
    )
    FOREIGN = (
        "the overlay has a file or folder named precheck that suggest did not generate; rename or"
        " remove it"
    )
    LINKED = (
        "the file to change is a symbolic link, or belongs to another repository; create an"
        " overlay in this repository"
    )
    NOT_EDITABLE = (
        "suggest cannot edit the kustomization without reformatting it; add"
        " `components: [precheck]` to it yourself, and run suggest again"
    )
    WITHHELD = (
        "no file was written, because another gate did not render correctly; fix that gate, or"
        " pass only the other folders"
    )
    FAILED_TRIAL = (
        "in a test build with the patch, the gate was missing or something else changed; look for"
        " a later patch of initContainers or postRenderers, or " + _ADD_BY_HAND
    )

    @property
    def code(self) -> str:
        """The stable name in the JSON output, such as `network-policy`."""
        return self.name.lower().replace("_", "-")
