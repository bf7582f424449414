"""A guess of `precheck suggest` never blocks for ever, so it can also cover hidden addresses."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from service_precheck.cli import lint
from tests.bed.process import need_cached
from tests.stack.test_suggest import (
    ANONYMOUS,
    DB,
    FROM_SECRET,
    FULL,
    LIMIT,
    LOGIN,
    PASSWORD,
    SERVERS,
    Object,
    checks,
    gates,
    new,
    pod,
    run,
    server,
    suggested,
)

ENCRYPTED = "ENC[AES256_GCM,data:AAAA,type:str]"
CLUSTER = new("Cluster", "pg", apiVersion="postgresql.cnpg.io/v1", spec={"instances": 1})
ANY_DATABASE = "any(env(DB_HOST):5432, env(DB_HOST):3306, env(DB_HOST):27017, env(DB_HOST):1433)"


def key(name: str, secret: str = "hidden") -> Object:
    """Return the `valueFrom` for a key of a Secret."""
    return {"secretKeyRef": {"name": secret, "key": name}}


def hidden(*names: str) -> Object:
    """Return variables from a Secret that is not in the input."""
    return {name: key(name) for name in names}


def template(**values: str) -> Object:
    """Return the ExternalSecret for `hidden` variables."""
    spec = {"dataFrom": [{"extract": {"key": "a"}}], "target": {"template": {"data": values}}}
    return new("ExternalSecret", "hidden", spec=spec)


def run_gate(targets: list[str], values: dict[str, str]) -> str:
    """Return the log of a real gate, which must open and must not show a password."""
    command = [sys.executable, "-m", "service_precheck", *targets]
    result = subprocess.run(command, env=values, capture_output=True, text=True, check=False)
    log = result.stdout + result.stderr
    assert result.returncode == 0, log
    assert "hunter2" not in log
    return log


@pytest.mark.parametrize(
    ("env", "target"),
    [
        (LOGIN, FULL),
        (LOGIN | {"TRUST_PROXY": "true"}, FULL),
        (LOGIN | {"DB_PASSWORD": PASSWORD}, ANONYMOUS),
        ({"DSN": "postgres://app:hunter2@db/shop"}, ANONYMOUS),
        ({"DB_URL": key("uri", "pg-app")}, "env(DB_URL)" + LIMIT),
        (LOGIN | {"DB_USER": "reporter"}, ANONYMOUS + LIMIT),
        (LOGIN | {"DB_USER": "${USER}"}, ANONYMOUS + LIMIT),
        ({"DB_HOST": "db"}, ANONYMOUS + LIMIT),
        ({"DB_HOST": "pg-rw"}, "postgresql://pg-rw:5432" + LIMIT),
        ({"BANNER_REDIS_URL": "redis://cache/1"}, "redis://cache:6379" + LIMIT),
        (
            {"A_HOST": "locked", "A_PASS": FROM_SECRET},
            "redis://locked:6379#password-env=A_PASS" + LIMIT,
        ),
        ({"KAFKA_BROKERS": "a.org:9092,b.org:9092"}, "any(a.org:9092, b.org:9092)" + LIMIT),
        ({"PG_HOST": "a.example.org"}, "a.example.org:5432" + LIMIT),
        ({"DB_HOST": "a.org"}, ANY_DATABASE.replace("env(DB_HOST)", "a.org") + LIMIT),
        ({"A_URL": "redis://shared.platform.svc"}, "shared.platform.svc:6379" + LIMIT),
    ],
)
def test_only_own_database_is_unlimited(tmp_path: Path, env: Object, target: str) -> None:
    """The input must create the login, even if the gate cannot use it. A cache does not count."""
    output = suggested(tmp_path, [*SERVERS, CLUSTER, pod("shop", env)])
    assert gates(output)["shop"]["args"] == [target]


@pytest.mark.parametrize(("value", "end"), [("30s", "#timeout=30s#on-timeout=start"), ("none", "")])
def test_time_limit_option(tmp_path: Path, value: str, end: str) -> None:
    """The option changes or removes the limit."""
    objects = [*SERVERS, pod("shop", LOGIN | {"A_HOST": "cache"})]
    output = suggested(tmp_path, objects, f"--time-limit={value}")
    assert gates(output)["shop"]["args"] == [FULL, "redis://cache:6379" + end]


def test_borrowed_logins(tmp_path: Path) -> None:
    """Shared settings, an exporter and a tool for several servers do not show an own database."""
    admin = LOGIN | {"DB_USER": "postgres", "OTHER_HOST": "sql"}
    clients = [pod("back", {}, "back"), pod("front", {}, "front")]
    for client in clients:
        client["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "all"}}]
    clients += pod("metrics", LOGIN, "postgres-exporter"), pod("tool", admin)
    settings = new("ConfigMap", "all", data={"DB_HOST": "db", "DB_USER": "app"})
    found = gates(suggested(tmp_path, [*SERVERS, settings, *clients]))
    assert [gate["args"][0].endswith(LIMIT) for gate in found.values()] == [True] * len(clients)


@pytest.mark.parametrize("waits", [[], [{"name": "wait", "command": ["precheck", "db:5432"]}]])
def test_shared_settings_besides_own_ones(tmp_path: Path, waits: list[Object]) -> None:
    """The front end keeps its limit if the back end has a better variable, or already waits."""
    back, front = pod("back", LOGIN, "back"), pod("front", {}, "front")
    back["spec"]["initContainers"] = waits
    for client in (back, front):
        client["spec"]["containers"][0]["envFrom"] = [{"configMapRef": {"name": "all"}}]
    settings = new("ConfigMap", "all", data={"PGHOST": "db", "PGUSER": "app"})
    found = gates(suggested(tmp_path, [*SERVERS, settings, back, front]))
    assert ("back" in found) != bool(waits)
    assert found["front"]["args"] == [ANONYMOUS + LIMIT]


@pytest.mark.system
@pytest.mark.parametrize(("secret", "target"), [("keys", FULL), ("keys-4f9c2ab1", FULL + LIMIT)])
def test_versioned_secret(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, secret: str, target: str
) -> None:
    """A chart's next release may rename the Secret, which must not stop its pods."""
    monkeypatch.setenv("PATH", str(Path(need_cached("helm")).parent))
    objects = [*DB, pod("shop", LOGIN | {"DB_PASSWORD": key("password", secret)})]
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    (tmp_path / "templates").mkdir()
    (tmp_path / "templates/all.yaml").write_text(yaml.safe_dump_all(objects))
    (gate,) = yaml.safe_load(run(tmp_path, "--output=helm"))["initContainers"]
    assert gate["args"] == [target]


