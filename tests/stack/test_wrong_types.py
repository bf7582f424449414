"""No command crashes on a field of the wrong type."""

import json
from collections.abc import Iterator
from contextlib import suppress
from itertools import cycle
from typing import Any

import pytest

from harness.builders import graph_of
from service_precheck.cli import dispatch
from service_precheck.core.errors import UsageError
from service_precheck.stack.graph import show
from service_precheck.stack.graph.graph import Graph
from service_precheck.stack.lint.rules import findings
from tests.stack.snapshot import Snapshot
from tests.stack.twins import stacks
from tests.stack.twins.cases import BROKEN, Case

WRONG_VALUES: tuple[object, ...] = (7, "text", ["item"], {"key": []}, True)
BUILDERS = (
    stacks.external_secret,
    stacks.harmless_policy,
    stacks.rollout_aborted,
    stacks.rollout_workload_ref,
    stacks.route_port,
    stacks.sleeping_database,
    stacks.sync_by_annotation,
)


def places(value: object, path: str = "") -> Iterator[tuple[Any, Any, str]]:
    """Yield the parent, the key and the path of each part of a JSON value."""
    if isinstance(value, dict | list):
        for key in list(value) if isinstance(value, dict) else range(len(value)):
            yield value, key, f"{path}.{key}"
            yield from places(value[key], f"{path}.{key}")


def run_all_commands(snapshot: Snapshot) -> None:
    startup = graph_of(*snapshot.objects)
    list(findings(startup))
    json.loads("".join(show.as_json([Graph(startup.stack)])))
    with suppress(UsageError):
        assert snapshot.text()


@pytest.mark.slow
@pytest.mark.timeout(300)
@pytest.mark.parametrize("case", [case for case in BROKEN if case.build in BUILDERS], ids=str)
def test_each_field(case: Case) -> None:
    """Each field in the spec and the status of a cluster's objects gets a wrong value in turn."""
    snapshot = Snapshot.read(case.snapshot)
    wrong_values = cycle(WRONG_VALUES)
    one_of_each_kind = {manifest["kind"]: manifest for manifest in snapshot.objects}
    for kind, manifest in one_of_each_kind.items():
        # One case is enough for the built-in kinds. Its search goes through a gate to a server.
        if "." not in manifest["apiVersion"] and case.build is not stacks.harmless_policy:
            continue
        for parent, key, path in places(manifest):
            if not path.startswith((".spec", ".status")):
                continue
            right = parent[key]
            parent[key] = next(value for value in wrong_values if type(value) is not type(right))
            print(kind, path, parent[key])
            run_all_commands(snapshot)
            parent[key] = right


def test_note_about_a_cluster(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """`why` and `graph` name the field, but not its value."""
    (case,) = (case for case in BROKEN if case.build is stacks.rollout_aborted)
    snapshot = Snapshot.read(case.snapshot)
    (container,) = snapshot.manifest("Rollout", "")["spec"]["template"]["spec"]["containers"]
    container["env"] = "TOKEN=hunter2"
    snapshot.replace_cluster(monkeypatch)
    dispatch.run(["graph", "--cluster"], {})
    for notes in (capsys.readouterr().err, snapshot.text()):
        assert "containers[0].env" in notes
        assert "hunter2" not in notes
