"""The full names that the resolver tries for a target, with the resolv.conf files of real pods."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.net.dns.config import Config, parse_resolv_conf
from service_precheck.net.dns.plan import Frequency, plan

POD = """\
search shop.svc.cluster.local svc.cluster.local cluster.local corp.example
nameserver 10.96.0.10
options ndots:5
"""
FOUR = parse_resolv_conf(POD)
SIX = parse_resolv_conf(POD.replace("corp.example", "corp.example eu.corp.example lan"))
OTHER_ZONE = parse_resolv_conf(POD.replace("cluster.local", "k8s.corp.example"))
OFFICE = Config((("192.0.2.53", 53),), ("corp.example", "eu.corp.example"))


def planned(name: str, config: Config, absolute: bool = False) -> list[str]:
    return [f"{candidate.name} {candidate.when}" for candidate in plan(name, config, absolute)]


def tried(name: str, config: Config, when: str) -> list[str]:
    return [candidate.name for candidate in plan(name, config) if candidate.when is when]


@pytest.mark.parametrize(
    ("name", "likely"),
    [
        ("db", ["db.shop.svc.cluster.local"]),
        ("db.shop", ["db.shop.shop.svc.cluster.local", "db.shop.svc.cluster.local"]),
        ("db-0.db.shop", ["db-0.db.shop.svc.cluster.local"]),
        ("db.shop.svc", ["db.shop.svc.cluster.local"]),
        ("db-0.db.shop.svc", ["db-0.db.shop.svc.cluster.local"]),
        ("_sql._tcp.db", ["_sql._tcp.db.shop.svc.cluster.local"]),
        ("_sql._tcp.db.shop", ["_sql._tcp.db.shop.svc.cluster.local"]),
        ("_sql._tcp.db.shop.svc", ["_sql._tcp.db.shop.svc.cluster.local"]),
    ],
)
@pytest.mark.parametrize("config", [FOUR, SIX])
def test_names_that_a_cluster_can_contain_are_tried_at_each_poll(
    name: str, likely: list[str], config: Config
) -> None:
    """Each poll tries the one or two full names that can exist in a cluster.

    Only some polls try the others. A name that ends in `.svc` gets only the cluster's domain.
    """
    assert tried(name, config, Frequency.EACH) == likely
    assert tried(name, config, Frequency.FOURTH) == ([] if name.endswith(".svc") else [name])
    others = 0 if name.endswith(".svc") else len(config.search) - len(likely)
    assert len(tried(name, config, Frequency.SWEEP)) == others


@pytest.mark.parametrize("name", ["db.prod.eu.example.com", "a.b.c.d", "_sql._tcp.db.prod.example"])
def test_other_names_are_tried_as_written(name: str) -> None:
    """A name with too many labels for a service or a pod must be outside the cluster. So each poll
    tries the name as written."""
    assert tried(name, FOUR, Frequency.EACH) == [name]
    assert tried(name, FOUR, Frequency.FOURTH) == []
    assert tried(name, FOUR, Frequency.SWEEP) == [f"{name}.{suffix}" for suffix in FOUR.search]


@pytest.mark.parametrize("name", ["db.shop.svc.cluster.local", "DB-0.db.shop.svc.Cluster.Local"])
def test_a_name_in_the_clusters_domain_is_complete(name: str) -> None:
    """A name that ends in the cluster's domain needs no search list."""
    assert planned(name, FOUR) == [f"{name.lower()} {Frequency.EACH}"]


@pytest.mark.parametrize("name", ["db.", "db.shop.", "www.example.com."])
def test_a_final_dot_disables_the_search_list(name: str) -> None:
    """With a final dot or the option `absolute`, the resolver tries only the name as written."""
    assert planned(name, FOUR) == [f"{name[:-1]} {Frequency.EACH}"]
    assert planned(name[:-1], FOUR, absolute=True) == [f"{name[:-1]} {Frequency.EACH}"]


def test_candidates_follow_the_order_of_the_c_library() -> None:
    """The search list comes first if the name has fewer than `ndots` dots. Otherwise the name as
    written comes first."""
    listed = [f"db.shop.{suffix}" for suffix in FOUR.search]
    assert [candidate.name for candidate in plan("db.shop", FOUR)] == [*listed, "db.shop"]
    one_dot = Config(FOUR.servers, FOUR.search, ndots=1)
    assert [candidate.name for candidate in plan("db.shop", one_dot)] == ["db.shop", *listed]
    assert [candidate.name for candidate in plan("db", one_dot)][-1] == "db"


def test_a_cluster_may_have_another_domain() -> None:
    """The resolver finds the cluster's domain in the search list, even if it is not
    `cluster.local`."""
    assert OTHER_ZONE.zone == "k8s.corp.example"
    assert tried("db-0.db.shop", OTHER_ZONE, Frequency.EACH) == [
        "db-0.db.shop.svc.k8s.corp.example"
    ]


