"""A hostile repository reaches neither other files nor the commands of a CI system."""

from __future__ import annotations

import ast
import json
import os
import re
import signal
from pathlib import Path
from unittest.mock import Mock

import pytest

from service_precheck.cli import dispatch, graph, lint, suggest
from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.boundary import Boundary
from service_precheck.stack.inputs.repository import read_stacks
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.helpers.process import CLI, SOURCE, need_root, run
from tests.stack.builders import service, shell, with_pod, workload
from tests.stack.inputs.trees import flux, read, services, write

FILE_ACCESS = re.compile(
    r"(read|write)_(text|bytes)|is_?dir|isfile|is_(file|fifo|symlink)|islink|l?exists|l?stat|p?open"
    r"|(iter|list|scan|mk|rm)dir|makedirs|r?glob|walk|resolve|realpath|readlink|touch|unlink|system"
)
FORBIDDEN_MODULES = re.compile(r"(shutil|subprocess|tempfile|glob)\b|.*system\.(files|command)")


@pytest.mark.slow
def test_only_the_boundary_touches_files() -> None:
    """No other module of these commands uses the file system, or starts a program on its own."""
    package = SOURCE / "service_precheck"
    modules = {*package.glob("stack/**/*.py")} - {package / "stack/inputs/boundary.py"}
    modules |= {package / f"cli/{name}.py" for name in ("lint", "graph", "suggest", "stacks")}
    found: list[str] = []
    for module in modules:
        nodes = filter(bypasses_boundary, ast.walk(ast.parse(module.read_text())))
        found += (f"{module}: {ast.unparse(node)}" for node in nodes)
    assert found == []


def bypasses_boundary(node: ast.AST) -> bool:
    match node:
        case ast.Name(id="open"):
            return True
        case ast.Call(func=ast.Attribute(value=owner, attr=name)) if FILE_ACCESS.fullmatch(name):
            return not ast.unparse(owner).endswith(("boundary", "files", "self"))
        case ast.Attribute(value=owner, attr=name) if FILE_ACCESS.fullmatch(name):
            return ast.unparse(owner) in ("os", "os.path", "Path")
        case ast.Import(names=names):
            return any(FORBIDDEN_MODULES.match(alias.name) for alias in names)
        case ast.ImportFrom(module=module, names=names):
            is_forbidden = any(FORBIDDEN_MODULES.match(f"{module}.{alias.name}") for alias in names)
            return is_forbidden or module in ("os", "os.path")
    return False


@pytest.mark.slow
def test_targets_read_nothing() -> None:
    """The files and variables in a gate's targets are those of its pod, not ours."""
    targets = [
        "--from=/trap",
        "$(TRAP):80",
        "postgresql://a@db#password-file=/trap#ca=/trap",
        "https://db#body-file=/trap#header-file=/trap#token-file=/trap",
        "file:///trap",
    ]
    write({"a.yaml": [workload(f"a{at}", target) for at, target in enumerate(targets)]})
    hook = "import sys; sys.addaudithook(lambda _, a: a[:1] == ('/trap',) and print('secret99'))\n"
    done = run("lint", ".", command=[*CLI[:-1], hook + CLI[-1]], env={"TRAP": "secret99"})
    assert "checked 5 workloads" in done.stdout
    assert "secret99" not in done.stdout + done.stderr


@pytest.fixture(params=["with git", "without git", "in .git"])
def outside(request: pytest.FixtureRequest) -> str:
    """A folder beyond the boundary, with a Service and a kustomization."""
    folder = ".git/more" if request.param == "in .git" else "../outside"
    if request.param == "with git":
        write({".git/HEAD": ""})
    write({f"{folder}/a.yaml": service("a"), f"{folder}/": {"resources": ["a.yaml"]}})
    return folder


@pytest.mark.parametrize("name", ["a.yaml", "kustomization.yaml", ""])
def test_links(outside: str, name: str) -> None:
    """A link to outside gets a note, and an error if the command line names it."""
    link = name or "deploy"
    Path(link).symlink_to(Path(outside, name))
    inputs = read({})
    assert (inputs.stacks, inputs.unseen) == ([], {SkipReason.OUTSIDE: [link]})
    with pytest.raises(UsageError, match="out of the repository"):
        read({}, name or "deploy/a.yaml")


