"""Generating the Applications of an ApplicationSet."""

from __future__ import annotations

import pytest

from service_precheck.cli import lint
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.stack.builders import Json, service
from tests.stack.inputs.argo_cd.files import OURS, addresses, application
from tests.stack.inputs.trees import manifest, read, services, write

FOLDERS = {"git": {"repoURL": OURS, "directories": [{"path": "apps/*"}]}}
FILES = {"git": {"repoURL": OURS, "files": [{"path": "apps/**/config.json"}]}}
LIST = {"list": {"elements": [{"app": "db"}, {"app": "web"}]}}


@pytest.fixture(autouse=True)
def _folders(_empty_folder: None) -> None:
    for name in ("db", "web"):
        write({f"apps/{name}/a.yaml": service(name)})
        write({f"apps/{name}/config.json": {"team": {"name": name}}})


def application_set(generator: Json, name: str, path: str, **spec: object) -> Json:
    """Return an ApplicationSet whose Applications have the same name as their namespace."""
    template = application(name, path)
    template["spec"]["destination"]["namespace"] = name
    spec = {"generators": [generator], "template": template, **spec}
    return manifest("ApplicationSet", "all", "argoproj.io/v1alpha1", spec=spec)


@pytest.mark.parametrize(
    ("generator", "name", "path"),
    [
        (LIST, "{{app}}", "apps/{{ app }}"),
        (LIST, "{{.app}}", "apps/{{ .app }}"),
        (FOLDERS, "{{path[1]}}", "{{path}}"),
        (FOLDERS, "{{.path.basename}}", "{{.path.path}}"),
        (FILES, "{{team.name}}", "apps/{{path.basename}}"),
        (FILES, "{{.team.name}}", "{{.path.path}}"),
    ],
)
def test_generators(generator: Json, name: str, path: str) -> None:
    """Plain parameters need no helm, in either style."""
    inputs = read({"a.yaml": application_set(generator, name, path, goTemplate="{{." in name)})
    assert (addresses(inputs), inputs.unseen) == (["db.db", "web.web"], {})


@pytest.mark.parametrize(
    "generator",
    [
        {
            "git": {
                "repoURL": OURS,
                "directories": [{"path": "*/w*", "exclude": True}, {"path": "*/*"}],
            }
        },
        {**FOLDERS, "selector": {"matchLabels": {"path.basename": "db"}}},
    ],
)
def test_excluded_folders(generator: Json) -> None:
    """An exclusion wins, wherever it is in the list."""
    files = {"a.yaml": application_set(generator, "{{path.basename}}", "{{path}}")}
    assert addresses(read(files, "a.yaml")) == ["db.db"]


def test_matrix() -> None:
    """The second generator may use the parameters of the first."""
    second = {"git": {"repoURL": OURS, "directories": [{"path": "apps/{{app}}"}]}}
    matrix = {"matrix": {"generators": [LIST, second]}}
    inputs = read({"a.yaml": application_set(matrix, "my-{{app}}", "{{path}}")})
    assert addresses(inputs) == ["db.my-db", "web.my-web"]


def test_two_installations() -> None:
    """Two sets with the same name cannot be in one cluster."""
    for name in ("db", "web"):
        generator = {"list": {"elements": [{"app": name}]}}
        write({f"{name}/a.yaml": application_set(generator, "{{app}}", "apps/{{app}}")})
    assert services(read({})) == {"db": ["db"], "web": ["web"]}


def test_another_generator(capsys: pytest.CaptureFixture[str]) -> None:
    """It is named, and the folders count as plain manifests."""
    inputs = read({"a.yaml": application_set({"pullRequest": {}}, "{{number}}", "apps/web")})
    assert addresses(inputs) == ["db.default", "web.default"]
    assert lint.run(["."], {}) == 0
    assert "generator:\n  a.yaml:1 (pullRequest)" in capsys.readouterr().err


@pytest.mark.parametrize(("outer", "unread"), [("matrix", "clusters"), ("merge", "merge")])
def test_stand_ins(outer: str, unread: str) -> None:
    """The folders get their namespaces, although a generator is not read."""
    generator = {outer: {"generators": [FOLDERS, {"clusters": {}}]}}
    inputs = read({"a.yaml": application_set(generator, "{{path.basename}}", "{{path}}")})
    assert addresses(inputs) == ["db.db", "web.web"]
    assert inputs.unseen == {SkipReason.GENERATOR: [f"a.yaml:1 ({unread})"]}


def test_a_generator_after_a_stand_in() -> None:
    """Its Applications are not guesses, so their broken files stay errors."""
    found = application_set(LIST, "{{app}}", "apps/{{app}}", generators=[{"clusters": {}}, LIST])
    inputs = read({"a.yaml": found, "apps/db/a.yaml": "kind: Service\nspec: ["}, "a.yaml")
    assert [broken.file for broken in inputs.broken] == ["apps/db/a.yaml"]


def test_too_many_applications() -> None:
    """A small file cannot fill the memory."""
    many: Json = {"list": {"elements": [{}] * 100}}
    inputs = read({"a.yaml": application_set({"matrix": {"generators": [many, many]}}, "a", "b")})
    assert inputs.unseen == {SkipReason.GENERATOR: ["a.yaml:1 (matrix)"]}


def test_functions_without_helm() -> None:
    """The error names the missing program."""
    files = {"a.yaml": application_set(LIST, "{{ lower .app }}", "apps/db", goTemplate=True)}
    assert "without helm" in read(files).broken[0].problem


@pytest.mark.system
def test_functions_and_a_patch() -> None:
    """The functions of Sprig and of Argo CD work, also in `templatePatch`."""
    name = '{{ .absent | default "my" }}-{{ index .path.segments 1 | upper | normalize }}'
    patch = '{{ if eq .path.basename "db" }}spec: {destination: {namespace: data}}{{ end }}'
    found = application_set(FOLDERS, name, "{{.path.path}}", goTemplate=True, templatePatch=patch)
    assert addresses(read({"a.yaml": found})) == ["db.data", "web.my-web"]


@pytest.mark.system
def test_a_template_that_helm_rejects() -> None:
    """A template cannot read our variables."""
    inputs = read({"a.yaml": application_set(LIST, '{{ env "HOME" }}', "apps/db", goTemplate=True)})
    assert (inputs.unseen, inputs.broken) == ({SkipReason.GENERATOR: ["a.yaml:1 (list)"]}, [])
