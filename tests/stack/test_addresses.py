"""The addresses in a workload's own settings, and in Secrets."""

import base64
import json
import subprocess
import sys
from pathlib import Path

import pytest

from harness.builders import graph_of, service, shell, with_pod, workload
from service_precheck.kubernetes.objects import Json
from service_precheck.stack.model.containers.gates import gate
from service_precheck.stack.model.containers.resolved import resolved_container
from service_precheck.stack.model.needs.edges import Edge, address_edges, needs, wait_edges
from service_precheck.stack.model.needs.waits import waits
from service_precheck.stack.model.objects.stack import Stack

FROM_SECRET: Json = {"envFrom": [{"secretRef": {"name": "settings"}}]}
MOUNT: Json = {"volumeMounts": [{"name": "settings", "mountPath": "/etc"}]}
GATE: Json = {"name": "gate", "image": "service-precheck"}


def settings(kind: str, **fields: object) -> Json:
    """Return an object with the name `settings`."""
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": "settings"}, **fields}


def stack_of(container: Json, *others: Json, **pod: object) -> Stack:
    """Return the parsed form of `manifests_of`."""
    return graph_of(*manifests_of(container, *others, **pod)).stack


def manifests_of(container: Json, *others: Json, **pod: object) -> list[Json]:
    """Return a stack whose first workload has this container, with the servers db and mq."""
    sources = [{"configMap": {"name": "settings"}}, {"secret": {"name": "settings"}}]
    pod.setdefault("volumes", [{"name": "settings", "projected": {"sources": sources}}])
    shop = with_pod(workload("shop"), containers=[{"name": "shop", **container}], **pod)
    servers = (workload("db"), workload("mq"), service("db", ports=[{"port": 5432}]), service("mq"))
    return [shop, *servers, *others]


def found_in(container: Json, *others: Json, **pod: object) -> list[Edge]:
    """Return the servers that a container names."""
    stack = stack_of(container, *others, **pod)
    return list(address_edges(stack.workloads[0], stack))


