"""Tests of the options of `kube:` targets: errors, names, and comparisons of fields."""

from pathlib import Path

import pytest
from hypothesis import given, settings

from harness.attempts import Ask
from harness.errors import reports
from service_precheck.core.errors import UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.protocols.kube import fields
from service_precheck.reading import parse
from service_precheck.targets.target import Target
from tests.kubernetes.objects import ANY_OBJECT, READY, Object, condition
from tests.kubernetes.scripted import ApiServer, listed


@pytest.mark.parametrize(
    ("text", "expected_text"),
    [
        ("kube://", "the target does not name an object; write kube://[NAMESPACE/]KIND/NAME"),
        (
            "kube://pods",
            "is missing; write kube://pods/NAME, kube://pods#selector=... or kube://pods#all",
        ),
        (
            "kube://shop/pod#timeout=5m",
            (
                "kube://shop/pod/NAME, kube://shop/pod#selector=...#timeout=5m or "
                "kube://shop/pod#all#timeout=5m"
            ),
        ),
        ("kube://a/pod/b/c", "the target does not name an object"),
        (
            "kube://deploy/shop/web#exists",
            "the namespace must come before the kind; write kube://shop/deploy/web#exists",
        ),
        (
            "kube://certificate/nifi-ca",
            (
                "there is no built-in kind 'certificate'; "
                "write kube://certificate.cert-manager.io/nifi-ca"
            ),
        ),
        (
            "kube://flux-system/gitrepositories#all#min=2",
            "write kube://flux-system/gitrepositories.source.toolkit.fluxcd.io#all#min=2",
        ),
        ("kube://hpa/web", "write kube://hpa.autoscaling/web"),
        ("kube://*/pod#all", "'*' is not a namespace; write kube://pod#all-namespaces"),
        (
            "kube://*/pod#selector=app=web",
            "write kube://pod#all-namespaces#selector=app=web",
        ),
        ("kube://pod/web#all", "names both 'web' and several objects; write kube://pod#all"),
        (
            "kube://shop/pod#all-namespaces",
            "#all-namespaces contradicts the namespace shop; write kube://pod#all-namespaces",
        ),
        ("kube://node#all-namespaces", "a node has no namespace; write kube://node#all"),
        (
            "kube://shop/service#all",
            (
                "the gate counts the endpoints of only one service; "
                "write kube://shop/service/NAME, or add #exists"
            ),
        ),
        ("kube://a//b", "the target does not name an object"),
        ("kube://pods/../b", "'..' is not a valid name"),
        ("kube://pod/a b", "'a b' is not a valid name"),
        ("kube://pod/A_b", "'A_b' is not a valid name for a pod; use lower-case letters"),
        ("kube://pod/a_b", "'a_b' is not a valid name for a pod"),
        ("kube://cm/a:b", "'a:b' is not a valid name for a configmap"),
        ("kube://cm/-a", "'-a' is not a valid name for a configmap"),
        ("kube://cm/a.-b", "is not a valid name for a configmap"),
        ("kube://cm/a..b", "is not a valid name for a configmap"),
        ("kube://Shop/cm/a", "'Shop' is not a valid namespace"),
        ("kube://a.b/cm/a", "'a.b' is not a valid namespace"),
        (f"kube://{'a' * 64}/cm/a", "is not a valid namespace; use up to 63"),
        (
            "kube://shop/deploymnet/a#exists",
            "there is no built-in kind 'deploymnet'; write kube://shop/deployment/a#exists",
        ),
        ("kube://cluster/pg", "write kube://cluster.postgresql.cnpg.io/pg"),
        ("kube://a/deploymentconfig/b", "write other kinds as KIND.GROUP"),
        ("kube://a/gizmo/b", "write other kinds as KIND.GROUP"),
        ("kube://shop/web", "write kube://shop/KIND/web if it is a namespace, and other kinds as"),
        ("kube://gizmo.v1/a", "there is no built-in kind 'gizmo.v1'"),
        ("kube://gizmo./a", "there is no built-in kind 'gizmo.'"),
        ("kube://shop/node/a", "a node has no namespace; write kube://node/a"),
        (
            "kube://pod/a#selector=x",
            "the target names both 'a' and several objects; write kube://pod#selector=x",
        ),
        (
            "kube://pod#selector=app web",
            "'app web' is not a label selector",
        ),
        (
            "any(kube://pod#selector=app in (x,y))",
            "inside the option, write %2C",
        ),
        ("kube://pod/a#key=x", "a pod has no keys; use #key= with a configmap or a secret"),
        ("kube://pod/a#min=2", "#min= applies only to several objects; use it with a service"),
        ("kube://shop/ep/db", "no endpoint is ready; write kube://shop/service/db, or add #exists"),
        ("kube://endpointslice/db-x1", "write kube://service/NAME, or add #exists"),
        ("kube://pod/a#failed=wait", "#failed= is for jobs and deployments, not for a pod"),
        (
            "kube://job/a#condition=Complete#failed=fail",
            "remove #failed=, or remove #condition to wait for the job to complete",
        ),
        ("kube://deploy/a#jsonpath=.a#failed=fail", "remove #jsonpath to wait for the rollout"),
        ("kube://job/a#exists#failed=wait", "#failed= has no effect with #exists"),
        ("kube://job/a#absent#failed=fail", "#failed= has no effect with #absent"),
        (
            "kube://pod/a#same-node",
            "write kube://daemonset/NAME#same-node or kube://pod#selector=...#same-node",
        ),
        ("kube://ds#all#same-node", "#same-node needs a daemonset or pods"),
        ("kube://pod/a#exists#absent", "#exists and #absent contradict each other"),
        (
            "kube://pod/a#absent#condition=Ready",
            "#absent ignores the object's content; remove it or #condition",
        ),
        ("kube://pod/a#condition=Ready:Maybe", "is not a condition; write it like Ready"),
        ("kube://pod/a#condition=Ready=Maybe", "is not a condition; write it like Ready"),
        ("kube://pod/a#condition==True", "is not a condition; write it like Ready"),
        ("kube://pod/a#jsonpath=.items[*].x", "[*] is not an index; use a value like"),
        ("kube://pod/a#jsonpath=.items[?(@.a=1)].x", "filters are not supported"),
        (
            'kube://job/a#jsonpath={.status.conditions[?(@.type=="Failed")].status}=True',
            "filters are not supported; write #condition=Failed",
        ),
        (
            "kube://pod/a#jsonpath=.status.conditions[?(@.type=='Ready')].status:False",
            "filters are not supported; write #condition=Ready:False",
        ),
        (
            "kube://pod/a#jsonpath=.status.conditions[?(@.type=='Ready')].reason:Done",
            "filters are not supported; write #condition=NAME",
        ),
    ],
)
def test_error_is_explained(text: str, expected_text: str) -> None:
    """The parser reports an error in a target and explains it, before the probe connects."""
    with pytest.raises(UsageError) as error:
        parse(text)
    assert reports(error.value, expected_text)


