"""`precheck suggest`: its targets, the dependencies that it leaves out, and its Component."""

from __future__ import annotations

import cProfile
import io
import json
from contextlib import redirect_stdout
from pathlib import Path
from subprocess import check_output
from typing import Any

import pytest
import yaml

from service_precheck.cli import lint, suggest
from tests.helpers.process import need_cached

Object = dict[str, Any]
PASSWORD = "hunter2#@/ $x"
FROM_SECRET = {"secretKeyRef": {"name": "keys", "key": "password"}}
LOGIN: Object = {"DB_HOST": "db", "DB_USER": "app", "DB_NAME": "shop", "DB_PASSWORD": FROM_SECRET}
WITH_URL: Object = {"DB_PASSWORD": FROM_SECRET, "DSN": "postgres://app:$(DB_PASSWORD)@db/shop"}
ANONYMOUS = "postgresql://db:5432"
TIMEOUT = "#timeout=2m#on-timeout=start"
DATABASE_TIMEOUT = "#timeout=4m#on-timeout=start"
API_VERSIONS = {
    "ExternalSecret": "external-secrets.io/v1",
    "NetworkPolicy": "networking.k8s.io/v1",
    "SealedSecret": "bitnami.com/v1alpha1",
}


def new(kind: str, name: str, **fields: object) -> Object:
    """Return an object."""
    version = API_VERSIONS.get(kind, "v1")
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def pod(name: str, env: Object, image: str = "shop", **metadata: object) -> Object:
    """Return a pod. A value in `env` is a text or a `valueFrom`."""
    items = [{"name": n, "value" if isinstance(v, str) else "valueFrom": v} for n, v in env.items()]
    spec = {"containers": [{"name": name, "image": image, "env": items}]}
    return new("Pod", name, spec=spec, metadata={"name": name, "labels": {"app": name}} | metadata)


def server(name: str, image: str, port: int, **env: object) -> list[Object]:
    """Return a Service and its pod."""
    spec = {"selector": {"app": name}, "ports": [{"port": port}]}
    return [new("Service", name, spec=spec), pod(name, env, image)]


DB = server("db", "postgres", 5432, POSTGRES_USER="app", POSTGRES_DB="shop", PASSWORD=FROM_SECRET)
SERVERS = [
    *DB,
    *server("sql", "mysql", 3306, MYSQL_USER="app", MYSQL_DATABASE="shop", PASSWORD=FROM_SECRET),
    *server("cache", "redis", 6379),
    *server("locked", "redis", 6379, REDIS_PASSWORD=FROM_SECRET),
    *server("secure", "redis", 6379, REDIS_TLS_ENABLED="yes"),
    *server("docs", "mongo", 27017, MONGODB_REPLICA_SET_NAME="rs0"),
    *server("bus", "nats", 4222, SERVER_NAME="bus-0"),
    *server("open", "vernemq", 1883, DOCKER_VERNEMQ_ALLOW_ANONYMOUS="on"),
    *server("broker", "eclipse-mosquitto", 1883),
    *server("facts", "clickhouse-server", 8123, CLICKHOUSE_DB="shop", PASSWORD=FROM_SECRET),
    *server("owned", "clickhouse-server", 8123, CLICKHOUSE_USER="app", PASSWORD=FROM_SECRET),
    *server("native", "clickhouse-server", 9000),
    *server("api", "api", 80),
    *server("traces", "collector", 4317),
    server("empty", "redis", 6379)[0],
    new("Secret", "keys", stringData={"password": PASSWORD}),
]


def run(*arguments: object) -> str:
    """Return the output of the command, which must not contain a password."""
    with redirect_stdout(io.StringIO()) as output:
        assert suggest.run(list(map(str, arguments)), {}) == 0
    assert "hunter2" not in output.getvalue()
    return output.getvalue()


def suggested(folder: Path, objects: list[Object], *options: str) -> str:
    """Return the output for some objects."""
    (folder / "stack.yaml").write_text(yaml.safe_dump_all(objects))
    return run(folder, *options)


