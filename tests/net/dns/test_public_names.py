"""Names of missing Services that somebody owns on the Internet, with the DNS server of real
clusters.

The pod is in the namespace `shop`. The cluster also has the namespace `dev`. The scripted server
`internet` answers all queries that CoreDNS forwards.
"""

import time

import pytest

from harness.fixtures import Enter
from harness.names import Reply, ScriptedDNS
from harness.nameservers import ClusterDNS
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.process import run
from harness.sockets import Server, say
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.net.dns.resolver import Resolver
from service_precheck.system import clock
from tests.net.dns.simulated import Set

POD = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local")
STRANGER = "203.0.113.66"


@pytest.fixture
def internet(names: ScriptedDNS) -> ScriptedDNS:
    return names


@pytest.fixture
def cluster(enter: Enter, internet: ScriptedDNS) -> ClusterDNS:
    return enter(ClusterDNS(upstream=internet.address))


@pytest.fixture
def pod(cluster: ClusterDNS) -> Resolver:
    """Return the resolver of a pod."""
    return Resolver(Set(*POD, servers=(cluster.address,)))


def look_up(resolver: Resolver, name: str, credentials: bool = False) -> tuple[str, ...] | Verdict:
    """Return the addresses of a name, or the verdict if the gate must wait."""
    try:
        return resolver.addresses(
            name, clock.monotonic() + 5, sends_credentials=lambda: credentials
        )
    except NotReady as error:
        return error.verdict


def wait_for(resolver: Resolver, name: str) -> tuple[str, ...]:
    """Look up a name for a target with credentials, as the gate does, until it has addresses."""
    end = time.monotonic() + 30
    while isinstance(found := look_up(resolver, name, credentials=True), Verdict):
        assert time.monotonic() < end, found
        time.sleep(found.retry_after or 0.025)
    return found


@pytest.mark.system
@pytest.mark.parametrize(
    ("name", "service"),
    [
        ("mysql.dev", "mysql.dev.svc"),
        ("mysql-0.mysql.dev", "mysql-0.mysql.dev.svc"),
        ("mysql", "mysql.shop.svc"),
        ("mysql-0", "mysql-0.shop.svc"),
        ("mysql-0.mysql", "mysql-0.mysql.shop.svc"),
        ("mysql.shop", "mysql.shop.svc"),
    ],
)
def test_a_stranger_does_not_replace_a_missing_service(
    internet: ScriptedDNS, pod: Resolver, name: str, service: str
) -> None:
    """If a Service does not exist, but somebody on the Internet owns its name, the gate waits.

    The hint contains both full spellings.
    """
    internet.add(name, "A", STRANGER)
    for _ in range(6):
        seen = look_up(pod, name)
        assert isinstance(seen, Verdict)
        assert seen.cause == "ambiguous-name"
        assert STRANGER in seen.seen
        assert service in seen.hint
        assert f"{name}. " in seen.hint
    assert look_up(pod, f"{name}.", credentials=True) == (STRANGER,)
    seen = look_up(pod, service)
    assert isinstance(seen, Verdict)
    assert seen.cause == "name-not-found"


@pytest.mark.system
def test_the_service_is_found_as_soon_as_it_exists(
    internet: ScriptedDNS, cluster: ClusterDNS, pod: Resolver
) -> None:
    """The gate finds the real Service although the stranger's name still exists."""
    internet.add("mysql.dev", "A", STRANGER)
    assert isinstance(look_up(pod, "mysql.dev"), Verdict)
    cluster.create_service("mysql", "dev", clusterIP="10.96.0.7", clusterIPs=["10.96.0.7"])
    assert wait_for(pod, "mysql.dev") == ("10.96.0.7",)


@pytest.mark.system
def test_a_headless_service_without_ready_pods(
    internet: ScriptedDNS, cluster: ClusterDNS, pod: Resolver
) -> None:
    """While a headless Service has no ready pod, a stranger with the pod's name does not replace
    it. A pod with a public IPv6 address is ready, and gets the credentials."""
    for name in ("mysql.dev", "mysql-0.mysql.dev"):
        internet.add(name, "A", STRANGER)
    cluster.create_service("mysql", "dev", clusterIP="None", clusterIPs=["None"])
    for name in ("mysql.dev", "mysql-0.mysql.dev"):
        seen = look_up(pod, name)
        assert isinstance(seen, Verdict)
        assert seen.cause == "ambiguous-name"
    cluster.add_pod("mysql-0", "mysql", "dev", "2001:db8::5")
    for name in ("mysql.dev", "mysql-0.mysql.dev"):
        assert wait_for(pod, name) == ("2001:db8::5",)


