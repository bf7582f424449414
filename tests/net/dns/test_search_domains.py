"""Tests for the warning about a search domain that keeps an application from a name."""

import pytest

from harness.fixtures import Enter
from harness.names import Reply, ScriptedDNS
from harness.netns import Etc, resolv_conf
from harness.ports import loopback_address
from harness.process import need, run
from harness.sockets import Server, hang
from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.net.dns import message
from service_precheck.net.dns.message import Answer
from tests.net.dns.simulated import Clock, Zone, found, make_resolver, negative_answer

SEARCH = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local", "corp.example")
VENDOR, DB = "api.vendor.example", "db.shop.svc.cluster.local"
WILDCARD = "203.0.113.1"


def warnings(
    monkeypatch: pytest.MonkeyPatch, domain: str, *names: str, ndots: int = 5
) -> list[str]:
    """Look up names in a pod whose node's domain behaves like this, and return the warnings."""
    clock = Clock(monkeypatch)

    def answer(name: str, _rtype: int, _now: float) -> Answer:
        if name in (VENDOR, DB):
            return found(name)
        if not name.endswith(".corp.example") or domain == "healthy":
            return negative_answer(30)
        if domain in Cause.__members__.values():
            raise blocked(Cause(domain), "no answer")
        return (
            negative_answer(30, message.NOERROR) if domain == "empty" else found(name, value=domain)
        )

    resolver = make_resolver(Zone(clock, answer), *SEARCH, ndots=ndots)
    log: list[str] = []
    for name in names:
        assert resolver.find(name, (message.A,), clock.now + 2, warn=log.append).values == (
            "192.0.2.1",
        )
    return log


@pytest.mark.parametrize(("name", "ndots"), [(VENDOR, 2), (DB, 4)])
@pytest.mark.parametrize(
    ("domain", "problem"),
    [(WILDCARD, f"to {WILDCARD}"), ("resolver-failure", "an error"), ("empty", "no records")],
)
def test_a_domain_that_hides_a_name(
    monkeypatch: pytest.MonkeyPatch, name: str, ndots: int, domain: str, problem: str
) -> None:
    """The name resolves. One warning names the domain and the remedies, however many targets it
    affects. Without a final dot, even a Service's full name goes through the search list."""
    (warning,) = warnings(monkeypatch, domain, name, VENDOR, DB)
    assert warning.startswith("the search domain corp.example ")
    assert problem in warning
    assert f"{name}. with a final dot, or set ndots to {ndots} " in warning


@pytest.mark.parametrize("domain", ["healthy", "resolver-timeout", "192.0.2.1"])
def test_a_domain_that_does_no_proven_harm(monkeypatch: pytest.MonkeyPatch, domain: str) -> None:
    """The gate does not warn if the domain denies the name, is slow, or has the same address."""
    assert warnings(monkeypatch, domain, VENDOR) == []


@pytest.mark.parametrize(
    ("name", "ndots"), [("db", 5), ("db.shop.svc", 5), (f"{VENDOR}.", 5), (VENDOR, 2), (DB, 4)]
)
def test_a_name_that_never_reaches_the_domain(
    monkeypatch: pytest.MonkeyPatch, name: str, ndots: int
) -> None:
    """The gate does not warn if the C library finds the name first, as after each remedy."""
    assert warnings(monkeypatch, WILDCARD, name, ndots=ndots) == []


@pytest.mark.system
@pytest.mark.parametrize("has_port", [False, True])
def test_the_gate_warns_where_the_c_library_goes_wrong(enter: Enter, has_port: bool) -> None:
    """The real C library returns the wildcard's address. The gate opens, and logs that address."""
    dns = enter(ScriptedDNS(host=loopback_address(), port=53))
    dns.add(VENDOR, "A", "127.0.0.1")
    dns.script("*.corp.example", Reply(records=[("A", WILDCARD)]))
    etc = enter(Etc(resolv_conf(dns.host, search=SEARCH, options="ndots:5")))
    getent = [need("getent", "libc-bin"), "ahostsv4", VENDOR]
    target = f"{VENDOR}:{enter(Server(hang)).port}" if has_port else VENDOR
    done = run(target, "--", *getent, inside=[etc])
    assert done.stdout.startswith(WILDCARD)
    assert done.stderr.count(f"the search domain corp.example resolves {VENDOR}.corp.example") == 1
