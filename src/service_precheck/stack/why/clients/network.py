"""Explain why the network does not carry a connection."""

from service_precheck.core.text import listed
from service_precheck.stack.model.objects.networking import NetworkPolicy
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.routing.route import Route
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blocker, Diagnosis
from service_precheck.stack.why.fetching.cluster import Cluster


def no_dns_server(cluster: Cluster, client: Pod) -> Diagnosis:
    """Return why a pod gets no answer from the cluster's DNS server."""
    if policies := cluster.policies_against_dns(client):
        return blocked_by(cluster, "the cluster's DNS server", policies)
    command = cluster.command("kube-system", "get pods -l k8s-app=kube-dns")
    return Diagnosis(CauseKind.OUTSIDE, "the cluster's DNS server does not work", (), command)


def blocked_by(cluster: Cluster, server: str, policies: list[NetworkPolicy]) -> Diagnosis:
    """Return the cause that network policies forbid a connection."""
    names = listed(dict.fromkeys(map(cluster.called, policies)), "or")
    sentence = f"{server} does not answer, probably because of the network policy {names}"
    command = cluster.command(policies[-1].namespace, "describe networkpolicies")
    objects = tuple(policy.reference for policy in policies)
    return Diagnosis(CauseKind.POLICY, sentence, objects, command, "then allow this connection")


def no_local_pod(cluster: Cluster, route: Route, node: str) -> Blocker | None:
    """Return the blocker of a node-local Service without a ready pod on the client's node."""
    service, pods = route.service, route.local_pods
    if pods is None:
        return None
    if not pods:
        problem = "has internalTrafficPolicy: Local, but no pod on the client's node"
        sentence = f"the service {cluster.called(service)} {problem}"
        advice = f"then run one of its pods on {node}, or remove internalTrafficPolicy"
        return cluster.blame(CauseKind.POLICY, service, sentence, advice, "get pods -o wide")
    if service.publishes_early or any(pod.ready_since for pod in pods):
        return None
    return cluster.subject(pods[0])
