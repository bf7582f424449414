"""`precheck lint` warns if the command line of a gate would contain a password."""

import pytest

from harness.builders import Json, applied, graph_of, release, with_pod, workload
from service_precheck.stack.lint.findings import Rule
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.containers.commands import commands_run
from service_precheck.stack.model.containers.resolved import resolved_container

SECRET = {
    "apiVersion": "v1",
    "kind": "Secret",
    "metadata": {"name": "keys"},
    "stringData": {"DB": "postgresql://app:hunter2@db/shop", "CACHE_URL": "redis://cache"},
}
POST_BUILD = {"substituteFrom": [{"kind": "Secret", "name": "settings"}]}


@pytest.mark.parametrize("program", [[], ["precheck", "monitor"]])
@pytest.mark.parametrize(
    ("target", "post_build", "exposed"),
    [
        ("$(DB)", {}, ["DB"]),
        ("$$(DB)", {}, []),
        ("$(DB)", POST_BUILD, ["DB"]),
        ("env(DB)", POST_BUILD, []),
        ("$(CACHE_URL)", {}, []),
        ("any(a:1, $(SEALED_URL)#name=db)", POST_BUILD, ["SEALED_URL"]),
        ("mysql://$(USER):$(WORD)@$(HOST)", {}, ["WORD"]),
        ("${API_URL}/ready?key=${API_TOKEN}", POST_BUILD, ["API_TOKEN"]),
    ],
)
def test_warning(program: list[str], target: str, post_build: Json, exposed: list[str]) -> None:
    """The warning recommends `env(NAME)`, and does not show the value."""
    gate: Json = {"name": "gate", "image": "service-precheck", "command": program, "args": [target]}
    gate["envFrom"] = [{"secretRef": {"name": name}} for name in ("keys", "sealed")]
    apps = release("apps", postBuild=post_build)
    shop = with_pod(workload("shop"), initContainers=[gate])
    found = list(findings(graph_of(SECRET, apps, *applied("apps", shop))))
    remedies = [finding.remedy for finding in found if finding.rule is Rule.COMMAND_LINE]
    assert len(remedies) == len(exposed)
    assert all(f"write env({name})" in remedies[0] for name in exposed)
    assert not any("hunter2" in finding.problem + finding.remedy for finding in found)


@pytest.mark.slow
@pytest.mark.parametrize(
    "target",
    ["${" + "a" * 120_000, "$(A)" * 25_000, "env(A)" * 2000, f"redis://:{'env(PASS)' * 5000}@a"],
    ids=["flux", "kubernetes", "env", "secret"],
)
def test_long_arguments(target: str) -> None:
    """lint rejects the target, without taking minutes or filling the memory."""
    env = [{"name": "A", "value": "a=" * 50_000}, {"name": "PASS", "value": "hunter2"}]
    gate: Json = {"name": "gate", "command": ["service-precheck", target], "env": env}
    graph = graph_of(with_pod(workload("shop"), initContainers=[gate]))
    assert Rule.TARGET in {finding.rule for finding in findings(graph)}
    (shop,) = graph.stack.workloads
    (call,) = commands_run(resolved_container("gate", shop, graph.stack))
    assert len("".join(call.arguments)) < 1_000_000
