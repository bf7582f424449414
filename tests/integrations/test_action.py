"""The GitHub Action: actionlint accepts it, and its steps work."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from harness.action import ACTION, ROOT, Runner
from harness.builders import workload
from harness.deploy import helm_template
from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.process import need, need_cached
from harness.sockets import Server, hang
from service_precheck.core.project import REPOSITORY
from tests.stack.kubectl import install_kubectl

pytestmark = pytest.mark.timeout(300)

STACKS = ROOT / "tests/stack/stacks"
EXAMPLES = [ROOT / "examples/ci" / name for name in ("github.yml", "github-lint.yml")]


@pytest.fixture(scope="module")
def runner(tmp_path_factory: pytest.TempPathFactory) -> Runner:
    """Return a job whose folder has a space in its name."""
    return Runner(tmp_path_factory.mktemp("runner temp"))


def test_scripts_contain_no_expressions() -> None:
    """GitHub would paste the value of an expression into the script, where it could run."""
    assert [step for step in ACTION["runs"]["steps"] if "${{" in step.get("run", "")] == []


@pytest.mark.smoke
@pytest.mark.system
def test_actionlint(tmp_path: Path) -> None:
    """actionlint and ShellCheck accept the action, the examples and our own workflows."""
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    shutil.copy(ROOT / "action.yml", tmp_path)
    workflows = shutil.copytree(ROOT / ".github", tmp_path / ".github") / "workflows"
    for example in EXAMPLES:
        # actionlint checks the inputs only of a local action.
        text = example.read_text().replace(f"{REPOSITORY}@main", "./")
        (workflows / example.name).write_text(text)
    # It checks only the steps of workflows, so give it a workflow with the action's steps.
    inputs = {name: {"type": "string"} for name in ACTION["inputs"]}
    job = {"runs-on": "ubuntu-latest", "steps": ACTION["runs"]["steps"]}
    workflow = {"on": {"workflow_call": {"inputs": inputs}}, "jobs": {"action": job}}
    (workflows / "steps.yml").write_text(yaml.safe_dump(workflow))
    command = [need_cached("actionlint"), "-shellcheck", need("shellcheck", "shellcheck")]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert (done.returncode, done.stdout + done.stderr) == (0, "")


@pytest.mark.system
def test_wait(runner: Runner, web: ScriptedHTTP, enter: Enter, tmp_path: Path) -> None:
    """The step waits for each line, takes secrets from its environment, and can give up."""
    web.on("/", respond(503), respond(200))
    port = enter(Server(hang)).address
    targets = f"{web.url}/#user=app#password-env=PASSWORD\n\n# a comment\n{port}\n"
    status, log = runner.run({"targets": targets}, tmp_path, {"PASSWORD": "hunter2"})
    assert (status, len(web.requests)) == (0, 2), log
    assert "both dependencies are ready" in log
    closed = enter(Server(hang, opened=False)).address
    status, log = runner.run({"targets": closed, "timeout": "1s"}, tmp_path)
    assert status == 124
    assert "[refused]" in log


@pytest.mark.smoke
@pytest.mark.system
def test_lint(runner: Runner, tmp_path: Path) -> None:
    """The example fails for a deadlock, writes SARIF, and GitHub's matcher finds the line."""
    inputs = yaml.safe_load(EXAMPLES[1].read_text())["jobs"]["lint"]["steps"][1]["with"]
    shutil.copytree(STACKS / "two-wait-for-each-other", tmp_path / "deploy")
    status, log = runner.run(inputs, tmp_path)
    assert status == 1
    (run,) = json.loads((tmp_path / inputs["sarif-file"]).read_text())["runs"]
    (matcher,) = re.findall(r"^::add-matcher::(.+)$", log, re.MULTILINE)
    (pattern,) = json.loads(Path(matcher).read_text())["problemMatcher"][0]["pattern"]
    (found,) = re.finditer(pattern["regexp"], log, re.MULTILINE)
    assert found[pattern["file"]] == "deploy/manifests.yaml"
    assert int(found[pattern["line"]]) > 0
    assert [found[pattern["code"]]] == [result["ruleId"] for result in run["results"]]


@pytest.mark.system
@pytest.mark.parametrize(("stack", "status"), [("all-is-up", 0), ("command-not-found", 1)])
def test_rollout(runner, tmp_path, stack, status):
    """For a broken release, the headline is an annotation, and the chain is in the summary."""
    install_kubectl(tmp_path, stack)
    summary = tmp_path / "summary.md"
    summary.touch()
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "GITHUB_STEP_SUMMARY": str(summary)}
    inputs = {"rollout": "deployment/orders\ndeployment/shop\n", "timeout": "1s"}
    found, log = runner.run(inputs, tmp_path, env)
    assert found == status, log
    assert len(re.findall(r"(?m)^::error title=.*::.*orders cannot run", log)) == status
    assert ("\n      shop " in summary.read_text()) == bool(status)


@pytest.mark.system
def test_add_to_path(runner, tmp_path):
    """A later step finds `precheck`, and nothing else."""
    added = tmp_path / "path"
    status, log = runner.run({"add-to-path": "true"}, tmp_path, {"GITHUB_PATH": str(added)})
    assert status == 0, log
    folder = Path(added.read_text().strip())
    assert [path.name for path in folder.iterdir()] == ["precheck"]
    done = subprocess.run(
        [folder / "precheck", "rollout", "--help"], capture_output=True, text=True
    )
    assert done.stdout.startswith("usage: precheck rollout")