@pytest.mark.parametrize(
    "text",
    [
        *("kube://clusterrole/system:node", "kube://shop/role/A_b", "kube://rolebinding/a:B"),
        *(
            "kube://gizmo.example.org/A_b",
            "kube://cm/kube-root-ca.crt",
            "kube://cm/0",
            "kube://Cm/a",
        ),
        f"kube://{'a' * 63}/pod/{'b' * 253}",
    ],
)
def test_unusual_names_are_allowed(text: str) -> None:
    """The name of a role may contain colons and capitals.

    An object of a custom kind may have any name.
    """
    assert isinstance(parse(text), Target)


@pytest.mark.parametrize(
    ("options", "cause", "seen"),
    [
        ("#condition=Ready", None, "Ready is True"),
        ("#condition=ready:true", None, "ready is True"),
        ("#condition=Ready:False", "not-ready", "Ready is True, not False"),
        ("#condition=Ready=True", None, "Ready is True"),
        ("#condition=Ready=False", "not-ready", "Ready is True, not False"),
        ("#condition=Other", "not-ready", "exists, but has no condition Other"),
        ("#condition=Old", "not-ready", "Old is outdated"),
        ("#condition=Old:False", "not-ready", "Old is outdated"),
        ("#jsonpath=.status.phase:Running", None, ".status.phase is Running"),
        ("#jsonpath={.status.phase}=Running", None, ".status.phase is Running"),
        ("#jsonpath={.status.phase}:Running", None, ".status.phase is Running"),
        ("#jsonpath=.status.phase=Running", None, ".status.phase is Running"),
        ("#jsonpath=.status.phase=Done", "not-ready", ".status.phase is Running, expected Done"),
        ("#jsonpath=.status.image=a:1=b", None, ".status.image is a:1=b"),
        ("#jsonpath=.status.image:a:1=b", None, ".status.image is a:1=b"),
        ("#jsonpath=.status.list[1].a:2", None, "is 2"),
        ("#jsonpath=.metadata.labels.app\\.io/x:y", None, "is y"),
        ("#jsonpath=.status.none", "not-ready", "exists, but has no field .status.none"),
        ("#jsonpath=.status.list[7]:2", "not-ready", "exists, but has no field .status.list[7]"),
        ("#jsonpath=.status.phase:Done", "not-ready", ".status.phase is Running, expected Done"),
        ("#jsonpath=.status.phase:Done|Running", None, ".status.phase is Running"),
        ("#jsonpath=.status.replicas:>1", None, ".status.replicas is 2"),
        ("#jsonpath=.status.replicas:>2", "not-ready", ".status.replicas is 2, expected > 2"),
        ("#jsonpath=.status.paused", None, ".status.paused is false"),
    ],
)
def test_condition_and_jsonpath(
    api: ApiServer, config: Path, ask: Ask, options: str, cause: str | None, seen: str
) -> None:
    """`condition` and `jsonpath` can compare any field of an object."""
    body: Object = {
        "metadata": {"name": "x", "generation": 2, "labels": {"app.io/x": "y"}},
        "status": {
            "phase": "Running",
            "list": [{}, {"a": 2}],
            "conditions": [READY, condition("Old", observedGeneration=1)],
        },
    }
    body["status"] |= {"image": "a:1=b", "replicas": 2, "paused": False}
    api.lists = [listed("1", body)]
    verdict = ask(f"kube://pod/x{options}#kubeconfig={config}")
    assert verdict.cause == cause
    assert seen in verdict.seen


