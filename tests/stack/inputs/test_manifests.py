"""Reading single files."""

import json
import re

import pytest
import yaml

from harness.builders import service, shell, with_pod, workload
from harness.editors import SAVED
from harness.process import call
from service_precheck.cli import lint
from service_precheck.formats.text import decoded
from service_precheck.stack.inputs.documents import load
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from service_precheck.stack.model.containers.resolved import MAX_VARIABLE_LENGTH, as_started
from service_precheck.stack.model.objects.configs import Secret
from tests.stack.inputs.trees import manifest, read, services, write

HEAD = "apiVersion: v1\nkind: ConfigMap\n"


def chain(first: str, link: str, count: int) -> str:
    """Return YAML in which each anchor uses the one before it, in the place of each `*`."""
    links = (f"a{at + 1}: &a{at + 1} {link.replace('*', f'*a{at}')}" for at in range(count))
    return "\n".join((f"a0: &a0 {first}", *links))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("&a {apiVersion: v1, kind: List, items: [*a]}", "no complete anchor"),
        (chain("{kind: List}", "{kind: List, items: [*, *, *]}", 30), "expand to too much text"),
        (chain("{a: b}", "{<<: [*, *, *]}", 30), "expand to too much text"),
        (chain("x" * 10_000, f"[{'*, ' * 1000}]", 1), "expand to too much text"),
        (chain("x", "[*]", 1000), "more than 200 levels"),
        ("[" * 500, "more than 200 levels"),
        # libyaml reads ahead, and its newest version then meets a limit of its own.
        ("[" * 100_000, "more than 200 levels|maximum nesting depth"),
    ],
    ids=["endless", "lists", "merges", "texts", "deep aliases", "deep", "deeper"],
)
def test_hostile_yaml(text: str, message: str) -> None:
    """A small file can neither crash the reader nor keep it busy."""
    (broken,) = read({"a.yaml": text}, "a.yaml").broken
    assert re.search(message, broken.problem)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("[&a x, *a, &a z, *a]", ["x", "x", "z", "z"]),
        ("{a: 1, <<: [{a: 2, b: 2}, {b: 3}]}", {"a": 1, "b": 2}),
        ("[!!string x, =, 2024-13-45, !ref [x], 22:22]", ["x", "=", "2024-13-45", ["x"], "22:22"]),
        ("[80, '80', 0644, true, ~, 1.5, 0x_]", [80, "80", 420, True, None, 1.5, "0x_"]),
        ("{on: a, 80: b}", {"on": "a", "80": "b"}),
        (json.dumps("\U0001f504 \\ud83d\\udd04"), "\U0001f504 \\ud83d\\udd04"),
    ],
)
def test_values(text: str, value: object) -> None:
    """kubectl accepts more than PyYAML does by default."""
    assert list(load(f"data: {text}")) == [({"data": value}, 1)]


def test_other_files_are_skipped() -> None:
    """Settings and templates need not be valid YAML."""
    inputs = read(
        {
            "a.yaml": service("a"),
            ".editor/settings.json": '{\n"a": 1\n// a: b: c\n}',
            "chart/templates/a.yaml": HEAD + "name: {{ .Release.Name }}",
            "jinja.yaml": HEAD + "{% if x %}\ndata: {}\n{% endif %}",
            "go.yaml": HEAD + "data: {{ .Data }}",
        }
    )
    assert (services(inputs), inputs.broken) == ({"a.yaml": ["a"]}, [])
    assert len(inputs.unseen[SkipReason.TEMPLATE]) == 3


@pytest.mark.parametrize(
    "rest",
    ["a: b: secret99", 'a: "secret99\nb: c', "a: *secret99", "a: \0", "secret99\nb: '{{ x }}'"],
)
def test_a_broken_manifest(rest: str, capsys: pytest.CaptureFixture[str]) -> None:
    """The error has the line but no value, and the other files still get their findings."""
    read({"a.yaml": HEAD + rest, "b.yaml": [workload("a", "b:81"), workload("b"), service("b")]})
    assert lint.run(["."], {}) == 2
    output = "".join(capsys.readouterr())
    assert "a.yaml:3: error" in output
    assert "b.yaml:1: error" in output
    assert "secret99" not in output