def gates(component: str) -> dict[str, Object]:
    """Return the gate of each pod."""
    patches = (yaml.safe_load(item["patch"]) for item in yaml.safe_load(component)["patches"])
    return {patch["metadata"]["name"]: patch["spec"]["initContainers"][-1] for patch in patches}


def checks(gate: Object) -> list[str]:
    """Return the targets of a gate without their timeouts, which have tests of their own."""
    return [target.removesuffix(TIMEOUT).removesuffix(DATABASE_TIMEOUT) for target in gate["args"]]


@pytest.mark.parametrize(
    ("env", "target"),
    [
        (WITH_URL, "env(DSN)"),
        (WITH_URL | {"DB_SSLMODE": "verify-full"}, ANONYMOUS),
        ({"DB_URL": "postgres://app@db/shop", "DB_PASSWORD": FROM_SECRET}, ANONYMOUS),
        (LOGIN, ANONYMOUS),
        (LOGIN | {"DB_PASSWORD": PASSWORD}, ANONYMOUS),
        ({"DSN": "postgres://app:hunter2@db/shop"}, ANONYMOUS),
        ({"DSN": "postgres://app:hunter2@db.example.org/shop"}, "postgresql://db.example.org:5432"),
        ({"A_HOST": "cache", "B_URL": "redis://cache.default.svc/1"}, "env(B_URL)"),
        ({"A_HOST": "locked"}, "locked:6379"),
        ({"A_HOST": "locked", "A_PASS": FROM_SECRET}, "locked:6379"),
        (
            {"P": FROM_SECRET, "DSN": "mysql://u:$(P)@a.example.org/a_${B}"},
            "mysql://a.example.org:3306",
        ),
        ({"A_HOST": "sql"}, "mysql://sql:3306"),
        ({"A_URL": "amqps://a:hunter2@a.example.org"}, "a.example.org:5671"),
        ({"KAFKA_BROKERS": "a.b.org:9092,c.b.org:9092"}, "any(a.b.org:9092, c.b.org:9092)"),
        ({"A_HOST": "secure"}, "secure:6379"),
        ({"A_HOST": "docs"}, "docs:27017"),
        ({"A_URL": "nats://bus"}, "env(A_URL)"),
        ({"A_URL": "nats://hunter2@bus"}, "bus:4222"),
        ({"P": FROM_SECRET, "A": "nats://u:$(P)@bus"}, "env(A)"),
        ({"P": FROM_SECRET, "A_URL": "nats://u:$(P)@bus", "A_CA_FILE": "/ca"}, "bus:4222"),
        ({"MQTT_HOST": "open"}, "mqtt://open:1883"),
        ({"A_HOST": "native"}, "native:9000"),
        ({"A_URL": "tcp://broker:1883"}, "mqtt://broker:1883"),
        ({"A_URL": "mqtts://a:hunter2@a.example.org"}, "a.example.org:8883"),
        (
            {"A_URL": "http://facts:8123", "A_DB": "shop", "A_PASS": FROM_SECRET},
            "facts:8123",
        ),
        ({"A_HOST": "owned", "A_PASS": FROM_SECRET}, "owned:8123"),
        ({"A_URL": "clickhouse://native:9000/shop"}, "native:9000"),
        ({"P": FROM_SECRET, "A": "mssql+pymssql://u:$(P)@a.example.org"}, "env(A)"),
    ],
)
def test_choice_of_a_target(tmp_path: Path, env: Object, target: str) -> None:
    """It is the whole URL, or else the protocol without credentials, or else the port."""
    assert checks(gates(suggested(tmp_path, [*SERVERS, pod("shop", env)]))["shop"]) == [target]


