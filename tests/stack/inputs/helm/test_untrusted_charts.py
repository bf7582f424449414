"""A chart reaches nothing outside, and cannot put a secret into the output."""

from __future__ import annotations

import gzip
import json
import socket
import tarfile
from pathlib import Path

import pytest

from service_precheck.cli import graph, lint, suggest
from service_precheck.stack.inputs.repository import read_stacks
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.stack.builders import service, shell, with_pod, workload
from tests.stack.charts import application
from tests.stack.inputs.helm.charts import (
    SERVICE,
    archive,
    chart,
    chart_spec,
    echo,
    echoes,
    helm_release,
)
from tests.stack.inputs.trees import manifest, read, services, write
from tests.stack.test_suggest import LOGIN, SERVERS, pod

pytestmark = pytest.mark.system
SECRET = "hunter2hunter2"
FROM_SECRET = [{"kind": "Secret", "name": "set"}]


def test_links() -> None:
    """A chart can read only through links that stay inside the repository."""
    write(chart("app", echo('list (.Files.Get "in") (.Files.Get "out") (.Files.Get "up/key")')))
    write({"../key": SECRET, "common": "fine"})
    for name, target in {"in": "../common", "out": "../../key", "up": "../..", "loop": "."}.items():
        Path("app", name).symlink_to(target)
    inputs = read_stacks(["app"])
    assert echoes(inputs) == {"app": ["fine", "", ""]}
    assert inputs.unseen == {SkipReason.OUTSIDE: ["app/out", "app/up"]}


def test_paths_to_outside() -> None:
    """Neither a chart, nor a dependency, nor values come from outside."""
    outside = {"name": "far", "version": "1.0.0", "repository": "file://../../far"}
    releases = [
        helm_release("a", "../far"),
        helm_release("b", chart=chart_spec("app", valuesFiles=["../values.yaml"])),
        helm_release("c"),
    ]
    files = {"all.yaml": releases, "../values.yaml": "a: 1"}
    inputs = read(chart("app", dependencies=[outside]) | chart("../far") | files)
    assert services(inputs) == {"all.yaml": ["c-app"]}


def test_no_network_or_plugins(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Helm fetches no schema, resolves no name, and lacks the user's plugins and settings."""
    plugin = {"name": "x", "downloaders": [{"command": "run", "protocols": ["x"]}]}
    write({"../data/helm/plugins/x/plugin.yaml": plugin})
    write({"../data/helm/plugins/x/run": f"#!/bin/sh\n: > {tmp_path}/called"})
    Path("../data/helm/plugins/x/run").chmod(0o755)
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "data"))
    with socket.create_server(("127.0.0.1", 0)) as server:
        url = f"http://127.0.0.1:{server.getsockname()[1]}"
        monkeypatch.setenv("HELM_KUBEAPISERVER", url)
        schema = json.dumps({"$ref": url})
        template = echo('list (getHostByName "localhost") (lookup "v1" "Secret" "a" "b")')
        dependencies = [{"name": "a", "repository": url}, {"name": "b", "repository": "x://b"}]
        write(chart("app", template, dependencies=dependencies) | chart("app/charts/inner"))
        write({"app/values.schema.json": schema, "app/charts/inner/values.schema.json": schema})
        write({"app/a\\values.schema.json": schema})
        packed = archive(chart("packed") | {"packed/values.schema.json": schema})
        Path("app/charts/packed.tgz").write_bytes(packed)
        spec = chart_spec("app", valuesFiles=[url, "x://a"], ignoreMissingValuesFiles=True)
        assert echoes(read({"all.yaml": helm_release("shop", chart=spec)})) == {"shop": ["", {}]}
        server.settimeout(0)
        with pytest.raises(BlockingIOError):
            server.accept()
    assert not (tmp_path / "called").exists()


@pytest.mark.parametrize("name", ["--output-dir=written", "a\0b"])
def test_a_name_is_never_an_option(name: str) -> None:
    """The release is broken instead."""
    inputs = read(chart("app") | {"all.yaml": helm_release("shop", releaseName=name)})
    assert "name" in inputs.broken[0].problem
    assert not Path("written").exists()


