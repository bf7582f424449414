"""The gate reads `/etc/resolv.conf` and `/etc/hosts` as glibc does."""

import os
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.net.dns.config import Config, Files, parse_hosts, parse_resolv_conf


def test_a_pods_resolv_conf() -> None:
    """The parser finds all settings in a file like the one that the kubelet writes."""
    config = parse_resolv_conf(
        "search a.svc.cluster.local svc.cluster.local cluster.local\n"
        "nameserver 10.96.0.10\noptions ndots:5\n"
    )
    assert config.servers == (("10.96.0.10", 53),)
    assert config.search == ("a.svc.cluster.local", "svc.cluster.local", "cluster.local")
    assert (config.ndots, config.attempts, config.tcp) == (5, 2, False)
    assert config.zone == "cluster.local"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("nameserver 192.0.2.1 # first\n", [("192.0.2.1", 53)]),
        (
            "nameserver fe80::1%eth0\nnameserver 2001:db8::1",
            [("fe80::1%eth0", 53), ("2001:db8::1", 53)],
        ),
        ("# nameserver 192.0.2.1\n; nameserver 192.0.2.2\n", []),
        ("nameserver dns.example\nnameserver 1.2.3\nnameserver\n", []),
        (
            "".join(f"nameserver 192.0.2.{i}\n" for i in range(9)),
            [(f"192.0.2.{i}", 53) for i in range(3)],
        ),
        ("\tnameserver\t192.0.2.1\r\n", [("192.0.2.1", 53)]),
    ],
)
def test_name_servers(text: str, expected: list[tuple[str, int]]) -> None:
    """The resolver uses the first three DNS servers in resolv.conf. It ignores comments and invalid
    lines."""
    assert parse_resolv_conf(text).servers == tuple(expected)


def test_the_last_search_or_domain_line_counts() -> None:
    """A later `search` or `domain` line replaces an earlier one.

    Final dots and case do not matter.
    """
    assert parse_resolv_conf("search a b\ndomain C.example.\n").search == ("c.example",)
    assert parse_resolv_conf("domain c\nsearch a. B\n").search == ("a", "b")
    assert parse_resolv_conf("search . ok ä bad..label\n").search == ("ok",)


def test_options_are_limited() -> None:
    """`ndots` is at most 15, `attempts` is 1 to 5, and invalid options are ignored."""
    config = parse_resolv_conf("options ndots:99 attempts:77\noptions use-vc rotate timeout:x\n")
    assert (config.ndots, config.attempts, config.tcp) == (15, 5, True)
    assert parse_resolv_conf("options attempts:0 ndots:0").attempts == 1
    assert parse_resolv_conf("options ndots:0").ndots == 0
    assert parse_resolv_conf("options ndots:-1 ndots:٣ ndots:").ndots == 1


def test_environment_variables_override_the_file() -> None:
    """LOCALDOMAIN replaces the search list, even if it is empty. RES_OPTIONS adds options."""
    text = "search a b\noptions ndots:5\n"
    assert parse_resolv_conf(text, "x y").search == ("x", "y")
    assert parse_resolv_conf(text, "").search == ()
    assert parse_resolv_conf(text, None, "ndots:2").ndots == 2


def test_the_default_search_list_is_the_hosts_domain() -> None:
    """If resolv.conf and the environment contain no search list, the resolver uses the domain of
    this host's name."""
    assert parse_resolv_conf("", None, "", "web.corp.example").search == ("corp.example",)
    assert parse_resolv_conf("", None, "", "web").search == ()
    assert parse_resolv_conf("search a", None, "", "web.corp.example").search == ("a",)
    assert parse_resolv_conf("", "", "", "web.corp.example").search == ()


@pytest.mark.parametrize(
    ("search", "zone"),
    [
        (("a.svc.k8s.example", "svc.k8s.example", "k8s.example"), "k8s.example"),
        (("svc.example",), ""),
        (("corp.example",), ""),
        ((), ""),
    ],
)
def test_the_search_list_reveals_a_cluster(search: tuple[str, ...], zone: str) -> None:
    """If a search list contains both `svc.ZONE` and `ZONE`, the pod is in a cluster whose domain is
    ZONE."""
    assert Config((), search).zone == zone


