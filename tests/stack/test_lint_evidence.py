"""The rules of lint apply to each kind of evidence. Only certain evidence causes an error."""

import cProfile

import pytest

from harness.builders import Json, graph_of, headless, service, shell, three, with_pod, workload
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.start.startup import Startup

STORE = service("store", ports=[{"port": 6432}]), workload("store")
KUSTOMIZATION = "kustomize.toolkit.fluxcd.io/v1 Kustomization"
CHART = "helm.toolkit.fluxcd.io/v2 HelmRelease"


def verdict(*manifests: Json) -> str:
    found = findings(graph_of(*manifests))
    return "; ".join(f"{finding.level} {finding.rule}: {finding.remedy}" for finding in found)


def assert_verdict(expected: str, *manifests: Json) -> None:
    """Assert that there is one finding that starts with a text, or none for ""."""
    found = verdict(*manifests)
    assert found[: len(expected) or None] == expected
    assert "; " not in found


def resource(typed: str, name: str, **fields: object) -> Json:
    version, kind = typed.split()
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def placed(namespace: str, manifest: Json) -> Json:
    return manifest | {"metadata": manifest["metadata"] | {"namespace": namespace}}


def looping(check: str) -> Json:
    return with_pod(workload("web"), initContainers=[shell(f"until {check}; do sleep 1; done")])


def configured(**variables: str) -> Json:
    return with_pod(workload("web"), containers=[shell("serve", **variables)])


@pytest.mark.parametrize(
    ("client", "expected"),
    [
        (looping("nslookup store"), "warning name-only: wait for store:6432"),
        (looping("nslookup store >/dev/null 2>&1"), "warning name-only"),
        (looping("nslookup store 2>errors | grep Address"), "warning name-only"),
        (looping("getent hosts store >> /tmp/servers"), ""),
        (looping("getent hosts store | cut -d' ' -f1 > /tmp/address"), ""),
        (looping("ADDRESS=$(getent hosts store)"), ""),
        (looping("nslookup store && nc -z store 6432"), ""),
        (with_pod(workload("web"), initContainers=[shell("getent hosts store > /ip")]), ""),
        (looping("pg_isready -h store"), "warning port: use 6432"),
        (looping("pg_isready -h store -p $UNKNOWN"), ""),
        (looping("! nc -z store 1234"), ""),
        (looping("./check store:5432"), "warning port: use 6432"),
        (looping("./check --host store --port 5432"), "warning port: use 6432"),
        (looping("./check -h store -p 5432"), "warning port: use 6432"),
        (looping("./check store 5432"), "warning port: use 6432"),
        (looping("""python -c 'connect(("store", 5432))'"""), "warning port: use 6432"),
        (looping("""python -c 'connect(host="store", port=5432)'"""), "warning port: use 6432"),
        (looping("./check store 30"), ""),
        (looping("./check -u store -p 4711"), ""),
        (looping("./check store:6432"), ""),
        (looping("./check stroe:6432"), "warning missing: did you mean store?"),
        (looping("nc -z store 5432 && ./check store:5432"), "error port: use 6432"),
        (workload("web", "any(store:5432, example.com:80)"), "warning port: use 6432"),
        (configured(DB_HOST="store", DB_PORT="5432"), "warning port: use 6432"),
        (configured(DB_URL="postgres://store/shop"), "warning port: use 6432"),
        (configured(DB_URL="postgres://store:$(UNKNOWN)/shop"), ""),
        (configured(DB_URL="postgres://store:6432/shop"), ""),
        (configured(DB_HOST="stor"), "warning missing: did you mean store?"),
        (configured(BACKING="stor:6432"), "warning missing: did you mean store?"),
        (configured(DB_HOST="store2"), ""),
        (configured(MAIL_HOST="relay:25"), ""),
    ],
)
def test_kinds_of_evidence(client: Json, expected: str) -> None:
    """Lookups, default ports, unknown clients and settings get warnings, each error once."""
    assert_verdict(expected, client, *STORE)


def test_the_service_behind_a_setting() -> None:
    """A workload in the files is the evidence that its Service is wrong."""
    client, server = configured(DB_HOST="store"), workload("store")
    assert_verdict("warning missing: did you mean data?", client, server, service("data", "store"))
    assert_verdict("warning selector", client, server, service("store", "x"))
    assert_verdict("", client, service("store", "x"))
    assert_verdict("", configured(LEADER_HOSTS="zk-0"), three(), headless("zk"))


