"""Finding the stacks of a repository. Folders that only list files need no kustomize."""

from __future__ import annotations

import io
from pathlib import Path

import pytest

from service_precheck.cli import lint
from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.helpers.process import call
from tests.stack.builders import service, workload
from tests.stack.inputs.helm.charts import SOURCES, helm_release
from tests.stack.inputs.trees import flux, manifest, read, services, write

OVERLAYS = {
    "apps/base/": {"resources": ["db.yaml"]},
    "apps/base/db.yaml": service("db"),
    "apps/base/unused.yaml": service("unused"),
    "apps/dev/": {"bases": ["../base"]},
    "apps/prod/": {"resources": ["../base", "cache.yaml"]},
    "apps/prod/cache.yaml": service("cache"),
}


def test_overlays() -> None:
    """Each overlay is a stack, but its base is not."""
    inputs = read(OVERLAYS)
    assert services(inputs) == {"apps/dev": ["db"], "apps/prod": ["cache", "db"]}
    assert inputs.unseen == {SkipReason.UNLISTED: ["apps/base/unused.yaml"]}
    assert services(read({}, "apps/dev/kustomization.yaml")) == {"apps/dev": ["db"]}


def test_environments_without_kustomize() -> None:
    """Folders with the same name belong together, and share the files that have no variant."""
    files = {f"{app}/{env}/a.yaml": service(app) for app in "ab" for env in ("dev", "prod")}
    inputs = read(files | {"b/prod/c.yaml": service("c"), "shared.yaml": service("s")})
    assert services(inputs) == {"a/dev": ["a", "b", "s"], "a/prod": ["a", "b", "c", "s"]}


@pytest.mark.parametrize(
    "more",
    [
        {},
        {".git/HEAD": ""},
        {
            "clusters/prod/flux-system/": {"resources": ["gotk-sync.yaml"]},
            "clusters/prod/flux-system/gotk-sync.yaml": flux("flux-system", "./clusters/prod"),
        },
    ],
)
def test_clusters(more: dict[str, object]) -> None:
    """Each cluster gets all that its Kustomizations apply, also from outside the given folder."""
    clusters = {
        "clusters/dev/apps.yaml": flux("apps", "./apps/dev"),
        "clusters/prod/apps.yaml": flux("apps", "./apps/prod"),
        "clusters/prod/more/tenants.yaml": flux("tenants", "./tenants"),
        "tenants/a.yaml": flux("queue", "./queue"),
        "queue/deep/a.yaml": service("queue"),
    }
    prod = {"clusters/prod": ["cache", "db", "queue"]}
    assert services(read({**OVERLAYS, **clusters, **more})) == {"clusters/dev": ["db"], **prod}
    inputs = read({}, "clusters/prod")
    assert services(inputs) == prod
    release = inputs.stacks[0].services["default", "queue"].applied_by
    assert release is not None
    assert release.name == "queue"
    assert not inputs.stacks[0].has_unseen_parts


@pytest.mark.parametrize("home", ["flux-system", "ours"])
@pytest.mark.parametrize(
    "other",
    [{"source": "theirs"}, {"path": "./${NAME}"}, {"path": "../.."}, {"kubeConfig": {}}],
)
def test_paths_elsewhere(home: str, other: dict[str, str]) -> None:
    """A path in another repository may also exist in this one."""
    releases = [flux("a", "./a", home), flux("b", **{"path": "./b", "source": home, **other})]
    files = {"f.yaml": releases, "a/a.yaml": service("a"), "b/b.yaml": service("b")}
    inputs = read(files, "f.yaml")
    assert services(inputs) == {"f.yaml": ["a"]}
    assert list(inputs.unseen) == [SkipReason.SOURCE]
    assert inputs.stacks[0].has_unseen_parts


