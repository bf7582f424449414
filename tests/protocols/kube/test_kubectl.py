"""Tests of the translation of kubectl's command lines into targets.

`tests/cluster/test_kube.py` runs the commands of the documentation and their targets in a real cluster.
"""

from __future__ import annotations

import pytest

from service_precheck.core.errors import OperatorError, suggestion
from service_precheck.protocols.kube.kubectl import translate
from service_precheck.targets.grammar import parse
from tests.bed.mistakes import reports
from tests.protocols.kube.documented import TRANSLATIONS


@pytest.mark.parametrize(("command", "target"), TRANSLATIONS)
def test_documented_translation(command: str, target: str) -> None:
    """A gate that gets a command of the documentation shows the target next to it."""
    parse(target)
    with pytest.raises(OperatorError) as error:
        parse(command)
    assert reports(error.value, f"this is written for kubectl; {suggestion(target)}")


@pytest.mark.parametrize(
    ("command", "target"),
    [
        ("deploy/web", "kube://deploy/web"),
        ("shop/deploy/web", "kube://shop/deploy/web"),
        ("certificate/nifi-ca", "kube://certificate.cert-manager.io/nifi-ca"),
        ("pod/x -n shop", "kube://shop/pod/x"),
        ("pods --all --namespace=shop", "kube://shop/pods#all"),
        # k8s-wait-for
        ("job migrate", "kube://job/migrate"),
        ("job-wr migrate", "kube://job/migrate"),
        ("pod -lapp=web", "kube://pod#selector=app=web"),
        ("oc -n shop wait pod/a pod/b", "kube://shop/pod/a kube://shop/pod/b"),
        (
            "kubectl wait node/a -n shop --for condition=Ready=false",
            "kube://node/a#condition=Ready=false",
        ),
        ("kubectl wait widget.example.org/a", "kube://widget.example.org/a"),
        (
            "kubectl wait pod/a --for='jsonpath={.status.conditions[?(@.type==\"Ready\")].status}=True'",
            "kube://pod/a",
        ),
        # Other texts, and commands that no target can replace.
        ("api.shop.svc/healthz", ""),
        ("localhost:8080/health", ""),
        ("a/b/c/d", ""),
        ("db 5432", ""),
        ("pod", ""),
        ("pod/a b", ""),
        ("kubectl get pods", ""),
        ("kubectl wait", ""),
        ("kubectl wait pods", ""),
        ("kubectl wait cm/a --for=jsonpath='{.data.p}=a|b'", ""),
        ("kubectl wait cm/a --for=jsonpath='{.data.p}>=5'", ""),
        ("kubectl rollout status deploy/web --watch=false", ""),
        ("kubectl wait widget/a", ""),
        ("kubectl wait -f pod.yaml --for=condition=Ready", ""),
        ("kubectl wait 'pod/a", ""),
    ],
)
def test_translation(command: str, target: str) -> None:
    """Parts of commands have a translation, too, but only if they certainly name objects."""
    assert translate(command) == target


def test_options_stay() -> None:
    """The suggested target keeps the options of the wrong one."""
    for text in ("deploy/web#timeout=5m", "kube://deploy/web -n shop#timeout=5m"):
        with pytest.raises(OperatorError) as error:
            parse(text)
        where = "shop/" if "shop" in text else ""
        assert reports(error.value, f"write kube://{where}deploy/web#timeout=5m")