def shown(found: list[Edge]) -> str:
    """Return hosts and ports, with `?` if they are not sure."""
    return " ".join(
        sorted(
            f"{end.address}:{end.port}".removesuffix(":None") + "?" * (not end.is_sure)
            for end in found
        )
    )


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"PGHOST": "db", "PGPORT": "5433", "MQ_HOST": "mq", "PORT": "8080"}, "db:5433 mq"),
        ({"DB_URL": "postgres://db/shop", "DB_PORT": "81"}, "db"),
        ({"A": "db", "URL": "http://$(A):81/x", "B": "http://$(UNKNOWN):82"}, "db:81"),
        ({"URL": "http://$(DB_SERVICE_HOST):$(DB_SERVICE_PORT)"}, "db:5432"),
        ({"BROKERS": "mq-0.mq:9092, mq-1.mq:9092"}, "mq-0.mq:9092 mq-1.mq:9092"),
        ({"A": "http://db:81,http://u:p@mq:82"}, "db:81 mq:82"),
        ({"A": "mongodb://u:p@db:81,mq:82/x?user=a@b"}, "db:81 mq:82"),
        ({"A": "jdbc:sqlserver://db:1433;user=a@mq"}, "db:1433"),
        ({"A": "Server=tcp:a.example.net,1433;Database=mq"}, "a.example.net:1433"),
        ({"DB_HOSTNAME": "nas.lan"}, "nas.lan"),
        ({"DB_DSN": "books.db3", "DATABASE_URL": "books.sqlite3"}, ""),
        ({"A": "jdbc:oracle:thin:@//db:1521/x"}, "db:1521"),
        ({"A": "mq:1234@tcp(db:3306)/shop"}, "db:3306"),
        ({"DSN": "host=db port=81 user=mq", "PORT": "82"}, "db:81"),
        ({"A": "Server=db;Port=81;Database=mq;Password=mq:80"}, "db:81"),
        ({"JAVA_OPTS": "-Xmx1g -Ddb.host=db -Dserver.port=82 -Ddb.port=81"}, "db:81"),
        ({"A": "dns:///db:81", "MQ": "mq"}, "db:81 mq?"),
        ({"CART_ADDR": "cart:7070", "SMTP_HOST": "mail.example.com"}, "cart:7070 mail.example.com"),
        ({"A": "postgres://u:p@sql.example.com/shop"}, "sql.example.com"),
        ({"DB_NAME": "db", "DB_USER": "db", "NO_PROXY": "db:81,mq", "A": "db:16"}, ""),
        ({"HELP_URL": "https://example.com/help", "BACKUP_URL": "s3://db/x"}, ""),
        ({"ADDR": "0.0.0.0:80", "LISTEN": "db:81", "DB_HOST": "localhost"}, ""),
        ({"APP_HOST": "a.example", "PUBLIC_URL": "http://mq", "FRONT_HOST": "shop.example"}, ""),
    ],
)
def test_variables(variables: dict[str, str], expected: str) -> None:
    """Variables name servers in many notations. Other words and the own names do not count."""
    ingress = settings("Ingress", spec={"rules": [{"host": "shop.example"}]})
    ingress["apiVersion"] = "networking.k8s.io/v1"
    assert shown(found_in(shell("run", **variables), ingress)) == expected


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("run --db-host db --db-port=81 --port 82", "db:81"),
        ("run --server mq --port 82", "mq"),
        ("migrate --host db && serve --port 82", "db"),
        ("# curl http://mq\necho 'see http://mq'; run \\\n --store=${NAME}:81", "db:81"),
        ("cd /\nrun --query=dnssrv+_http._tcp.db.default", "db.default?"),
        ("run -u db:1234 --password mq:80", ""),
    ],
)
def test_arguments(script: str, expected: str) -> None:
    """A port in a command belongs only to the host with the matching option."""
    assert shown(found_in(shell(script, NAME="db"))) == expected


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        ("port: 82\na:\n  port: 81\n  host: db\nb:\n  host: mq", "db:81 mq"),
        ("all:\n- host: db\n- host: mq\n  port: 81", "db mq:81"),
        ("hosts:\n- db\n- mq:81\nallowed_hosts:\n- mq", "db mq:81"),
        ('{"a":{"host":"db","port":81},"b":{"host":"mq"},"port":82}', "db:81 mq"),
        ('{"a":"http://db:81","b":"x@mq"}', "db:81"),
        ("[a]\nhost = db\n[b]\nport = 82\n; host = mq", "db"),
        ("<server>\n  host db\n  port 81\n</server>", "db:81"),
        ("[OUTPUT]\n  Host db\n  Port 81", "db:81"),
        ("<name>a.host</name>\n<value>db</value><!--\n<a>http://mq</a>\n-->", "db"),
        (
            "upstream pool {\n server db:81;\n}\nproxy_pass http://pool;\nproxy_pass http://mq;",
            "db:81 mq",
        ),
        ("a: 1 # http://db\n// http://db\n/* \nhttp://db */\nurl: https://example.com", ""),
        ("url: http://${HOST:db}:81\nother: redis://cache", "cache? db:81?"),
    ],
)
def test_files(content: str, expected: str) -> None:
    """In any format, a port belongs only to the host in its block, and comments do not count."""
    assert shown(found_in(MOUNT, settings("ConfigMap", data={"conf": content}))) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "piece", ["a", "a.", "a:", "a://", "${a:", "<!--", " ", "a=", "@", "A", "1"]
)
def test_large_file(piece: str) -> None:
    """A long line does not stall the reader. A quadratic pattern would take minutes."""
    content = f"host: db\nport {piece * (100_000 // len(piece))}!"
    assert shown(found_in(MOUNT, settings("ConfigMap", data={"conf": content}))) == "db"


@pytest.mark.parametrize(
    ("names", "expected"), [(("cart", "user"), "mq shop-db"), (("cart",), "cart-db mq shop-db")]
)
def test_shared_file(names: tuple[str, ...], expected: str) -> None:
    """If a file lists a database for each of at least three readers, each uses only its own."""
    volumes = [{"name": "settings", "configMap": {"name": "settings"}}]
    readers = [with_pod(workload(name), containers=[MOUNT], volumes=volumes) for name in names]
    databases = [f"{name}-db" for name in ("shop", *names)]
    shared = settings("ConfigMap", data={"conf": f"hosts: mq,{','.join(databases)}"})
    assert shown(found_in(MOUNT, shared, *readers, *map(service, databases))) == expected


def test_secrets() -> None:
    """Variables and files from a Secret name servers, unless they are encrypted."""
    data = {
        "url": base64.b64encode(b"amqp://u:p@mq:81/x\n").decode(),
        "A_HOST": "ENC[db]",
        "B_HOST": None,
    }
    variable = {"name": "MQ", "valueFrom": {"secretKeyRef": {"name": "settings", "key": "url"}}}
    volumes = [{"name": "settings", "secret": {"secretName": "settings"}}]
    found = found_in(MOUNT | {"env": [variable]}, settings("Secret", data=data), volumes=volumes)
    assert shown(found) == "mq:81 mq:81"
    assert [str(end.evidence) for end in found] == ["MQ from a Secret", "/etc/url from a Secret"]