def test_a_generated_artifact() -> None:
    """The path is relative to the folder that an ArtifactGenerator in another file copies."""
    artifact = {"name": "x", "copy": [{"from": "@repo/apps/**", "to": "@artifact/"}]}
    files = {
        "clusters/a/a.yaml": flux(
            "a", "./dev", sourceRef={"kind": "ExternalArtifact", "name": "x"}
        ),
        "clusters/a/b.yaml": manifest("ArtifactGenerator", "x", spec={"artifacts": [artifact]}),
    }
    assert services(read(OVERLAYS | files)) == {"clusters/a": ["db"], "apps/prod": ["cache", "db"]}
    typo = flux("a", "./dve", sourceRef={"kind": "ExternalArtifact", "name": "x"})
    assert "dve is not a folder" in str(read({"clusters/a/a.yaml": typo}).broken)


def test_variables() -> None:
    """Another Kustomization may apply the values. Those of a Secret stay unknown."""
    sources = [{"kind": kind, "name": "x"} for kind in ("ConfigMap", "Secret")]
    post_build = {"substitute": {"A": "a"}, "substituteFrom": sources}
    files = {
        "flux.yaml": [flux("a", "./a", postBuild=post_build), flux("b", "./b")],
        "a/a.yaml": service("${A} $${A} ${B:=b} ${C:=c} ${D}", ports=[{"port": "${PORT}"}]),
        "b/b.yaml": [
            manifest("ConfigMap", "x", data={"A": "other", "PORT": "81"}),
            manifest("Secret", "x", stringData={"C": "secret99"}),
        ],
    }
    (found,) = read(files).stacks[0].services.values()
    assert (found.name, found.ports) == ("a ${A} b ${C:=c} ${D}", (81,))


def test_folders_that_include_each_other() -> None:
    """The reader ends, and reports the folder."""
    inputs = read({"a/": {"resources": ["../b"]}, "b/": {"resources": ["../a"]}})
    assert [broken.problem for broken in inputs.broken] == ["it includes itself through a"]


@pytest.mark.parametrize("has_own_paths", [False, True])
def test_a_flux_tenant(has_own_paths: bool) -> None:
    """The source flux-system is the platform's repository, so its paths are only not read."""
    releases = [flux("db", "./apps/database"), helm_release("queue", "./charts/queue")]
    releases += [flux("web", "./apps/web", "team")] * has_own_paths
    files = {".git/HEAD": "", "flux/all.yaml": releases, "apps/web/a.yaml": service("web")}
    inputs = read(files, "flux")
    assert inputs.broken == []
    assert list(inputs.unseen) == [SkipReason.UNAVAILABLE, SkipReason.SOURCE]
    assert list(services(inputs).values()) == [["web"] * has_own_paths]


@pytest.mark.parametrize(
    "more",
    [
        {"apps/prod/a.yaml": service("a")},
        {".git/HEAD": "", "g.yaml": manifest("GitRepository", "flux-system", SOURCES)},
    ],
)
def test_a_mistyped_flux_path(more: dict[str, object]) -> None:
    """It is an error, unless the source includes other repositories."""
    (broken,) = read({"f.yaml": flux("a", "./apps/prdo"), **more}).broken
    assert (broken.source, "apps/prdo" in broken.problem) == ("f.yaml:1", True)
    version, spec = "source.toolkit.fluxcd.io/v1", {"include": [{"toPath": "apps/prdo"}]}
    assert not read({"g.yaml": manifest("GitRepository", "flux-system", version, spec=spec)}).broken


@pytest.mark.parametrize("url", ["https://git.example/Team/Shop", "https://git.example/team/shop/"])
def test_another_url_of_this_repository(url: str) -> None:
    """Capital letters and a final slash do not make it another repository."""
    version, own = "source.toolkit.fluxcd.io/v1", "ssh://git@git.example/team/shop.git"
    root = [
        manifest("GitRepository", "flux-system", version, spec={"url": own}),
        manifest("GitRepository", "second", version, spec={"url": url}),
        flux("a", "./a"),
        flux("b", "./b", "second"),
    ]
    inputs = read({"f.yaml": root, "a/a.yaml": service("a"), "b/b.yaml": service("b")}, "f.yaml")
    assert (list(services(inputs).values()), inputs.unseen) == ([["a", "b"]], {})