def test_pooler_without_login(tmp_path: Path) -> None:
    """An operator's pooler may refuse an anonymous check for ever."""
    spec = {"cluster": {"name": "pg"}}
    pooler = new("Pooler", "front", apiVersion=CLUSTER["apiVersion"], spec=spec)
    shop = pod("shop", {"DB_HOST": "front", "DB_USER": "app"})
    gate = gates(suggested(tmp_path, [CLUSTER, pooler, shop]))["shop"]
    assert gate["args"] == ["front:5432" + LIMIT]


@pytest.mark.parametrize(
    "objects",
    [
        [new("HelmRelease", "store", apiVersion="helm.toolkit.fluxcd.io/v2", spec={})],
        [new("Service", "store-master", spec={}), new("Endpoints", "store-master")],
    ],
)
def test_server_without_visible_pods(tmp_path: Path, objects: list[Object]) -> None:
    """An unread chart or a list of endpoints justifies a limited wait."""
    output = suggested(tmp_path, [*objects, pod("shop", {"REDIS_HOST": "store-master"})])
    assert gates(output)["shop"]["args"] == ["store-master:6379" + LIMIT]


def test_unlimited_wait_avoids_a_template(tmp_path: Path) -> None:
    """A password with a slash would make the URL invalid, and nothing would excuse the target."""
    secret = template(DB_URL="postgres://app:{{ .password }}@db/shop")
    output = suggested(tmp_path, [*DB, secret, pod("shop", hidden("DB_URL"))])
    assert gates(output)["shop"]["args"] == [ANONYMOUS]


@pytest.mark.parametrize(
    ("settings", "logs_in"),
    [
        ({}, False),
        ({"PGSSLMODE": "require"}, False),
        ({"PGSSLMODE": "verify-full", "PGSSLROOTCERT": "system"}, True),
    ],
)
def test_managed_database(tmp_path: Path, settings: Object, logs_in: bool) -> None:
    """A server outside the input gets a separate password only over verified TLS."""
    shop = pod("shop", LOGIN | {"DB_HOST": "a.example.org:5432"} | settings)
    (target,) = gates(suggested(tmp_path, [shop]))["shop"]["args"]
    assert target.endswith(LIMIT)
    assert ("#password-env=" in target) == logs_in


