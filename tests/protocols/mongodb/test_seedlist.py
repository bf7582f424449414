"""`mongodb+srv:` finds its hosts in DNS. PyMongo must find the same hosts, and refuse the same
records."""

import dns.resolver
import pytest
from pymongo.errors import ConfigurationError
from pymongo.uri_parser import parse_uri

from harness.attempts import probe, single, verdict_on
from harness.names import ScriptedDNS
from harness.protocols.mongodb.server import Member, primary, secondary
from harness.tls import TLS, Authority
from service_precheck import reading
from service_precheck.cli.explanation import explained
from service_precheck.core.errors import UsageError
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.dns.resolver import Resolver
from service_precheck.system import clock
from tests.net.dns.simulated import Set

NAME = "cluster0.shop.example"
SRV = f"_mongodb._tcp.{NAME}"
POD = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local")


def look_up(names: ScriptedDNS, text: str, timeout: float = 5.0) -> tuple[bool, str]:
    verdict = probe(
        text, Shared(Resolver(Set("shop.svc.cluster.local", servers=(names.address,)))), timeout
    )
    return verdict.ready, verdict.seen


def driver_accepts(names: ScriptedDNS, text: str) -> bool:
    """Return True if PyMongo finds hosts for this connection string."""
    resolver = dns.resolver.Resolver(configure=False)
    resolver.nameservers, resolver.port = [names.host], names.port
    before, dns.resolver.default_resolver = dns.resolver.default_resolver, resolver
    try:
        return bool(parse_uri(text)["nodelist"])
    except ConfigurationError:
        return False
    finally:
        dns.resolver.default_resolver = before


def test_a_replica_set_from_dns(names: ScriptedDNS) -> None:
    """The SRV record lists the members, and the TXT record names the replica set.

    The search list is not used.
    """
    with Member() as a, Member() as b:
        places = [f"a.shop.example:{a.port}", f"b.shop.example:{b.port}"]
        a.hello = secondary(places[0], places, of=places[1])
        b.hello = primary(places[1], places)
        text = f"mongodb+srv://{NAME}/?tls=false#role=primary"
        assert "no such name" in look_up(names, text)[1]
        names.add(
            SRV, "SRV", *(f"0 0 {node.port} {x}.shop.example." for x, node in (("a", a), ("b", b)))
        )
        for name in ("a", "b"):
            names.add(f"{name}.shop.example", "A", "127.0.0.1")
        names.add(NAME, "TXT", "replicaSet=rs0&authSource=admin")
        found, seen = look_up(names, text)
        assert (found, "is the primary of rs0" in seen) == (True, True), seen
        assert not look_up(names, f"{text}#replica-set=other")[0]
        assert {query.name for query in names.queries} == {
            f"{name}." for name in (SRV, NAME, "a.shop.example", "b.shop.example")
        }


@pytest.mark.slow
def test_tls_is_the_default(names: ScriptedDNS) -> None:
    """Drivers use TLS with these connection strings, so a server without TLS is not ready."""
    with Member() as server:
        names.add(SRV, "SRV", f"0 0 {server.port} a.shop.example.")
        names.add("a.shop.example", "A", "127.0.0.1")
        names.add(NAME, "TXT", "authSource=admin")
        assert not look_up(names, f"mongodb+srv://{NAME}", timeout=1.0)[0]
        assert look_up(names, f"mongodb+srv://{NAME}/?ssl=false")[0]


@pytest.mark.parametrize(
    ("host", "texts"),
    [
        ("a.shop.example", ()),
        ("a.shop.example", ("authSource=admin",)),
        ("a.stranger.example", ()),
        ("a.notshop.example", ()),
        ("a.shop.example", ("authSource=a", "replicaSet=b")),
        ("a.shop.example", ("socketTimeoutMS=500",)),
    ],
)
def test_the_driver_refuses_the_same_records(
    names: ScriptedDNS, host: str, texts: tuple[str, ...]
) -> None:
    """The hosts must be in the domain of the name, and the TXT record may set only three
    parameters."""
    with Member() as server:
        names.add(SRV, "SRV", f"0 0 {server.port} {host}.")
        names.add(host, "A", "127.0.0.1")
        if texts:
            names.add(NAME, "TXT", *texts)
        text = f"mongodb+srv://{NAME}/?tls=false"
        assert look_up(names, text)[0] == driver_accepts(names, text)


@pytest.mark.parametrize("record", ["0 0 0 a.shop.example.", "0 0 1 a.stranger.example."])
def test_an_invalid_record_is_no_proof(names: ScriptedDNS, record: str) -> None:
    """The servers may still run, so `not(...)` must keep waiting."""
    names.add(SRV, "SRV", record)
    resolver = Resolver(Set("shop.svc.cluster.local", servers=(names.address,)))
    verdict = probe(f"mongodb+srv://{NAME}", Shared(resolver))
    assert (verdict.cause, verdict.inconclusive) == ("missing-object", True)


