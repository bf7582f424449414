"""An application that fails to connect to a Service gets the same diagnosis as a wait for this
Service."""

import pytest

from service_precheck.stack.why.answer.cause_kinds import CauseKind
from tests.stack.snapshot import Json, Snapshot
from tests.stack.why.asking import UP, Fault, ask, cause_kinds, expect
from tests.stack.why.situations import (
    API_FAILS_ITS_PROBE,
    RABBITMQ_LACKS_ITS_IMAGE,
    WORKER_CRASHES,
    ago,
    condition,
    crashing_with,
    waiting_for_api,
    with_log,
)

TRACEBACK = 'Traceback (most recent call last):\n  File "/app/main.py", line 9\n    connect()\n'
NC = "nc: can't connect to remote host (ADDRESS): Connection refused\n"
REFUSALS = {
    "psycopg2": f'{TRACEBACK}psycopg2.OperationalError: connection to server at "mq" '
    f"(ADDRESS), port 5672 failed: "
    "Connection refused\n\tIs the server running on that host and accepting TCP/IP connections?\n\n"
    "(Background on this error at: https://sqlalche.me/e/20/e3q8)",
    "old libpq": "psql: could not connect to server: Connection refused\n\tIs the server "
    'running on host "mq" '
    "(ADDRESS) and accepting\n\tTCP/IP connections on port 5672?",
    "JDBC": "org.postgresql.util.PSQLException: Connection to mq:5672 refused. Check that "
    "the hostname and port are "
    "correct.\n\tat org.postgresql.Driver.connect(Driver.java:297)\nCaused by: "
    "java.net.ConnectException: "
    "Connection refused\n\t... 12 more\nERROR o.s.boot.SpringApplication: Application run failed",
    "Go": "panic: dial tcp ADDRESS:5672: connect: connection refused\n\ngoroutine 1 "
    "[running]:\nmain.main()\n"
    "\t/app/main.go:9 +0x1d\nexit status 2",
    "Node": "Error: connect ECONNREFUSED ADDRESS:5672\n    at TCPConnectWrap.afterConnect "
    "(node:net:1555:16) {\n"
    "  errno: -111,\n  code: 'ECONNREFUSED'\n}\n\nNode.js v20.11.0\nnpm error Lifecycle "
    "script failed",
    "pika": "ERROR:pika.adapters.utils.connection_workflow:TCP Connection attempt failed: "
    "ConnectionRefusedError(111, "
    f"'Connection refused'); dest=(2, 1, 6, '', ('ADDRESS', "
    f"5672))\n{TRACEBACK}pika.exceptions.AMQPConnectionError",
    "redis-py": "ConnectionRefusedError: [Errno 111] Connection refused\n\nDuring handling "
    "of the above exception, "
    f"another exception occurred:\n\n{TRACEBACK}redis.exceptions.ConnectionError: Error 111 "
    f"connecting to mq:5672. "
    "Connection refused.",
    "requests": f"{TRACEBACK}requests.exceptions.ConnectionError: "
    f"HTTPConnectionPool(host='mq', port=5672): Max "
    "retries exceeded with url: / (Caused by "
    "NewConnectionError('<urllib3.connection.HTTPConnection object at "
    "0x7f>: Failed to establish a new connection: [Errno 111] Connection refused'))",
    "curl": "curl: (7) Failed to connect to mq port 5672 after 2 ms: Couldn't connect to server",
    "wget": "Resolving mq (mq)... ADDRESS\nConnecting to mq (mq)|ADDRESS|:5672... failed: "
    "Connection refused.",
    "nc": "nc: connect to mq (ADDRESS) port 5672 (tcp) failed: Connection refused",
    "BusyBox": NC,
    "BusyBox and pika": f"{NC}pika.exceptions.AMQPConnectionError",
    "BusyBox and Dalli": f"{NC}W, Dalli::RingError: No server available",
    "MySQL": "ERROR 2003 (HY000): Can't connect to MySQL server on 'mq:5672' (111)",
    "MariaDB": "ERROR 2002 (HY000): Can't connect to server on 'mq' (115)",
    "Npgsql": "Unhandled exception. Npgsql.NpgsqlException (0x80004005): Failed to connect "
    "to ADDRESS:5672\n"
    " ---> System.Net.Sockets.SocketException (111): Connection refused\n   at "
    "Npgsql.Connector.Connect()",
    ".NET": "Unhandled exception. System.Net.Http.HttpRequestException: Connection refused "
    "(mq:5672)\n"
    "   --- End of inner exception stack trace ---",
    "Ruby": "/usr/lib/ruby/net/http.rb:1603:in `initialize': Failed to open TCP connection "
    "to mq:5672 (Connection "
    'refused - connect(2) for "mq" port 5672) (Errno::ECONNREFUSED)\n\tfrom app.rb:3:in `<main>\'',
}
TIMEOUTS = {
    "Go": 'panic: load signing key: Get "http://mq:5672/v1/kv/jwt": context deadline exceeded',
    "Java": "javax.naming.CommunicationException: mq:5672 [Root exception is "
    "java.net.SocketTimeoutException: "
    "connect timed out]",
    "Node": "Error: connect ETIMEDOUT ADDRESS:5672",
    "libpq": 'connection to server at "mq" (ADDRESS), port 5672 failed: timeout expired',
    "MySQL": "ERROR 2003 (HY000): Can't connect to MySQL server on 'mq:5672' (110)",
}
RABBITMQ_REFUSES = Fault(CauseKind.PORT, "deployment/rabbitmq", "5672")