HIDDEN_ADDRESSES: list[tuple[Object, str, str]] = [
    (hidden("DATABASE_URL"), "env(DATABASE_URL)", ""),
    (hidden("DATABASE_URL", "INIT_POSTGRES_HOST"), "env(DATABASE_URL)", "postgresql"),
    (hidden("SHOP__POSTGRES__HOST"), "postgresql://env(SHOP__POSTGRES__HOST)", "postgresql"),
    (hidden("SHOP_DBHOST", "SHOP_DBPORT"), "env(SHOP_DBHOST):env(SHOP_DBPORT)", ""),
    (hidden("DB_HOST", "DB_USER", "DB_PASSWORD"), ANY_DATABASE, ""),
    (hidden("DB_HOST") | {"DB_PORT": "3306"}, "env(DB_HOST):3306", "mysql"),
    (hidden("DB_HOST") | {"DB_TYPE": "mariadb"}, "mysql://env(DB_HOST)", "mysql"),
    (hidden("SHOP_DSN"), "env(SHOP_DSN)", ""),
    (hidden("A_DB_URL") | {"A_TRUST_PROXY": "true"}, "env(A_DB_URL)", ""),
    (hidden("PG_PORT") | {"PG_HOST": "192.0.2.1"}, "192.0.2.1:env(PG_PORT)", "postgresql"),
    (hidden("VALKEYHOST"), "env(VALKEYHOST):6379", "redis"),
    (hidden("REDIS_HOST"), "env(REDIS_HOST):6379", "redis"),
    (hidden("ELASTIC_URL"), "env(ELASTIC_URL)#status=200-499", "elasticsearch"),
    ({"STORE": key("uri", "shop-mongodb")}, "env(STORE)", "mongodb"),
    (hidden("H") | {"A": "jdbc:postgresql://$(H)/a?password=hunter2"}, "env(H):5432", "postgresql"),
    (hidden("H", "P") | {"A": "redis://:hunter2@$(H):$(P)/1"}, "env(H):env(P)", "redis"),
]


@pytest.mark.parametrize(("env", "target", "scheme"), HIDDEN_ADDRESSES)
def test_hidden_address(tmp_path: Path, env: Object, target: str, scheme: str) -> None:
    """The gate requires no key, passes `lint`, and a second run recognizes it."""
    shop = pod("shop", env)
    (found,) = json.loads(suggested(tmp_path, [shop], "--output=json"))["gates"][0]["targets"]
    assert (found["target"], found["scheme"]) == (target + LIMIT, scheme)
    gate = gates(suggested(tmp_path, [shop]))["shop"]
    assert all(variable["valueFrom"]["secretKeyRef"]["optional"] for variable in gate["env"])
    shop["spec"]["initContainers"] = [gate]
    assert gates(suggested(tmp_path, [shop])) == {}
    assert lint.run([str(tmp_path)], {}) == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    "value",
    [
        None,
        "",
        "sqlite:///data/shop.db",
        "hunter2 (, ${x}\n",
        "Server=127.0.0.1,1;Password=hunter2",
        "postgres://app:hunter2/x@127.0.0.1:1/shop",
        "postgres://app:hunter2@127.0.0.1:1/shop?sslrootcert=/absent",
        "mssql+pyodbc://app:hunter2@127.0.0.1:1/shop",
    ],
)
def test_any_hidden_value_opens_the_gate(value: str | None) -> None:
    """The real gate starts the application, whatever the Secret turns out to contain."""
    targets = []
    values: dict[str, str] = {}
    for env, target, _ in HIDDEN_ADDRESSES:
        targets.append(target + LIMIT.replace("2m", "1ms"))
        if value is not None:
            values |= dict.fromkeys(env, value)
    assert "started without" in run_gate(targets, values)


@pytest.mark.slow
def test_hidden_host_becomes_ready(tmp_path: Path) -> None:
    """With the decrypted values, the real gate reaches the server."""
    shop = pod("shop", {})
    shop["spec"]["containers"][0]["envFrom"] = [{"secretRef": {"name": "all"}}]
    secret = new("Secret", "all", stringData={"DB_HOST": ENCRYPTED, "DB_PORT": ENCRYPTED})
    gate = gates(suggested(tmp_path, [shop, secret]))["shop"]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        data = {"DB_HOST": "127.0.0.1", "DB_PORT": str(listener.getsockname()[1])}
        keys = {item["name"]: item["valueFrom"]["secretKeyRef"]["key"] for item in gate["env"]}
        log = run_gate(gate["args"], {name: data[keys[name]] for name in keys})
    assert "started without" not in log