def test_actions_are_pinned():
    """A tag can move, and this action runs with the credentials of a cluster."""
    used = [step["uses"] for step in ACTION["runs"]["steps"] if "uses" in step]
    assert used
    assert all(re.fullmatch(r".+@[0-9a-f]{40}", name) for name in used)


@pytest.mark.system
def test_chart(runner: Runner, tmp_path: Path) -> None:
    """With real Helm, the matcher and SARIF get the files of a chart and its subchart."""
    files = []
    for folder, name in (("deploy/chart", "shop"), ("deploy/chart/charts/db", "db")):
        (tmp_path / folder / "templates").mkdir(parents=True)
        (tmp_path / folder / "Chart.yaml").write_text(f"{{name: {name}, version: 1.0.0}}")
        files.append(f"{folder}/templates/a.yaml")
        (tmp_path / files[-1]).write_text(yaml.safe_dump(workload(name, "gone:80")))
    (tmp_path / "out.yaml").write_text(helm_template(chart=tmp_path / "deploy/chart"))
    inputs = {"lint": "out.yaml", "chart": "deploy/chart", "sarif-file": "a.sarif"}
    _, log = runner.run(inputs, tmp_path)
    matcher = json.loads((ROOT / ".github/lint-matcher.json").read_text())
    (pattern,) = matcher["problemMatcher"][0]["pattern"]
    found = re.finditer(pattern["regexp"], log, re.MULTILINE)
    places = {match[pattern["file"]]: match[pattern["line"]] for match in found}
    assert places == dict.fromkeys(files)
    (run,) = json.loads((tmp_path / "a.sarif").read_text())["runs"]
    locations = [result["locations"][0]["physicalLocation"] for result in run["results"]]
    assert locations == [
        {"artifactLocation": {"uri": file}, "region": {"startLine": 1}} for file in sorted(files)
    ]


@pytest.mark.system
def test_strict(runner: Runner, tmp_path: Path) -> None:
    """A warning fails the step only with `strict`. A misspelt value does not count as false."""
    (tmp_path / "a.yaml").write_text(yaml.safe_dump(workload("a", "gone:80")))
    assert runner.run({"lint": "."}, tmp_path)[0] == 0
    assert runner.run({"lint": ".", "strict": "true"}, tmp_path)[0] == 1
    assert runner.run({"lint": ".", "strict": "ture"}, tmp_path)[0] == 2


@pytest.mark.system
def test_hostile_inputs(runner: Runner, tmp_path: Path) -> None:
    """No input becomes a command or an option. Odd names of folders work."""
    attack = "$(touch hacked)`touch hacked`\"; touch hacked; '; touch hacked #"
    folders = attack, "--cluster *"
    for folder in folders:
        shutil.copytree(STACKS / "all-is-up", tmp_path / folder)
        status, log = runner.run({"lint": folder, "sarif-file": f"{attack}.sarif"}, tmp_path)
        assert status == 0, log
    assert runner.run({"targets": attack, "full": attack}, tmp_path)[0] == 2
    assert runner.run({"targets": "localhost", "timeout": attack}, tmp_path)[0] == 2
    runner.run({"lint": attack, "namespace": attack, "chart": attack, "strict": attack}, tmp_path)
    assert {path.name for path in tmp_path.iterdir()} == {*folders, f"{attack}.sarif"}


@pytest.mark.system
def test_a_link_as_sarif_file(runner: Runner, tmp_path: Path) -> None:
    """A pull request cannot make the action overwrite another file."""
    job = shutil.copytree(STACKS / "all-is-up", tmp_path / "job")
    (job / "a.sarif").symlink_to("../outside")
    status, log = runner.run({"lint": ".", "sarif-file": "a.sarif"}, job)
    assert (status, (tmp_path / "outside").exists()) == (2, False), log


@pytest.mark.system
def test_the_modules_of_the_job(runner: Runner, enter: Enter, tmp_path: Path) -> None:
    """A job's `PYTHONPATH` does not replace the modules that the action needs."""
    (tmp_path / "argparse.py").write_text("raise SystemExit('hacked')")
    inputs = {"targets": enter(Server(hang)).address, "lint": str(STACKS / "all-is-up")}
    status, log = runner.run(inputs, tmp_path, {"PYTHONPATH": "."})
    assert status == 0, log


@pytest.mark.system
def test_nothing_to_do(runner: Runner, tmp_path: Path) -> None:
    """An empty variable must not make the step succeed."""
    assert runner.run({}, tmp_path)[0] == 2
    assert runner.run({"targets": "\n"}, tmp_path)[0] == 2
    assert runner.run({"lint": "\n"}, tmp_path)[0] == 2


@pytest.mark.smoke
@pytest.mark.system
def test_extras(tmp_path: Path) -> None:
    """With `full`, the action has SQLAlchemy. The installation runs no code of the repository."""
    for module in ("venv", "pip"):
        (tmp_path / f"{module}.py").write_text("raise SystemExit('hacked')")
    (tmp_path / "shop.db").touch()
    inputs = {"targets": f"sqlite:///{tmp_path}/shop.db", "full": "true", "timeout": "60s"}
    status, log = Runner(tmp_path).run(inputs, tmp_path)
    assert status == 0, log