@pytest.mark.parametrize(
    ("value", "target"),
    [
        ("postgresql+psycopg2://app:hunter2%23%40%2F%20$x@db/shop", "env(DB_URL)"),
        ("postgresql://app:hunter2/x@db/shop", ANONYMOUS),
        ("postgres://app:hunter2@hunter2.example.org/shop?sslmode=require", "env(DB_URL)"),
        ("db.default.svc:5432", "postgresql://env(DB_URL)"),
    ],
)
def test_address_in_a_secret(tmp_path: Path, value: str, target: str) -> None:
    """The gate gets only the key that it needs, and a second run recognizes its target."""
    shop = pod("shop", {})
    shop["spec"]["containers"][0]["envFrom"] = [{"prefix": "DB_", "secretRef": {"name": "all"}}]
    objects = [*SERVERS, shop, new("Secret", "all", stringData={"URL": value, "KEY": "hunter2"})]
    gate = gates(suggested(tmp_path, objects, "--image=example.org/gate:1"))["shop"]
    assert (gate["image"], checks(gate)) == ("example.org/gate:1", [target])
    key = {"name": "all", "key": "URL", "optional": True}
    variable = {"name": "DB_URL", "valueFrom": {"secretKeyRef": key}}
    assert gate.get("env", []) == [variable] * ("env(" in target)
    shop["spec"]["initContainers"] = [gate]
    assert gates(suggested(tmp_path, objects)) == {}


@pytest.mark.parametrize(
    ("image", "port", "settings"),
    [
        ("nats", 4222, '{"authorization": {"token": "hunter2"}}'),
        ("nats", 4222, "--auth hunter2"),
        ("nats", 4222, "exec nats-server -auth hunter2"),
        ("eclipse-mosquitto", 1883, "password_file /data/users"),
        ("clickhouse-server", 8123, "<users><default><password>hunter2</password>"),
    ],
)
def test_credentials_in_the_servers_file(
    tmp_path: Path, image: str, port: int, settings: str
) -> None:
    """A server that would refuse a gate without credentials gets only a check of its port."""
    service, far = server("far", image, port)
    far["spec"]["volumes"] = [{"name": "file", "configMap": {"name": "file"}}]
    far["spec"]["containers"][0]["volumeMounts"] = [{"name": "file", "mountPath": "/etc/far"}]
    file = new("ConfigMap", "file", data={"far.conf": settings})
    output = suggested(tmp_path, [service, far, file, pod("shop", {"A_HOST": "far"})])
    assert checks(gates(output)["shop"]) == [f"far:{port}"]


@pytest.mark.parametrize("scheme", ["clickhouse", "clickhouse+https", "mqtt+ssl", "nats-leaf"])
def test_no_default_port(tmp_path: Path, scheme: str) -> None:
    """If clients differ in their default port, the command does not guess one."""
    output = suggested(tmp_path, [pod("shop", {"A_URL": f"{scheme}://a:hunter2@a.example.org"})])
    assert "the port is unknown" in output


def test_broker_with_several_protocols(tmp_path: Path) -> None:
    """The name of the variable selects the port."""
    service, far = server("far", "rabbitmq", 5672)
    service["spec"]["ports"].append({"port": 1883})
    output = suggested(tmp_path, [service, far, pod("shop", {"MQTT_HOST": "far"})])
    assert checks(gates(output)["shop"]) == ["mqtt://far:1883"]


def test_helm_values(tmp_path: Path) -> None:
    """Helm values get the same gate as the Component."""
    objects = [*DB, pod("shop", WITH_URL)]
    (gate,) = yaml.safe_load(suggested(tmp_path, objects, "--output=helm"))["initContainers"]
    assert checks(gate) == ["env(DSN)"]
    assert gates(suggested(tmp_path, objects)) == {"shop": gate}


