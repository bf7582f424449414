"""Print plain `initContainers`, to paste into the values of a chart."""

from __future__ import annotations

from service_precheck.stack.suggest.delivery import Promise
from service_precheck.stack.suggest.suggestion import Plans, gates_in

from .container import gate_container, gate_variables
from .text import comment, list_item, nested, omissions, title_of


def init_containers(plans: Plans, image: str) -> str:
    """Return one YAML document for each workload that needs a gate."""
    text = ""
    for stack, suggestions in plans.items():
        for workload, gate in gates_in(suggestions).items():
            title = title_of(workload, stack, plans)
            container = gate_container(gate, image, gate_variables(gate))
            text += "---\n" + comment(title) + nested("initContainers", list_item(container))
    if not text:
        text = "initContainers: []\n"
    return text + omissions(Promise(plans, {}))