def with_ready_server(log: str, seconds: int = 900) -> Snapshot:
    """Return a stack in which `worker` crashes, although the pod behind `mq` has been ready for so
    many seconds."""
    snapshot = crashing_with(log, "mq")
    pod = snapshot.manifest("Pod", "rabbitmq")
    condition(pod, "Ready").update(status="True", lastTransitionTime=ago(snapshot, seconds))
    state = {"running": {"startedAt": ago(snapshot, seconds)}}
    pod["status"]["containerStatuses"][0].update(ready=True, state=state)
    snapshot.manifest("Deployment", "rabbitmq")["status"].update(
        readyReplicas=1, availableReplicas=1, conditions=[]
    )
    return snapshot


@pytest.mark.slow
@pytest.mark.parametrize("end", ["", "\nFATAL: startup failed"], ids=["", "and FATAL"])
@pytest.mark.parametrize("client", REFUSALS)
def test_refusals(client: str, end: str) -> None:
    """Each client's message leads to a server that is down, to one that does not listen, and to a
    wrong targetPort."""
    log = REFUSALS[client] + end
    expect(crashing_with(log, "mq"), "worker", RABBITMQ_LACKS_ITS_IMAGE)
    snapshot = with_ready_server(log)
    assert "mq:5672" in expect(snapshot, "worker", RABBITMQ_REFUSES).steps
    for port in ("amqp", 5673):
        snapshot.manifest("Service", "mq")["spec"]["ports"][0]["targetPort"] = port
        expect(snapshot, "worker", Fault(CauseKind.PORT, "service/mq", "targetPort", str(port)))


@pytest.mark.slow
@pytest.mark.parametrize("client", TIMEOUTS)
def test_timeouts(client: str) -> None:
    """After a timeout, the answer names a policy. Without one, the crash remains the cause."""
    snapshot = with_ready_server(TIMEOUTS[client])
    snapshot.manifest("Pod", "rabbitmq")["spec"]["nodeName"] = "another-node"
    expect(snapshot, "worker", WORKER_CRASHES)
    snapshot.manifest("Service", "mq")["spec"]["internalTrafficPolicy"] = "Local"
    fault = Fault(CauseKind.POLICY, "service/mq", "internalTrafficPolicy: Local")
    expect(snapshot, "worker", fault)
    expect(snapshot, "service/mq", fault, is_ready=True)


def test_host_aliases() -> None:
    """The Service is ready, but its name leads the application elsewhere."""
    snapshot = with_ready_server(TIMEOUTS["Java"])
    snapshot.manifest("Pod", "worker")["spec"]["hostAliases"] = [
        {"ip": "10.1.2.3", "hostnames": ["mq"]}
    ]
    expect(
        snapshot,
        "worker",
        Fault(CauseKind.LOOKUP, "deployment/worker", "mq", "10.1.2.3", "hostAliases"),
    )


