"""`precheck rollout` runs the real Helm 3 and 4."""

import json
import os
import shlex
import signal

import pytest

from harness.cluster.charts import BROKEN, ERROR, HELMS, Pipeline, hook, shop
from harness.cluster.helpers import ROOT, until
from harness.cluster.workloads import server
from harness.guides import guide, section
from harness.transcripts import steps

pytestmark = pytest.mark.timeout(600)
GRACE = "--grace=10s"


@pytest.fixture(params=HELMS, ids="helm-{}".format)
def pipeline(request, namespace, tmp_path):
    return Pipeline(namespace, tmp_path / "chart", request.param)


@pytest.fixture
def installed(pipeline):
    done = pipeline.run(pipeline.followed(shop(1)))
    assert done.status == 0, done
    assert "REVISION: 1" in done.stdout
    return pipeline


def live_version(pipeline):
    spec = pipeline.namespace.get("deployment", "web")["spec"]["template"]["spec"]
    return spec["containers"][0]["env"][0]["value"]


def test_a_hook_that_helm_deletes(installed):
    """The answer quotes its log all the same."""
    done = installed.run(installed.followed(BROKEN["deleted-hook"][0], "--output=json"))
    result = json.loads(done.stdout)
    assert (done.status, result["result"]) == (1, "helm-failed")
    assert ERROR in json.dumps(result["why"])
    assert "UPGRADE FAILED" in done.stderr


@pytest.mark.parametrize("name", ["crash", "hook"])
def test_a_broken_upgrade(installed, name):
    """Helm rolls back, and the last lines say so."""
    objects, kind = BROKEN[name]
    done = installed.run(installed.followed(objects, GRACE, "--output=json"))
    result = json.loads(done.stdout)
    assert (done.status, result["result"]) == (1, "lasting-cause")
    assert [cause["kind"] for cause in result["why"]["causes"]] == [kind]
    assert installed.history()[1:] == ["failed", "deployed"]
    assert live_version(installed) == "1"
    assert "The cluster runs the previous version, that of revision 1." in result["notes"]


def test_the_command_that_rolls_back(installed):
    """Helm accepts a wrong selector. The last line undoes it."""
    done = installed.run(installed.followed(BROKEN["selector"][0], GRACE))
    assert done.status == 1
    _, *words = shlex.split(done.stdout.splitlines()[-1].removeprefix("Next:"), comments=True)
    assert installed.run(installed.helm(*words)).status == 0
    assert installed.namespace.get("service", "web")["spec"]["selector"] == {"app": "web"}


def test_a_fix_with_a_slow_hook(pipeline):
    """The old pods lack their command, and the image stays the same."""
    broken = [
        word
        for word in pipeline.upgrade(shop(1, command=["absent"]))
        if word != HELMS[pipeline.version][1]
    ]
    assert pipeline.run(broken).status == 0
    done = pipeline.run(pipeline.followed([*shop(), hook("sleep 25")], GRACE))
    assert done.status == 0, done


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signals(installed, number):
    """They reach the whole group, twice, and nobody reads the output. Helm still rolls back."""
    slow = shop(command=server("sleep 600")["command"])
    with installed.start(installed.followed(slow)) as process:
        until(lambda: live_version(installed) == "2", "the upgrade")
        process.stdout.close()
        process.stderr.close()
        os.killpg(process.pid, number)
        until(lambda: len(installed.history()) == 3, "the rollback")
        os.killpg(process.pid, number)
    assert process.returncode in (-number, 128 + number, 128 + signal.SIGPIPE)
    assert installed.history()[1:] == ["failed", "deployed"]


def test_a_broken_installation_from_the_guide(pipeline, tmp_path):
    """The line runs as it is written. Helm uninstalls the release."""
    (step,) = steps(section(guide("rollout"), "Upgrade with Helm"))
    pipeline.upgrade(shop(command=["absent"]))
    program, option = HELMS[pipeline.version]
    path = f"{ROOT}/.venv/bin:{program.parent}:$PATH"
    line = shlex.join(step.words).replace("--atomic", option)
    script = f"cd {tmp_path}; PATH={path} HELM_NAMESPACE={pipeline.namespace.name} {line}"
    done = pipeline.run(["sh", "-c", script])
    assert done.status == 1
    assert "cannot run" in done.stdout
    assert "Helm has uninstalled the release." in done.stdout


def test_values_from_standard_input(pipeline):
    """Helm gets it, and its error becomes our status 1."""
    command = shlex.join([*pipeline.followed(shop()), "--values", "-"])
    done = pipeline.run(["sh", "-c", f"echo 'a: [' | {command}"])
    assert done.status == 1
    assert "failed to parse -" in done.stderr
    assert "Helm has created no revision." in done.stdout
