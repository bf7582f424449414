"""`precheck why`: name the one thing that keeps workloads in a cluster from being up."""

from __future__ import annotations

import re
import sys
import time
from collections.abc import Mapping

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.kubernetes.kinds import built_in, is_namespace
from service_precheck.stack.why import show
from service_precheck.stack.why.answer import UP
from service_precheck.stack.why.cluster import Cluster
from service_precheck.stack.why.kubectl import Kubectl
from service_precheck.stack.why.search import why
from service_precheck.targets.masking import mask
from service_precheck.targets.target import Option
from service_precheck.targets.values import FLAG, PATH, TEXT, choice

from .gate import read_words
from .targets import MISTAKE, help_text, with_long_options

FORMATS = {"text": show.text, "json": show.as_json, "mermaid": show.mermaid}
OPTIONS = (
    Option("namespace", TEXT, "the namespace, also as -n (default: that of kubectl's context)"),
    Option("context", TEXT, "the context of kubectl (default: its current one)"),
    Option("kubeconfig", PATH, "the kubeconfig file (default: the one that kubectl uses)"),
    Option("output", choice(*FORMATS), "the format of the answer, also as -o", "text"),
    Option("no-logs", FLAG, "do not read the logs of containers", False),
)
PURPOSE = (
    "Explains why a workload is not up, or a whole namespace if you name none. It follows each wait to\n"
    "the next workload, until it finds something to fix. It only reads, with the kubectl on your PATH.\n\n"
    "  kubectl precheck why shop -n production\n\n"
    "exit status: 0 if everything is up, 1 if not, 2 for wrong usage, without workloads, or if kubectl fails"
)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the answer, and return the exit status."""
    if "--help" in arguments or "-h" in arguments:
        sys.stdout.write(help_text("why", PURPOSE, OPTIONS, "[KIND/NAME | NAME]"))
        return 0
    try:
        options, question = _understand(arguments)
        chosen = (
            f"--{name}={options[name]}" for name in ("context", "kubeconfig") if options[name]
        )
        namespace = str(options["namespace"] or "")
        cluster = Cluster(
            Kubectl(tuple(chosen)), namespace, time.time(), logs=not options["no-logs"]
        )
        answer = why(cluster, question)
    except OperatorError as error:
        sys.stderr.writelines(f"precheck why: {mistake}\n" for mistake in error.mistakes)
        return MISTAKE
    sys.stdout.writelines(f"{line}\n" for line in FORMATS[str(options["output"])](answer))
    return int(answer.verdict != UP)


def _understand(arguments: list[str]) -> tuple[dict[str, object], str]:
    """Return the options and the question. Accept kubectl's spellings. Raises OperatorError."""
    if {"-A", "--all-namespaces"} & set(arguments):
        raise OperatorError(
            (Mistake("", "this explains one namespace at a time", "write -n NAMESPACE"),)
        )
    words = with_long_options(arguments, OPTIONS)
    mistakes: list[Mistake] = []
    given, texts = read_words(words, {row.name: row for row in OPTIONS}, "precheck why", mistakes)
    names = [name for name, _ in texts]
    if len(names) == 2 and built_in(names[0]):
        names = ["/".join(names)]
    if len(names) > 1:
        mistakes.append(
            Mistake("", "there is more than one name", "write one, or none for the whole namespace")
        )
    elif names and not re.fullmatch(r"([\w.-]+/)?[\w.-]+", names[0]):
        mistakes.append(
            Mistake(
                "", "this is not the name of a workload", "write NAME or KIND/NAME", texts[0][1]
            )
        )
    if "namespace" in given and not is_namespace(str(given["namespace"])):
        right = "use lower-case letters and digits, with - between them"
        mistakes.append(
            Mistake(mask(str(given["namespace"])), "this is not a valid namespace", right)
        )
    if mistakes:
        raise OperatorError(tuple(mistakes))
    question = "" if names in ([], ["."]) else names[0]
    return {row.name: given.get(row.name, row.default) for row in OPTIONS}, question
