"""Tests for private networks: a client in such a network experiences exactly the faults that a test
sets."""

import errno
import os
import signal
import socket
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.limits import PID1, Cgroup
from harness.names import ScriptedDNS
from harness.netns import (
    HOST,
    NET,
    PORT,
    PROHIBITED,
    RESET,
    Etc,
    NetworkNamespace,
    resolv_conf,
)
from harness.ports import loopback_address
from harness.process import Gate, Wrapper, need, run
from harness.sockets import Server, say

pytestmark = pytest.mark.system

FOUR, SIX = "10.9.0.1", "fd00:9::1"


@pytest.fixture
def netns() -> Iterator[NetworkNamespace]:
    """Return a network with an IPv4 and an IPv6 address."""
    with NetworkNamespace(FOUR, SIX) as made:
        yield made


def failure(netns: NetworkNamespace, host: str, port: int) -> int | None:
    """Try to connect from inside the network, and return the errno of the failure."""
    try:
        netns.connect(host, port).close()
    except OSError as error:
        return error.errno
    return None


@pytest.mark.parametrize("host", [FOUR, SIX])
def test_a_server_in_a_netns(netns: NetworkNamespace, host: str) -> None:
    """Only clients in the same network can reach the server."""
    with Server(say(b"in"), host=host, place=netns) as server:
        with netns.connect(host, server.port) as client:
            assert client.recv(2) == b"in"
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as outsider:
            outsider.settimeout(0.2)
            assert outsider.connect_ex((host, server.port)) != 0


@pytest.mark.parametrize("host", [FOUR, SIX])
def test_drop(netns: NetworkNamespace, host: str) -> None:
    """After `drop`, a connection to the port times out. Other ports still work."""
    with (
        Server(host=host, place=netns) as server,
        Server(host=host, place=netns) as neighbour,
    ):
        netns.drop(host, server.port)
        with pytest.raises(TimeoutError):
            netns.connect(host, server.port, 0.3)
        netns.connect(host, neighbour.port).close()
        netns.clear()
        netns.connect(host, server.port).close()


@pytest.mark.parametrize(
    ("host", "how", "expected"),
    [
        (FOUR, HOST, errno.EHOSTUNREACH),
        (FOUR, NET, errno.ENETUNREACH),
        (FOUR, PORT, errno.ECONNREFUSED),
        (FOUR, PROHIBITED, errno.EHOSTUNREACH),
        (FOUR, RESET, errno.ECONNREFUSED),
        (SIX, HOST, errno.EHOSTUNREACH),
        (SIX, NET, errno.ENETUNREACH),
        (SIX, PORT, errno.ECONNREFUSED),
        (SIX, PROHIBITED, errno.EACCES),
        (SIX, RESET, errno.ECONNREFUSED),
    ],
)
def test_reject(netns: NetworkNamespace, host: str, how: str, expected: int) -> None:
    """After `reject`, a connection fails with the error that belongs to the chosen ICMP message."""
    with Server(host=host, place=netns) as server:
        netns.reject(host, server.port, how)
        assert failure(netns, host, server.port) == expected


def test_reject_udp(netns: NetworkNamespace) -> None:
    """After `reject`, a UDP client gets an error instead of a reply."""
    netns.reject(FOUR, 53, PORT, protocol="udp")
    with netns.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(30)
        client.connect((FOUR, 53))
        client.send(b"x")
        with pytest.raises(ConnectionRefusedError):
            client.recv(1)


def test_loss(netns: NetworkNamespace) -> None:
    """With `loss` at 30%, some of a thousand packets are lost, but most arrive."""
    netns.loss(FOUR, 30, protocol="udp")
    with (
        netns.socket(socket.AF_INET, socket.SOCK_DGRAM) as server,
        netns.socket(socket.AF_INET, socket.SOCK_DGRAM) as client,
    ):
        server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
        server.bind((FOUR, 0))
        client.connect(server.getsockname())
        for _ in range(1000):
            client.send(b"x")
        server.settimeout(0)
        arrived = 0
        with pytest.raises(BlockingIOError):
            while server.recv(1):
                arrived += 1
    assert 500 < arrived < 900


