"""`graph`, `lint` and `suggest` on projects that the real Compose resolves."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

from service_precheck.cli import graph, lint, suggest
from service_precheck.cli.suggest import DEFAULT_IMAGE
from service_precheck.core.errors import OperatorError
from service_precheck.stack.inputs.compose.variables import may_be_printed
from service_precheck.stack.inputs.gaps import Unseen
from tests.bed.process import need_cached
from tests.stack.builders import Json, workload
from tests.stack.inputs.trees import read, write

LOGIN = "POSTGRES_USER: app, POSTGRES_DB: shop"
DB = f"db: {{image: postgres, environment: {{{LOGIN}, POSTGRES_PASSWORD: $PW}}}}"
USES_DB = "image: app, environment: {DB_HOST: db}"


class Result(NamedTuple):
    """The end of a command."""

    status: int
    output: str
    errors: str


Run = Callable[..., Result]


@pytest.fixture
def run(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> Run:
    """Run a verb. Its output must show neither a secret nor the words of Kubernetes."""
    (tmp_path / "docker-compose").symlink_to(need_cached("docker-compose"))

    def run(verb: str, *words: str) -> Result:
        verbs = {"graph": graph.run, "lint": lint.run, "suggest": suggest.run}
        result = Result(verbs[verb](list(words or ["."]), {}), *capfd.readouterr())
        for word in ("hush", "Secret", "Service", "Kubernetes", " pod", "UNKNOWN", "MASKED"):
            assert word not in result.output + result.errors
        return result

    return run


def project(*services: str, top: str = "", file: str = "compose.yaml") -> None:
    write({file: "services:\n" + "".join(f"  {line}\n" for line in services) + top})


def gates(run: Run, *options: str) -> Json:
    """Install the override. Compose must accept it, and a second run must add nothing."""
    text = run("suggest", *options, ".").output
    write({"gates.yaml": text})
    words = [
        "docker-compose",
        "--profile=*",
        "-f",
        "compose.yaml",
        "-f",
        "gates.yaml",
        "config",
        "-q",
    ]
    subprocess.run(words, check=True, env={**os.environ, "PW": "x"})
    assert yaml.safe_load(run("suggest", "compose.yaml", "gates.yaml").output) == {"services": {}}
    return dict(yaml.safe_load(text)["services"])


def rules(run: Run, *paths: str) -> list[str]:
    findings = json.loads(run("lint", "--output=json", *paths).output)["findings"]
    return sorted(f"{item['object'].partition('/')[2]} {item['rule']}" for item in findings)


@pytest.mark.smoke
@pytest.mark.system
@pytest.mark.parametrize("dot_env", ["", "PW=hush"])
def test_the_override_is_complete(run: Run, dot_env: str) -> None:
    """The gate refers to the password, known or not. With it, lint is clean."""
    url = "postgresql://app:${PW:?set it}@db/shop"
    project(DB, f'app: {{image: app, depends_on: [db], environment: ["DATABASE_URL={url}"]}}')
    write({".env": dot_env})
    assert rules(run, ".") == ["app no-wait"]
    assert gates(run) == {
        "app-ready": {
            "image": DEFAULT_IMAGE,
            "command": ["--ready-file=/dev/shm/ready", "--timeout=5m", "env(DATABASE_URL)"],
            "environment": {"DATABASE_URL": url},
            "healthcheck": {
                "test": ["CMD", "precheck", "check", "file:///dev/shm/ready"],
                "start_period": "1h",
                "start_interval": "1s",
            },
            "depends_on": {"db": {"condition": "service_started", "restart": True}},
        },
        "app": {"depends_on": {"app-ready": {"condition": "service_healthy"}}},
    }
    Path("gates.yaml").rename("compose.override.yaml")
    assert rules(run, ".") == []
    assert "app\n  waits for db:5432 (database; gate in app-ready" in run("graph").output


@pytest.mark.system
def test_no_value_is_printed(run: Run) -> None:
    """Literals, defaults, `.env` and `env_file` stay out of the override."""
    project(
        DB,
        "a: {image: app, environment: {DB_URL: 'postgres://app:hush$$x@db/shop'}}",
        "b: {image: app, environment: {DB_URL: 'postgres://app:${PW:-hush}@db/shop'}}",
        "c: {image: app, env_file: c.env}",
        "d: {image: app, command: 'serve --redis-url redis://${HOST}:6379'}",
        "e: {image: app, environment: {REDIS_URL: $UNSET}}",
    )
    write({".env": "PW=hush\nHOST=hush.example", "c.env": "REDIS_HOST=$HOST\nREDIS_PORT=4242"})
    found = gates(run, "--image=my/gate")
    assert (
        found["a-ready"]["command"][2] == found["b-ready"]["command"][2] == "postgresql://db:5432"
    )
    assert found["c-ready"]["command"][2].startswith("env(REDIS_HOST):env(REDIS_PORT)#")
    assert found["c-ready"]["env_file"] == ["c.env"]
    assert found["e-ready"]["environment"] == {"REDIS_URL": "$UNSET"}


@pytest.mark.system
@pytest.mark.parametrize("mode", [0o644, 0o600])
def test_secret_files(run: Run, mode: int) -> None:
    """The gate gets a secret only if its user can read the file."""
    login = f"{LOGIN}, POSTGRES_PASSWORD_FILE: /run/secrets/pw"
    project(
        f"db: {{image: postgres, secrets: [pw], environment: {{{login}}}}}",
        f"app: {{image: app, secrets: [pw], environment: {{POSTGRES_HOST: db, {login}}}}}",
        top="secrets: {pw: {file: pw}}",
    )
    write({"pw": "hush"})
    Path("pw").chmod(mode)
    gate = gates(run)["app-ready"]
    assert ("secrets" in gate) == (mode == 0o644)
    assert ("#password-file=/run/secrets/pw" in gate["command"][2]) == (mode == 0o644)


@pytest.mark.system
def test_names_and_networks(run: Run) -> None:
    """The gate reaches a store just as its application does."""
    project(
        "my_kv: {image: redis, container_name: box, networks: {back: {aliases: [kv.lan]}}}",
        "a: {image: a, networks: [back], profiles: [x], environment: {KV_HOST: kv.lan}}",
        "b: {image: a, networks: [back], environment: {KV: 'box:6379'}}",
        "c: {image: a, networks: [back], links: ['my_kv:kv'], environment: {KV_HOST: kv}}",
        "d: {image: a, network_mode: 'service:b', environment: {KV_HOST: my_kv}}",
        "e: {image: a, networks: [back], depends_on: [my_kv]}",
        top="networks: {back: {}}",
    )
    found = gates(run)
    assert [list(found[f"{name}-ready"]["depends_on"]) for name in "abcde"] == [["my_kv"]] * 5
    assert (found["a-ready"]["networks"], found["a-ready"]["profiles"]) == (["back"], ["x"])
    assert found["c-ready"]["links"] == ["my_kv:kv"]
    assert found["d-ready"]["network_mode"] == "service:b"
    assert rules(run, "compose.yaml", "gates.yaml") == []


@pytest.mark.system
def test_no_gate_that_cannot_open(run: Run) -> None:
    """A cycle, another network or profile, and a wrong or unknown port each prevent a gate."""
    project(
        "db: {image: postgres, depends_on: [between], ports: ['5433:5432']}",
        "between: {image: app, depends_on: [a]}",
        "kv: {image: redis, profiles: [x]}",
        "moved: {image: redis, command: --port 7000}",
        f"a: {{{USES_DB}}}",
        f"b: {{{USES_DB}, networks: [other]}}",
        "c: {image: app, environment: {DB_URL: 'postgres://db:5433', REDIS_HOST: kv}}",
        "d: {image: app, depends_on: [moved]}",
        top="networks: {other: {}}",
    )
    assert gates(run) == {}
    assert rules(run, ".") == ["b network", "c published-port"]


@pytest.mark.system
def test_real_waits(run: Run) -> None:
    """Health, a migration, a loop and a gate in the entrypoint all count. A mere start does not."""
    gate = "/precheck/bin/service-precheck"
    project(
        DB,
        f"a: {{{USES_DB}, depends_on: {{db: {{condition: service_healthy}}}}}}",
        f"b: {{{USES_DB}, depends_on: {{job: {{condition: service_completed_successfully}}}}}}",
        f"c: {{{USES_DB}, entrypoint: '{gate} db:5432 ${{MORE}} --', command: app}}",
        f"d: {{{USES_DB}, command: sh -c 'until nc -z $$DB_HOST 5432; do sleep 1; done; app'}}",
        f"e: {{{USES_DB}, labels: [service-precheck/ignore=no-wait]}}",
        f"f: {{{USES_DB}, entrypoint: '{gate} db:5432 --'}}",
        f"job: {{{USES_DB}, depends_on: [db]}}",
    )
    # An entrypoint in Compose discards the image's command, so nothing follows the `--` of f.
    assert rules(run, ".") == ["f target", "job no-wait"]
    assert {name for name in gates(run) if "-" not in name} == {"a", "b", "e", "job"}


@pytest.mark.system
def test_localhost(run: Run) -> None:
    """localhost is wrong for another service, but right for a browser or in a shared network."""
    project(
        "db: {image: postgres, ports: ['${IP}:5433:5432', '${UNSET}:1']}",
        "web: {image: app, ports: [{published: 8080, target: 80}]}",
        "a: {image: app, environment: {DB_HOST: localhost}}",
        "b: {image: app, environment: {URL: 'postgres://a:hush@127.0.0.1:5433/a'}}",
        "c: {image: app, network_mode: host, environment: {DB_HOST: localhost}}",
        "d: {image: app, environment: {WEB_URL: 'http://localhost:8080'}}",
    )
    assert rules(run, ".") == ["a localhost", "b localhost"]
    result = run("lint")
    assert (result.status, result.output.count("use db:5432")) == (1, 2)


@pytest.mark.system
def test_include_and_extends(run: Run) -> None:
    """The override's paths start at the project. It cannot use the `.env` of an included one."""
    project("a: {extends: {file: sub/base.yaml, service: x}}", top="include: [sub/compose.yaml]")
    project("x: {image: app, env_file: x.env}", file="sub/base.yaml")
    project(DB, "b: {image: app, environment: {DB_HOST: $H}}", file="sub/compose.yaml")
    write({"sub/x.env": "DB_HOST=db", "sub/.env": "H=db"})
    found = gates(run)
    assert found["a-ready"]["env_file"] == ["sub/x.env"]
    assert found["b-ready"]["command"][2].startswith("postgresql://db:5432")