@pytest.mark.parametrize(
    ("spec", "args", "expected"),
    [
        ({"ports": [{"port": 80, "targetPort": 8000}]}, [], ""),
        ({}, [], "warning port: set targetPort to 8000"),
        ({}, ["--listen=:80"], ""),
        ({"clusterIP": "None", "ports": [{"port": 80, "targetPort": 8000}]}, [], "warning port"),
    ],
)
def test_the_ports_of_the_pods(spec: Json, args: list[str], expected: str) -> None:
    """A container need not declare its ports. A headless Service does not translate ports."""
    server = with_pod(
        workload("b"), containers=[{"ports": [{"containerPort": 8000}], "args": args}]
    )
    assert_verdict(expected, workload("a", "b:80"), server, service("b", **spec))


@pytest.mark.parametrize(
    ("other", "level"),
    [
        (resource("x.io/v1 Cluster", "main"), "warning"),
        (resource("x.io/v1 Store", "x"), "warning"),
        (resource("x.io/v1 Cluster", "queue"), "error"),
        (resource("x.io/v1 PodMonitor", "main"), "error"),
        (placed("far", resource("x.io/v1 Cluster", "main")), "error"),
        (resource(CHART, "queue"), "error"),
        (resource(CHART, "x", spec={"values": {"db": {"fullnameOverride": "main"}}}), "warning"),
        (placed("far", resource(CHART, "main", spec={"targetNamespace": "default"})), "warning"),
        (resource(KUSTOMIZATION, "main"), "error"),
    ],
)
def test_only_a_likely_creator_softens_an_error(other: Json, level: str) -> None:
    """Operators and charts name their Services and pods after themselves."""
    stack = workload("web", "main-store:80"), workload("main-stores"), other
    assert_verdict(f"{level} missing", *stack, service("main-stores"))
    assert_verdict(f"{level} selector", *stack, service("main-store"))


def test_the_service_of_an_operator() -> None:
    """Without a near miss, nothing suggests an error."""
    assert_verdict("", workload("web", "db-rw:5432"), resource("x.io/v1 Cluster", "db"))


@pytest.mark.parametrize(
    ("host", "level"), [("store-rw2", "warning"), ("store-ro", "warning"), ("stroe-rw", "error")]
)
def test_unseen_parts_soften_an_error(host: str, level: str) -> None:
    """A remote base may contain a related Service, but hardly a misspelt one."""
    manifests = workload("web", f"{host}:80"), service("store-rw")
    objects = (parse_object(Document(manifest, "default")) for manifest in manifests)
    (finding,) = findings(Startup(Stack(objects, has_unseen_parts=True)))
    assert finding.level == level


@pytest.mark.parametrize(
    ("host", "expected"),
    [
        ("store.test.svc", "warning missing: did you mean store.shop.svc?"),
        ("store.staging", "warning missing: did you mean store.shop?"),
        ("store.tools", "error missing: did you mean store.shop?"),
        ("store.shop.cluster.local", "error missing: write store.shop.svc"),
        ("store.com", ""),
        ("queue.test.svc", ""),
    ],
)
def test_a_wrong_namespace(host: str, expected: str) -> None:
    """Lint can be sure only about namespaces that the files describe."""
    shop = (placed("shop", manifest) for manifest in (looping(f"nc -z {host} 6432"), *STORE))
    assert_verdict(expected, *shop, placed("tools", workload("x")))


@pytest.mark.parametrize("typed", [KUSTOMIZATION, CHART])
@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ({"name": "store", "namespace": "data"}, ""),
        ({"name": "stor", "namespace": "data"}, "error missing: did you mean store?"),
        ({"name": "store"}, "error missing: did you mean the one in data?"),
        ({"name": "store", "namespace": "date"}, "warning missing: did you mean the one in data?"),
        ({"name": "queue"}, "warning missing: create it"),
        ({"name": "${BASE}"}, ""),
    ],
)
def test_depends_on(typed: str, entry: Json, expected: str) -> None:
    """Flux looks in the release's own namespace, unless the entry names another."""
    release = placed("shop", resource(typed, "web", spec={"dependsOn": [entry]}))
    assert_verdict(expected, release, placed("data", resource(typed, "store")))


