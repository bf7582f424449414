"""`precheck why`: explain why the workloads in a cluster are not ready."""

# The help and the completion need only the options, and must not wait for the model of a stack.
# ruff: noqa: PLC0415

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial

from service_precheck.core.errors import invalid
from service_precheck.kubernetes.kinds import built_in
from service_precheck.report.output import STDOUT
from service_precheck.targets.option import Option
from service_precheck.targets.values import FLAG, choice

from . import garbage
from .printing import terminal_columns
from .stack_options import CLUSTER_OPTIONS, LABELS, NAMESPACE
from .syntax import Syntax

OPTIONS = (
    NAMESPACE,
    Option("all-namespaces", FLAG, "explain the whole cluster, and name each cause once", False),
    Option(
        "selector", LABELS, "explain the workloads or pods with these labels, in place of a name"
    ),
    Option("output", choice("text", "json", "mermaid"), "the format of the answer", "text"),
    *CLUSTER_OPTIONS,
)
DESCRIPTION = """\
Explain why a workload is not ready. If it waits for another workload, follow
the chain of dependencies to the root cause. Without a name, check the whole
namespace. This command uses the kubectl on your PATH, and changes nothing.

  kubectl precheck why shop -n production
  kubectl precheck why -A

The exit status is 0 if everything is up, and 1 if something is not. It is 2 if
the input is invalid, if the namespace has no active workloads, or if kubectl
cannot read the objects that the answer needs.
"""
SYNTAX = Syntax("why", "[OPTIONS] [KIND/NAME | NAME]", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the answer, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    from service_precheck.stack.inputs.api import connected
    from service_precheck.stack.why.answer import show
    from service_precheck.stack.why.answer.answer import Answer, Conclusion
    from service_precheck.stack.why.fetching.cluster import Cluster
    from service_precheck.stack.why.search.everywhere import why_everywhere
    from service_precheck.stack.why.search.search import why

    options, question = parsed.options, _question(parsed.operands)
    selector, logs = options["selector"] or "", not options["no-logs"]
    if question and selector:
        raise invalid("there is both a name and a selector", "write only one of them")
    if options["all-namespaces"] and (question or selector):
        raise invalid("-A explains all workloads", "for some of them, write -n NAMESPACE")
    garbage.collect_rarely()
    with connected(options["context"], options["kubeconfig"]) as api:
        if options["all-namespaces"]:
            answer = why_everywhere(api, logs=logs)
        else:
            answer = why(Cluster(api, options["namespace"] or "", logs=logs), question, selector)
    text = partial(show.text, columns=terminal_columns(STDOUT))
    forms: dict[str, Callable[[Answer], Iterable[str]]] = {
        "text": text,
        "json": show.as_json,
        "mermaid": show.mermaid,
    }
    print(*forms[options["output"]](answer), sep="\n")
    return {Conclusion.UP: 0, Conclusion.UNKNOWN: 2}.get(answer.verdict, 1)


def _question(operands: Sequence[tuple[str, str]]) -> str:
    """Return NAME, KIND/NAME, or "" for the whole namespace. Accept kubectl's spellings."""
    from service_precheck.stack.why.search.question import RELEASE_KINDS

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
