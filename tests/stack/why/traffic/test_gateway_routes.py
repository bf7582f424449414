"""`why` checks the routes of the Gateway API. These tests write all their statuses themselves."""

import pytest

from service_precheck.core.errors import UsageError
from tests.stack.snapshot import Json, Snapshot
from tests.stack.twins import operators, stacks
from tests.stack.twins.cases import Case
from tests.stack.twins.operators import condition
from tests.stack.why.traffic.answers import causes, is_up_with_note

ROUTE = "httproute/south"
REJECTION = condition("Accepted", "False", "NoMatchingParent", "password=hunter2")
NOT_FOUND = condition("ResolvedRefs", "False", "BackendNotFound")
every_question = pytest.mark.parametrize("question", ["", ROUTE, "south", "bakery", "svc/bakery"])


def bakery(problem: Json | None = None, **backend: object) -> Snapshot:
    """Return a healthy server, and a route to it with some changes."""
    snapshot = Snapshot.read(Case(stacks.route_port).snapshot)
    snapshot.now += 3600
    fresh = operators.route("south", "bakery", 80, problem)
    route_in(snapshot).update(spec=fresh["spec"], status=fresh["status"])
    backends_in(snapshot)[0].update(backend)
    snapshot.objects.append(
        {
            "apiVersion": "gateway.networking.k8s.io/v1",
            "kind": "Gateway",
            "metadata": {"name": "edge", "namespace": "shop"},
        }
    )
    return snapshot


def route_in(snapshot: Snapshot) -> Json:
    return snapshot.manifest("HTTPRoute", "south")


def backends_in(snapshot: Snapshot) -> list[Json]:
    backends: list[Json] = route_in(snapshot)["spec"]["rules"][0]["backendRefs"]
    return backends


@every_question
def test_a_wrong_port(question: str) -> None:
    """Each question finds it. The controller's report of it is not a second cause."""
    assert causes(bakery(NOT_FOUND, port=81), question) == [("port", ROUTE)]
    healthy = bakery().answer(question)
    assert (healthy.verdict, healthy.notes) == ("up", ())


@every_question
def test_a_rejected_route(question: str) -> None:
    """The rejection also concerns the backends. Its quote is masked."""
    snapshot = bakery(REJECTION)
    assert causes(snapshot, question) == [("route", ROUTE)]
    assert "hunter2" not in snapshot.text(question)


def test_a_grpc_route() -> None:
    """It has the same fields."""
    snapshot = bakery(name="bakerry")
    route_in(snapshot)["kind"] = "GRPCRoute"
    assert causes(snapshot) == [("missing", "grpcroute/south")]


def test_a_backend_in_another_namespace() -> None:
    """The Service with the same name in the route's namespace does not count."""
    snapshot = bakery(namespace="mill")
    assert causes(snapshot) == [("missing", ROUTE)]
    snapshot.forbidden.add("--namespace=mill")
    assert is_up_with_note(snapshot, ROUTE, "mill")


def test_a_backend_that_is_down_in_another_namespace() -> None:
    """Nothing else in the route's namespace leads to this workload."""
    snapshot = Snapshot.of("short-name-of-another-namespace")
    route = route_in(bakery(name="redis", namespace="elsewhere", port=6379))
    snapshot.objects.append(route)
    snapshot.objects.remove(snapshot.manifest("Pod", "redis"))
    snapshot.objects.remove(snapshot.manifest("Pod", "cart"))
    snapshot.objects.remove(snapshot.manifest("Deployment", "cart"))
    (explanation,) = snapshot.answer().explanations
    assert list(map(str, explanation.resources)) == [ROUTE, "deployment/redis"]


@pytest.mark.parametrize(
    "problem",
    [
        condition("ResolvedRefs", "False", "RefNotPermitted"),
        condition("PartiallyInvalid", "True", "UnsupportedValue"),
        NOT_FOUND,
    ],
)
def test_a_backend_of_another_kind(problem: Json) -> None:
    """Only the controller can judge it."""
    assert causes(bakery(group="serving.knative.dev", name="oven")) == []
    assert causes(bakery(problem, group="serving.knative.dev", name="oven")) == [("route", ROUTE)]


def test_a_missing_backend_without_weight() -> None:
    """No request goes there, although the controller reports it."""
    snapshot = bakery(NOT_FOUND)
    backends_in(snapshot).append({"name": "canary", "port": 80, "weight": 0})
    assert is_up_with_note(snapshot, ROUTE, "canary")


def test_a_former_parent() -> None:
    """Its controller may never remove its report."""
    snapshot = bakery()
    report = {"parentRef": {"name": "former"}, "conditions": [REJECTION]}
    route_in(snapshot)["status"]["parents"].append(report)
    assert causes(snapshot, ROUTE) == []


def test_a_report_about_an_older_version() -> None:
    """It is evidence neither against the route nor for it."""
    snapshot = bakery(REJECTION)
    route_in(snapshot)["metadata"]["generation"] = 2
    assert is_up_with_note(snapshot, ROUTE)


@pytest.mark.parametrize(("earlier", "verdict"), [(0, "broken"), (3600, "starting")])
def test_no_status(earlier: int, verdict: str) -> None:
    """The namespace gets a note, but the route itself is not up."""
    snapshot = bakery()
    snapshot.now -= earlier
    del route_in(snapshot)["status"]
    assert is_up_with_note(snapshot, ROUTE)
    assert snapshot.answer(ROUTE).verdict == verdict


def test_a_missing_gateway() -> None:
    """No controller reports this error."""
    snapshot = bakery()
    route_in(snapshot)["spec"]["parentRefs"] = [{"name": "egde"}]
    assert causes(snapshot) == [("missing", ROUTE)]


@pytest.mark.parametrize("name", ["Accepted", "Programmed"])
def test_a_broken_gateway(name: str) -> None:
    """It accepts routes although it has no address."""
    snapshot = bakery()
    failure = condition(name, "False", "AddressNotAssigned")
    snapshot.manifest("Gateway", "edge")["status"] = {"conditions": [failure]}
    assert causes(snapshot) == [("route", "gateway/edge")]


def test_forbidden_routes() -> None:
    """The role `view` does not cover them. Only a question about one of them fails."""
    snapshot = bakery(REJECTION)
    snapshot.forbidden |= {"httproutes.gateway.networking.k8s.io", "httproute"}
    assert is_up_with_note(snapshot, "httproutes")
    with pytest.raises(UsageError, match="cannot list"):
        snapshot.answer(ROUTE)