def test_an_object_without_a_kind() -> None:
    """Valid YAML can still be a broken manifest."""
    (broken,) = read({"a.yaml": "---\napiVersion: v1\nmetadata: {}\nspec: {}"}).broken
    assert (broken.file, broken.line) == ("a.yaml", 2)


def test_an_encrypted_secret() -> None:
    """Its keys exist, but its ciphertext is not a value."""
    values = {"url": "ENC[AES256_GCM,data:x]", "user": "shop"}
    inputs = read({"a.yaml": manifest("Secret", "db", stringData=values)})
    assert inputs.stacks[0].all(Secret)[0].reveal() == {"url": None, "user": "shop"}
    assert inputs.unseen == {SkipReason.ENCRYPTED: ["a.yaml:1"]}


@pytest.mark.parametrize("text", ['{"a": [1]}', '{"a": {"apiVersion": "v1"}}', "a: b"])
def test_unrelated_files_are_not_parsed(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The YAML parser needs seconds for a large lock file or dashboard."""
    monkeypatch.delattr(yaml, "parse")
    assert read({"a.json": text}).stacks == []


def test_a_value_that_linux_rejects() -> None:
    """The container could never start."""
    pod = with_pod(workload("a"), containers=[shell("serve", A="a" * 200_000)])
    (broken,) = read({"a.json": json.dumps(pod)}).broken
    assert "128 KiB" in broken.problem


def test_variables_that_repeat_each_other() -> None:
    """The result stays small."""
    assert len(as_started("$(A)" * 1000, {"A": "a" * 10_000})) < 2 * MAX_VARIABLE_LENGTH


@pytest.mark.slow
def test_long_settings() -> None:
    """With patterns that take quadratic time, this would exceed the test's timeout."""
    url = "redis://redis:6379"
    data = {"REDIS_URL": url, "REDIS_X": "tls-" * 50_000 + "=no", "REDIS" + "_" * 100_000: "a"}
    container = shell("serve") | {"envFrom": [{"configMapRef": {"name": "x"}}]}
    objects = [
        with_pod(workload("a"), containers=[container]),
        manifest("ConfigMap", "x", data=data),
        workload("redis"),
        service("redis", ports=[{"port": 6379}]),
    ]
    write({"a.yaml": objects})
    assert lint.run(["."], {}) == 0


def test_a_script_that_is_too_complex(capsys: pytest.CaptureFixture[str]) -> None:
    """A note names its workload."""
    write({"a.yaml": with_pod(workload("a"), initContainers=[shell("a | " * 400 + "a")])})
    lint.run(["."], {})
    assert "skipped parts of the scripts of deployment/a" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        ('{"kind": "A"}\n{"kind": "B"}\n', [1, 2]),
        ('\n{\n  "kind": "A"\n}\n\n{\n  "kind": "B"\n}\n', [2, 6]),
        ('{"kind": "A"}{"kind": "List", "items": [{"kind": "B"}]}', [1, 2]),
        ('{"kind": "A"}\n---\n{kind: B}', [1, 3]),
        ("kind: A\n---\n\ufeffkind: B\n", [1, 3]),
    ],
)
def test_joined_files(text, lines):
    """`jq` prints objects in a row, and `cat` leaves a byte order mark inside a text."""
    found = list(load(decoded(text.encode())))
    assert [manifest["kind"] for manifest, _ in found] == ["A", "B"]
    assert [line for _, line in found] == lines


@pytest.mark.parametrize("saved", SAVED)
def test_the_ways_to_save_a_manifest(saved, tmp_path):
    """Each gives the same object, also in a folder."""
    (tmp_path / "a.yaml").write_bytes(SAVED[saved](yaml.safe_dump(workload("web"))))
    assert "web" in call("graph", str(tmp_path)).stdout