@pytest.mark.parametrize(
    "mode",
    [
        {},
        {"defaultMode": 0o400},
        {"defaultMode": "${MODE}"},
        {"items": [{"key": "password", "path": "ca", "mode": 0o400}]},
    ],
)
def test_file_in_a_url(tmp_path: Path, mode: Object) -> None:
    """The gate uses a URL only if its own user may read the files for TLS."""
    shop = pod("shop", WITH_URL | {"PGSSLROOTCERT": "/keys/ca"})
    shop["spec"]["volumes"] = [{"name": "keys", "secret": {"secretName": "keys"} | mode}]
    shop["spec"]["containers"][0]["volumeMounts"] = [{"name": "keys", "mountPath": "/keys"}]
    gate = gates(suggested(tmp_path, [*SERVERS, shop]))["shop"]
    assert checks(gate) == [ANONYMOUS if mode else "env(DSN)"]
    assert ("volumeMounts" in gate) == (not mode)


@pytest.mark.slow
def test_overlapping_cycles(tmp_path: Path) -> None:
    """Neighbors that call each other wait only for their database, and the cost is linear."""

    def calls(count: int) -> int:
        objects = server("cache", "redis", 6379)
        for at in range(count):
            urls = {"LEFT": f"http://a{at - 1}", "RIGHT": f"http://a{at + 1}"}
            objects += server(f"a{at}", "api", 80, CACHE="redis://cache", **urls)
        with cProfile.Profile() as profile:
            output = suggested(tmp_path, objects, "--services")
        assert [checks(gate) for gate in gates(output).values()] == [["env(CACHE)"]] * count
        return sum(entry.callcount for entry in profile.getstats())

    _imports, few, many = map(calls, (2, 5, 20))
    assert many < 4.5 * few


@pytest.mark.parametrize(
    ("address", "annotations", "reason"),
    [
        ("api:80", {}, "--services"),
        ("mongodb+srv://a:hunter2@a.example.org", {}, "port is unknown"),
        ("postgres://a.example.org:${PORT}/shop", {}, "port is unknown"),
        ("", {}, "No workload"),
        ({"secretKeyRef": {"name": "sealed", "key": "url"}}, {}, "shop -> A_URL"),
        ("traces:4317", {}, "telemetry"),
        ("empty:6379", {}, "keeps pods running"),
        ("redis://cache:6380", {}, "does not have this TCP port"),
        ("redis://absent", {}, "whether this server exists"),
        ("redis://cache-7.cache", {}, "a pod that may not exist"),
        ("db:5432", {"helm.sh/hook": "pre-install"}, "hook"),
        ("db:5432", {"argocd.argoproj.io/sync-wave": "-1"}, "deadlock"),
        ("db:5432", {"service-precheck/wait-for": "db:5432#optional"}, "already"),
        ("db:5432", {"linkerd.io/inject": "enabled"}, "mesh"),
    ],
)
def test_left_out(tmp_path: Path, address: object, annotations: Object, reason: str) -> None:
    """A risky or needless target is listed with its reason."""
    shop = pod("shop", {"A_URL": address}, annotations=annotations)
    output = suggested(tmp_path, [*SERVERS, shop])
    assert gates(output) == {}
    assert reason in output


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({"ports": [{"port": 6379, "protocol": "UDP"}]}, "does not have this TCP port"),
        ({"ports": [{"port": 6379, "targetPort": "redis"}]}, "matches no containerPort"),
        ({"ports": [{"port": 6379, "targetPort": 6380}]}, "matches no containerPort"),
        ({"selector": {}}, "keeps pods running"),
        ({"externalName": "cache.default.svc.cluster.local"}, "whether this server exists"),
    ],
)
def test_doubtful_route(tmp_path: Path, spec: Object, reason: str) -> None:
    """A Service gets no target unless it clearly leads to a port of its own pods."""
    service, far = server("far", "redis", 6379)
    service["spec"] |= spec
    far["spec"]["containers"][0]["ports"] = [{"containerPort": 6379}]
    output = suggested(tmp_path, [*SERVERS, service, far, pod("shop", {"A_URL": "redis://far"})])
    assert gates(output) == {}
    assert reason in output