@pytest.mark.parametrize(
    "line",
    [
        "SyntaxError: invalid syntax",
        "FileNotFoundError: [Errno 2] No such file or directory: 'app.yaml'",
        "java.lang.OutOfMemoryError: Java heap space",
        "FATAL: invalid config: unknown field timeot",
        'FATAL: password authentication failed for user "app"',
        "connected to mq\nFATAL: startup failed",
    ],
)
def test_an_unrelated_later_error(line: str) -> None:
    """The application has got past the connection, so it has another problem."""
    log = f"ERROR: dial tcp mq:5672: connect: connection refused\n{line}"
    expect(crashing_with(log, "mq"), "worker", WORKER_CRASHES)


def test_a_refusal_from_before_the_server_was_ready() -> None:
    """Only a refusal by a ready pod shows that nothing listens."""
    expect(with_ready_server(NC, 1), "worker", Fault(CauseKind.BACK_OFF, "deployment/worker", "mq"))
    snapshot = with_ready_server(NC, 60)
    state = {"running": {"startedAt": ago(snapshot, 900)}}
    snapshot.manifest("Pod", "worker")["status"]["containerStatuses"][0].update(
        state=state, lastState={}
    )
    expect(snapshot, "worker", RABBITMQ_REFUSES)
    snapshot.logs |= {f"{key} --since-time": "" for key in snapshot.logs}
    expect(snapshot, "worker", Fault(CauseKind.PROBE, "deployment/worker", "readiness"))


def test_other_causes_after_an_unexplained_crash() -> None:
    """A log may name no host, although the application needs a workload that is broken."""
    snapshot = crashing_with("TimeoutException: Timed out waiting for connection")
    other = expect(snapshot, "rabbitmq", RABBITMQ_LACKS_ITS_IMAGE)
    assert other.cause.sentence in expect(snapshot, "worker", WORKER_CRASHES).notes
    assert other.answer.notes == snapshot.answer().notes == ()
    assert Snapshot.of("crash-with-last-words").answer("web").notes == ()


@pytest.mark.parametrize(
    ("log", "fault"),
    [
        ("dial tcp: lookup db: no such host", Fault(CauseKind.MISSING, "deployment/api", "db")),
        ("WARN dial tcp: lookup db: no such host", API_FAILS_ITS_PROBE),
    ],
)
def test_a_404_with_a_failed_connection(log: str, fault: Fault) -> None:
    """An application may serve its endpoint only after it has connected.

    The answer shows the 404 in both cases.
    """
    snapshot = with_log(Snapshot.of("readiness-gets-404"), "api", log)
    assert "statuscode: 404" in expect(snapshot, "api", fault).text


@pytest.mark.slow
@pytest.mark.parametrize(
    "log",
    [
        "level=warn msg=oidc discovery failed, retrying issuer=http://mq:5672",
        "WARN fetching amqp://app@mq/jobs failed\nWARN fetching http://192.0.2.1/ failed",
        "no brokers at mq:5672, will try again in 5 s",
        '{"msg":"handshake","err":"EOF","peer":"ADDRESS:5672"}',
        "ERROR: no metadata from mq:5672\nFATAL: startup failed",
    ],
)
def test_any_failure_with_the_address_of_a_service_that_is_down(log: str) -> None:
    """The wording does not matter if the Service is down.

    If it is ready, such a line shows no wait.
    """
    snapshot = crashing_with(log, "mq")
    expect(snapshot, "worker", RABBITMQ_LACKS_ITS_IMAGE)
    state = {"running": {"startedAt": ago(snapshot, 900)}}
    snapshot.manifest("Pod", "worker")["status"]["containerStatuses"][0].update(
        state=state, lastState={}
    )
    expect(snapshot, "worker", RABBITMQ_LACKS_ITS_IMAGE)
    expect(with_ready_server(log), "worker", WORKER_CRASHES)
    expect(with_ready_server(log, 1), "worker", WORKER_CRASHES)


