"""Policies and DNS settings between a client and a ready server."""

import json

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.asking import Fault, expect
from tests.stack.why.situations import API_REFUSES, DNS_IS_DOWN, waiting_for_api

API_IS_SILENT = Fault(
    CauseKind.DEPENDENCY, "deployment/api deployment/web", "api:80", command="connect-timeout"
)
ALIAS = {"hostAliases": [{"ip": "10.96.250.17", "hostnames": ["api", "old"]}]}
SILENT = "api:80: 10.96.250.17:80 did not answer within 3 s [connect-timeout] {ip=10.96.250.17}"
UNKNOWN = "api:80: no such name: api (DNS server 10.0.0.2) [name-not-found]"


def wrong_lookup(*facts: str) -> Fault:
    return Fault(CauseKind.LOOKUP, "deployment/web", "api", *facts)


@pytest.mark.parametrize(
    ("app", "fault"),
    [
        ("api", Fault(CauseKind.POLICY, "networkpolicy/deny", "api:80", "deny")),
        ("other", API_IS_SILENT),
    ],
)
def test_network_policy(app: str, fault: Fault) -> None:
    """If a ready pod does not answer, `why` names the policies that apply to this pod, and no
    others."""
    snapshot = waiting_for_api("api:80: did not answer [connect-timeout]")
    spec = {"podSelector": {"matchLabels": {"app": app}}, "policyTypes": ["Ingress"]}
    metadata = {"name": "deny", "namespace": "shop"}
    kind = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy"}
    snapshot.objects.append({**kind, "metadata": metadata, "spec": spec})
    expect(snapshot, "web", fault)


@pytest.mark.parametrize(
    ("cause", "otherwise"), [("connect-timeout", API_IS_SILENT), ("refused", API_REFUSES)]
)
@pytest.mark.parametrize(
    ("policy", "node", "blamed"),
    [("Local", "far", True), ("Local", "", False), ("Cluster", "far", False)],
)
def test_a_service_for_its_own_node(
    cause: str, otherwise: Fault, policy: str, node: str, blamed: bool
) -> None:
    """With `internalTrafficPolicy: Local`, a ready pod on another node does not help a client."""
    snapshot = waiting_for_api(f"api:80: no connection [{cause}]")
    snapshot.manifest("Service", "api")["spec"]["internalTrafficPolicy"] = policy
    snapshot.manifest("Pod", "api")["spec"]["nodeName"] = (
        node or snapshot.manifest("Pod", "web")["spec"]["nodeName"]
    )
    local = Fault(CauseKind.POLICY, "service/api", "internalTrafficPolicy: Local")
    expect(snapshot, "web", local if blamed else otherwise)


@pytest.mark.parametrize(
    ("spec", "line", "fault"),
    [
        (ALIAS, SILENT, wrong_lookup("10.96.250.17", "hostAliases")),
        ({}, SILENT, wrong_lookup("10.96.250.17")),
        ({"dnsPolicy": "Default"}, UNKNOWN, wrong_lookup("dnsPolicy: Default")),
        ({"dnsPolicy": "None"}, "api:80: no [resolver-timeout]", wrong_lookup("dnsPolicy: None")),
        ({"hostNetwork": True}, UNKNOWN, wrong_lookup("hostNetwork", "dnsPolicy")),
        (
            ALIAS,
            SILENT.replace("api", "old"),
            Fault(CauseKind.OUTSIDE, "deployment/web", "old:80", "hostAliases", "10.96.250.17"),
        ),
        # These settings are not the reason.
        ({"dnsConfig": {"searches": ["x"]}}, "api:80: no [resolver-timeout]", DNS_IS_DOWN),
        ({"hostNetwork": True}, "api:80: no [refused] {ip=ADDRESS}", API_REFUSES),
        (
            {"hostAliases": [{"ip": "ADDRESS", "hostnames": ["old"]}]},
            "old:80: no [refused] {ip=ADDRESS}",
            API_REFUSES,
        ),
    ],
)
def test_a_name_that_misses_its_service(spec: Json, line: str, fault: Fault) -> None:
    """If the pod's own settings lead it elsewhere, `why` does not blame the Service or the
    network."""
    address = Snapshot.of("endpoint-reports-down").manifest("Service", "api")["spec"]["clusterIP"]
    spec, line = json.loads(json.dumps([spec, line]).replace("ADDRESS", address))
    snapshot = waiting_for_api(line)
    snapshot.manifest("Pod", "web")["spec"].update(spec)
    assert ("hostAliases" in expect(snapshot, "web", fault).sentence) == (spec == ALIAS)


@pytest.mark.parametrize("has_log", [True, False])
@pytest.mark.parametrize("own_port", [80, 81])
@pytest.mark.parametrize("host", ["api", "web", "proxy"])
def test_an_alias_for_localhost(host: str, own_port: int, has_log: bool) -> None:
    """If an alias hides the Service of another workload, the alias is wrong.

    Otherwise the pod waits for itself.
    """
    snapshot = waiting_for_api(f"{host}:80: 127.0.0.1:80 refused the connection [refused]")
    spec = snapshot.manifest("Pod", "web")["spec"]
    spec["hostAliases"] = [{"ip": "127.0.0.1", "hostnames": [host]}]
    spec["containers"][0]["ports"] = [{"containerPort": own_port}]
    if not has_log:
        snapshot.logs.clear()
    if host == "api":
        expect(snapshot, "web", wrong_lookup("127.0.0.1", "hostAliases"))
    else:
        found = expect(snapshot, "web", Fault(CauseKind.CYCLE, "deployment/web"))
        assert "restartPolicy" not in found.advice


@pytest.mark.parametrize(
    ("spec", "advice"),
    [
        (ALIAS, "hostAliases"),
        ({"dnsPolicy": "Default"}, "dnsPolicy: ClusterFirst"),
        ({"dnsPolicy": "Default", "hostNetwork": True}, "dnsPolicy: ClusterFirstWithHostNet"),
        ({"hostNetwork": True}, "dnsPolicy: ClusterFirstWithHostNet"),
        ({"dnsPolicy": "None"}, "dnsPolicy: ClusterFirst"),
    ],
)
def test_the_advice_for_a_lookup(spec: Json, advice: str) -> None:
    """The advice is about the setting that the pod has."""
    snapshot = waiting_for_api(UNKNOWN)
    snapshot.manifest("Pod", "web")["spec"].update(spec)
    found = expect(snapshot, "web", wrong_lookup())
    assert advice in found.advice
    assert "deployment/web" in found.advice
