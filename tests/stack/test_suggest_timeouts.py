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
from service_precheck.core.errors import UsageError
from tests.stack.test_suggest import (
    ANONYMOUS,
    DATABASE_TIMEOUT,
    DB,
    LOGIN,
    SERVERS,
    TIMEOUT,
    WITH_URL,
    Object,
    checks,
    gates,
    new,
    pod,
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
        (WITH_URL, "env(DSN)" + DATABASE_TIMEOUT),
        (LOGIN, ANONYMOUS + DATABASE_TIMEOUT),
        ({"DB_URL": key("uri", "pg-app")}, "env(DB_URL)" + DATABASE_TIMEOUT),
        ({"DB_HOST": "pg-rw"}, "postgresql://pg-rw:5432" + DATABASE_TIMEOUT),
        ({"PG_HOST": "a.example.org"}, "postgresql://a.example.org:5432" + DATABASE_TIMEOUT),
        ({"DB_HOST": "a.org"}, ANY_DATABASE.replace("env(DB_HOST)", "a.org") + DATABASE_TIMEOUT),
        ({"BANNER_REDIS_URL": "redis://cache/1"}, "env(BANNER_REDIS_URL)" + TIMEOUT),
        ({"KAFKA_BROKERS": "a.org:9092,b.org:9092"}, "any(a.org:9092, b.org:9092)" + TIMEOUT),
        ({"REDIS_HOST": "shared.platform.svc"}, "shared.platform.svc:6379" + TIMEOUT),
    ],
)
def test_each_guess_has_a_timeout(tmp_path: Path, env: Object, target: str) -> None:
    """Databases get four minutes, and everything else gets two."""
    output = suggested(tmp_path, [*SERVERS, CLUSTER, pod("shop", env)])
    assert gates(output)["shop"]["args"] == [target]


def test_timeout_option(tmp_path: Path) -> None:
    """The option changes all timeouts. It cannot remove them."""
    objects = [*SERVERS, pod("shop", LOGIN | {"A_HOST": "cache"})]
    output = suggested(tmp_path, objects, "--timeout=30s")
    end = "#timeout=30s#on-timeout=start"
    assert gates(output)["shop"]["args"] == [ANONYMOUS + end, "redis://cache:6379" + end]
    with pytest.raises(UsageError):
        suggested(tmp_path, objects, "--timeout=none")


def test_pooler(tmp_path: Path) -> None:
    """A pooler's port is open without a database, so the gate speaks the protocol."""
    spec = {"cluster": {"name": "pg"}}
    pooler = new("Pooler", "front", apiVersion=CLUSTER["apiVersion"], spec=spec)
    shop = pod("shop", {"DB_HOST": "front", "DB_USER": "app"})
    gate = gates(suggested(tmp_path, [CLUSTER, pooler, shop]))["shop"]
    assert checks(gate) == ["postgresql://front:5432"]


@pytest.mark.parametrize(
    "objects",
    [
        [new("HelmRelease", "store", apiVersion="helm.toolkit.fluxcd.io/v2", spec={})],
        [new("Service", "store-master", spec={}), new("Endpoints", "store-master")],
    ],
)
def test_server_without_visible_pods(tmp_path: Path, objects: list[Object]) -> None:
    """An unread chart or a list of endpoints justifies a wait with a timeout."""
    output = suggested(tmp_path, [*objects, pod("shop", {"REDIS_HOST": "store-master"})])
    assert gates(output)["shop"]["args"] == ["store-master:6379" + TIMEOUT]