@pytest.mark.parametrize("is_optional", [False, True])
def test_a_missing_component(*, is_optional: bool) -> None:
    """Flux can ignore it."""
    release = flux("a", "./a", components=["../x"], ignoreMissingComponents=is_optional)
    assert bool(read({"f.yaml": release, "a/a.yaml": service("a")}).broken) != is_optional


@pytest.mark.parametrize(
    ("entry", "problem"),
    [
        ("typo.yaml", "typo.yaml does not exist"),
        ("v1.2/a.yaml", "v1.2/a.yaml does not exist"),
        ("my.app/typo.yaml", "my.app/typo.yaml does not exist"),
        ("my.app", "my.app has no kustomization.yaml"),
        ("my.app/values.yaml", "this resource has no kind"),
        ("password=secret99", "a path in it does not exist"),
    ],
)
def test_a_wrong_resource(entry: str, problem: str) -> None:
    """kustomize would fail, so lint must not pass."""
    inputs = read({"./": {"resources": [entry]}, "my.app/values.yaml": {"a": "b"}})
    assert [broken.problem for broken in inputs.broken] == [problem]


@pytest.mark.parametrize(
    ("file", "content", "problem"),
    [
        ("./", "resources\n  - a.yaml", "this document is not a mapping"),
        ("./", "resources: a.yaml", "the field resources is not a list"),
        ("kustomization.yml", "resources: []", "its folder has several kustomization files"),
        ("a.yaml", "- op: add", "this document is not a mapping"),
        ("a.yaml", "{kind: A, x: {a: 1, a: 2}}", "this mapping has a duplicate key"),
    ],
)
def test_schema_errors_that_a_copy_would_hide(file: str, content: str, problem: str) -> None:
    """kustomize rejects the original files."""
    inputs = read({"./": {"resources": ["a.yaml"]}, "a.yaml": service("a"), file: content})
    assert [broken.problem for broken in inputs.broken] == [problem]


def test_repeated_annotations() -> None:
    """kustomize accepts them."""
    metadata = "{name: a, annotations: {a: b, a: c}, annotations: {}}"
    content = f"apiVersion: v1\nkind: Service\nmetadata: {metadata}"
    assert not read({"./": {"resources": ["a.yaml"]}, "a.yaml": content}).broken


@pytest.mark.slow
@pytest.mark.parametrize("step", [1, -1])
def test_a_long_chain(step: int) -> None:
    """It is an error, whichever end the reader sees first."""
    files = {f"{at}/": {"resources": [f"../{at + step}"]} for at in range(100, 500)}
    assert "chain of over 50" in str(read(files).broken)


def test_variables_that_repeat_too_much() -> None:
    """A small file cannot fill the memory."""
    release = flux("a", "./a", postBuild={"substitute": {"A": "a" * 10_000}})
    (broken,) = read({"f.yaml": release, "a/a.yaml": service("a", x="${A}" * 1000)}).broken
    assert "expand to too much text" in broken.problem


def test_an_empty_pipe(monkeypatch: pytest.MonkeyPatch) -> None:
    """If helm fails before the pipe, another path does not hide that."""
    write({"a.yaml": service("a")})
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO()))
    with pytest.raises(UsageError, match="standard input"):
        lint.run(["-", "a.yaml"], {})


def test_without_kustomize() -> None:
    """A check that silently skips the overlays would always pass."""
    with pytest.raises(UsageError, match="without kustomize or kubectl"):
        read({"./": {"resources": ["a.yaml"], "namePrefix": "x"}, "a.yaml": service("a")})


def test_many_unrelated_examples() -> None:
    """Each of many variants does not get a copy of many other files."""
    files = {f"{at}.yaml": service(f"a{max(at, 30)}") for at in range(60)}
    assert sum(len(stack.objects) for stack in read(files).stacks) == len(files)


@pytest.mark.parametrize(("sources", "status"), [([], 1), ([{"kind": "Secret", "name": "x"}], 0)])
def test_unknown_variables(sources: list[object], status: int) -> None:
    """A variable is not an error if Flux may have its value."""
    client = workload("a", "--timeout=${TIME}", "b:80", "${HOST}:80")
    objects = [client, workload("b"), service("b", ports=[{"port": "${PORT}"}])]
    read({"f.yaml": flux("a", "./a", postBuild={"substituteFrom": sources}), "a/a.yaml": objects})
    assert lint.run(["."], {}) == status