@pytest.mark.parametrize(
    "container",
    [
        shell("until nc -z $STORE $STORE_PORT; do sleep 1; done"),
        shell('until pg_isready -d "$URL"; do sleep 1; done'),
        shell("until nc -z $DB_HOST $STORE_PORT; do sleep 1; done"),
        GATE | {"args": ["$(DB_HOST):$(STORE_PORT)"]},
        GATE | {"args": ["postgres://$(OWNER)@$(DB_HOST):$(STORE_PORT)/$(OWNER)"]},
        GATE | {"args": ["$(URL)"]},
    ],
)
def test_waits_see_secrets(container: Json) -> None:
    """Loops and gates get hosts and ports from a Secret, but no user, even one like a host."""
    values = {
        "STORE": "db",
        "DB_HOST": "db",
        "STORE_PORT": "5433",
        "OWNER": "mq",
        "URL": "postgres://mq:p@db:5433/mq",
    }
    stack = stack_of(
        {}, settings("Secret", stringData=values), initContainers=[container | FROM_SECRET]
    )
    shop = stack.workloads[0]
    assert [(edge.address, edge.port, edge.waits) for edge in wait_edges(shop, stack)] == [
        ("db", 5433, True)
    ]
    assert "mq" not in repr(waits(shop, stack))


def hostile_stack() -> list[Json]:
    """Return a stack in which each secret part of a Secret contains `hush` or 4242."""
    passwords = (
        "hush.example:4242",
        "hush@hush:4242/hush",
        "4242/hush",
        "4242?a=hush",
        "4242 hush",
        "4242#hush",
        "4242;a=hush",
        "a,hush://db:4242/",
        "a@hush/hush",
        "a@hush?a=b",
    )
    forms = (
        "postgres://hush:{}@db:5433/hush",
        "postgres://db:{}@db",
        "redis://db?password={}",
        "hush:{}@tcp(db:5433)/hush",
        "host=db user=hush password='{}'",
    )
    texts = [form.format(password) for form in forms for password in passwords]
    values = {f"A{index}_URL": text for index, text in enumerate(texts)}
    values |= {"DB_PASSWORD": "http://hush:4242", "PROXY_PASS": "hush:4242", "ACCOUNT": "db:4242"}
    values |= {"PIN": "4242", "SEED": "hush", "PUSH_URL": "push://hush", "WALLET_ADDRESS": "hush"}
    targets = [form.format(name) for name in values for form in ("$({})", "redis://db/$({})#bad")]
    script = "\n".join(f'until curl "${name}"; do sleep 1; done' for name in values)
    first = [GATE | FROM_SECRET | {"args": targets}, shell(script) | FROM_SECRET]
    secret = settings("Secret", stringData=values)
    first.append(GATE | FROM_SECRET | {"name": "guess", "args": ["auto"]})
    db = service("db", ports=[{"port": port} for port in (5432, 5433, 6379)])
    return manifests_of(FROM_SECRET | MOUNT, secret, db, initContainers=first)


def test_model_has_no_secret() -> None:
    """Edges, waits and the errors of gates contain only the addresses from a Secret."""
    stack = graph_of(*hostile_stack()).stack
    shop = stack.workloads[0]
    known = [
        *needs(shop, stack),
        *waits(shop, stack),
        gate(resolved_container("gate", shop, stack)),
    ]
    assert "5433" in repr(known)
    assert not [text for text in map(repr, known) if "hush" in text or "4242" in text]


@pytest.mark.slow
@pytest.mark.parametrize("subcommand", ["lint", "graph"])
def test_output_has_no_secret(subcommand: str) -> None:
    """No subcommand prints a user, a password or a path from a Secret."""
    manifests = "\n---\n".join(map(json.dumps, hostile_stack()))
    program = Path(sys.executable).with_name("precheck")
    result = subprocess.run(
        [program, subcommand, "-"], input=manifests, capture_output=True, text=True, check=False
    )
    output = result.stdout + result.stderr
    assert "shop" in output
    assert "hush" not in output
    assert "4242" not in output


def test_section_names_the_backing_service() -> None:
    """In a file, the key above a host shows its default port."""
    file = "mqtt:\n  host: 10.0.0.4\ncamera:\n  host: 10.0.0.5\n"
    assert shown(found_in(MOUNT, settings("ConfigMap", data={"a.yaml": file}))) == "10.0.0.4:1883?"