def test_outside_a_cluster_every_name_is_tried_at_each_poll() -> None:
    """Outside a cluster, no name is more likely than the others, so each poll tries them all."""
    assert planned("db", OFFICE) == [
        f"db.corp.example {Frequency.EACH}",
        f"db.eu.corp.example {Frequency.EACH}",
        f"db {Frequency.EACH}",
    ]
    assert planned("db", Config(OFFICE.servers)) == [f"db {Frequency.EACH}"]


@pytest.mark.parametrize(
    ("search", "suffixes"),
    [
        # A laptop, or a pod with the search list of its node.
        ("corp.example", [""]),
        ("corp.example cluster.local", ["", ".cluster.local"]),
        ("shop.svc.k8s.example k8s.example corp.example", ["", ".k8s.example"]),
        ("shop.svc.k8s.example svc.k8s.example corp.example", [""]),
    ],
)
def test_a_name_with_svc_gets_only_a_clusters_domain(search: str, suffixes: list[str]) -> None:
    """This is also true without a pod's search list.

    Then the name as written counts, too, because a tool such as Telepresence may resolve it.
    """
    config = Config(FOUR.servers, tuple(search.split()))
    assert planned("db.shop.svc", config) == [
        f"db.shop.svc{suffix} {Frequency.EACH}" for suffix in suffixes
    ]


def test_only_the_clusters_own_domain_is_free_of_wildcards() -> None:
    """Names in the cluster's own domain need no check for wildcards.

    With the domain `cluster.local`, this does not apply to `mycluster.local`.
    """
    config = parse_resolv_conf(POD.replace("corp.example", "mycluster.local"))
    trusted = {candidate.suffix: candidate.trusted for candidate in plan("db", config)}
    assert trusted == {
        "shop.svc.cluster.local": True,
        "svc.cluster.local": True,
        "cluster.local": True,
        "mycluster.local": False,
        "": False,
    }


def test_without_a_suitable_search_domain_the_name_as_written_is_tried() -> None:
    """Each poll must try at least one name.

    If no search domain is suitable, the poll tries the name as written.
    """
    config = Config(FOUR.servers, ("svc.cluster.local", "cluster.local"), ndots=5)
    assert tried("db", config, Frequency.EACH) == ["db"]
    assert tried("db", config, Frequency.FOURTH) == []


@pytest.mark.parametrize(
    ("name", "service"),
    [
        ("db", "db.shop.svc"),
        ("db-0", "db-0.shop.svc"),
        ("db-0.db", "db-0.db.shop.svc"),
        ("db.dev", "db.dev.svc"),
        ("db-0.db.dev", "db-0.db.dev.svc"),
        ("_sql._tcp.db.dev", "_sql._tcp.db.dev.svc"),
        ("www.example.com", ""),
        ("db-0.eu.example.com", ""),
        ("mysql.cluster.local", ""),
    ],
)
def test_names_that_a_service_could_have(name: str, service: str) -> None:
    """If a Service or a pod could have the name as written, the plan contains the spelling that
    means nothing else."""
    assert [candidate.service for candidate in plan(name, FOUR) if candidate.name == name] == [
        service
    ]
    assert all(not candidate.service for candidate in plan(name, OFFICE))


def test_the_zone_need_not_be_in_the_search_list() -> None:
    """If somebody has shortened the search list of a pod, the resolver still finds the cluster's
    domain."""
    assert Config((), ("shop.svc.cluster.local", "svc.cluster.local")).zone == "cluster.local"
    assert Config((), ("svc.example.com", "example.org")).zone == ""


LABELS = st.text("abcdefghijklmnopqrstuvwxyz0123456789-_", min_size=1, max_size=63)
NAMES = st.lists(LABELS, min_size=1, max_size=12).map(".".join).filter(lambda name: len(name) < 254)


@given(
    NAMES,
    st.booleans(),
    st.lists(st.sampled_from([*SIX.search, "a" * 60 + ".example"]), unique=True).map(tuple),
    st.integers(0, 15),
)
def test_every_plan_matches_the_c_library(
    name: str, final_dot: bool, search: tuple[str, ...], ndots: int
) -> None:
    """The resolver tries the same names as the C library, in the same order.

    Each poll tries at least one of them.
    """
    config = Config(FOUR.servers, search, ndots)
    candidates = plan(name + "." * final_dot, config)
    names = [candidate.name for candidate in candidates]
    assert len(set(names)) == len(names)
    assert all(len(candidate) <= 253 for candidate in names)
    assert any(candidate.when is Frequency.EACH for candidate in candidates)
    assert name in names or name.endswith(".svc")
    if len(names) > 1:
        rest = [f"{name}.{suffix}" for suffix in search if len(name) + 1 + len(suffix) <= 253]
        if name.endswith(".svc"):
            rest = [other for other in rest if other == f"{name}.cluster.local"]
        written = [name] * (name in names)
        assert names == (written + rest if name.count(".") >= ndots else rest + written)
