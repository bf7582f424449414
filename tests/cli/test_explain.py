"""`precheck explain`, which shows what the gate would do with a target."""

import _socket
import os
from pathlib import Path
from typing import TYPE_CHECKING, NoReturn

import pytest

from harness.fixtures import Enter
from harness.names import ScriptedDNS
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.process import CLI, GATE, Finished, Wrapper, call, run
from service_precheck.cli import explain
from service_precheck.targets import schemes

if TYPE_CHECKING:
    from collections.abc import Sequence

SEARCH = ("shop.svc.cluster.local", "svc.cluster.local", "cluster.local", "corp.example")


@pytest.fixture
def pod(tmp_path: Path) -> Path:
    """Return a resolv.conf like that of a pod."""
    file = tmp_path / "pod.conf"
    file.write_text(resolv_conf("10.96.0.10", "10.96.0.11", search=SEARCH, options="ndots:5"))
    return file


def told(*arguments: str, inside: Sequence[Wrapper] = ()) -> Finished:
    if inside:
        return run("explain", *arguments, command=CLI, inside=inside)
    return call("explain", *arguments)


def fields(text: str) -> dict[str, list[str]]:
    """Return the lines about a target, grouped by their label."""
    found: dict[str, list[str]] = {}
    label = ""
    for line in text.splitlines()[1:]:
        label = line[2:18].strip() or label
        found.setdefault(label, []).append(line[18:].strip())
    return found