def test_purpose_of_a_setting(tmp_path: Path) -> None:
    """The name of a setting reveals a queue on a common port, and telemetry through a queue."""
    traces: Object = {"ZIPKIN_KAFKA_BROKERS": "bus:9092"}
    objects = [*server("bus", "bus", 9092), pod("shop", {"KAFKA_BROKERS": "bus:9092"})]
    objects += pod("web", traces), pod("zipkin", traces)
    assert list(gates(suggested(tmp_path, objects))) == ["shop", "zipkin"]


@pytest.mark.parametrize(
    "metadata",
    [
        {},
        {"name": "unrelated"},
        {"annotations": {"argocd.argoproj.io/sync-wave": "1"}},
        {"annotations": {"helm.sh/hook": "post-install"}},
        {"labels": {f"kustomize.toolkit.fluxcd.io/{key}": "late" for key in ("name", "namespace")}},
    ],
)
def test_database_of_an_operator(tmp_path: Path, metadata: Object) -> None:
    """A workload waits for an operator's database, unless that may be applied later."""
    cluster = new("Cluster", "db", apiVersion="example.org/v1", metadata={"name": "db"} | metadata)
    output = suggested(tmp_path, [cluster, pod("shop", LOGIN | {"DB_HOST": "db-rw:5432"})])
    assert list(gates(output)) == ([] if metadata else ["shop"])


@pytest.mark.parametrize("image", ["rabbitmq", "zookeeper"])
def test_backing_services_with_shared_settings(tmp_path: Path, image: str) -> None:
    """Of servers that all name each other, only the queue waits, for its coordination service."""
    env = {"A_HOST": "one", "B_HOST": "two", "C_HOST": "queue"}
    objects = [*server("one", "zookeeper", 2181, **env), *server("two", "zookeeper", 2181, **env)]
    objects += server("queue", image, 5672, **env)
    assert list(gates(suggested(tmp_path, objects))) == ["queue"]


def test_services_that_call_each_other(tmp_path: Path) -> None:
    """With --services, only the targets on a cycle and telemetry are left out."""
    objects = server("a", "a", 80, B_URL="http://b", C_URL="http://api", T_URL="traces:4317")
    objects += server("b", "b", 80, A_URL="http://a")
    found = gates(suggested(tmp_path, SERVERS + objects, "--services"))
    assert {name: checks(gate) for name, gate in found.items()} == {"a": ["env(C_URL)"]}


def test_network_policy(tmp_path: Path) -> None:
    """Only the workload that a policy admits gets a gate."""
    rule = {"from": [{"podSelector": {"matchLabels": {"app": "shop"}}}], "ports": [{"port": 5432}]}
    policy = new("NetworkPolicy", "db", spec={"podSelector": {}, "ingress": [rule]})
    objects = [*DB, policy, pod("shop", LOGIN), pod("web", LOGIN)]
    assert list(gates(suggested(tmp_path, objects))) == ["shop"]


@pytest.mark.parametrize(("first", "then"), [("db", "shop"), ("shop", "db")])
def test_order_of_flux(tmp_path: Path, first: str, then: str) -> None:
    """A workload does not wait for a server from a later release."""
    group, objects = "helm.toolkit.fluxcd.io", DB[:1]
    for name, needs in ((first, []), (then, [{"name": first}])):
        labels = {"app": name, f"{group}/name": name, f"{group}/namespace": "default"}
        objects.append(pod(name, LOGIN, name, labels=labels))
        objects.append(
            new("HelmRelease", name, apiVersion=f"{group}/v2", spec={"dependsOn": needs})
        )
    assert list(gates(suggested(tmp_path, objects))) == ["shop"] * (first == "db")


def test_several_stacks(tmp_path: Path) -> None:
    """The Component contains only the gates that fit each stack."""
    for name, host in (("prod", "db"), ("staging", "cache")):
        (folder := tmp_path / name).mkdir()
        suggested(folder, [*SERVERS, pod("shop", LOGIN), pod("web", {"A_HOST": host})])
        (folder / "kustomization.yaml").write_text("resources: [stack.yaml]")
    output = run(tmp_path)
    assert list(gates(output)) == ["shop"]
    assert "need different gates" in output


