"""The decisions in `.precheck.yaml` overrule the guesses of `precheck suggest`."""

from __future__ import annotations

import json
import re
from pathlib import Path

import jsonschema
import pytest
import yaml

from service_precheck.cli import graph, lint, suggest
from service_precheck.core.errors import UsageError
from tests.helpers.process import SOURCE, need_cached
from tests.stack.inputs.trees import write
from tests.stack.test_suggest import (
    ANONYMOUS,
    DATABASE_TIMEOUT,
    FROM_SECRET,
    LOGIN,
    SERVERS,
    TIMEOUT,
    Object,
    gates,
    new,
    pod,
    run,
    suggested,
)
from tests.stack.test_suggest_timeouts import key

Capture = pytest.CaptureFixture[str]
SHOP = pod("shop", LOGIN | {"CACHE_HOST": "cache", "API_URL": "http://api"})
DB, CACHE = ANONYMOUS + DATABASE_TIMEOUT, "redis://cache:6379" + TIMEOUT
MIGRATED = "postgresql://app@db/shop#password-env=DB_PASSWORD#migration=42"
SCHEMA = json.loads((SOURCE.parent / "docs/schemas/settings-v1.json").read_text())


@pytest.fixture(autouse=True)
def repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)


def decide(settings: Object) -> None:
    """Write the file, which must fit the published schema."""
    jsonschema.validate(settings, SCHEMA)
    Path(".precheck.yaml").write_text(yaml.safe_dump(settings))


def gate_of(client: Object, decisions: Object, *others: Object) -> Object:
    """Return the gate of the pod `shop`, or one without targets."""
    decide({"workloads": {"default/pod/shop": decisions}})
    output = suggested(Path(), [*SERVERS, client, *others])
    return gates(output).get("shop", {"args": []})


@pytest.mark.parametrize(
    ("decisions", "targets"),
    [
        ({}, [DB, CACHE]),
        ({"require": ["db"]}, [ANONYMOUS, CACHE]),
        ({"require": ["DB_HOST"]}, [ANONYMOUS, CACHE]),
        ({"require": ["api"]}, [DB, CACHE, "env(API_URL)"]),
        ({"ignore": ["cache"]}, [DB]),
        ({"ignore": ["*"]}, []),
        ({"ignore": ["*"], "require": ["db"]}, [ANONYMOUS]),
        ({"wait-for": [MIGRATED]}, [CACHE, MIGRATED]),
        ({"wait-for": ["peer-0.peer"]}, [DB, CACHE, "peer-0.peer"]),
    ],
)
def test_decisions(decisions: Object, targets: list[str]) -> None:
    """Only the user removes a timeout. A written target replaces the guess for its server."""
    assert gate_of(SHOP, decisions)["args"] == targets


@pytest.mark.parametrize("decisions", [{"require": ["db"]}, {"wait-for": [ANONYMOUS]}])
@pytest.mark.parametrize(
    ("annotations", "risk"),
    [
        ({"linkerd.io/inject": "enabled"}, "mesh"),
        ({"argocd.argoproj.io/sync-wave": "-1"}, "deadlock"),
    ],
)
def test_overruled_risk(decisions: Object, annotations: Object, risk: str, capsys: Capture) -> None:
    """The user may know better, but gets a warning."""
    shop = pod("shop", LOGIN, annotations=annotations)
    assert gate_of(shop, {})["args"] == []
    assert "warning" not in capsys.readouterr().err
    assert gate_of(shop, decisions)["args"] == [ANONYMOUS]
    assert re.search(rf"(?s)warning: .*{risk}", capsys.readouterr().err)


@pytest.mark.parametrize(
    "env", [{"REDIS_ADDR": key("a")}, {"REDIS_PUBLIC_HOST": "a.example.org"}], ids=["form", "name"]
)
def test_required_without_a_target(env: Object, capsys: Capture) -> None:
    """A wrong guess without a timeout would never start, so the summary asks for the target."""
    assert gate_of(pod("shop", env), {"require": list(env)})["args"] == []
    assert "wait-for" in capsys.readouterr().err


