"""Names that lead out of the cluster, or only seem to."""

import pytest

from service_precheck.core.causes import Cause
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.clients.causes import meaning
from tests.stack.why.asking import Fault, Words, expect
from tests.stack.why.situations import waiting_for_api


@pytest.mark.parametrize(
    ("host", "kind", "facts"),
    [
        ("mysql-0.mysql", CauseKind.MISSING, ["mysql"]),
        ("db.data", CauseKind.MISSING, ["db", "data"]),
        ("db-0.db.data", CauseKind.MISSING, ["db", "data"]),
        ("api.shop.cluster.local", CauseKind.MISSING, [".svc"]),
        ("db-1.com", CauseKind.OUTSIDE, []),
        ("api.example.dev", CauseKind.OUTSIDE, []),
    ],
)
@pytest.mark.parametrize("cause", ["name-not-found", "resolver-timeout"])
def test_a_name_that_may_be_meant_for_the_cluster(
    host: str, kind: CauseKind, facts: list[str], cause: str
) -> None:
    """If a name that does not resolve may mean a Service, `why` does not claim that it is outside
    the cluster."""
    snapshot = waiting_for_api(f"{host}:80: no address [{cause}]")
    found = expect(
        snapshot,
        "web",
        Fault(kind, "deployment/web", f"{host}:80", meaning(Cause.NAME_NOT_FOUND)),
    )
    besides_the_host = Words(found.cause.sentence.replace(host, ""))
    for fact in facts:
        assert fact in besides_the_host
    assert ("api.shop.svc" in found.advice) == (".svc" in facts)


@pytest.mark.parametrize(
    ("host", "cause", "kind"),
    [
        ("10.96.50.80", "name-not-found", CauseKind.LOOKUP),
        ("erp.example.org", "name-not-found", CauseKind.OUTSIDE),
        ("10.96.50.80", "refused", CauseKind.OUTSIDE),
    ],
)
def test_an_alias_for_an_address(host: str, cause: str, kind: CauseKind) -> None:
    """An IP address in `externalName` is the cause, unless the name has resolved all the same."""
    snapshot = waiting_for_api(f"api:80: no connection [{cause}]")
    snapshot.manifest("Service", "api")["spec"] = {"type": "ExternalName", "externalName": host}
    expect(snapshot, "web", Fault(kind, "service/api", host))
