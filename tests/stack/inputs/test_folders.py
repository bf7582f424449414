"""The stacks in folders, and the inputs that other tools must render first."""

import io
import json
import tracemalloc
from pathlib import Path

import pytest

from harness.builders import applied, release, service, workload
from harness.process import call
from service_precheck.cli import lint
from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.files import MAX_SEARCHED_BYTES
from service_precheck.stack.inputs.manifests import read_stacks
from tests.stack.inputs.trees import manifest, read, services, write


def test_environments_without_kustomize() -> None:
    """Folders with the same name belong together, and share the files that have no variant."""
    files = {f"{app}/{env}/a.yaml": service(app) for app in "ab" for env in ("dev", "prod")}
    inputs = read(files | {"b/prod/c.yaml": service("c"), "shared.yaml": service("s")})
    assert services(inputs) == {"a/dev": ["a", "b", "s"], "a/prod": ["a", "b", "c", "s"]}


def test_an_empty_pipe(monkeypatch: pytest.MonkeyPatch) -> None:
    """If helm fails before the pipe, another path does not hide that."""
    write({"a.yaml": service("a")})
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO()))
    with pytest.raises(UsageError, match="standard input"):
        lint.run(["-", "a.yaml"], {})


def test_many_unrelated_examples() -> None:
    """Each of many variants does not get a copy of many other files."""
    files = {f"{at}.yaml": service(f"a{max(at, 30)}") for at in range(60)}
    assert sum(len(stack.objects) for stack in read(files).stacks) == len(files)


@pytest.mark.parametrize("subcommand", ["lint", "graph"])
@pytest.mark.parametrize(("name", "operand"), [("compose.yaml", ""), ("prod.yml", "prod.yml")])
def test_a_compose_file_leads_to_the_guide(
    tmp_path: Path, subcommand: str, name: str, operand: str
) -> None:
    """The commands do not read Compose. The error shows where to learn about its gates."""
    (tmp_path / name).write_text("services: {db: {image: postgres, ports: !override []}}\n")
    done = call(subcommand, str(tmp_path / operand))
    assert done.status == 2
    assert "to add a gate to a Compose file, see " in done.stderr


@pytest.mark.parametrize("subcommand", ["lint", "graph"])
@pytest.mark.parametrize(
    ("file", "tool"), [("Chart.yaml", "helm template"), ("kustomization.yaml", "kustomize build")]
)
def test_an_unrendered_folder(subcommand: str, file: str, tool: str) -> None:
    """Naming it is an error that shows the pipe. Below a named folder, it gets a note."""
    write({f"web/{file}": "", "web/a/b.yaml": workload("hidden"), "a.yaml": workload("plain")})
    for operand in ("web", f"web/{file}"):
        done = call(subcommand, operand)
        assert done.status == 2
        assert f"{tool} web | precheck {subcommand} -" in done.stderr
    done = call(subcommand, ".")
    assert done.status == 0
    assert f"{tool} DIR | precheck {subcommand} -` for:\n  web\n" in done.stderr
    assert [item.name for item in read({}).stacks[0].workloads] == ["plain"]


def test_unread_workloads() -> None:
    """One note covers all releases and Applications, except those whose objects are there."""
    unread = [
        release("a", kind="HelmRelease"),
        manifest("Application", "b", "argoproj.io/v1alpha1"),
    ]
    write({"a.yaml": [*unread, release("c"), *applied("c", workload("c"))]})
    done = call("lint", ".")
    assert done.stderr.count("the workloads of 2 Flux or Argo CD objects were not read") == 1
    assert done.stdout.endswith("0 errors, 0 warnings, 2 skipped inputs\n")


def test_a_file_that_is_named_twice() -> None:
    """It is not a second environment."""
    write({"a.yaml": service("a")})
    assert len(read_stacks([".", str(Path("a.yaml").absolute())]).stacks) == 1


@pytest.mark.parametrize("subcommand", ["lint", "graph"])
def test_a_large_unrelated_file(subcommand: str) -> None:
    """The commands skip it with a note, and never hold all of it in memory."""
    write({"a.yaml": workload("a")})
    size = Path("data.json").write_bytes(b"[" + b'{"id": 1},' * 5_000_000 + b"{}]")
    call(subcommand, "a.yaml")  # The imports must not count.
    tracemalloc.start()
    try:
        done = call(subcommand, ".")
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert done.status == 0
    assert "skipped 1 large file" in done.stderr
    assert "data.json" in done.stderr
    assert peak < size / 2


def test_a_large_manifest() -> None:
    """It counts to its end if it starts with an object, or if the user names it."""
    padding = f"# {'x' * MAX_SEARCHED_BYTES}\n"
    first, last = (f"---\n{json.dumps(service(name))}\n" for name in "ab")
    Path("a.yaml").write_text(first + padding + last)
    assert len(read_stacks(["."]).stacks[0].services) == 2
    Path("a.yaml").write_text(padding + last)
    assert len(read_stacks(["a.yaml"]).stacks[0].services) == 1


@pytest.mark.parametrize("operand", [".", "a.yaml", "-"])
def test_the_limit_for_any_input(operand: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A manifest above the limit is an error, wherever it comes from."""
    monkeypatch.setattr("service_precheck.stack.inputs.files.MAX_INPUT_BYTES", MAX_SEARCHED_BYTES)
    content = b"kind: List\n" + b" " * MAX_SEARCHED_BYTES
    Path("a.yaml").write_bytes(content)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(content)))
    done = call("lint", operand)
    assert done.status == 2
    assert "the input is larger than 256 MiB" in done.stderr