@pytest.mark.parametrize(
    ("packed", "problem"),
    [
        (archive({"a/../../b": ""}), "leads out"),
        (archive({"/a/b": ""}), "leads out"),
        (archive(chart("a"))[:-30], "damaged"),
        (gzip.compress(bytes(1 << 20)) * 1000, "128 MiB"),
    ],
    ids=["dots", "absolute", "cut", "bomb"],
)
def test_hostile_archives(packed: bytes, problem: str) -> None:
    """Each gets a clear error, even inside another archive."""
    write(chart("app") | {"app/charts/.keep": ""})
    Path("app/charts/b.tgz").write_bytes(archive(chart("b") | {"b/charts/a.tgz": packed}))
    assert problem in read_stacks(["app"]).broken[0].problem


def test_dependencies_share_one_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each of them links to the same small archive, which fits into the memory only twice."""
    monkeypatch.setattr("service_precheck.stack.inputs.helm.finder.MAX_TOTAL_BYTES", 5 << 20)
    Path("big.tgz").write_bytes(archive(chart("big") | {"big/zeros": bytes(2 << 20)}))
    for name in "abc":
        write(chart(name) | {f"{name}/charts/.keep": ""})
        Path(name, "charts/big.tgz").symlink_to("../../big.tgz")
    dependencies = [{"name": name, "repository": f"file://../{name}"} for name in "abc"]
    (broken,) = read(chart("app", dependencies=dependencies), "app").broken
    assert "all charts together exceed 5 MiB" in broken.problem


def test_a_link_in_an_archive() -> None:
    """It leads nowhere."""
    link = tarfile.TarInfo("app/link")
    link.type, link.linkname = tarfile.SYMTYPE, __file__
    Path("app.tgz").write_bytes(archive(chart("app", echo('.Files.Get "link"')), link))
    assert echoes(read({"all.yaml": helm_release("shop", "./app.tgz")})) == {"shop": ""}


def test_endless_charts() -> None:
    """A chart cannot fill the memory, depend on itself, or install itself for ever."""
    itself = {"name": "a", "repository": "file://."}
    assert "cycle" in read(chart("a", dependencies=[itself]), "a").broken[0].problem
    assert "memory" in read(chart("b", '{{ repeat 4000000000 "x" }}'), "b").broken[0].problem
    again = json.dumps(helm_release("{{ .Release.Name }}x"))
    assert SkipReason.UNRENDERED in read(chart("app", again), "app").unseen


def test_applications_that_multiply(monkeypatch: pytest.MonkeyPatch) -> None:
    """After the limit, Helm renders none of them. Each would add as many again."""
    monkeypatch.setattr("service_precheck.stack.inputs.follow.MAX_GITOPS_OBJECTS", 5)
    again = application("app") | {"metadata": {"name": "{{ $.Release.Name }}-{{ . }}"}}
    template = SERVICE + "{{ range until 9 }}\n---\n" + json.dumps(again) + "\n{{ end }}"
    inputs = read(chart("charts/app", template) | {"all.yaml": application("app")})
    assert "over 5 releases" in inputs.broken[0].problem
    assert list(services(inputs).values()) == [["app-app"]]


def test_random_values() -> None:
    """They are unknown, and the same in each run. A function's name in a text stays."""
    calls = 'list (randAlphaNum 9) (9 | randAscii | b64enc) uuidv4 (genCA "a" 1).Key'
    template = echo(f'{calls} (tpl .Values.now .) (now | date "05.000") "uuidv4"')
    files = chart("app", template) | {"app/values.yaml": 'now: "{{ randAlpha 9 }}"'}
    assert echoes(read(files)) == {"app": [*["$(MASKED)"] * 6, "uuidv4"]}