def test_an_unused_file_in_a_subfolder() -> None:
    """A leftover is not a stack, but a folder that the kustomization never uses is one."""
    files = {"a/new.yaml": service("new"), "a/old.yaml": service("old"), "b/b.yaml": service("b")}
    inputs = read({"./": {"resources": ["a/new.yaml"]}, **files})
    assert services(inputs) == {".": ["new"], "b/b.yaml": ["b"]}


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        (service("db"), {"apps": ["db", "web"]}),
        (service("web"), {"apps/a": ["web"], "apps/b": ["web"]}),
        (
            service("db") | {"metadata": {"name": "db", "namespace": "other"}},
            {"apps/a": ["web"], "apps/b": ["db"]},
        ),
    ],
)
def test_sibling_folders(second: object, expected: object) -> None:
    """They are parts of one stack, unless they repeat an object or have different namespaces."""
    folders = {f"apps/{name}/": {"resources": ["all.yaml"]} for name in "ab"}
    files = {**folders, "apps/a/all.yaml": service("web"), "apps/b/all.yaml": second}
    assert services(read(files)) == expected


@pytest.mark.parametrize(
    "post_build",
    [{"substitute": {"STAGE": "prod"}}, {"substituteFrom": [{"kind": "ConfigMap", "name": "x"}]}],
)
def test_a_path_with_a_variable(post_build: object) -> None:
    """The root applies itself, and so completes the paths next to it."""
    root = flux("flux-system", "./clusters/a", postBuild=post_build)
    files = {
        "clusters/a/all.yaml": [flux("apps", "./apps/${STAGE}"), root],
        "clusters/a/settings.yaml": manifest("ConfigMap", "x", data={"STAGE": "prod"}),
        "apps/prod/a.yaml": service("db"),
    }
    inputs = read(files)
    assert (services(inputs), inputs.unseen) == ({"clusters/a": ["db"]}, {})


@pytest.mark.parametrize("subcommand", ["lint", "graph", "suggest"])
@pytest.mark.parametrize(("name", "operand"), [("compose.yaml", ""), ("prod.yml", "prod.yml")])
def test_a_compose_file_leads_to_the_guide(
    tmp_path: Path, subcommand: str, name: str, operand: str
) -> None:
    """The commands do not read Compose. The error shows where to learn about its gates."""
    (tmp_path / name).write_text("services: {db: {image: postgres, ports: !override []}}\n")
    done = call(subcommand, str(tmp_path / operand))
    assert done.status == 2
    assert "to add a gate to a Compose file, see " in done.stderr


@pytest.mark.parametrize("name", ["helmfile.yaml", "helmfile.yaml.gotmpl", "helmfile.d/db.yaml"])
def test_a_helmfile_is_not_read(name: str) -> None:
    """A note names it, even if it is not valid YAML. A manifest may have a similar name."""
    helmfile = "releases:\n{{ range .Values.all }}\n  - name: {{ . }}\n{{ end }}\n"
    inputs = read({name: helmfile, "helmfile-plugin.yaml": service("db")})
    assert (inputs.unseen, inputs.broken) == ({SkipReason.HELMFILE: [name]}, [])
    assert list(services(inputs).values()) == [["db"]]
    assert read({}, name).unseen == inputs.unseen


def test_a_submodule_that_git_has_not_fetched() -> None:
    """Its paths are not read. They are errors only if the submodule is there, and lacks them."""
    Path("common").mkdir()
    files = {
        ".git/HEAD": "",
        ".gitmodules": '[submodule "common"]\n\tpath = common\n',
        "flux.yaml": [flux("a", "./a"), flux("b", "./common/b")],
        "a/": {"resources": ["../common/base"]},
    }
    assert read(files).broken == []
    assert len(read({"common/README": ""}).broken) == 2
