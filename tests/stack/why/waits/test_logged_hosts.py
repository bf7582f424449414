"""`why` finds the hosts that an application complains about in its log."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Snapshot
from tests.stack.why.asking import Fault, expect
from tests.stack.why.situations import (
    RABBITMQ_LACKS_ITS_IMAGE,
    WORKER_CRASHES,
    crashing_with,
    with_log,
)


@pytest.mark.parametrize(
    ("log", "fault"),
    [
        ("will connect to rabbitmq later\nFATAL: unknown setting", WORKER_CRASHES),
        (
            "dial tcp: lookup rabitmq: no such host",
            Fault(CauseKind.MISSING, "deployment/worker", "rabitmq", "rabbitmq"),
        ),
        (
            "cannot connect to rabbitmq:5673",
            Fault(CauseKind.PORT, "deployment/worker", "rabbitmq", "5673", "5672", "main"),
        ),
    ],
)
def test_a_log_that_names_a_host(log: str, fault: Fault) -> None:
    """The search goes on at a host only if the application complains about it."""
    expect(with_log(Snapshot.of("no-gate-but-a-log"), "worker", log), "worker", fault)


def test_a_log_with_only_a_cluster_ip() -> None:
    """BusyBox's nc logs neither the name nor the port of the Service that refuses it."""
    snapshot = Snapshot.of("no-gate-but-a-log")
    address = snapshot.manifest("Service", "rabbitmq")["spec"]["clusterIP"]
    log = (
        f"nc: can't connect to remote host ({address}): Connection refused\n"
        "fatal: could not start\n"
    )
    snapshot.logs = dict.fromkeys(snapshot.logs, log)
    assert expect(snapshot, "worker", RABBITMQ_LACKS_ITS_IMAGE).targets == ["rabbitmq:5672"]


@pytest.mark.parametrize(
    ("line", "service"),
    [
        ("httpd: bad address 'tcp://10.1.2.3:5000'", "other"),
        ("getaddrinfo ENOTFOUND http://10.1.2.3", "other"),
        ("getaddrinfo ENOTFOUND undefined", "other"),
        ("nc: bad address 'fd00::1'", "other"),
        ("nc: bad address '5432'", "other"),
        ("nc: bad address 'app:1234@10.1.2.3'", "other"),
        ('could not translate host name "ter2@10.1.2.3" to address', "other"),
        ("error: can't find config", "other"),
        ("error: can't resolve host name", "other"),
        ("the server host is unreachable", "other"),
        ("dns lookup failed: no such host", "other"),
        ("java.net.UnknownHostException: failed to resolve it", "other"),
        ("cannot connect to redis://10.1.2.3:6379", "redis"),
        ("cannot connect to jdbc:mysql://10.1.2.3", "mysql"),
        ("cannot connect to amqp://orders:x@10.1.2.3", "orders"),
        ("cannot connect to orders@10.1.2.3", "orders"),
        ("cannot connect to http://example.com/orders", "orders"),
        ("cannot connect to 10.1.2.3:5432/orders", "orders"),
        ("cannot connect to /run/redis/socket", "redis"),
        ('connection failed for user "postgres"', "postgres"),
        ("failed to connect to `user=orders database=orders`", "orders"),
        ("could not connect to server: Connection refused", "server"),
        ("nc: can't connect to remote host (10.1.2.3)", "host"),
        ("main.go:42: connection refused", "go"),
    ],
)
def test_words_that_are_not_hosts(line: str, service: str) -> None:
    """Schemes, users, paths and prose name neither a missing Service nor one that is down."""
    expect(crashing_with(line, service), "worker", WORKER_CRASHES)


@pytest.mark.parametrize(
    "line",
    [
        "nc: bad address 'db'",
        "wget: bad address 'db:80'",
        "nslookup: can't resolve 'db'",
        "** server can't find db.shop.svc.cluster.local.: NXDOMAIN",
        "dial tcp: lookup db on 10.96.0.10:53: no such host",
        'could not translate host name "db" to address',
        "Unknown MySQL server host 'db' (-2)",
        "db:5432 - no response",
        "Error: getaddrinfo ENOTFOUND db db:5432",
        "java.net.UnknownHostException: db",
        "java.net.UnknownHostException: db: Name or service not known",
    ],
)
def test_hosts_that_do_not_exist(line: str) -> None:
    """Each of these clients reports a name that does not resolve."""
    expect(crashing_with(line), "worker", Fault(CauseKind.MISSING, "deployment/worker", "db"))


@pytest.mark.parametrize(
    ("line", "service"),
    [
        ("cannot connect to amqp://app:x@mq:5672/orders", "mq"),
        ("cannot connect to amqp://other:5672/a,amqp://mq:5672/a", "mq"),
        ("Connection refused: /ADDRESS:5672", "mq"),
        ("waiting for service/mq", "mq"),
        ("could not connect to server:5672", "server"),
        ("waiting for user to start", "user"),
    ],
)
def test_hosts_among_other_words(line: str, service: str) -> None:
    """The search still finds the host next to a scheme, a user or a path."""
    (target,) = expect(crashing_with(line, service), "worker", RABBITMQ_LACKS_ITS_IMAGE).targets
    assert target.partition(":")[0] == service