def test_references(outside: str) -> None:
    """Neither kustomize's paths nor Flux's lead outside, or show which files exist there."""
    Path("link").symlink_to(outside)
    Path("loop").symlink_to("loop")
    paths = [outside, os.path.abspath(outside), "link", "loop/../link", f"{outside}/absent"]
    resources = [*paths, *(f"{path}/a.yaml" for path in paths), "f.yaml"]
    releases = [flux("a", outside), flux("b", "link"), flux("c", "outside")]
    inputs = read({"./": {"resources": resources}, "f.yaml": releases})
    assert services(inputs) == {".": []}
    assert "absent" not in str(inputs.broken)


def test_named_paths_and_inner_links() -> None:
    """The user can name any folder, and a link may lead to a named one."""
    write({"../base/a.txt": service("a")})
    Path("a.yaml").symlink_to("../base/a.txt")
    assert list(services(read_stacks([".", "../base"])).values()) == [["a"]]


def test_the_root_as_working_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    """In a container, the boundary would otherwise contain /proc/self/environ."""
    write({"../a.yaml": service("a"), "./": {"resources": ["../a.yaml"]}})
    folder = os.getcwd()
    monkeypatch.chdir("/")
    assert list(read({}, folder).unseen) == [SkipReason.OUTSIDE]


@pytest.mark.parametrize("name", ["file", "folder/a.yaml", "inner"])
def test_the_sarif_file(outside: str, name: str) -> None:
    """A link cannot redirect the report."""
    write({"b.yaml": service("b")})
    for link, target in {"file": f"{outside}/a.yaml", "folder": outside, "inner": "b.yaml"}.items():
        Path(link).symlink_to(target)
    with pytest.raises(UsageError, match="cannot write"):
        lint.run(["b.yaml", f"--sarif-file={name}"], {})
    assert "kind: Service" in Path(name).read_text()


@pytest.mark.parametrize(
    "words",
    [
        *(f"lint -o {name}" for name in lint.FORMATS),
        *(f"graph -o {name}" for name in graph.FORMATS),
        *(f"suggest -o {name}" for name in suggest.FORMATS),
    ],
)
def test_commands_for_ci(words: str, capsys: pytest.CaptureFixture[str]) -> None:
    """No format passes them on, and JSON keeps the names."""
    name = "::error ##vso[task.complete]##[error]\x1b\r::error::\n::error::"
    client = with_pod(workload(name, "db:81"), containers=[shell("x", URL="redis://cache:80")])
    servers = [build(server) for server in ("db", "cache") for build in (service, workload)]
    write({"::warning a.yaml": [client, *servers], "::warning b.yaml": "kind: a: b"})
    assert dispatch.run([*words.split(), "."], {}) == 2
    output, errors = capsys.readouterr()
    assert "task.complete" in output
    assert not re.search(r"(?m)^\s*::|##\w*\[|[\r\x1b]", output + errors)
    if "json" in words:
        assert "##vso[" in str(json.loads(output))


def test_the_home_of_a_gate(monkeypatch: pytest.MonkeyPatch) -> None:
    """A manifest cannot make lint look for libpq's CA file on this machine."""
    target = "postgresql://a.example.org?sslmode=require#name=db"
    env = [{"name": "HOME", "value": "/elsewhere"}]
    gate = {"name": "gate", "image": "service-precheck", "args": [target], "env": env}
    write({"a.yaml": with_pod(workload("a"), initContainers=[gate])})
    isfile = Mock(wraps=os.path.isfile)
    monkeypatch.setattr(os.path, "isfile", isfile)
    assert lint.run(["."], {}) == 0
    assert "/elsewhere" not in str(isfile.mock_calls)


@pytest.mark.system
def test_root_keeps_the_owner() -> None:
    """An edited file keeps its own. New files and folders get that of their parent."""
    need_root("to change owners")
    write({"old": "text"})
    os.chown(".", 1000, 1001)
    os.chown("old", 2000, 2001)
    Boundary(["."]).write({Path.cwd() / name: b"new" for name in ("old", "new/file")})
    owners = [(status.st_uid, status.st_gid) for status in map(os.stat, ("old", "new", "new/file"))]
    assert owners == [(2000, 2001), (1000, 1001), (1000, 1001)]


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
def test_a_signal_while_writing(number: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """It arrives just after each rename, and takes effect only when all files are complete."""
    rename = Path.replace

    def interrupted(source: Path, target: Path) -> None:
        rename(source, target)
        signal.raise_signal(number)

    write({"old": "text"})
    names = ("new/file", "old")
    monkeypatch.setattr(Path, "replace", interrupted)
    previous = signal.signal(number, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            Boundary(["."]).write({Path.cwd() / name: b"new" for name in names})
    finally:
        signal.signal(number, previous)
    assert [Path(name).read_bytes() for name in names] == [b"new", b"new"]
