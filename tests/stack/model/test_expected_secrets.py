"""The keys and templates of ExternalSecrets, SealedSecrets and encrypted files."""

from __future__ import annotations

from pathlib import Path

import pytest

from service_precheck.cli import graph, lint
from service_precheck.stack.model.api.unknown import MARK
from service_precheck.stack.model.needs.edges import needs
from service_precheck.stack.model.objects.configs import Secret
from service_precheck.stack.model.objects.stack import Stack
from tests.helpers.process import need_cached
from tests.stack.builders import Json, graph_of, service, shell, with_pod, workload
from tests.stack.inputs.trees import flux, manifest, read
from tests.stack.model.test_operators import OPERATORS, key
from tests.stack.test_addresses import FROM_SECRET, MOUNT, manifests_of, stack_of
from tests.stack.test_suggest import new, suggested

URL = "postgresql://app:{{ .password }}@db:5432/shop"
API = "external-secrets.io/v1"
ENCRYPTED = "ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]"
DATA = [{"secretKey": "password"}]
FROM_FILE = [{"configMap": {"name": "files", "items": [{"key": "a"}]}}]


def external(template: Json, **spec: object) -> Json:
    """Return an ExternalSecret for the Secret `settings`."""
    target = {"name": "settings", "template": template}
    return new("ExternalSecret", "vault", spec={"target": target, **spec})


def content(stack: Stack, namespace: str = "default") -> str:
    """Return the Secret `settings`, with `?` for unknown parts, and `...` for unknown keys."""
    secret = stack.named("secret", namespace, "settings")
    assert isinstance(secret, Secret)
    items = [f"{name}={(text or '?').replace(MARK, '?')}" for name, text in secret.reveal().items()]
    return " ".join(items if secret.is_complete else [*items, "..."])


@pytest.mark.parametrize(
    ("producer", "expected"),
    [
        (external({}, data=DATA), "password=?"),
        (external({}, data=DATA, dataFrom=[{}]), "password=? ..."),
        (external({"data": {"a": "x"}}, data=DATA, dataFrom=[{}]), "a=x"),
        (external({"data": {"a": "x"}, "mergePolicy": "Merge"}, data=DATA), "password=? a=x"),
        (external({"templateFrom": FROM_FILE}), "a=x?"),
        (external({"templateFrom": [{"literal": "b: y"}], "data": {"a": "x"}}), "a=x ..."),
        (external({"data": {"a": "x{{ if .b }}y{{ else }}z{{ end }}x"}}), "a=x?x"),
        (external({"data": {"a": "x\n{{- /* c */ -}}\ny{{ open"}}), "a=xy?"),
        (
            new(
                "SealedSecret",
                "settings",
                spec={"encryptedData": {"a": "AgB"}, "template": {"data": {"b": "x{{ .a }}"}}},
            ),
            "a=? b=x?",
        ),
    ],
)
def test_content(producer: Json, expected: str) -> None:
    """The keys and the literal parts of templates are known."""
    files = new("ConfigMap", "files", data={"a": "x{{ .b }}"})
    assert content(graph_of(producer, files).stack) == expected


def test_copy_to_other_namespaces() -> None:
    """A ClusterExternalSecret copies an operator's Secret to the namespaces that it selects."""
    store = manifest("ClusterSecretStore", "here", API, spec={"provider": {"kubernetes": {}}})
    inner = external(
        {"data": {"a": '{{ .user }}:{{ .password }}@{{ index . "pgbouncer-host" }}'}},
        dataFrom=[{"extract": {"key": "hippo-pguser-zoo"}}],
        secretStoreRef={"kind": "ClusterSecretStore", "name": "here"},
    )
    selector = {"matchLabels": {"kubernetes.io/metadata.name": "zoo"}}
    spec = {"externalSecretSpec": inner["spec"], "namespaceSelectors": [selector]}
    shared = manifest("ClusterExternalSecret", "all", API, spec=spec)
    resident = new("ConfigMap", "a", metadata={"name": "a", "namespace": "zoo"})
    stack = graph_of(store, shared, resident, *OPERATORS).stack
    assert content(stack, "zoo") == "a=zoo:?@hippo-pgbouncer.default.svc"
    assert not stack.named("secret", "default", "settings")


@pytest.mark.parametrize(
    "container", [FROM_SECRET, MOUNT, {"env": [{"name": "A", "valueFrom": key("settings", "URL")}]}]
)
@pytest.mark.parametrize("url", [URL, "postgresql://{{ .login }}@db:{{ .port }}/shop"])
def test_service_in_a_template(container: Json, url: str) -> None:
    """A template's host counts in a variable, with `envFrom`, and in a file."""
    stack = stack_of(container, external({"data": {"URL": url}}))
    assert [str(edge.server) for edge in needs(stack.workloads[0], stack)] == ["service/db"]


def test_nothing_else_is_shown(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A template gets a gate. No command shows its users, its other hosts, or our marks."""
    data = {
        "DATABASE_URL": "postgresql://hunter2:{{ .password }}@db:5432/hunter2",
        "REDIS_HOST": "hunter2.example.org",
        "MQTT_SERVER": "hunter2.example.net",
        "AMQP_URL": "amqp://hunter2-{{ .host }}",
        "MYSQL_URL": "mysql://hunter2:3306",
    }
    shop = shell("serve", "shop", CACHE_URL="redis://$(REDIS_HOST):6380") | FROM_SECRET
    loop = shell("until nc -z $REDIS_HOST 80; do sleep 1; done") | FROM_SECRET
    waiter = with_pod(workload("waiter"), initContainers=[loop])
    output = suggested(tmp_path, manifests_of(shop, external({"data": data}), waiter))
    assert "env(DATABASE_URL)" in output
    assert "env(MQTT_SERVER):1883" in output
    for command in (lint, graph):
        command.run([str(tmp_path)], {})
        command.run([str(tmp_path), "--output=json"], {})
    output += "".join(capsys.readouterr())
    assert "hunter2" not in output
    assert MARK not in output


def test_flux_defaults(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A variable gets its default if the ExternalSecret for `substituteFrom` lacks this key."""
    monkeypatch.chdir(tmp_path)
    post_build = {"substituteFrom": [{"kind": "Secret", "name": "settings"}]}
    files = {
        "cluster/all.yaml": [flux("apps", "./apps", postBuild=post_build), external({}, data=DATA)],
        "apps/all.yaml": [service("${NAME:=db}"), service("${password:=x}")],
    }
    (stack,) = read(files).stacks
    assert {name for _, name in stack.services} == {"db", "${password:=x}"}


@pytest.mark.system
@pytest.mark.parametrize(
    "fields",
    [
        {"generators": ["ksops.yaml"]},
        {
            "secretGenerator": [{"name": "settings", "envs": ["a.env"]}],
            "generatorOptions": {"disableNameSuffixHash": True},
        },
    ],
)
def test_sops(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fields: Json) -> None:
    """The keys of an encrypted file are known, also if a generator reads it."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(need_cached("kustomize")).parent))
    files = {
        "app/": {"namespace": "shop", **fields},
        "app/ksops.yaml": manifest("ksops", "a", "viaduct.ai/v1", files=["secret.yaml"]),
        "app/secret.yaml": manifest("Secret", "settings", stringData={"URL": ENCRYPTED}),
        "app/a.env": f"URL={ENCRYPTED}\n",
    }
    (stack,) = read(files, "app").stacks
    assert content(stack, "shop") == "URL=?"
