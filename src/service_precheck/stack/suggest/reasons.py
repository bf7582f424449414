"""The reasons why a dependency gets no target, or why a run does not deliver a gate."""

from enum import Enum

from service_precheck.stack.inputs.settings import FILE_NAME


class Reason(Enum):
    """A reason. Its value is a sentence, which any release may reword."""

    # The target is needless.
    IGNORED = f"{FILE_NAME} ignores it"
    ALREADY_CHECKED = "the workload already waits for it"
    TELEMETRY = "telemetry must not block a start"
    NOT_BACKING_SERVICE = "not a database, cache or queue; see --services"
    UNKNOWN_KIND = "the address is hidden, and its name does not suggest a database, cache or queue"
    MAY_BE_UNUSED = "the workload may not use this address"
    TURNED_OFF = "another setting turns this dependency off"
    SHARED_SETTINGS = "the workload is a backing service itself, and may not use this address"

    # The target might never become ready. The user can overrule these, and gets a warning.
    OWN_PODS = "the address may lead to the workload's own pods"
    PEER = "the server is a peer, which may need this workload"
    DEADLOCK = "waiting for it could cause a deadlock"
    EARLY_HOOK = "this hook may run while the server does not exist"
    SERVER_IS_HOOK = "the server is a hook, which may be deleted"
    APPLIED_LATER = "Flux applies the server later"
    MESH = "the proxy of a service mesh may start only after the gate"
    NETWORK_POLICY = "a NetworkPolicy may block the connection"
    HOST_ALIAS = "this name in hostAliases may lead to a sidecar"
    UNSEEN_SERVER = "the input does not show this server, or when it starts"
    NO_PODS = "the input has no running pods for this Service"
    NO_SUCH_POD = "no pod has this name"
    NO_TCP_PORT = "the Service does not have this TCP port"
    UNDECLARED_PORT = "the Service leads to no port that the server declares"
    INVALID_FIELD = "a field of the wrong type may hide a wait or a setting"

    # We cannot write the target.
    UNKNOWN_ADDRESS = "the gate cannot get the host, or the port is unknown"
    EXCLUDED_BY_NAME = (
        "the variable's name suggests a credential, or an address to which the workload does not"
        " connect; if it does, use wait-for"
    )
    UNKNOWN_FORM = (
        "the hidden value may be a host, HOST:PORT or a URL; write its target in wait-for"
    )
    SEPARATE_TLS = "the URL is hidden, and another variable configures its TLS"
    SEPARATE_PASSWORD = "the URL is secret, and its password is in another variable"  # noqa: S105
    UNSTABLE_SOURCE = "the gate would need a Secret or ConfigMap whose name changes, or is unknown"
    TOO_LITTLE_MEMORY = "a LimitRange allows less memory than a gate needs"
    RANDOM_NAME = "the chart gives the workload a random name"
    HELM_HOOK = "Helm's hooks are not gated"
    IMMUTABLE = (
        "Jobs and Pods are immutable, so the next sync would fail; let Argo CD or Flux replace them"
        " with a hook or force annotation, or paste the gate from --output helm"
    )

    # This run does not deliver the gate.
    NEEDS_ANNOTATION = (
        "no patch can reach these pods, or they already use the annotation; add the annotation that"
        " --output annotation prints"
    )
    HAS_INIT_CONTAINER = (
        "the policy leaves a pod with its own gate alone; add the targets from --output helm to it"
    )
    NO_CONTAINER_FITS = (
        "no single container has all the variables and files that an annotation would need; use"
        " --output helm"
    )
    DIFFERS = "the gate differs between the stacks or overlays; use --write, or name only one"
    NO_KUSTOMIZATION = (
        "the folder has no kustomization; create one with `kustomize create --autodetect`,"
        " or paste the gate from --output helm"
    )
    NOT_APPLIED = "no cluster applies this folder; to change it anyway, name only this folder"
    SHARED = "the gate would also change another cluster or overlay; give each its own overlay"
    IN_BASE = "an overlay includes these files; name that overlay"
    OTHER_VERSION = "the chart was rendered from another version; use --download"
    UNREAD = "the gate may depend on a chart or file that was not read; try --download"
    COMPONENT_KEPT = "their Component has another gate that this run cannot generate again"
    ENCRYPTED = "SOPS has encrypted the kustomization; add an overlay"
    FOREIGN = "a file or folder named precheck is in the way; rename or remove it"
    LINKED = "the file is a link, or belongs to another repository; add an overlay"
    NOT_EDITABLE = "the kustomization would need reformatting; add `components: [precheck]` to it"
    WITHHELD = "another gate failed its trial; fix that, or name only the other folders"
    FAILED_TRIAL = (
        "in a trial, the gate did not arrive or changed something else; look for a later patch of"
        " initContainers or postRenderers, or paste the gate from --output helm"
    )

    @property
    def code(self) -> str:
        """The stable name in the JSON output, such as `network-policy`."""
        return self.name.lower().replace("_", "-")