def test_wildcards_and_the_image() -> None:
    """All entries that match a workload apply, and the option replaces the file's image."""
    workloads = {"*/*/shop": {"ignore": ["cache"]}, "default/*/*": {"require": ["db"]}}
    decide({"image": "example.org/service-precheck:1", "workloads": workloads})
    gate = gates(suggested(Path(), [*SERVERS, SHOP]))["shop"]
    assert (gate["image"], gate["args"]) == ("example.org/service-precheck:1", [ANONYMOUS])
    assert gates(run(".", "--image=other"))["shop"]["image"] == "other"
    left_out = json.loads(run(".", "--output=json"))["left_out"]
    assert {item["server"]: item["reason"] for item in left_out}["cache"] == "ignored"


def test_variables_and_mounts_of_a_written_target() -> None:
    """The gate gets only those that the target names, from the container that has them."""
    shop = pod("shop", {"DB_PASSWORD": FROM_SECRET, "OTHER": "value"})
    mounts = [{"name": "keys", "mountPath": "/keys"}, {"name": "data", "mountPath": "/data"}]
    shop["spec"]["containers"][0]["volumeMounts"] = mounts
    shop["spec"]["containers"].insert(0, {"name": "logs", "image": "logs"})
    shop["spec"]["volumes"] = [{"name": "keys", "secret": {"secretName": "keys"}}]
    gate = gate_of(shop, {"wait-for": [f"{MIGRATED}#ca=/keys/ca.crt"]})
    assert gate["env"] == [{"name": "DB_PASSWORD", "valueFrom": FROM_SECRET}]
    assert gate["volumeMounts"] == [mounts[0] | {"readOnly": True}]


def test_files_of_a_written_target() -> None:
    """The gate needs a volume with them, and follows the init container that fills it."""
    shop = pod("shop", LOGIN)
    decisions = {"wait-for": ["postgresql://app@db/shop#migration-dir=/sql"]}
    with pytest.raises(UsageError, match="has no volume"):
        gate_of(shop, decisions)
    mounts = shop["spec"]["containers"][0]["volumeMounts"] = [{"name": "a", "mountPath": "/sql"}]
    shop["spec"]["volumes"] = [{"name": "a", "emptyDir": {}}]
    shop["spec"]["initContainers"] = [{"name": "copy", "image": "shop", "volumeMounts": mounts}]
    # This function returns the last init container.
    assert gate_of(shop, decisions)["name"] == "precheck"


def test_variables_of_libpq() -> None:
    """Only a target that may lead to PostgreSQL gets them."""
    shop = pod("shop", {"REDIS_URL": FROM_SECRET, "MAIN_URL": FROM_SECRET, "PGSSLMODE": "require"})
    for name, count in (("REDIS_URL", 1), ("MAIN_URL", 2)):
        assert len(gate_of(shop, {"ignore": ["*"], "wait-for": [f"env({name})"]})["env"]) == count


def test_variable_of_an_unknown_secret() -> None:
    """Only `envFrom` can provide a variable from a Secret whose keys the input does not show."""
    shop = pod("shop", {})
    sources = shop["spec"]["containers"][0]["envFrom"] = [{"secretRef": {"name": "sealed"}}]
    assert gate_of(shop, {"wait-for": ["env(DATABASE_URL)"]})["envFrom"] == sources