@pytest.mark.system
def test_an_external_name_service(
    internet: ScriptedDNS, cluster: ClusterDNS, pod: Resolver
) -> None:
    """An ExternalName Service leads to a managed database with a public address, which gets the
    credentials."""
    internet.add("db.example.com", "A", "198.51.100.7")
    cluster.create_service("db", "dev", type="ExternalName", externalName="db.example.com")
    for name in ("db.dev", "db.dev.svc"):
        assert look_up(pod, name, credentials=True) == ("198.51.100.7",)


@pytest.mark.system
@pytest.mark.parametrize(
    ("rcode", "cause", "unknown"),
    [("SERVFAIL", "resolver-failure", True), ("NXDOMAIN", "no-addresses", False)],
)
def test_an_external_name_that_cannot_be_looked_up(
    internet: ScriptedDNS, cluster: ClusterDNS, pod: Resolver, rcode: str, cause: str, unknown: bool
) -> None:
    """If DNS fails outside the cluster, CoreDNS returns an ExternalName Service without addresses.

    This does not prove that the server is gone, so `not(...)` must not open.
    """
    internet.script("db.example.com", Reply(rcode))
    cluster.create_service("db", "dev", type="ExternalName", externalName="db.example.com")
    seen = look_up(pod, "db.dev.svc")
    assert isinstance(seen, Verdict)
    assert (seen.cause, seen.inconclusive) == (cause, unknown)


@pytest.mark.system
def test_public_names(internet: ScriptedDNS, pod: Resolver) -> None:
    """A public name resolves as before.

    Only if a Service could have the name, a target with credentials needs the final dot.
    """
    public = ("api.example.com", "db.example.com", "db-1.eu.example.com", "example.com")
    for name in public:
        internet.add(name, "A", STRANGER)
        for _ in range(2):
            assert look_up(pod, name) == (STRANGER,)
    for name in public[:3]:
        assert look_up(pod, name, credentials=True) == (STRANGER,)
    seen = look_up(pod, "example.com", credentials=True)
    assert isinstance(seen, Verdict)
    assert seen.cause == "ambiguous-name"
    assert "sent no credentials" in seen.seen
    assert "example.com.svc" in seen.hint
    assert look_up(pod, "example.com.", credentials=True) == (STRANGER,)


@pytest.mark.system
def test_a_private_name_gets_the_credentials(internet: ScriptedDNS, pod: Resolver) -> None:
    """A name of the company's own DNS leads to a private address, so a stranger cannot get the
    credentials."""
    internet.add("db.corp", "A", "10.1.2.3")
    assert look_up(pod, "db.corp", credentials=True) == ("10.1.2.3",)


def test_dns_that_does_not_know_namespaces(names: ScriptedDNS) -> None:
    """Some DNS servers deny every namespace, even the pod's own.

    Then nothing proves that a name is not a Service's, and the gate waits.
    """
    names.add("example.com", "A", STRANGER)
    names.add("www.example.com", "A", STRANGER)
    pod = Resolver(Set(*POD, servers=(names.address,)))
    seen = look_up(pod, "example.com")
    assert isinstance(seen, Verdict)
    assert seen.cause == "ambiguous-name"
    assert look_up(pod, "www.example.com") == (STRANGER,)


@pytest.mark.system
@pytest.mark.parametrize("address", ["203.0.113.{}", "203.0.113.1"])
def test_a_dns_server_that_answers_for_every_name(
    internet: ScriptedDNS, pod: Resolver, address: str
) -> None:
    """Some DNS servers have an address for every name, and some invent a new one each time.

    Their answers do not count. If the same server knows the real address of a name, that one
    counts.
    """
    replies = [Reply(records=[("A", address.format(i))]) for i in range(1, 200)]
    internet.script("*", *replies)
    for name in ("api.example.com", "db.prod.eu.example.com"):
        seen = look_up(pod, name)
        assert isinstance(seen, Verdict)
        assert seen.cause == "wildcard"
    seen = look_up(pod, "mysql.dev.svc")
    assert isinstance(seen, Verdict)
    assert seen.cause == "name-not-found"
    if "{" not in address:
        internet.script("real.example.com", Reply(records=[("A", "198.51.100.7")]))
        assert look_up(pod, "real.example.com") == ("198.51.100.7",)