@pytest.mark.parametrize(
    "log",
    [
        "broker=amqp://mq:5672 timeout=5s retry=true",
        "ERROR: the section mq failed to load",
        "ERROR: fetching http://typo:80/mq failed",
        "fetching http://mq:5672 failed, continuing without it",
        "WARN fetching http://mq:5672 failed\nFATAL: the licence has expired",
        "fetching http://mq:5672 failed\nSyntaxError: invalid syntax",
    ],
)
def test_other_lines_about_a_service_that_is_down(log: str) -> None:
    """A line needs a failure and an address, and the application must not have gone on."""
    expect(crashing_with(log, "mq"), "worker", WORKER_CRASHES)


def test_an_application_in_back_off() -> None:
    """Deleting the pod ends the wait. It may hold files, so the command itself still only reads."""
    (explanation,) = with_ready_server(NC, 1).answer("worker").explanations
    assert explanation.cause.command.startswith("kubectl get pod --watch worker-")
    assert "kubectl delete pod worker-" in str(explanation.cause.advice)


@pytest.mark.parametrize(
    ("probe", "fault"),
    [
        ({"tcpSocket": {"port": 5672}}, WORKER_CRASHES),
        ({"httpGet": {"port": "main"}}, WORKER_CRASHES),
        ({"grpc": {"port": 5672}}, WORKER_CRASHES),
        ({"tcpSocket": {"port": 15672}}, RABBITMQ_REFUSES),
        ({"tcpSocket": {"port": 5672, "host": "127.0.0.1"}}, RABBITMQ_REFUSES),
        ({"exec": {"command": ["nc", "127.0.0.1", "5672"]}}, RABBITMQ_REFUSES),
    ],
)
def test_a_refusal_that_a_probe_contradicts(probe: Json, fault: Fault) -> None:
    """If the kubelet reaches the same port at the pod's address, something listens there."""
    snapshot = with_ready_server(NC)
    ports = [{"name": "main", "containerPort": 5672}]
    snapshot.manifest("Pod", "rabbitmq")["spec"]["containers"][0].update(
        readinessProbe=probe, ports=ports
    )
    expect(snapshot, "worker", fault)


@pytest.mark.parametrize(("delay", "kind"), [(6, "back-off"), (30, "port")])
def test_a_refusal_just_after_the_server_became_ready(delay: int, kind: str) -> None:
    """A node learns about a new endpoint late.

    Such a refusal proves nothing, however long the back-off lasts.
    """
    snapshot = with_ready_server(NC, 100 + delay)
    snapshot.manifest("Service", "mq")["metadata"]["creationTimestamp"] = ago(snapshot, 900)
    end = {"exitCode": 1, "startedAt": ago(snapshot, 100), "finishedAt": ago(snapshot, 100)}
    snapshot.manifest("Pod", "worker")["status"]["containerStatuses"][0].update(
        state={"waiting": {"reason": "CrashLoopBackOff"}}, lastState={"terminated": end}
    )
    assert cause_kinds(snapshot, "worker") == [kind]


@pytest.mark.parametrize("is_ready", [False, True])
def test_a_new_run_after_the_server_became_ready(is_ready: bool) -> None:
    """The last crash does not count against a run that can reach the server."""
    snapshot = with_ready_server(NC, 60)
    snapshot.logs |= {f"{key} --previous": log for key, log in snapshot.logs.items()}
    end = {"exitCode": 1, "startedAt": ago(snapshot, 100), "finishedAt": ago(snapshot, 100)}
    pod = snapshot.manifest("Pod", "worker")
    pod["spec"]["containers"][0].pop("readinessProbe", None)
    pod["status"]["containerStatuses"][0].update(
        state={"running": {"startedAt": ago(snapshot, 2)}},
        lastState={"terminated": end},
        ready=is_ready,
        restartCount=5,
    )
    assert snapshot.answer("worker").verdict == "starting"