@pytest.mark.system
def test_tags(run: Run) -> None:
    """An override file can remove settings."""
    project(DB, *(f"{name}: {{{USES_DB}}}" for name in "abcd"))
    project(
        "a: {environment: !override [X=1]}",
        "b: {environment: {DB_HOST: !reset null}}",
        "c: !reset null",
        file="compose.override.yaml",
    )
    assert rules(run, ".") == ["d no-wait"]


@pytest.mark.system
def test_nothing_from_outside(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """No path, link or variable leads Compose to the caller's files or environment."""
    for name in ("URL", "XDG_URL"):
        monkeypatch.setenv(name, "redis://hush:1")
    os.mkfifo(tmp_path / "pipe")
    write({"../x.env": "URL=redis://hush:1", "a.env": "B_URL=$XDG_URL\nXDG_URL\n"})
    project("hush: {image: a, environment: [URL=redis://hush:1]}", file="../x.yaml")
    Path(".env").symlink_to(tmp_path / "x.env")
    project(
        f"a: {{env_file: [a.env, .env, ../x.env, '${{X:-{tmp_path}}}/x.env']}}",
        f"b: {{extends: {{file: {tmp_path}/x.yaml, service: hush}}, label_file: {tmp_path}/pipe}}",
        "c: {environment: [URL, XDG_URL, A_URL=$XDG_URL]}",
        top="include: [../x.yaml, 'https://git.invalid/hush.git', 'oci://hush.invalid/a']",
    )
    result = run("graph")
    assert (result.status, result.output.splitlines()[0]) == (0, "No dependencies found.")
    assert "outside the repository" in result.errors


@pytest.mark.system
@pytest.mark.parametrize(
    "text",
    [
        "services: [hush]",
        "services: {a: 'hush",
        "services: {a: {image: '${hush'}}",
        "services: {a: {environment: [{hush: 1}]}}",
        "services: {a: {env_file: [{}]}}",
        "services: {a: {depends_on: hush}}",
        "services: {a: {extends: {file: compose.yaml, service: a}}}",
        "include: [compose.yaml]",
    ],
)
def test_broken_projects(run: Run, text: str) -> None:
    """The error names the file, but quotes nothing."""
    write({"compose.yaml": text})
    result = run("graph")
    assert result.status == 2
    assert "compose.yaml:1: error: " in result.errors


@pytest.mark.system
def test_wrong_depends_on(run: Run) -> None:
    """lint reports a cycle, and a service that does not exist."""
    project("a: {image: a, depends_on: [b]}", "b: {image: a, depends_on: [a, c]}")
    assert rules(run, ".") == ["a cycle", "b missing"]


@pytest.mark.system
@pytest.mark.parametrize("words", [".", "--output=helm a", "--write --image=x a"])
def test_one_override_for_one_project(run: Run, words: str) -> None:
    """suggest refuses several projects, and the options for Kubernetes."""
    for folder in "ab":
        project(DB, f"app: {{{USES_DB}}}", file=f"{folder}/compose.yaml")
    with pytest.raises(OperatorError) as caught:
        run("suggest", *words.split())
    assert "Compose" in caught.value.mistakes[0].wrong


@pytest.mark.system
@pytest.mark.parametrize("vhost", ["/", "shop"])
def test_another_default_vhost(run: Run, vhost: str) -> None:
    """A login opens the vhost `/`, so the broker must have it."""
    login = "RABBITMQ_DEFAULT_USER: app, RABBITMQ_DEFAULT_PASS: $PW"
    project(
        f"mq: {{image: rabbitmq, environment: {{{login}, RABBITMQ_DEFAULT_VHOST: {vhost}}}}}",
        "a: {image: a, depends_on: [mq], environment: {RABBITMQ_USER: app, RABBITMQ_PASS: $PW}}",
    )
    assert ("#user=" in gates(run)["a-ready"]["command"][2]) == (vhost == "/")


def test_a_stray_file() -> None:
    """Next to workloads, a Compose file needs no tool, and may even be broken."""
    inputs = read({"app.yaml": workload("app"), "compose.yaml": "services: ["})
    assert (inputs.is_compose, inputs.broken) == (False, [])
    assert inputs.unseen == {Unseen.COMPOSE: ["compose.yaml"]}


def test_without_compose() -> None:
    """A missing tool is one error for all projects."""
    (broken,) = read({"a/compose.yaml": "services: {}", "b/compose.yaml": "services: {}"}).broken
    assert "without Docker Compose" in broken.problem


@pytest.mark.parametrize(
    "line",
    [
        "DB_PASSWORD=${A:-hush}",
        "DB_PW=hush$A",
        "URL=${A:-${B:-redis://:hush@kv}}",
        "URL=postgres://$HOST/a?password=hush",
        "URL=Host=$HOST;Password=hush",
        "URL=nats://hush@$HOST",
    ],
)
def test_texts_with_passwords(line: str) -> None:
    """A text with a variable may still contain a password or a token."""
    assert not may_be_printed(*line.split("=", 1))


@pytest.mark.system
def test_no_value_is_copied_from_other_fields(run: Run) -> None:
    """Links, networks and ports in commands show no value from `.env`."""
    project(
        DB,
        f"a: {{{USES_DB}, links: ['db:$NAME']}}",
        f"b: {{{USES_DB}, networks: [default, $NAME]}}",
        f"c: {{{USES_DB}, network_mode: 'service:$NAME'}}",
        "d: {image: app, command: 'serve --database-url=postgres://db:$PORT/shop'}",
        "e: {image: app, volumes: [{type: volume, target: /data, read_only: $UNSET}]}",
    )
    write({".env": "NAME=hush\nPORT=5999"})
    output = run("suggest").output
    assert "db:$NAME" in output
    assert "5999" not in output
    assert run("lint").status == 0


@pytest.mark.system
def test_depends_on_decides_what_is_required(run: Run) -> None:
    """A gate never opens without a store in `depends_on`, and never requires an optional one."""
    project(
        DB,
        f"a: {{{USES_DB}, depends_on: [db]}}",
        f"b: {{{USES_DB}, depends_on: {{db: {{condition: service_started, required: false}}}}}}",
        f"c: {{{USES_DB}, deploy: {{replicas: 0}}}}",
    )
    found = gates(run)
    assert found["a-ready"]["command"][1:] == ["--timeout=5m", "postgresql://db:5432"]
    assert not found.keys() & {"b-ready", "c-ready"}