@pytest.mark.system
@pytest.mark.parametrize("reply", [Reply("SERVFAIL"), Reply(silent=True)])
def test_a_public_name_while_dns_fails(internet: ScriptedDNS, pod: Resolver, reply: Reply) -> None:
    """The cluster denies every public name.

    While DNS fails outside the cluster, this does not prove that the server is gone, so `not(...)`
    must not open. For a Service, the cluster's negative answer is a proof.
    """
    internet.script("*", reply)
    for name in ("api.example.com", "example.com"):
        for _ in range(5):
            seen = look_up(pod, name)
            assert isinstance(seen, Verdict)
            assert seen.cause in ("resolver-failure", "resolver-timeout")
    seen = look_up(pod, "mysql.dev")
    assert isinstance(seen, Verdict)
    assert (seen.cause, seen.inconclusive) == ("name-not-found", False)


@pytest.mark.system
def test_a_wildcard_in_a_public_domain_is_normal(internet: ScriptedDNS, pod: Resolver) -> None:
    """Many platforms have a wildcard record for their applications.

    The names of these are ready.
    """
    internet.add("*.apps.example.com", "A", STRANGER)
    assert look_up(pod, "shop.apps.example.com") == (STRANGER,)


@pytest.mark.system
def test_a_dns_server_that_tries_the_search_list(enter: Enter, internet: ScriptedDNS) -> None:
    """With its plugin `autopath`, CoreDNS returns a stranger's address as an alias of a name in the
    cluster. The same rules apply as without this plugin."""
    cluster = enter(ClusterDNS(upstream=internet.address, autopath=True))
    pod = Resolver(Set(*POD, servers=(cluster.address,)))
    for name in ("mysql", "mysql.dev", "mysql-0.mysql.dev", "example.com", "db.example.com"):
        internet.add(name, "A", STRANGER)
    for name in ("mysql", "mysql.dev", "mysql-0.mysql.dev"):
        seen = look_up(pod, name)
        assert isinstance(seen, Verdict)
        assert seen.cause == "ambiguous-name"
    for name in ("example.com", "db.example.com"):
        assert look_up(pod, name) == (STRANGER,)
    seen = look_up(pod, "example.com", credentials=True)
    assert isinstance(seen, Verdict)
    assert seen.cause == "ambiguous-name"
    assert look_up(pod, "db.example.com", credentials=True) == (STRANGER,)
    cluster.create_service("mysql", "dev", clusterIP="10.96.0.7", clusterIPs=["10.96.0.7"])
    assert wait_for(pod, "mysql.dev") == ("10.96.0.7",)


@pytest.mark.system
@pytest.mark.parametrize(
    "target",
    [
        *("mysql.dev:3306", "mysql-0.mysql.dev", "mysql:3306", "http://mysql.dev:3306/"),
        *("mysql://app:first-secret@mysql.dev", "mysql://app:first-secret@example.com"),
        *(
            "http://example.com:3306/#header=X-Key: first-secret",
            "tcp://example.com:3306#send=secret",
        ),
    ],
)
def test_the_gate_never_connects_to_a_stranger(enter: Enter, target: str) -> None:
    """The gate waits in a pod whose DNS server knows the name only outside the cluster.

    It sends nothing to that server, and its log contains both full spellings.
    """
    netns = enter(NetworkNamespace("10.96.0.10", STRANGER))
    dns = enter(ScriptedDNS(host="10.96.0.10", port=53, place=netns))
    for namespace in ("shop", "dev"):
        dns.add(f"{namespace}.svc.cluster.local", "TXT", '"a namespace"')
    for name in ("mysql", "mysql.dev", "mysql-0.mysql.dev", "example.com"):
        dns.add(name, "A", STRANGER)
    stranger = enter(Server(say(b"hello"), host=STRANGER, port=3306, place=netns))
    etc = enter(Etc(resolv_conf("10.96.0.10", search=POD, options="ndots:5")))
    waiting = run(target, "--timeout", "2s", inside=[netns, etc])
    assert waiting.status == 124
    assert "exists only outside the cluster (203.0.113.66)" in waiting.stderr
    assert ".svc if you mean a name in the cluster, or " in waiting.stderr
    assert not stranger.connections


@pytest.mark.parametrize("search", [(), ("corp.example",)])
def test_outside_a_cluster_names_count_as_written(
    names: ScriptedDNS, search: tuple[str, ...]
) -> None:
    """In Compose and on a laptop, the search list is not that of a pod.

    Every name counts as written, and gets the credentials.
    """
    laptop = Resolver(Set(*search, servers=(names.address,)))
    for name in ("db", "mysql.dev", "mysql-0.mysql.dev"):
        names.add(name, "A", STRANGER)
        assert look_up(laptop, name, credentials=True) == (STRANGER,)