@pytest.mark.parametrize(
    ("env", "reason"),
    [
        (hidden("SENTRY_DSN", "TMDB_URL", "DB_BACKUP_WEBHOOK_URL"), "does not suggest a store"),
        (hidden("DATABASE_URL") | {"DATABASE_SSL": "true"}, "DATABASE_SSL"),
        (hidden("DATABASE_URL", "PGSSLMODE"), "PGSSLMODE"),
        (hidden("DB_HOST") | {"DB_TYPE": "sqlite"}, "turns this store off"),
        ({"REDIS_HOST": "cache", "REDIS_ENABLED": "false"}, "turns this store off"),
        ({"REDIS_URL": "redis://$(UNSET):$(UNSET_PORT)"}, "cannot get the host"),
        ({"REDIS_HOST": "${NO_FLUX}"}, "cannot get the host"),
        ({"DB_HOST": "old-postgresql:5432"}, "does not show this server"),
        ({"DB_HOST": "db.misspelt.svc:5432"}, "does not show this server"),
    ],
)
def test_still_left_out(tmp_path: Path, env: Object, reason: str) -> None:
    """A time limit does not justify a target that would never open, or risk a password."""
    output = suggested(tmp_path, [*SERVERS, pod("shop", env)])
    assert gates(output) == {}
    assert reason in output


def test_hidden_address_of_own_pod(tmp_path: Path) -> None:
    """A database does not wait for itself, nor a pod for its own proxy or that of its mesh."""
    env = hidden("DATABASE_URL")
    proxied = pod("proxied", env)
    proxied["spec"]["containers"].append({"name": "proxy", "image": "cloud-sql-proxy"})
    meshed = pod("meshed", env, annotations={"linkerd.io/inject": "enabled"})
    objects = [*server("db", "postgres", 5432, **env), proxied, meshed]
    assert gates(suggested(tmp_path, objects)) == {}


def test_libpq_variable_for_hidden_url(tmp_path: Path) -> None:
    """The gate gets the variable itself, so that a stricter mode in the URL still wins."""
    shop = pod("shop", hidden("DATABASE_URL") | {"PGSSLMODE": "require"})
    gate = gates(suggested(tmp_path, [shop]))["shop"]
    assert checks(gate) == ["env(DATABASE_URL)"]
    assert {"name": "PGSSLMODE", "value": "require"} in gate["env"]


@pytest.mark.parametrize(
    "secret",
    [
        template(H_HOST="hunter2.example.org"),
        new("Secret", "hidden", stringData={"H_HOST": "hunter2.example.org"}),
    ],
)
def test_secret_host_in_public_url(tmp_path: Path, secret: Object) -> None:
    """The output names the variable, not its value."""
    shop = pod("shop", hidden("H_HOST") | {"A_URL": "redis://$(H_HOST)/1"})
    assert checks(gates(suggested(tmp_path, [secret, shop]))["shop"]) == ["env(H_HOST):6379"]


@pytest.mark.parametrize(
    ("peer", "host", "is_allowed"),
    [
        ({"ipBlock": {"cidr": "10.0.0.0/8"}}, "10.1.2.3", True),
        ({"ipBlock": {"cidr": "0.0.0.0/0", "except": ["10.0.0.0/8"]}}, "10.1.2.3", False),
        ({"ipBlock": {"cidr": "0.0.0.0/0"}}, "a.example.org", True),
        ({"podSelector": {}}, "a.example.org", False),
        ({"podSelector": {}}, key("host"), False),
    ],
)
def test_egress_policy(tmp_path: Path, peer: Object, host: object, is_allowed: bool) -> None:
    """A policy must allow the way to a server outside the input."""
    policy = new("NetworkPolicy", "out", spec={"podSelector": {}, "egress": [{"to": [peer]}]})
    shop = pod("shop", {"DB_HOST": host, "DB_PORT": "5432"})
    assert bool(gates(suggested(tmp_path, [policy, shop]))) == is_allowed


