"""Sum up a run in a few lines, however large the repository is."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain
from textwrap import wrap

from service_precheck.core.text import counted, escaped
from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.inputs.settings import FILE_NAME
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.suggest.delivery import (
    Promise,
    rejects_patch,
)
from service_precheck.stack.suggest.reasons import Reason

from .container import guessed_release

MAX_NAMES = 3
WIDTH = 80


def summary(promise: Promise, inputs: Inputs) -> Iterator[str]:
    """Yield the lines that name the workloads without their gate, and then the totals."""
    refused = defaultdict[Reason, list[Object]](list)
    for (_, workload), refusal in promise.refusals.items():
        refused[refusal].append(workload)
    others = 0
    for _, suggestion, reason in promise.left_out:
        if reason in (Reason.HELM_HOOK, Reason.IMMUTABLE) or suggestion.decision.is_wanted:
            refused[reason].append(suggestion.workload)
        elif suggestion.reason:
            others += 1
    for reason, workloads in refused.items():
        count = counted(len(set(workloads)), "workload")
        yield from note(f"skipped {count}: {reason.value}", map(full_name, workloads))
    risky = defaultdict[Reason, list[str]](list)
    for suggestion in chain(*promise.gates.values()):
        if suggestion.overruled:
            risky[suggestion.overruled].append(
                f"{full_name(suggestion.workload)} -> {suggestion.name}"
            )
    for reason, waits in risky.items():
        yield from note(f"warning: {FILE_NAME} asks for these waits, but {reason.value}", waits)
    immutable = [workload for stack, workload in promise.gates if rejects_patch(workload, stack)]
    if immutable:
        warning = "Jobs and Pods are immutable; if these are already deployed, recreate them"
        yield from note(warning, map(full_name, immutable))
    charts = [workload.chart for _, workload in promise.gates if workload.chart]
    for name in dict.fromkeys(chart.release_name for chart in charts if chart.is_release_guessed):
        yield from note(guessed_release(name))
    if others:
        yield from note(f"left out {counted(others, 'target')}; --output json gives the reasons")
    yield from note(_totals(promise, inputs))


def _totals(promise: Promise, inputs: Inputs) -> str:
    sentence = f"suggested {counted(len(promise.gates), 'gate')}"
    if unseen := sum(map(len, inputs.unseen.values())):
        sentence += f"; skipped {counted(unseen, 'input')} (see above)"
    if inputs.broken:
        sentence += f"; {counted(len(inputs.broken), 'error')}"
    return sentence


def note(sentence: str, names: Iterable[str] = ()) -> Iterator[str]:
    """Yield the lines of a sentence, and below them the first few names."""
    text = f"precheck suggest: {sentence}"
    yield from wrap(text, WIDTH, subsequent_indent="    ", break_on_hyphens=False)
    distinct = sorted(set(names))
    for name in distinct[:MAX_NAMES]:
        yield f"  {escaped(name)}"
    if more := distinct[MAX_NAMES:]:
        yield f"  and {len(more)} more"


def full_name(resource: Object) -> str:
    """Return `NAMESPACE/KIND/NAME`."""
    return f"{resource.namespace}/{resource}"