@pytest.mark.parametrize(
    ("options", "cause", "seen"),
    [
        (".data.password", None, "exists, and .data.password is ***"),
        (".data", None, "exists, and .data is ***"),
        (".metadata.annotations.last", None, "exists, and .metadata.annotations.last is ***"),
        (".data.password:Zm9v", "not-ready", "exists, but .data.password has another value"),
        (".data.none", "not-ready", "exists, but has no field .data.none"),
    ],
)
@pytest.mark.parametrize("kind", ["secret", "Secrets"])
def test_values_of_secrets_are_hidden(
    api: ApiServer, config: Path, ask: Ask, kind: str, options: str, cause: str | None, seen: str
) -> None:
    """`jsonpath` can compare a field of a Secret with a value.

    No output contains the value of that field.
    """
    data = {"password": "aHVudGVyMg=="}
    last = {"last": '{"data":{"password":"aHVudGVyMg=="}}'}
    api.lists = [listed("1", {"metadata": {"name": "x", "annotations": last}, "data": data})]
    verdict = ask(f"kube://{kind}/x#jsonpath={options}#kubeconfig={config}")
    assert verdict.cause == cause
    assert verdict.seen.endswith(seen)
    assert "aHVud" not in f"{verdict.seen} {verdict.hint}"


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(ANY_OBJECT)
def test_any_object_gets_a_verdict(resource: Object) -> None:
    """Whatever an object contains, the probe returns a verdict and never crashes."""
    found = fields.compare_fields(resource, ("Ready",), (".status.phase:x",), hidden=False)
    assert isinstance(found, Verdict)
    assert isinstance(fields.compare_keys(resource, ("a",)), Verdict)