def test_routes(netns: NetworkNamespace) -> None:
    """A client in a namespace gets ENETUNREACH for every other network. After `unroute`, it gets
    EHOSTUNREACH for the given network."""
    netns.unroute("10.8.0.0/16")
    assert failure(netns, "10.8.0.1", 80) == errno.EHOSTUNREACH
    assert failure(netns, "192.0.2.1", 80) == errno.ENETUNREACH


def test_a_netns_without_ipv4() -> None:
    """With `ipv4=False`, even 127.0.0.1 is unreachable."""
    with NetworkNamespace(SIX, ipv4=False) as netns, Server(host=SIX, place=netns) as server:
        netns.connect(SIX, server.port).close()
        assert failure(netns, "127.0.0.1", server.port) == errno.ENETUNREACH


def test_files_in_etc(netns: NetworkNamespace) -> None:
    """A program uses the name server in its own resolv.conf, even through the C library."""
    getent = need("getent", "libc-bin")
    with (
        ScriptedDNS(host=FOUR, port=53, place=netns) as dns,
        Etc(resolv_conf(FOUR, search=["ns.example"]), "10.7.7.7 known\n") as etc,
    ):
        dns.add("db.ns.example", "A", "192.0.2.7")
        found = run("ahostsv4", "db", command=[getent], inside=[netns, etc])
        assert found.stdout.split()[0] == "192.0.2.7"
        assert dns.count("db.ns.example", "A") == 1
        found = run("hosts", "known", command=[getent], inside=[netns, etc])
        assert found.stdout.split()[0] == "10.7.7.7"
        script = 'until grep -q "" /etc/hosts && grep late /etc/hosts; do sleep 0.01; done'
        with Gate(command=["/bin/sh", "-c", script], inside=[netns, etc]) as waiter:
            etc.write("hosts", "10.7.7.8 late\n")
            assert waiter.wait().stdout == "10.7.7.8 late\n"


def test_missing_files() -> None:
    """A program can run without a resolv.conf.

    The machine's own file does not change.
    """
    mine = Path("/etc/resolv.conf").exists()
    with Etc(None) as etc:
        listed = run("-a", "/etc", command=["ls"], inside=[etc]).stdout.split()
    assert "resolv.conf" not in listed
    assert "hosts" in listed
    assert Path("/etc/resolv.conf").exists() == mine


def test_a_name_server_without_a_netns() -> None:
    """A DNS server does not need a namespace: it can listen on port 53 of an address 127.0.53.N. A
    program with its own resolv.conf then uses it."""
    host = loopback_address()
    with ScriptedDNS(host=host, port=53) as dns, Etc(resolv_conf(host)) as etc:
        dns.add("x.example", "A", "192.0.2.5")
        command = [need("getent", "libc-bin")]
        assert "192.0.2.5" in run("ahostsv4", "x.example", command=command, inside=[etc]).stdout


def test_everything_together(netns: NetworkNamespace) -> None:
    """A program can run as process 1 in a private network, with its own files and limits.

    It still sees the machine's cgroups.
    """
    with Cgroup(memory=64 << 20) as group, Etc(hosts="here\n") as etc:
        script = f"cat /etc/hosts; echo $$; cat {group.folders[0]}/cgroup.procs"
        inside: list[Wrapper] = [PID1, group, etc, netns]
        done = run(script, command=["/bin/sh", "-c"], inside=inside)
        with Gate(command=["sleep", "1000"], inside=inside) as gate:
            assert gate.status_line("NSpid").split()[-1] == "1"
            gate.signal(signal.SIGKILL)
            assert gate.wait().status != 0
    assert done.stdout.startswith("here\n1\n")
    assert "1" in done.stdout.splitlines()[2:]


def test_cleanup() -> None:
    """When a namespace ends, the programs in it end too. The next namespace removes the networks
    that killed tests have left behind."""
    with NetworkNamespace() as netns, Gate(command=["sleep", "1000"], inside=[netns]) as gate:
        orphan = f"bed-{os.getpid() + (1 << 22)}-0"
        assert run("netns", "add", orphan, command=[need("ip", "iproute2")]).status == 0
        while gate.status_line("Name") != "sleep":
            time.sleep(0.001)
        netns.__exit__(None, None, None)
        assert gate.wait().status == 137
        with NetworkNamespace() as again:
            assert not Path("/run/netns", orphan).exists()
            assert Path("/run/netns", again.name).exists()
        run("netns", "add", netns.name, command=[need("ip", "iproute2")])
    assert not Path("/run/netns", netns.name).exists()