def test_a_record_without_a_port(names: ScriptedDNS) -> None:
    """No server can use port 0, so the probe does not connect."""
    names.add(SRV, "SRV", "0 0 0 a.shop.example.")
    _, seen = look_up(names, f"mongodb+srv://{NAME}")
    assert seen == f"the SRV record of {NAME} lists a.shop.example with the port 0"


@pytest.mark.parametrize(
    ("name", "full"),
    [
        ("mongo", "mongo.shop.svc.cluster.local"),
        ("mongo.dev", "mongo.dev.svc.cluster.local"),
        ("mongo-0.mongo.dev", "mongo-0.mongo.dev.svc.cluster.local"),
    ],
)
def test_a_name_that_a_service_could_have(names: ScriptedDNS, name: str, full: str) -> None:
    """Somebody else may own the SRV record, so the gate does not use it.

    Both spellings in the hint work.
    """
    files = Set(*POD, servers=(names.address,))
    pod = Shared(Resolver(files))
    with Member() as server:
        for domain in (name, full):
            names.add(f"_mongodb._tcp.{domain}", "SRV", f"0 0 {server.port} a.{domain}.")
            names.add(f"a.{domain}", "A", "127.0.0.1")
        text = f"mongodb+srv://app:S3cretPw9@{name}/?tls=false"
        verdict = probe(text, pod)
        assert (verdict.cause, names.count()) == ("ambiguous-name", 0)
        assert f"write {full} for the one in the cluster, or {name}. with" in verdict.hint
        assert verdict.hint in "".join(explained(reading.parse(text), files))
        for clear in (full, f"{name}."):
            text = f"mongodb+srv://{clear}/?tls=false"
            assert probe(text, pod).ready
            assert f"_mongodb._tcp.{clear}," in "".join(explained(reading.parse(text), files))


def test_a_name_that_ends_in_svc(names: ScriptedDNS) -> None:
    """PyMongo does not complete the name either.

    The hint contains the full name, and the Service is not gone.
    """
    text = "mongodb+srv://mongo.dev.svc"
    verdict = probe(text, Shared(Resolver(Set(*POD, servers=(names.address,)))))
    assert (verdict.cause, verdict.inconclusive) == ("name-not-found", True)
    assert verdict.hint.endswith("such as mongo.dev.svc.cluster.local")


@pytest.mark.parametrize("start", ["mongodb+srv://{name}", "mongodb://a.{name}.:{port}"])
def test_a_member_with_a_short_name(names: ScriptedDNS, start: str) -> None:
    """A member's short name gets the search list, even if the first host is a full name."""
    name = "mongo.dev.svc.cluster.local"
    with Member() as a, Member() as b:
        places = [f"a.{name}:{a.port}", f"mongo-1.mongo.dev:{b.port}"]
        a.hello = secondary(places[0], places, of=places[1])
        b.hello = primary(places[1], places)
        names.add(f"_mongodb._tcp.{name}", "SRV", f"0 0 {a.port} a.{name}.")
        for host in ("a", "mongo-1"):
            names.add(f"{host}.{name}", "A", "127.0.0.1")
        text = start.format(name=name, port=a.port) + "/?tls=false&replicaSet=rs0#role=primary"
        assert probe(text, Shared(Resolver(Set(*POD, servers=(names.address,))))).ready
        assert names.count("mongo-1.mongo.dev") == 0


@pytest.mark.parametrize(
    "text", ["auto#login=false", "auto", "env(MONGO_URL)#insecure", "{}#insecure"]
)
def test_another_service_name(names: ScriptedDNS, authority: Authority, text: str) -> None:
    """Each check uses the driver's record, even the one after a certificate has failed."""
    url = f"mongodb+srv://{NAME}/?SRVServiceName=shop-db"
    shared = Shared(Resolver(Set("shop.svc.cluster.local", servers=(names.address,))))
    with Member(tls=TLS(authority.issue())) as server:
        names.add(f"_shop-db._tcp.{NAME}", "SRV", f"0 0 {server.port} a.shop.example.")
        names.add("a.shop.example", "A", "127.0.0.1")
        target = single(text.format(url), {"MONGO_URL": url})
        verdict = verdict_on(target, Attempt(clock.monotonic() + 30, shared))
    assert verdict.ready, verdict.seen
    assert driver_accepts(names, url)
    assert f"{SRV}." not in {query.name for query in names.queries}


@pytest.mark.parametrize("service", ["", "a.b", "a%20b", "a" * 63])
def test_an_invalid_service_name(service: str) -> None:
    """The name must fit into one label of DNS."""
    with pytest.raises(UsageError, match="not the name of a service"):
        reading.parse(f"mongodb+srv://{NAME}/?srvServiceName={service}")