@pytest.mark.parametrize(
    ("env", "problem"),
    [({}, "has no variable DB_PASSWORD"), ({"DB_PASSWORD": "hunter2"}, "cannot share")],
)
def test_unusable_variable(env: Object, problem: str) -> None:
    """A gate would wait for ever without its variable, and we never copy a password."""
    with pytest.raises(UsageError, match=problem) as caught:
        gate_of(pod("shop", env), {"wait-for": [MIGRATED]})
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize(
    ("text", "line", "problem"),
    [
        ("image: a\nworkload: {}", 2, "did you mean workloads"),
        ("workloads:\n  a/b/c:\n    waitfor: [db]", 3, "did you mean wait-for"),
        ("workloads:\n  api: {}", 2, "NAMESPACE/KIND/NAME"),
        ("workloads:\n  a/b/c: {}\n  a/b/c: {}", 3, "appears twice"),
        ("workloads:\n  a/b/c:\n    ignore: db", 3, "not a list"),
        ("workloads:\n  a/b/c:\n    ignore: ['redis://:hunter2@a']", 3, "belongs in wait-for"),
        ("workloads:\n  a/b/c:\n    wait-for: ['redis://a#tmeout=1']", 3, "timeout"),
        ("workloads:\n  a/b/c:\n    wait-for: ['env(A)#timeout=banana']", 3, "banana"),
        ("workloads:\n  a/b/c:\n    wait-for: ['--config=env(A)']", 3, "not a target"),
        ("workloads:\n  a/b/c:\n    wait-for: ['redis://:hunter2@a']", 3, "command line"),
        ("workloads:\n  a/b/c:\n    wait-for: ['redis://a#password=hunter2']", 3, "command line"),
        ("workloads:\n  a/b/c:\n    wait-for: ['$(HOST):80']", 3, "command line"),
        ("charts:\n  a: {values: [/etc/passwd]}", 2, "not a relative path"),
        ("charts:\n  a: {release: --post-renderer=a}", 2, "not a release name"),
        ("\nredis://:hunter2@a: 1", 2, "unknown key"),
        ("image: a\n  b: [hunter2", 2, "YAML"),
    ],
)
def test_invalid_file(text: str, line: int, problem: str) -> None:
    """All three commands name the line, and show no secret."""
    write({".precheck.yaml": text, "app/all.yaml": SHOP})
    for command in (graph, lint, suggest):
        with pytest.raises(UsageError, match=problem) as caught:
            command.run(["app"], {})
        assert f".precheck.yaml:{line}" in str(caught.value)
        assert "hunter2" not in str(caught.value)


def test_link_to_outside(tmp_path_factory: pytest.TempPathFactory) -> None:
    """The file is as untrusted as the manifests."""
    outside = tmp_path_factory.mktemp("outside") / "secret"
    outside.write_text("image: hunter2")
    Path(".precheck.yaml").symlink_to(outside)
    with pytest.raises(UsageError, match="cannot read"):
        suggested(Path(), [SHOP])


def test_entries_that_match_nothing(capsys: Capture) -> None:
    """A typo gives a warning with its line."""
    text = "charts:\n  gone: {}\nworkloads:\n  '*/*/shp': {}\n  '*/*/shop':\n    ignore: [kafak]\n"
    Path(".precheck.yaml").write_text(text)
    suggested(Path(), [*SERVERS, SHOP])
    warnings = [line for line in capsys.readouterr().err.splitlines() if "warning" in line]
    assert [line.split(":")[1] for line in warnings] == ["2", "4", "6"]


@pytest.fixture
def chart(monkeypatch: pytest.MonkeyPatch) -> None:
    """A chart that renders only with a file of values."""
    monkeypatch.setenv("PATH", str(Path(need_cached("helm")).parent))
    host = "{{ .Release.Name }}.{{ required `no domain` .Values.domain }}"
    files = {"Chart.yaml": {"apiVersion": "v2", "name": "shop", "version": "1.0.0"}}
    files |= {"templates/all.yaml": pod("shop", {"PGHOST": host})}
    files |= {"prod.yaml": {"domain": "example.org"}}
    write({f"chart/{name}": content for name, content in files.items()})


@pytest.mark.system
@pytest.mark.usefixtures("chart")
def test_values_and_release(capsys: Capture) -> None:
    """The file or the options provide both. A guessed release name gets a warning."""
    assert "assumes the release name" in run("chart", "--output=helm", "--values=chart/prod.yaml")
    assert "assumes the release name" in capsys.readouterr().err
    decide({"charts": {"chart": {"values": ["prod.yaml"], "release": "prod"}}})
    output = run(".", "--output=helm")
    assert "postgresql://prod.example.org:5432" in output
    assert "assumes" not in output + capsys.readouterr().err
    assert "//test.example.org" in run("chart", "--output=helm", "--release=test")


@pytest.mark.system
@pytest.mark.usefixtures("chart")
def test_values_outside_the_repository(tmp_path_factory: pytest.TempPathFactory) -> None:
    """The file cannot make Helm read other files of this machine."""
    outside = tmp_path_factory.mktemp("outside") / "values.yaml"
    outside.write_text("domain: hunter2.example.org")
    decide({"charts": {"chart": {"values": [f"../../{outside.parent.name}/values.yaml"]}}})
    write({"other.yaml": new("ConfigMap", "other")})
    assert "postgresql" not in run(".", "--output=helm")
