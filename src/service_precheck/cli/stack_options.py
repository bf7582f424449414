"""The options that the commands about a stack share."""

from service_precheck.arguments import Arguments
from service_precheck.core.errors import invalid
from service_precheck.kubernetes.kinds import is_namespace
from service_precheck.kubernetes.selector import check_selector
from service_precheck.targets.option import Option
from service_precheck.targets.values import FLAG, PATH, TEXT, ValueKind


def _namespace(text: str) -> str:
    if not is_namespace(text):
        advice = "use lower-case letters and digits, with - between them"
        raise invalid("this is not a valid namespace", advice)
    return text


def _selector(text: str) -> str:
    try:
        check_selector(text)
    except ValueError as error:
        raise invalid(str(error), "write a label selector, such as app=shop") from None
    return text


LABELS = ValueKind("LABELS", _selector)
NAMESPACE = Option(
    "namespace", ValueKind("NAME", _namespace), "the namespace (default: that of kubectl's context)"
)
# `why` and `rollout` always read a cluster.
CLUSTER_OPTIONS = (
    Option("context", TEXT, "the context of kubectl (default: its current one)"),
    Option("kubeconfig", PATH, "the kubeconfig file (default: the one that kubectl uses)"),
    Option("no-logs", FLAG, "do not read the logs of containers", False),
)
# `lint` and `graph` read files, unless they get one of these options.
_INSTEAD_OF_FILES = (
    Option("cluster", FLAG, "read a namespace of a cluster instead of files", False),
    Option("all-namespaces", FLAG, "read all namespaces of a cluster", False),
    Option("context", TEXT, "read the cluster of this kubectl context"),
    Option("kubeconfig", PATH, "read the cluster of this kubeconfig file"),
)
INPUT_OPTIONS = (
    Option("filename", PATH, "a further PATH, as in kubectl", many=True),
    Option("namespace", TEXT, "the namespace to read, or that of objects that do not name one"),
    *_INSTEAD_OF_FILES,
)


def reads_cluster(parsed: Arguments) -> bool:
    """Return True if `lint` or `graph` should read a cluster."""
    return any(parsed.options[option.name] for option in _INSTEAD_OF_FILES)