@pytest.mark.parametrize("log", ["", NC], ids=["in the probe", "in the log"])
@pytest.mark.parametrize(("seconds", "kind"), [(3, "starting"), (35, "starting"), (60, "probe")])
def test_a_probe_just_after_the_server_became_ready(log: str, seconds: int, kind: str) -> None:
    """The application is not at fault before its probe has had another chance."""
    snapshot = with_ready_server(log, seconds)
    snapshot.logs |= {f"{key} --since-time": "" for key in snapshot.logs}
    pod = snapshot.manifest("Pod", "worker")
    command = ["true"] if log else ["sh", "-c", "nc -w 2 mq 5672 </dev/null"]
    probe = {"exec": {"command": command}, "periodSeconds": 30}
    pod["spec"]["containers"][0]["readinessProbe"] = probe
    pod["status"]["containerStatuses"][0].update(
        state={"running": {"startedAt": ago(snapshot, 900)}}, lastState={}, started=True
    )
    assert cause_kinds(snapshot, "worker") == [kind]


@pytest.mark.parametrize(
    ("policy", "is_recent", "kind"),
    [("None", True, "lookup"), ("None", False, "unknown"), ("ClusterFirst", True, "unknown")],
)
def test_a_loop_that_cannot_resolve_a_ready_service(
    policy: str, is_recent: bool, kind: str
) -> None:
    """The answer quotes the failed lookup.

    It names the pod's DNS settings only if the lookup still fails.
    """
    snapshot = waiting_for_api("api:80: unused")
    spec = snapshot.manifest("Pod", "web")["spec"]
    loop = "until wget -q http://api:80/; do echo waiting for api; sleep 4; done"
    spec["initContainers"][0].update(image="busybox", command=["sh", "-c", loop], args=[])
    spec["dnsPolicy"] = policy
    (key,) = (key for key in snapshot.logs if key.endswith("/precheck"))
    snapshot.logs[key] = "wget: bad address 'api:80'\nwaiting for api\n" * 3
    if not is_recent:
        snapshot.logs[f"{key} --since-time"] = "waiting for api\n"
    assert snapshot.answer("web").explanations[0].cause.kind == kind
    assert "wget: bad address 'api:80'" in snapshot.text("web")


def probing(output: str, *, kind: str = "readiness", age: int = 5, ready: int = 900) -> Snapshot:
    """Return a stack in which a probe of `worker` needs `mq`, whose pod does not declare the
    targetPort."""
    snapshot = with_ready_server("listening", ready)
    service, pod = snapshot.manifest("Service", "mq"), snapshot.manifest("Pod", "worker")
    service["spec"]["ports"][0]["targetPort"] = 8000
    snapshot.manifest("Pod", "rabbitmq")["spec"]["containers"][0]["ports"] = [
        {"containerPort": 5672}
    ]
    container = pod["spec"]["containers"][0]
    command = ["sh", "-c", "wget -q http://mq:5672/ && wget -q http://127.0.0.1/"]
    container[f"{kind}Probe"] = {"exec": {"command": command}}
    pod["status"]["containerStatuses"][0].update(
        state={"running": {"startedAt": ago(snapshot, 600)}},
        lastState={},
        started=kind == "readiness",
    )
    about = {
        "kind": "Pod",
        **pod["metadata"],
        "fieldPath": f"spec.containers{{{container['name']}}}",
    }
    output = output.replace("ADDRESS", service["spec"]["clusterIP"])
    event = {
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": {"name": "probe", "namespace": pod["metadata"]["namespace"]},
        "involvedObject": about,
        "type": "Warning",
        "reason": "Unhealthy",
        "message": f"{kind.title()} probe failed: {output}",
        "lastTimestamp": ago(snapshot, age),
    }
    snapshot.objects.append(event)
    return snapshot


@pytest.mark.parametrize("kind", ["readiness", "startup"])
@pytest.mark.parametrize("client", ["BusyBox", "curl", "nc"])
def test_a_probe_that_a_wrong_target_port_refuses(client: str, kind: str) -> None:
    """A refusal in a probe's output leads to the Service, whichever side the question names."""
    snapshot = probing(REFUSALS[client], kind=kind)
    fault = Fault(CauseKind.PORT, "service/mq", "targetPort", "8000", "5672")
    found = expect(snapshot, "worker", fault)
    assert found.targets == ["mq:5672"]
    assert kind in found.steps
    for question in ("rabbitmq", "service/mq"):
        expect(snapshot, question, fault, is_ready=True)


