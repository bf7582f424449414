"""`lint` knows that a wait with `#on-timeout=start` ends."""

import pytest

from harness.builders import Json, graph_of, service, workload
from service_precheck.stack.lint.rules import findings

START = "#timeout=2m#on-timeout=start"


def found_with(a: Json, *others: Json) -> list[str]:
    """Return the findings in a stack in which `b` waits for `a`, and `c` for nobody."""
    stack = (a, workload("b", "a:80"), workload("c"), *map(service, "abc"), *others)
    return [f"{finding.level} {finding.rule}" for finding in findings(graph_of(*stack))]


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        (f"b:80{START}", []),
        (f"all(b:80, c:80){START}", []),
        (f"all(b:80{START}, c:80)", []),
        (f"any(b:80{START}, http://b{START})", []),
        (f"any(b:80{START}, http://b)", ["error cycle"]),
        (f"all(c:80{START}, b:80)", ["error cycle"]),
        ("c:80#timeout=1m#on-timeout=fail", ["warning timeout"]),
        (f"c:81{START}", ["warning port"]),
        (f"exec:///bin/check{START}", []),
        (f"env(URL){START}", ["warning target"]),
        (f"redis://c:80#password-env=PASSWORD{START}", ["warning target"]),
        (f"env(URL)#nonsense{START}", ["error target"]),
    ],
)
def test_findings(target: str, expected: list[str]) -> None:
    """Only an error that keeps the gate closed is an error."""
    assert found_with(workload("a", target)) == expected


def test_url_from_a_secret() -> None:
    """The model drops most options of such a target, but not this one."""
    a = workload("a", f"env(URL)#role=primary{START}")
    a["spec"]["template"]["spec"]["initContainers"][0]["envFrom"] = [{"secretRef": {"name": "s"}}]
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}
    assert found_with(a, secret | {"stringData": {"URL": "postgresql://u:p@b:80/shop"}}) == []


def test_check_ignores_the_option() -> None:
    """An init container with `precheck check` fails until its target is ready."""
    a = workload("a", f"b:80{START}")
    a["spec"]["template"]["spec"]["initContainers"][0]["command"] = ["precheck", "check"]
    assert "error cycle" in found_with(a)
