"""Print the result as JSON. See docs/reference/output.md."""

from __future__ import annotations

import json

from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.delivery import Promise, delivery_of

VERSION = 1


def as_json(promise: Promise, inputs: Inputs, written: list[str]) -> str:
    """Return the gates, the dependencies without one, and the parts that were not read."""
    gates = []
    for (stack, workload), gate in promise.gates.items():
        targets = [{"target": item.target, "scheme": item.scheme} for item in gate]
        details = {"delivery": delivery_of(workload, stack), "targets": targets}
        gates.append(_identity(workload, stack) | details)
    left_out = [
        _identity(item.workload, stack)
        | {"server": item.name, "reason": reason.code, "message": reason.value}
        for stack, item, reason in promise.left_out
    ]
    broken = [
        {"source": file.source, "wrong": file.problem, "right": file.remedy}
        for file in inputs.broken
    ]
    fields = {
        "v": VERSION,
        "gates": gates,
        "left_out": left_out,
        "not_read": {kind.name.lower(): places for kind, places in inputs.unseen.items()},
        "broken": broken,
        "written": written,
    }
    return json.dumps(fields, indent=2) + "\n"


def _identity(workload: Workload, stack: Stack) -> dict[str, str]:
    name = f"{workload.namespace}/{workload}"
    return {"workload": name, "stack": stack.name, "source": workload.source}