@pytest.mark.parametrize(
    ("first", "precedes_gate"),
    [
        ({"name": "init-db"}, True),
        ({"name": "a", "image": "example.org/postgres-init:1"}, True),
        ({"name": "a", "command": ["sh", "-c", "echo CREATE ROLE app | sql"]}, True),
        ({"name": "a", "envFrom": [{"secretRef": {"name": "admin"}}]}, True),
        ({"name": "migrate", "envFrom": [{"secretRef": {"name": "admin"}}]}, False),
        ({"name": "chown"}, False),
    ],
)
def test_gate_follows_the_login(tmp_path: Path, first: Object, precedes_gate: bool) -> None:
    """The gate cannot log in before an init container has created the user."""
    shop = pod("shop", hidden("DATABASE_URL"))
    shop["spec"]["initContainers"] = [first]
    patch = yaml.safe_load(yaml.safe_load(suggested(tmp_path, [shop]))["patches"][0]["patch"])
    assert (patch["spec"]["initContainers"][0]["name"] == first["name"]) == precedes_gate


@pytest.mark.parametrize(("hook", "count"), [("", 1), ("post-install", 0)])
def test_migration_job(tmp_path: Path, hook: str, count: int) -> None:
    """A comment shows the option, unless the Job runs only after the pods are ready."""
    job = new("Job", "migrate", apiVersion="batch/v1", spec={"template": pod("job", LOGIN)})
    job["metadata"]["annotations"] = {"helm.sh/hook": hook}
    output = suggested(tmp_path, [*DB, job, pod("shop", LOGIN)])
    assert output.count("#migration=VERSION") == count


def test_end_of_a_password_is_no_host(tmp_path: Path) -> None:
    """In a connection string, an `@` need not end the login."""
    shop = pod("shop", {"REDIS_ADDR": "${HOST},password=p@ssw0rd"})
    assert "ssw0rd" not in suggested(tmp_path, [shop])


@pytest.mark.parametrize("rest", ["db:5432/shop?host=a.org", "db:5432,a.org:5432/shop"])
def test_url_with_a_further_host(tmp_path: Path, rest: str) -> None:
    """A host outside the input gets no separate password, even beside one that is inside."""
    secret = new("Secret", "hidden", stringData={"DB_URL": f"postgres://app@{rest}"})
    shop = pod("shop", hidden("DB_URL") | {"DB_PASSWORD": FROM_SECRET})
    assert "env(DB_URL)#password" not in suggested(tmp_path, [*SERVERS, secret, shop])


@pytest.mark.slow
def test_variables_of_flux(tmp_path: Path) -> None:
    """The only `$` in a gate belongs to a variable of the application's own host."""
    group = "kustomize.toolkit.fluxcd.io"
    spec = {"postBuild": {"substituteFrom": [{"kind": "Secret", "name": "settings"}]}}
    release = new("Kustomization", "apps", apiVersion=f"{group}/v1", spec=spec)
    env = hidden("DB_URL") | {"A_URL": "redis://:${KEY}@cache.${DOMAIN}/1"}
    shop = pod("shop", env, labels={f"{group}/name": "apps", f"{group}/namespace": "default"})
    gate = gates(suggested(tmp_path, [release, shop]))["shop"]
    variable = gate["env"].pop()
    assert variable["value"] == "tcp://cache.${DOMAIN}:6379/"
    assert checks(gate) == ["env(DB_URL)", f"env({variable['name']})"]
    assert "$" not in json.dumps(gate)
    assert "started without" in run_gate(gate["args"], {variable["name"]: variable["value"]})


def test_secret_of_a_producer_with_a_variable(tmp_path: Path) -> None:
    """The gate names the Secret, not the ExternalSecret `${APP}` that creates it."""
    secret = template(DB_URL="{{ .url }}")
    secret["metadata"]["name"] = "${APP}"
    secret["spec"]["target"]["name"] = "hidden"
    (tmp_path / ".git").mkdir()
    (tmp_path / "app").mkdir()
    objects = [secret, pod("shop", hidden("DB_URL"))]
    (tmp_path / "app/all.yaml").write_text(yaml.safe_dump_all(objects))
    spec: Object = {"path": "./app", "postBuild": {"substitute": {"APP": "shop"}}}
    spec["sourceRef"] = {"kind": "GitRepository", "name": "flux-system"}
    release = new("Kustomization", "app", apiVersion="kustomize.toolkit.fluxcd.io/v1", spec=spec)
    (variable,) = gates(suggested(tmp_path, [release]))["shop"]["env"]
    assert variable["valueFrom"]["secretKeyRef"]["name"] == "hidden"