HIDDEN_ADDRESSES: list[tuple[Object, str, str]] = [
    (hidden("DATABASE_URL"), "env(DATABASE_URL)", ""),
    (hidden("DATABASE_URL", "INIT_POSTGRES_HOST"), "env(DATABASE_URL)", "postgresql"),
    (hidden("SHOP__POSTGRES__HOST"), "postgresql://env(SHOP__POSTGRES__HOST)", "postgresql"),
    (hidden("SHOP_DBHOST", "SHOP_DBPORT"), "env(SHOP_DBHOST):env(SHOP_DBPORT)", ""),
    (hidden("DB_HOST", "DB_USER", "DB_PASSWORD"), ANY_DATABASE, ""),
    (hidden("DB_HOST") | {"DB_PORT": "3306"}, "mysql://env(DB_HOST):3306", "mysql"),
    (hidden("DB_HOST") | {"DB_TYPE": "mariadb"}, "mysql://env(DB_HOST)", "mysql"),
    (hidden("SHOP_DSN"), "env(SHOP_DSN)", ""),
    (hidden("A_DB_URL") | {"A_TRUST_PROXY": "true"}, "env(A_DB_URL)", ""),
    (
        hidden("PG_PORT") | {"PG_HOST": "192.0.2.1"},
        "postgresql://192.0.2.1:env(PG_PORT)",
        "postgresql",
    ),
    (hidden("VALKEYHOST"), "env(VALKEYHOST):6379", "redis"),
    (hidden("REDIS_HOST"), "env(REDIS_HOST):6379", "redis"),
    (hidden("ELASTIC_URL"), "env(ELASTIC_URL)#status=200-499", "elasticsearch"),
    ({"STORE": key("uri", "shop-mongodb")}, "env(STORE)", "mongodb"),
    (
        hidden("H") | {"A": "jdbc:postgresql://$(H)/a?password=hunter2"},
        "postgresql://env(H)",
        "postgresql",
    ),
    (hidden("H", "P") | {"A": "redis://:hunter2@$(H):$(P)/1"}, "env(H):env(P)", "redis"),
]


@pytest.mark.parametrize(("env", "target", "scheme"), HIDDEN_ADDRESSES)
def test_hidden_address(tmp_path: Path, env: Object, target: str, scheme: str) -> None:
    """The gate requires no key, passes `lint`, and a second run recognizes it."""
    shop = pod("shop", env)
    (found,) = json.loads(suggested(tmp_path, [shop], "--output=json"))["gates"][0]["targets"]
    assert found["target"] in (target + TIMEOUT, target + DATABASE_TIMEOUT)
    assert found["scheme"] == scheme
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
        targets.append(target + TIMEOUT.replace("2m", "1ms"))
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
        (hidden("SENTRY_DSN", "TMDB_URL", "DB_BACKUP_WEBHOOK_URL"), "suggest a database"),
        (hidden("DATABASE_URL") | {"DATABASE_SSL": "true"}, "TLS settings"),
        (hidden("DB_HOST") | {"DB_TYPE": "sqlite"}, "turns this dependency off"),
        ({"REDIS_HOST": "cache", "REDIS_ENABLED": "false"}, "turns this dependency off"),
        ({"REDIS_URL": "redis://$(UNSET):$(UNSET_PORT)"}, "host cannot be passed"),
        ({"REDIS_HOST": "${NO_FLUX}"}, "host cannot be passed"),
        ({"DB_HOST": "old-postgresql:5432"}, "whether this server exists"),
        ({"DB_HOST": "db.misspelt.svc:5432"}, "whether this server exists"),
    ],
)
def test_still_left_out(tmp_path: Path, env: Object, reason: str) -> None:
    """A timeout does not justify a target that would never open, or risk a password."""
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
    assert checks(gates(suggested(tmp_path, [secret, shop]))["shop"]) == ["env(A_URL)"]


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


@pytest.mark.parametrize(
    ("annotations", "count"),
    [({}, 1), ({"helm.sh/hook": "post-install"}, 0), ({"argocd.argoproj.io/sync-wave": "1"}, 0)],
)
def test_migration_job(tmp_path: Path, annotations: Object, count: int) -> None:
    """A comment shows the option, unless the Job runs only after the pods are ready."""
    job = new("Job", "migrate", apiVersion="batch/v1", spec={"template": pod("job", LOGIN)})
    job["metadata"]["annotations"] = annotations
    output = suggested(tmp_path, [*DB, job, pod("shop", LOGIN)])
    assert output.count("#migration=VERSION") == count


def test_end_of_a_password_is_no_host(tmp_path: Path) -> None:
    """In a connection string, an `@` need not end the credentials."""
    shop = pod("shop", {"REDIS_ADDR": "${HOST},password=p@ssw0rd"})
    assert "ssw0rd" not in suggested(tmp_path, [shop])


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