@pytest.mark.system
def test_component_in_an_overlay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The Component applies despite a prefix and a namespace, and follows a generated Secret."""
    kustomize = need_cached("kustomize")
    monkeypatch.setenv("PATH", str(Path(kustomize).parent))
    shop = pod("shop", WITH_URL | {"DSN": WITH_URL["DSN"].replace("@db", "@prod-db")})
    shop["spec"]["initContainers"] = [
        {"name": "proxy", "image": "proxy", "restartPolicy": "Always"},
        {"name": "precheck", "image": "service-precheck", "args": ["example.org:443"]},
    ]
    template = {"spec": shop["spec"]}
    spec = {"jobTemplate": {"spec": {"template": template}}}
    suggested(tmp_path, [*DB, shop, new("CronJob", "report", apiVersion="batch/v1", spec=spec)])

    def write_overlay(password: str, *components: str) -> None:
        generator = {"name": "keys", "literals": [f"password={password}"]}
        fields: Object = {"resources": ["stack.yaml"], "namePrefix": "prod-", "namespace": "prod"}
        fields |= {"secretGenerator": [generator], "components": components}
        (tmp_path / "kustomization.yaml").write_text(yaml.safe_dump(fields))

    write_overlay("hunter2")
    (tmp_path / "precheck").mkdir()
    (tmp_path / "precheck/kustomization.yaml").write_text(run(tmp_path))
    write_overlay("changed", "precheck")
    rendered = yaml.safe_load_all(check_output([kustomize, "build", tmp_path]))
    built = {found["kind"]: found for found in rendered if found["metadata"]["name"] != "prod-db"}
    for patched in (built["Pod"], built["CronJob"]["spec"]["jobTemplate"]["spec"]["template"]):
        first, gate, last = patched["spec"]["initContainers"]
        assert [first, last] == shop["spec"]["initContainers"]
        password = patched["spec"]["containers"][0]["env"][0]["valueFrom"]["secretKeyRef"]
        assert gate["env"][0]["valueFrom"]["secretKeyRef"] == password | {"optional": True}
    assert run(tmp_path).count("env(DSN)") == 2
    assert lint.run([str(tmp_path)], {}) == 0


@pytest.mark.parametrize("settings", [{"REDIS_CLUSTER_ENABLED": "yes"}, {"REDIS_NODES": "a b c"}])
def test_client_that_forms_a_cluster(tmp_path: Path, settings: Object) -> None:
    """`redis://` would wait for the cluster, and so for the client itself."""
    client = pod("form", {"REDIS_HOST": "cache"})
    output = suggested(tmp_path, [*server("cache", "redis", 6379, **settings), client])
    assert checks(gates(output)["form"]) == ["cache:6379"]


@pytest.mark.parametrize(
    ("env", "targets"),
    [
        ({"PUBLIC_API_DATABASE_URL": "postgresql://db/shop"}, ["env(PUBLIC_API_DATABASE_URL)"]),
        ({"PUBLIC_API_DATABASE_URL": FROM_SECRET}, ["env(PUBLIC_API_DATABASE_URL)"]),
        ({"REDIS_PUBLIC_URL": "redis://cache"}, ["env(REDIS_PUBLIC_URL)"]),
        ({"CALLBACK_STORE_HOST": "cache"}, ["redis://cache:6379"]),
        ({"NO_PROXY": "db,cache", "CORS_ORIGINS": "http://api"}, []),
        ({"SANDBOX_URL": FROM_SECRET, "SANDBOX_HOST": "a.example.org"}, []),
    ],
)
def test_values_outrank_names(tmp_path: Path, env: Object, targets: list[str]) -> None:
    """No word in a variable's name hides a database, and no part of a word invents one."""
    found = gates(suggested(tmp_path, [*SERVERS[:-1], pod("shop", env)]))
    assert checks(found.get("shop", {"args": []})) == targets