@pytest.mark.parametrize(
    ("output", "age", "ready"),
    [
        ("", 5, 900),
        ("wget: server returned error: HTTP/1.1 503 Service Unavailable", 5, 900),
        ("curl: (28) Failed to connect to mq port 5672: Connection timed out", 5, 900),
        ("curl: (7) Failed to connect to mq port 15672", 5, 900),
        (NC.replace("ADDRESS", "127.0.0.1"), 5, 900),
        # These refusals are older than the server's pod, or than the client's container.
        (NC, 200, 100),
        (NC, 700, 900),
    ],
)
def test_a_port_that_is_only_undeclared(output: str, age: int, ready: int) -> None:
    """A container may listen on a port that it does not declare, so only a current refusal counts
    against it."""
    snapshot = probing(output, age=age, ready=ready)
    expect(snapshot, "worker", Fault(CauseKind.PROBE, "deployment/worker"))
    expect(snapshot, "service/mq", UP)


def test_a_failing_probe_blames_nobody() -> None:
    """A failing probe does not prove that the application or the probe needs a change."""
    found = expect(Snapshot.of("readiness-gets-404"), "web", API_FAILS_ITS_PROBE)
    assert found.cause.command.startswith("kubectl logs api-")
    assert "application" in found.advice
    assert "probe" in found.advice


@pytest.mark.parametrize("is_over", [False, True])
def test_a_full_disk(is_over: bool) -> None:
    """The first line mentions a full disk, unless the application has gone on."""
    snapshot = Snapshot.of("readiness-gets-404")
    log = "error writing '/data/wal': No space left on device\n" + "listening\n" * is_over
    with_log(snapshot, "api", log)
    found = expect(snapshot, "web", API_FAILS_ITS_PROBE)
    assert ("No space left on device" in found.sentence) != is_over
    assert ("disk" in found.advice) != is_over


def test_a_ready_workload_with_broken_neighbours() -> None:
    """A ready workload may need a broken one, so a note names the causes.

    The verdict does not change.
    """
    snapshot = Snapshot.of("all-is-up")
    assert snapshot.answer("orders").notes == ()
    snapshot.objects += [
        resource
        for resource in Snapshot.of("crash-with-last-words").objects
        if "search" in resource["metadata"]["name"]
    ]
    assert ask(snapshot, "search").cause.sentence in expect(snapshot, "orders", UP).notes


def quorum_loop() -> Snapshot:
    """Return a stack in which the main container of zk-0 runs, and waits for a peer that does not
    exist."""
    snapshot = Snapshot.of("peers-start-in-order")
    pod = snapshot.manifest("Pod", "zk-0")
    pod["spec"]["initContainers"] = pod["status"]["initContainerStatuses"] = []
    script = "httpd -p 2888; until nc -z zk-1.zk 2888; do sleep 3; done; httpd -f -p 2181"
    pod["spec"]["containers"][0].update(
        command=["sh", "-c", script], readinessProbe={"tcpSocket": {"port": 2181}}
    )
    running = {"running": {"startedAt": ago(snapshot, 200)}}
    pod["status"]["containerStatuses"][0].update(started=True, state=running)
    condition(pod, "Initialized")["status"] = "True"
    return snapshot


def test_a_published_pod_that_is_not_ready() -> None:
    """Without the gate's log, the search still goes on at the pod."""
    snapshot = waiting_for_api("zk-0.zk:2181: refused the connection [refused]")
    snapshot.objects += [
        resource for resource in quorum_loop().objects if "zk" in resource["metadata"]["name"]
    ]
    found = ask(snapshot, "web", logs=False)
    assert found.chain == ["web", "zk-0", "zk-1"]
    assert "OrderedReady" in found.sentence


def test_only_an_init_container_must_drop_the_port_of_its_peers() -> None:
    """A server's own wait for a quorum can succeed once its peers exist."""
    cycle = Fault(CauseKind.CYCLE, "statefulset/zk")
    advice = expect(quorum_loop(), "zk", cycle).advice
    assert "podManagementPolicy: Parallel" in advice
    assert "port" not in advice
    snapshot = Snapshot.of("peers-start-in-order")
    snapshot.manifest("Pod", "zk-0")["spec"]["initContainers"][0]["args"] = ["zk-1.zk:2888"]
    assert "port" in expect(snapshot, "zk", cycle).advice