@pytest.mark.slow
@given(st.text(), st.none() | st.text(), st.text(), st.text())
def test_no_text_raises_an_error(
    text: str, domain: str | None, options: str, hostname: str
) -> None:
    """Whatever resolv.conf and the environment variables contain, the settings stay within their
    limits."""
    config = parse_resolv_conf(text, domain, options, hostname)
    assert len(config.servers) <= 3
    assert 0 <= config.ndots <= 15
    assert 1 <= config.attempts <= 5
    parse_hosts(text)


def test_a_hosts_file() -> None:
    """For each name in a hosts file, we read all addresses, in the order of the file.

    We ignore invalid lines.
    """
    hosts = parse_hosts(
        "10.0.0.1 db DB.Shop. # the database\nfd00::1 db\n10.0.0.1 db\n"
        "no-address x\n10.0.0.2\n#10.0.0.3 y\n"
    ).all
    assert hosts["db"] == ("10.0.0.1", "fd00::1")
    assert hosts["db.shop"] == ("10.0.0.1",)
    assert "x" not in hosts
    assert "y" not in hosts
    assert hosts["localhost"] == ("127.0.0.1", "::1")
    assert parse_hosts("127.0.0.2 localhost").all["localhost"] == ("127.0.0.2",)


@pytest.mark.parametrize(
    ("heading", "line", "is_own"),
    [
        ("# Kubernetes-managed hosts file.", "db-0.db.shop.svc.cluster.local db-0", True),
        ("# Kubernetes-managed hosts file.", "db-0", True),
        ("# Kubernetes-managed hosts file (host network).", "db-0", False),
        ("# Entries added by HostAliases.", "db-0.db.shop.svc.cluster.local db-0", False),
        ("", "db-0.example.org db-0", False),
        ("", "db-0", False),
    ],
)
def test_the_line_of_the_own_pod(heading: str, line: str, is_own: bool) -> None:
    """We recognise the line that the kubelet writes for a pod, with and without a subdomain. The
    lines of a node, of `hostAliases` and of other machines are different."""
    hosts = parse_hosts(f"{heading}\n10.0.0.1\t{line}\n", hostname="db-0")
    assert hosts.all["db-0"] == ("10.0.0.1",)
    assert ("db-0" in hosts.others) != is_own


def test_a_forwarded_service_is_not_the_own_pod() -> None:
    """No pod has a loopback address."""
    assert "db" in parse_hosts("127.1.27.1 db.shop.svc.cluster.local db").others


def test_changed_files_are_read_again(tmp_path: Path) -> None:
    """A file is read again after somebody edits or replaces it.

    An unchanged file is read only once.
    """
    resolv, hosts = tmp_path / "resolv.conf", tmp_path / "hosts"
    resolv.write_text("nameserver 192.0.2.1\n")
    files = Files(str(resolv), str(hosts))
    assert files.config().servers == (("192.0.2.1", 53),)
    assert files.config() is files.config()
    assert files.addresses("db") == ()
    hosts.write_text("10.0.0.1 db\n")
    assert files.addresses("DB.") == ("10.0.0.1",)
    other = tmp_path / "new"
    other.write_text("nameserver 192.0.2.2\n")
    os.replace(other, resolv)
    assert files.config().servers == (("192.0.2.2", 53),)


@pytest.mark.parametrize(
    ("text", "problem"), [(None, "cannot be read"), ("options ndots:2\n", "lists no server")]
)
def test_a_missing_server_is_explained(tmp_path: Path, text: str | None, problem: str) -> None:
    """If resolv.conf lists no server, the default is 127.0.0.1, and a note says why."""
    path = tmp_path / "resolv.conf"
    if text is not None:
        path.write_text(text)
    config = Files(str(path), str(tmp_path / "hosts")).config()
    assert config.servers == (("127.0.0.1", 53),)
    assert config.note == f"{path} {problem}, so the default 127.0.0.1 was used"
    assert config.ndots == (1 if text is None else 2)