def test_values_from_secrets(capsys: pytest.CaptureFixture[str]) -> None:
    """No command shows them, wherever the chart puts them. Their addresses still get a gate."""
    container = shell(
        "until nc -z {{ .Values.word }} 80; do sleep 1; done",
        AMQP_URL="amqp://{{ .Values.host }}:5672",
        DATABASE_URL="{{ .Values.url }}",
        REDIS_URL="redis://{{ .Values.single | upper }}.example.com:6379",
    )
    template = json.dumps(with_pod(workload("web"), containers=[container]))
    values = {
        "word": SECRET,
        "host": f"{SECRET}.rds.amazonaws.com",
        "url": f"postgresql://{SECRET}:{SECRET}@db:80/{SECRET}",
    }
    single = {"kind": "Secret", "name": "set", "valuesKey": "one", "targetPath": "single"}
    objects = [
        helm_release("shop", valuesFrom=[*FROM_SECRET, single]),
        manifest("Secret", "set", stringData={"values.yaml": json.dumps(values), "one": SECRET}),
    ]
    write(chart("app", template) | {"all.yaml": [*objects, workload("db"), service("db")]})
    for command in (lint, graph, suggest):
        assert command.run(["."], {}) == 0
        output, errors = capsys.readouterr()
        assert SECRET not in (output + errors).lower()
        if command is suggest:
            assert "db:80" in output
            assert "masked" not in output.lower()


def test_keys_that_only_end_like_an_address() -> None:
    """The chart gets the values of real hosts and ports, and no others."""
    addresses = {"port": 5432, "dbPort": "5432", "PGHOST": "db", "redishost": "cache"}
    others = {"support": 4711, "TRANSPORT": "4711", "ghost": SECRET, "observer": "pin:4711"}
    secret = manifest("Secret", "set", stringData={"values.yaml": json.dumps(addresses | others)})
    objects = [helm_release("shop", valuesFrom=FROM_SECRET), secret]
    inputs = read(chart("app", echo()) | {"all.yaml": objects})
    assert echoes(inputs) == {"shop": addresses | dict.fromkeys(others, "$(MASKED)")}


@pytest.mark.parametrize(
    ("name", "is_in_secret", "values"),
    [
        ("DB_URL", False, "address: postgres://db:5432/shop?sslmode=verify-full"),
        ("DB_URL", True, "address: postgres://db:5432/shop?sslmode=verify-full"),
        ("DB_HOST", True, "ENC[AES256_GCM,data:AAAA,type:str]"),
    ],
)
def test_unseen_values_get_no_password(
    capsys: pytest.CaptureFixture[str], name: str, is_in_secret: bool, values: str
) -> None:
    """They may demand TLS, or replace the chart's default with a server outside the input."""
    address = "{{ .Values.address | default `db` }}"
    env = {key: value for key, value in LOGIN.items() if key != "DB_HOST"}
    env[name] = {"secretKeyRef": {"name": "own", "key": name}} if is_in_secret else address
    rendered = [pod("web", env), manifest("Secret", "own", stringData={name: address})]
    objects = [
        helm_release("shop", valuesFrom=FROM_SECRET),
        manifest("Secret", "set", stringData={"values.yaml": values}),
    ]
    write(chart("app", "\n---\n".join(map(json.dumps, rendered))))
    write({"all.yaml": [*objects, *SERVERS]})
    suggest.run([".", "--output=json"], {})
    (gate,) = json.loads(capsys.readouterr().out)["gates"]
    assert "password" not in str(gate["targets"])


@pytest.mark.parametrize(("name", "has_gate"), [("login", True), ("{{ randAlpha 5 }}", False)])
def test_a_secret_with_an_unknown_name(
    capsys: pytest.CaptureFixture[str], name: str, *, has_gate: bool
) -> None:
    """A gate that refers to it would keep the pod from starting."""
    container = shell("serve")
    source = {"secretKeyRef": {"name": name, "key": "url"}}
    container["env"].append({"name": "POSTGRES_URL", "valueFrom": source})
    template = json.dumps(with_pod(workload("web"), containers=[container]))
    write(chart("app", template) | {"all.yaml": helm_release("shop")})
    assert suggest.run(["."], {}) == 0
    output = capsys.readouterr().out
    assert ("secretKeyRef" in output) is has_gate
    assert "MASKED" not in output


def test_errors_quote_no_value(capsys: pytest.CaptureFixture[str]) -> None:
    """Helm's own message would contain both values."""
    objects = [
        helm_release("shop", valuesFrom=FROM_SECRET, values={"a": f"/templates/{SECRET}"}),
        manifest("Secret", "set", stringData={"values.yaml": f"b: {SECRET}"}),
    ]
    write(chart("app", "{{ fail (toJson .Values) }}") | {"all.yaml": objects})
    assert lint.run(["."], {}) == 2
    assert SECRET not in "".join(capsys.readouterr())
