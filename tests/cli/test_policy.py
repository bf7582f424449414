"""`precheck policy`, and the gate's option for the annotation.

tests/cluster/test_policy.py shows what the policy does in a real cluster.
"""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from tests.helpers.process import call, run

IMAGE = "--image=registry.example:5000/service-precheck@sha256:0123"


@pytest.mark.parametrize(("options", "version"), [((), "v1"), (("--beta",), "v1beta1")])
def test_one_policy_and_its_binding(options: tuple[str, ...], version: str) -> None:
    """Both have the chosen version of the API, and the policy has the image."""
    text = call("policy", IMAGE, *options).stdout
    policy, binding = yaml.safe_load_all(text)
    assert (
        policy["apiVersion"] == binding["apiVersion"] == f"admissionregistration.k8s.io/{version}"
    )
    assert binding["spec"]["policyName"] == policy["metadata"]["name"]
    assert f'image: "{IMAGE.partition("=")[2]}"' in text


def test_names_of_namespaces_stay_text() -> None:
    """YAML would read these names as a boolean and a number."""
    policy, _ = yaml.safe_load_all(call("policy", IMAGE, "-n", "no", "-n", "123").stdout)
    (by_name,) = policy["spec"]["matchConstraints"]["namespaceSelector"]["matchExpressions"]
    assert by_name["values"] == ["no", "123"]


@pytest.mark.parametrize(
    "arguments", [('--image=a", command: ["sh"]',), (IMAGE, "--namespace=a,b"), (IMAGE, "db:5432")]
)
def test_invalid_input(arguments: tuple[str, ...]) -> None:
    """Nothing reaches kubectl."""
    done = call("policy", *arguments)
    assert (done.status, done.stdout) == (2, "")


@pytest.mark.slow
def test_the_gate_ignores_its_variables(tmp_path: Path) -> None:
    """They belong to the application. Other variables work in targets."""
    variables = {"PRECHECK_TARGETS": "--", "PRECHECK_FROM": "absent", "DIR": str(tmp_path)}
    assert run("--annotation=# A comment\n\nfile://env(DIR)\n", env=variables).status == 0


@pytest.mark.slow
@pytest.mark.parametrize("line", ["--version", "--", "/bin/true", "any(db, EXEC:///bin/true)"])
def test_a_line_is_only_a_target(line: str) -> None:
    """The error names the annotation and the line."""
    done = run(f"--annotation=localhost\n{line}")
    assert done.status == 2
    assert "service-precheck/wait-for:2" in done.stderr
