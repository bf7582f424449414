"""Write the override file for a project of Docker Compose."""

from __future__ import annotations

import json
from collections.abc import Iterator

import yaml

from service_precheck.stack.model.api.compose import EnvFile, StartCondition
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.containers.gates import has_gate_image
from service_precheck.stack.model.objects.compose import ComposeService
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.routing.compose import compose_service_at
from service_precheck.stack.suggest.delivery import Promise
from service_precheck.stack.suggest.suggestion import Suggestion
from service_precheck.targets.values import write_duration

from .container import explanation, gate_mounts, gate_variables
from .text import as_yaml, nested, omissions

# A gate fails this many seconds after its last time limit, so that `docker compose up` ends.
GRACE = 180.0
_READY_FILE = "/dev/shm/ready"
_HEALTHCHECK = f"""\
healthcheck:
  test: [CMD, precheck, check, "file://{_READY_FILE}"]
  start_period: 1h
  start_interval: 1s
"""
_HEADER = """\
# Save this as compose.override.yaml next to your Compose file. If you already
# have an override file, choose another name, and add it with -f.
"""


def override_file(promise: Promise, image: str, time_limit: float | None) -> str:
    """Return a file that adds the gates of one project, and makes its services wait for them."""
    options = [f"--ready-file={_READY_FILE}"]
    if time_limit is not None:
        options.append(f"--timeout={write_duration(time_limit + GRACE)}")
    services = ""
    for (stack, client), gate in promise.gates.items():
        assert isinstance(client, ComposeService)
        name = _free_name(client, stack)
        body = _program(gate, image, options) + _shared(gate, client) + _HEALTHCHECK
        if servers := dict(_servers(gate, stack)):
            body += as_yaml({"depends_on": servers})
        services += nested(_key(name), body)
        services += as_yaml(
            {client.name: {"depends_on": {name: {"condition": StartCondition.HEALTHY}}}}
        )
    if not services:
        return "services: {}\n" + omissions(promise)
    return _HEADER + nested("services", services) + omissions(promise)


def _key(name: str) -> str:
    return as_yaml([name]).strip()[1:-1]


def _free_name(client: ComposeService, stack: Stack) -> str:
    name, number = f"{client.name}-ready", 1
    while name in stack.compose_services:
        number += 1
        name = f"{client.name}-ready-{number}"
    return name


def _program(gate: list[Suggestion], image: str, options: list[str]) -> str:
    text = yaml.safe_dump({"image": image})
    if not has_gate_image(Container(image=image)):
        text += "entrypoint: [service-precheck]\n"
    command = yaml.safe_dump(options)
    for suggestion in gate:
        target = suggestion.target.replace("$", "$$")
        command += f"{explanation(suggestion)}- {json.dumps(target)}\n"
    return text + nested("command", command)


def _shared(gate: list[Suggestion], client: ComposeService) -> str:
    """Return the fields that the gate takes from the application."""
    spec = client.compose
    references = {item.name: spec.references[item.name] for item in gate_variables(gate)}
    fields: dict[str, object] = {
        "environment": {name: text for name, text in references.items() if text},
        "secrets": [{"source": item.name, "target": item.mount_path} for item in gate_mounts(gate)],
        "profiles": list(spec.profiles),
        "network_mode": spec.network_mode,
        "links": list(spec.links),
    }
    if None in references.values():
        fields["env_file"] = list(map(_env_file, dict.fromkeys(spec.env_files)))
    if spec.networks != ("default",):
        fields["networks"] = list(spec.networks)
    return "".join(yaml.safe_dump({key: value}) for key, value in fields.items() if value)


def _env_file(file: EnvFile) -> object:
    if file.format:
        return {"path": file.path, "required": file.required, "format": file.format}
    return file.path if file.required else {"path": file.path, "required": False}


def _servers(gate: list[Suggestion], stack: Stack) -> Iterator[tuple[str, object]]:
    """Yield the gate's `depends_on`. The plan rules out a cycle only for a single server."""
    for suggestion in gate:
        if suggestion.is_hidden or len(suggestion.checks) > 1:
            continue
        if server := compose_service_at(suggestion.name, suggestion.workload, stack):
            yield server.name, {"condition": StartCondition.STARTED, "restart": True}