@pytest.mark.parametrize(("kind", "field"), [("ConfigMap", "configMap"), ("Secret", "secret")])
@pytest.mark.parametrize(
    ("name", "key", "expected"),
    [
        ("web-gate", "PRECHECK_TARGETS", ""),
        ("gate", "PRECHECK_TARGETS", "warning missing: did you mean web-gate?"),
        ("web-gate", "PRECHECK_TARGET", "error missing: did you mean PRECHECK_TARGETS?"),
    ],
)
def test_the_source_of_the_targets(
    kind: str, field: str, name: str, key: str, expected: str
) -> None:
    """The targets may come from one variable, from all variables of an object, or from a file."""
    data = {"stringData" if kind == "Secret" else "data": {"PRECHECK_TARGETS": "example.com:80"}}
    source = resource(f"v1 {kind}", "web-gate", **data)
    volume = {"name": "v", field: {"secretName" if kind == "Secret" else "name": name}}
    reference = {f"{field}KeyRef": {"name": name, "key": key}}
    ways: list[Json] = [
        {"env": [{"name": "PRECHECK_TARGETS", "valueFrom": reference}]},
        {"args": [f"--from=/v/{key}"], "volumeMounts": [{"name": "v", "mountPath": "/v"}]},
    ]
    if key == "PRECHECK_TARGETS":
        ways.append({"envFrom": [{f"{field}Ref": {"name": name}}]})
    for way in ways:
        gate = {"name": "gate", "image": "service-precheck", **way}
        client = with_pod(workload("web"), initContainers=[gate], volumes=[volume])
        assert_verdict(expected, client, source)
        if name == "gate":
            assert_verdict("", client, resource("x.io/v1 ExternalSecret", name))


@pytest.mark.slow
def test_the_cost_of_errors_is_linear() -> None:
    """Each client has a wrong name, a wrong selector and no role. The cost is a count of calls."""

    def calls(size: int) -> int:
        manifests = []
        for at in range(100, 100 + size):
            client = workload(f"web{at}", f"stor{at}:80", f"store{at}:80", f"kube://job/j{at}")
            manifests += [client, service(f"store{at}")]
        startup = graph_of(*manifests)
        with cProfile.Profile() as profile:
            found = list(findings(startup))
        assert found[0].remedy == "did you mean store100?"
        return sum(entry.callcount for entry in profile.getstats())

    assert calls(40) < 2.5 * calls(20)


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        ({"host": "store", "port": "5432"}, "error port: use 6432"),
        ({"db-host": "stor", "db-port": "6432"}, "error missing: did you mean store?"),
        ({"host": "store", "pin": "5432"}, ""),
    ],
)
def test_the_keys_of_a_secret(data: Json, expected: str) -> None:
    """The key shows that a value is a host or a port, even if the variable's name does not."""
    env = [
        {"name": name, "valueFrom": {"secretKeyRef": {"name": "db", "key": key}}}
        for name, key in zip("AB", data, strict=True)
    ]
    client = with_pod(workload("web"), initContainers=[shell("nc -z $A $B") | {"env": env}])
    assert_verdict(expected, client, resource("v1 Secret", "db", stringData=data), *STORE)


@pytest.mark.parametrize(
    ("targets", "expected"),
    [
        ("store:6432\nstor:6432", "error missing: did you mean store?"),
        ("postgresql://secret99:secret99@store:5432/secret99", "error port: use 6432"),
        ("http://store:5432/#optional", ""),
        ("secret99\nredis://secret99:1/x@store", ""),
    ],
)
def test_targets_in_a_secret(targets: str, expected: str) -> None:
    """Lint checks their addresses, in a variable or a file, and shows nothing else."""
    secret = resource("v1 Secret", "db", stringData={"PRECHECK_TARGETS": targets})
    volume = {"name": "v", "secret": {"secretName": "db"}}
    ways: list[Json] = [
        {"envFrom": [{"secretRef": {"name": "db"}}]},
        {"args": ["--from=/PRECHECK_TARGETS"], "volumeMounts": [{"name": "v", "mountPath": "/"}]},
    ]
    for way in ways:
        gate = {"name": "gate", "image": "service-precheck", **way}
        client = with_pod(workload("web"), initContainers=[gate], volumes=[volume])
        assert_verdict(expected, client, secret, *STORE)
        assert "secret99" not in str(list(findings(graph_of(client, secret, *STORE))))


