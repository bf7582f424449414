"""The options that `why` and `rollout` share."""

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
CLUSTER_OPTIONS = (
    Option("context", TEXT, "the context of kubectl (default: its current one)"),
    Option("kubeconfig", PATH, "the kubeconfig file (default: the one that kubectl uses)"),
    Option("no-logs", FLAG, "do not read the logs of containers", False),
)
