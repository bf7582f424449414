"""`precheck why`: explain why the workloads in a cluster are not ready."""

import re
from collections.abc import Mapping, Sequence

from service_precheck.core.errors import invalid
from service_precheck.kubernetes.kinds import built_in, is_namespace
from service_precheck.kubernetes.selector import check_selector
from service_precheck.stack.inputs.api import connected
from service_precheck.stack.why.answer import show
from service_precheck.stack.why.answer.answer import Conclusion
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.search.question import RELEASE_KINDS
from service_precheck.stack.why.search.search import why
from service_precheck.targets.option import Option
from service_precheck.targets.values import FLAG, PATH, TEXT, ValueKind, choice

from .syntax import Syntax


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


FORMATS = {"text": show.text, "json": show.as_json, "mermaid": show.mermaid}
EXIT_STATUSES = {
    Conclusion.UP: 0,
    Conclusion.STARTING: 1,
    Conclusion.BROKEN: 1,
    Conclusion.UNKNOWN: 2,
}
OPTIONS = (
    Option(
        "namespace",
        ValueKind("NAME", _namespace),
        "the namespace (default: that of kubectl's context)",
    ),
    Option(
        "selector",
        ValueKind("LABELS", _selector),
        "explain the workloads or pods with these labels, in place of a name",
    ),
    Option("context", TEXT, "the context of kubectl (default: its current one)"),
    Option("kubeconfig", PATH, "the kubeconfig file (default: the one that kubectl uses)"),
    Option("output", choice(*FORMATS), "the format of the answer", "text"),
    Option("no-logs", FLAG, "do not read the logs of containers", False),
)
DESCRIPTION = """\
Explain why a workload is not ready. If it waits for another workload, follow
the chain of dependencies to the root cause. Without a name, check the whole
namespace. This command uses the kubectl on your PATH, and changes nothing.

  kubectl precheck why shop -n production

The exit status is 0 if everything is up, and 1 if something is not. It is 2 if
the input is invalid, if the namespace has no active workloads, or if kubectl
cannot read the objects that the answer needs.
"""
SYNTAX = Syntax("why", "[OPTIONS] [KIND/NAME | NAME]", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the answer, and return the exit status."""
    if {"-A", "--all-namespaces"} & set(arguments):
        problem = "this explains one namespace at a time"
        raise invalid(problem, "write -n NAMESPACE")
    parsed = SYNTAX.read(arguments)
    options, question = parsed.options, _question(parsed.operands)
    if question and options["selector"]:
        raise invalid("there is both a name and a selector", "write only one of them")
    with connected(options["context"], options["kubeconfig"]) as api:
        cluster = Cluster(api, options["namespace"] or "", logs=not options["no-logs"])
        answer = why(cluster, question, options["selector"] or "")
    print(*FORMATS[options["output"]](answer), sep="\n")
    return EXIT_STATUSES[answer.verdict]


def _question(operands: Sequence[tuple[str, str]]) -> str:
    """Return NAME, KIND/NAME, or "" for the whole namespace. Accept kubectl's spellings."""
    names = [name for name, _ in operands]
    if names in ([], ["."]):
        return ""
    if len(names) == 2 and (built_in(names[0]) or names[0] in RELEASE_KINDS):
        names = ["/".join(names)]
    if len(names) > 1:
        advice = "write one, or none for the whole namespace"
        raise invalid("there is more than one name", advice)
    if not re.fullmatch(r"([\w.-]+/)?[\w.-]+", names[0]):
        problem = "this is not the name of a workload"
        raise invalid(problem, "write NAME or KIND/NAME", operands[0][1])
    return names[0]