def test_a_replication_controller() -> None:
    """Older stacks still run their pods with one."""
    server = workload("b", kind="ReplicationController")
    assert_verdict("", workload("a", "b:80"), server, service("b"))


@pytest.mark.parametrize(("source", "levels"), [("home", ["warning"]), ("other", [])])
def test_depends_on_with_unseen_parts(source: str, levels: list[str]) -> None:
    """Most clusters have a remote resource. Only a fragment may lack its dependencies."""
    spec = {"dependsOn": [{"name": "db"}], "sourceRef": {"kind": "GitRepository", "name": "home"}}
    manifests = resource(KUSTOMIZATION, "web", spec=spec), resource("x.io/v1 GitRepository", source)
    stack = Stack(
        (parse_object(Document(item, "default")) for item in manifests), has_unseen_parts=True
    )
    assert [finding.level for finding in findings(Startup(stack))] == levels


@pytest.mark.parametrize(
    ("targets", "port", "expected"),
    [
        ((), 8080, "warning port: set targetPort to 8080"),
        (("api:80", "api:81"), 8080, "warning port: set targetPort to 8080"),
        ((), 81, ""),
    ],
)
def test_a_dead_end(targets: tuple[str, ...], port: int, expected: str) -> None:
    """A Service that reaches no port of its pods gets one warning, with or without clients."""
    container = {"ports": [{"containerPort": port}], "readinessProbe": {"httpGet": {"port": port}}}
    server = with_pod(workload("api"), containers=[container])
    entry = service("api", ports=[{"port": 80}, {"port": 81}])
    assert_verdict(expected, workload("web", *targets), server, entry)


@pytest.mark.slow
def test_the_cost_of_a_shared_service_is_linear() -> None:
    """The clients, the backends and the policies all grow. The cost is a count of calls."""

    def calls(size: int) -> int:
        manifests = [headless("db")]
        for at in range(size):
            server = workload("db", kind="StatefulSet", serviceName="db", replicas=1)
            manifests += [
                server | {"metadata": {"name": f"db{at}"}},
                workload(f"web{at}", "db:80", f"db{at}-0.db:80", f"gone{at}.db:80"),
                resource("networking.k8s.io/v1 NetworkPolicy", f"deny{at}"),
            ]
        with cProfile.Profile() as profile:
            assert len(list(findings(graph_of(*manifests)))) == size
        return sum(entry.callcount for entry in profile.getstats())

    _imports, few, many = map(calls, (2, 20, 80))
    assert many < 4.15 * few


@pytest.mark.parametrize(
    ("targets", "variables", "expected"),
    [
        (["old:5432"], {}, "error missing: wait for shop-data:5432 instead"),
        (["postgresql://old#timeout=4m#on-timeout=start"], {}, "error missing: wait for shop-data"),
        (["old:5432#optional"], {}, "warning missing: wait for shop-data"),
        (["old:80"], {"API_URL": "http://api"}, "warning missing: wait for api:80"),
        (["old:6379"], {}, "warning missing: create it"),
        (["old:5432", "shop-data:5432"], {}, "warning missing: create it"),
        (["old:5432"], {"REPORTS_DB_HOST": "old"}, "warning missing: create it"),
        (["db.example.com:5432"], {}, ""),
    ],
)
def test_a_renamed_service(targets: list[str], variables: dict[str, str], expected: str) -> None:
    """It is an error if the application has moved to another database that no gate waits for."""
    application = shell("serve", DB_HOST="shop-data", **variables)
    web = with_pod(workload("web", *targets), containers=[application])
    database = workload("shop-data"), service("shop-data", ports=[{"port": 5432}])
    assert_verdict(expected, web, *database, workload("api"), service("api"))


def test_an_old_host_that_a_secret_may_hide() -> None:
    """The application may use both databases."""
    application = shell("serve", DB_HOST="store", DB_PORT="5432")
    source = {"secretKeyRef": {"name": "reports", "key": "url"}}
    application["env"].append({"name": "REPORTS_DATABASE_URL", "valueFrom": source})
    web = with_pod(workload("web", "old:5432"), containers=[application])
    database = workload("store"), service("store", ports=[{"port": 5432}])
    assert_verdict("warning missing: wait for store:5432", web, *database)