@pytest.mark.parametrize(
    ("name", "value", "is_listed"),
    [
        ("REDIS_PUBLIC_HOST", "a.example.org", True),
        ("REDIS_PUBLIC_URL", {"secretKeyRef": {"name": "absent", "key": "a"}}, True),
        ("CALLBACK_ADDR", "cache:6379", True),
        ("STORE_AUTH", "redis://:hunter2@hunter2.example.org", True),
        ("SHOP_HOST", "a.example.org:5432", True),
        ("REDIS_BIND_ADDR", "0.0.0.0:6379", False),
        ("PUBLIC_URL", "https://a.example.org", False),
        ("DB_USER", "db", False),
        ("DB_PASSWORD", FROM_SECRET, False),
    ],
)
def test_excluded_by_name(tmp_path: Path, name: str, value: object, is_listed: bool) -> None:
    """No address of a backing service is dropped silently because of the name of its variable."""
    report = json.loads(
        suggested(tmp_path, [*SERVERS, pod("shop", {name: value})], "--output=json")
    )
    assert not report["gates"]
    left_out = [(item["server"], item["reason"]) for item in report["left_out"]]
    assert left_out == [(name, "excluded-by-name")] * is_listed


@pytest.mark.parametrize(
    "env",
    [
        {"DATABASE_URL": "postgresql://api@localhost/api", "DATABASE_PASSWORD": FROM_SECRET},
        {"PGHOST": "localhost"},
    ],
)
def test_database_proxy_in_the_pod(tmp_path: Path, env: Object) -> None:
    """The gate follows a native sidecar. An ordinary container would start only after the gate."""
    proxy = {"name": "proxy", "image": "example.org/cloud-sql-proxy:2"}
    native, ordinary = pod("native", env), pod("ordinary", env)
    native["spec"]["initContainers"] = [proxy | {"restartPolicy": "Always"}]
    ordinary["spec"]["containers"].append(proxy)
    output = suggested(tmp_path, [native, ordinary, pod("alone", env)])
    assert {name: checks(gate) for name, gate in gates(output).items()} == {
        "native": ["postgresql://localhost"]
    }
    patch = yaml.safe_load(yaml.safe_load(output)["patches"][0]["patch"])
    assert [item["name"] for item in patch["spec"]["initContainers"]] == ["proxy", "precheck"]
    assert "default/pod/ordinary ->" in output


@pytest.mark.parametrize(
    ("labels", "annotations", "has_gate"),
    [
        ({"istio-injection": "enabled"}, {}, False),
        ({"istio.io/rev": "stable"}, {}, False),
        ({"istio.io/rev": "stable"}, {"sidecar.istio.io/inject": "false"}, True),
        ({"istio.io/rev": "stable"}, {"sidecar.istio.io/nativeSidecar": "true"}, True),
        ({"istio.io/dataplane-mode": "ambient"}, {}, True),
    ],
)
def test_istio(tmp_path: Path, labels: Object, annotations: Object, *, has_gate: bool) -> None:
    """A gate can use the network only if Istio's proxy starts before it, or is not in the pod."""
    namespace = new("Namespace", "default", metadata={"name": "default", "labels": labels})
    output = suggested(tmp_path, [namespace, *DB, pod("shop", LOGIN, annotations=annotations)])
    assert bool(gates(output)) == has_gate


def test_endpoint_that_may_be_a_url(tmp_path: Path) -> None:
    """The Secret of a managed service may contain `https://HOST`, which implies another port."""
    output = suggested(tmp_path, [pod("shop", {"OPENSEARCH_ENDPOINT": FROM_SECRET})])
    assert checks(gates(output)["shop"])[0].startswith("any(env(OPENSEARCH_ENDPOINT)#status=")