def test_nothing_is_sent(
    pod: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """`precheck explain` opens no socket, whatever the scheme."""

    def refuse(*_: object) -> NoReturn:
        raise AssertionError("a socket")

    monkeypatch.setattr(_socket, "socket", refuse)
    for name in schemes.BUILT_IN:
        scheme = schemes.load(name)
        assert scheme is not None
        assert explain.run(["--resolv-conf", str(pod), scheme.example], {}) == 0
        out = capsys.readouterr().out
        found = fields(out)
        assert found["parts"][0].startswith(f"scheme {name}")
        scope = "by default: " if "note" in found else ""
        assert found["ready proves"] == [scope + scheme.proves]
        assert found["does not prove"] == [scope + scheme.not_proves]


@pytest.mark.parametrize(
    "target",
    [
        "https://a#insecure",
        "rediss://cache?ssl_cert_reqs=none",
        "postgresql://app@db/shop?sslmode=require",
        "mongodb://db/?directConnection=true",
        "tls://a#insecure",
        "file:///x#absent",
        "kube://pod/x#absent",
        "kube://secret/x#exists",
    ],
)
def test_options_take_precedence_over_the_proof(target: str) -> None:
    """An option can reverse what ready proves, so the output marks the scheme's text as the
    default."""
    found = fields(told(target).stdout)
    assert found["ready proves"][0].startswith("by default: ")
    assert found["does not prove"][0].startswith("by default: ")
    assert found["note"] == ["your options take precedence over these defaults"]


def test_a_host_and_a_port(pod: Path) -> None:
    """For a host and a port, the output shows the scheme `tcp`, and the names that a pod would look
    up."""
    done = told("--resolv-conf", str(pod), "mysql-read.shop:3306")
    assert done.status == 0, done.stderr
    found = fields(done.stdout)
    assert found["parts"] == ["scheme tcp, name mysql-read.shop, port 3306"]
    rows = [line.split(maxsplit=2) for line in found["names"]]
    assert [(row[1], row[2].strip()) for row in rows] == [
        ("mysql-read.shop.shop.svc.cluster.local", "in every lookup"),
        ("mysql-read.shop.svc.cluster.local", "in every lookup"),
        ("mysql-read.shop.cluster.local", "in the first lookup, then every 30 s"),
        ("mysql-read.shop.corp.example", "in the first lookup, then every 30 s"),
        ("mysql-read.shop", "in every fourth lookup"),
    ]
    (servers,) = found["DNS servers"]
    assert servers.startswith("10.96.0.10, then 10.96.0.11 (")
    assert "ndots 5" in servers


@pytest.mark.parametrize(
    ("name", "service", "condition"),
    [
        ("mysql.dev", "mysql.dev.svc", "only if DNS reports that there is no namespace dev"),
        ("mysql-0.mysql", "mysql-0.mysql.shop.svc", "the gate does not accept an address"),
    ],
)
def test_a_name_that_a_service_could_have(
    pod: Path, name: str, service: str, condition: str
) -> None:
    """The output shows when the name outside the cluster counts, and both full spellings."""
    found = fields(told("--resolv-conf", str(pod), f"{name}:3306").stdout)
    assert any(line.startswith(condition) for line in found["ambiguous"])
    assert f"write {service} for the server in the cluster," in found["ambiguous"]
    assert f"or {name}. for the one outside" in found["ambiguous"]
    for full in (service, f"{name}."):
        done = told("--resolv-conf", str(pod), f"{full}:3306")
        assert "ambiguous" not in fields(done.stdout)


def test_the_search_domains_of_the_node(pod: Path) -> None:
    """The output names the exception for a search domain outside the cluster, if there is one."""
    found = fields(told("--resolv-conf", str(pod), "db:5432").stdout)
    assert "so it accepts db.corp.example and sends the credentials there" in found["ambiguous"]
    pod.write_text(resolv_conf("10.96.0.10", search=SEARCH[:3], options="ndots:5"))
    assert "trusts" not in told("--resolv-conf", str(pod), "db:5432").stdout


@pytest.mark.system
def test_the_gate_looks_up_the_names_in_the_output(enter: Enter) -> None:
    """The gate's first lookup sends queries for exactly the names that the output lists."""
    netns = enter(NetworkNamespace("10.96.0.10"))
    server = enter(ScriptedDNS(host="10.96.0.10", port=53, place=netns))
    etc = enter(Etc(resolv_conf("10.96.0.10", search=SEARCH, options="ndots:5")))
    explained = told("db.shop", inside=[netns, etc])
    gate = run("db.shop", "--timeout", "2s", command=GATE, inside=[netns, etc])
    assert gate.status == 124, gate.stderr
    listed = {line.split()[1] for line in fields(explained.stdout)["names"]}
    assert len(listed) == len(SEARCH) + 1
    assert {query.name.rstrip(".") for query in server.queries} == listed


def test_options_in_force(pod: Path) -> None:
    """The output shows the value of each option, and marks defaults.

    Then it lists the options without a value.
    """
    target = "http://api/#status=204#status=301-302#header=X-Key: hunter22#interval=10s"
    done = told("--resolv-conf", str(pod), target)
    found = fields(done.stdout)
    options = {line.partition(":")[0] for line in found["options"]}
    assert {"status=204, 301-302", "header=***", "interval=10s"} <= options
    assert {"method=GET (default)", "attempt-timeout=5s (default)"} <= options
    assert "contains" in found["other options"][0].split(", ")
    assert "hunter22" not in done.stdout
    assert found["schedule"] == ["at once, and again after each pause of 10 s"]


@pytest.mark.parametrize(("target", "first"), [("db:5432", "250 ms"), ("db", "50 ms")])
def test_the_schedule(pod: Path, target: str, first: str) -> None:
    """The output shows the first delay, later ones, and the number of attempts."""
    start, later, total = fields(told("--resolv-conf", str(pod), target).stdout)["schedule"]
    assert f"again after {first} to " in start
    assert "12 s after 1 h" in later
    assert 300 < int(total.split()[1]) < 600


def test_secrets_of_a_url_are_masked(pod: Path) -> None:
    """The output says that the URL has a password and a query, but does not show their values."""
    target = "https://bob:hunter22@api/x?key=hunter33&hunter55#proxy=http://me:hunter44@proxy:3128"
    done = told("--resolv-conf", str(pod), target)
    assert "hunter" not in done.stdout
    (parts,) = fields(done.stdout)["parts"]
    assert "user bob with a password" in parts
    assert "query key=***&***" in parts


def test_a_password_without_a_user(pod: Path) -> None:
    """The output does not show an empty name if the URL has only a password."""
    done = told("--resolv-conf", str(pod), "redis://:hunter22@cache/3")
    assert "hunter" not in done.stdout
    (parts,) = fields(done.stdout)["parts"]
    assert "a password without a user" in parts


def test_a_user_without_a_password_is_masked(pod: Path) -> None:
    """A user without a password is often a token, so `explain` masks it.

    If the target has a password elsewhere, the user is a plain name, and `explain` shows it.
    """
    done = told("--resolv-conf", str(pod), "https://hunter22@api/x")
    assert "hunter" not in done.stdout
    done = told("--resolv-conf", str(pod), "mysql://app@db#password-file=/run/secrets/db")
    assert "user app" in fields(done.stdout)["parts"][0]


@pytest.mark.parametrize("scheme", ["postgresql", "mysql", "clickhouse"])
def test_a_database_user_without_a_password(scheme: str, pod: Path) -> None:
    """A database's user is only a name. A mask would suggest that the target has a password."""
    done = told("--resolv-conf", str(pod), f"{scheme}://reporting@db/shop")
    assert f"{scheme}://reporting@db" in done.stdout
    assert "***" not in done.stdout


def test_a_group_and_its_members(pod: Path) -> None:
    """For a group, the output shows when the group is ready, then the details of each member."""
    done = told("--resolv-conf", str(pod), "quorum(a:1, b:2, not(c:3))#timeout=5m")
    lines = done.stdout.splitlines()
    assert lines[0] == "quorum(a:1, b:2, not(c:3))#timeout=5m"
    assert "2 of its 3 members are ready" in lines[1]
    assert "timeout=5m" in lines[2]
    assert {"    a:1", "    b:2", "    not(c:3)", "        c:3"} <= set(lines)
    assert done.stdout.count("ready proves") == 3


def test_what_not_proves(pod: Path) -> None:
    """For `not(...)`, the output shows what proves that the member is gone.

    A refused connection does not prove that a server has stopped, so the output recommends to look
    at its pod.
    """
    shown = fields(told("--resolv-conf", str(pod), "not(db:5432)").stdout)
    assert shown["proof"][0].endswith("name-not-found, no-addresses, refused")
    assert shown["does not prove"][1].endswith("wait for not(kube://pod/NAME)")
    about_pod = told("--resolv-conf", str(pod), "not(kube://pod/db-0)").stdout
    assert "kube://pod/NAME" not in about_pod
    assert fields(about_pod)["proof"][0] == "an attempt ends with the cause missing-object"


@pytest.mark.parametrize(
    ("server", "option"),
    [
        ("amqp://app:secret@a/shop", "#queue=new"),
        ("amqp://app:secret@a/shop", "#exchange=events"),
        ("redis://a#sentinel=main", "#key=lock"),
        ("postgresql://app@a/shop", "#table=orders"),
        ("postgresql://app@a/shop", "#query=SELECT 1"),
        ("mysql://app@a/shop", "#table=orders"),
        ("cassandra://a/shop", "#table=orders"),
    ],
)
def test_only_a_named_object_can_be_missing(server: str, option: str) -> None:
    """A missing vhost or primary proves nothing, so `missing-object` is a proof only for an object
    in it."""
    assert fields(told(f"not({server})").stdout)["proof"][0].endswith("refused")
    assert fields(told(f"not({server}{option})").stdout)["proof"][0].endswith(
        "the cause missing-object"
    )


@pytest.mark.system
def test_a_host_that_needs_no_dns_query(pod: Path) -> None:
    """An address needs no DNS query, and neither does a name in /etc/hosts.

    But a pod does not use this machine's /etc/hosts.
    """
    hosts = "192.0.2.7 ours.example\n"
    with Etc(resolv_conf("192.0.2.53"), hosts) as etc:
        done = told("ours.example", inside=[etc])
        there = told("--resolv-conf", str(pod), "ours.example", inside=[etc])
    assert (
        "ours.example is 192.0.2.7 according to /etc/hosts, so the gate sends no DNS query"
        in done.stdout
    )
    assert "DNS servers" in fields(there.stdout)
    assert "DNS servers" not in fields(told("192.0.2.7:80").stdout)


def test_server_and_absolute_are_respected(pod: Path) -> None:
    """With `#server=` or `#absolute`, the output lists only the name as written."""
    by_server = told("--resolv-conf", str(pod), "dns://zk#server=127.0.0.1:5353").stdout
    assert [line.split()[1] for line in fields(by_server)["names"]] == ["zk"]
    assert fields(by_server)["DNS servers"] == ["127.0.0.1 port 5353 (#server)"]
    absolute = told("--resolv-conf", str(pod), "dns://zk#absolute").stdout
    assert [line.split()[1] for line in fields(absolute)["names"]] == ["zk"]


@pytest.mark.parametrize("missing", ["nowhere.conf", "."])
def test_unreadable_resolv_conf_is_an_error(missing: str, tmp_path: Path) -> None:
    """If `precheck explain` cannot read the given resolv.conf, it fails.

    It does not use this machine's file instead.
    """
    done = told("--resolv-conf", str(tmp_path / missing), "db:1")
    assert done.status == 2
    assert done.stdout == ""
    assert "cannot read" in done.stderr


def test_errors_are_exit_2() -> None:
    """`precheck explain` reports errors with the same messages as the gate."""
    done = told("db:0", "htp://x")
    assert done.status == 2
    assert done.stderr.count("precheck explain: ") == 2
    assert "write http://x" in done.stderr
    assert os.linesep not in done.stdout


def test_several_hosts(pod: Path) -> None:
    """If a target has several hosts, the output lists the names that the gate looks up for each."""
    words = ("--resolv-conf", str(pod), "zookeeper://zk-0.zk,zk-1.zk:2182,10.0.0.9")
    shown = told(*words).stdout
    assert "hosts zk-0.zk:2181,zk-1.zk:2182,10.0.0.9:2181" in shown
    assert "1. zk-0.zk" in shown
    assert "1. zk-1.zk" in shown
    assert shown.count("DNS servers") == 2


def test_another_dns_server() -> None:
    """With `#server=`, a ready name proves nothing about the DNS settings of this machine."""
    proof = " ".join(fields(told("db#server=127.0.0.1").stdout)["ready proves"])
    assert proof.endswith("unless you set #server=")


@pytest.mark.parametrize("others", [(), ("auto#login",)])
def test_auto_without_a_login(others: tuple[str, ...]) -> None:
    """`#login=false` appears once, and a later `auto` does not undo it."""
    assert told("auto#login=false", *others).stdout.startswith("auto#login=false\n")
