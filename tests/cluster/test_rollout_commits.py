"""`precheck rollout --revision` follows commits under the real Flux and Argo CD."""

import json
import os
import re
import shlex
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from harness.action import Runner
from harness.cluster.charts import shop
from harness.cluster.commits.cases import BLIND, CASES, app, argo_cd
from harness.cluster.commits.trial import REFRESH, begun, verdicts
from harness.cluster.helpers import new, until
from tools.cluster import flux
from tools.cluster.settings import BIN

pytestmark = pytest.mark.timeout(1500)
ALL = CASES | BLIND
SIDE_BY_SIDE = 6


@pytest.fixture(autouse=True, scope="module")
def _needs_flux():
    if reason := flux.missing():
        pytest.skip(reason)


@pytest.fixture(scope="module")
def trials(cluster, request):
    """Start the chosen cases, which mostly wait. Blind ones may use further namespaces."""

    def trial(name):
        with begun(cluster, name, ALL[name]) as current:
            if name in CASES:
                current.restrict_user()
            (verdict,) = verdicts(current, lambda _: [current.command()])
            return verdict

    chosen = (item for item in request.session.items if item.originalname == "test_a_commit")
    with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        yield {
            name: pool.submit(trial, name) for name in (i.callspec.params["name"] for i in chosen)
        }
        pool.shutdown(cancel_futures=True)


@pytest.mark.parametrize("name", ALL)
def test_a_commit(trials, name):
    """A healthy commit is up only once it is live. A broken one stops early, with its cause."""
    verdict, cause = trials[name].result(), ALL[name].cause
    done = verdict.done
    if cause:
        assert done.status == 1, done
        assert "timed out" not in done.stderr
        assert re.search(cause, done.stdout, re.DOTALL), done.stdout
    else:
        assert done.status == 0, done
        assert verdict.was_live, done


@pytest.mark.parametrize("name", ["flux-healthy", "argo-healthy"])
def test_a_later_commit(cluster, name, tmp_path):
    """It counts in a shallow clone that has never seen it. Without a clone, it does not."""
    with begun(cluster, "later", CASES[name]) as trial:
        ours, shallow = trial.push(app(*shop(2))), tmp_path / "shallow"
        origin = trial.repository.git("remote", "get-url", "origin")
        trial.repository.git("clone", "--depth=1", f"file://{origin}", str(shallow))
        with trial.start(trial.command("--output=json"), shallow) as process:
            assert "following" in process.stderr.readline()
            later = trial.push(app(*shop(3)))
            trial.notify()
            output, log = process.communicate()
        assert process.returncode == 0, log
        assert json.loads(output)["revision"] == {"commit": ours, "later": later}
        assert trial.is_live()

        done = trial.run(trial.command("--timeout=5s", revision=ours), tmp_path)
        assert done.status == 1
        assert "git fetch" in done.stderr
        assert trial.run(trial.command(revision=later[:7]), tmp_path).status == 0


def test_an_application_that_another_one_applies(cluster):
    """The commit changes only the child's path. The child fetches it long before its parent."""

    def child(path):
        source = {"repoURL": "REPOSITORY", "path": path, "targetRevision": "main"}
        return {"children/shop.yaml": argo_cd({}, source=source).bootstrap}

    def refresh_parent(trial):
        time.sleep(15)
        cluster.kubectl("-n=argocd", "annotate", f"{trial.root}-root", REFRESH)

    source = {"repoURL": "REPOSITORY", "path": "children", "targetRevision": "main"}
    case = argo_cd(
        child("new") | app(*shop(2), folder="new"),
        before=child("apps") | app(*shop(1)),
        source=source,
    )
    bootstrap = case.bootstrap.replace('"name": "NAMESPACE"', '"name": "NAMESPACE-root"')
    with begun(cluster, "parent", replace(case, bootstrap=bootstrap, then=refresh_parent)) as trial:
        (verdict,) = verdicts(trial, lambda _: [trial.command()])
        cluster.kubectl("-n=argocd", "delete", f"{trial.root}-root", "--wait=false")
    assert verdict.done.status == 0, verdict
    assert verdict.was_live, verdict


def test_an_ingress_without_an_address(cluster):
    """The commit is up, with a note. `why` names the Ingress that keeps Argo CD waiting."""
    route = {"defaultBackend": {"service": {"name": "web", "port": {"number": 8000}}}}
    objects = app(*shop(1), new("Ingress", "front", "networking.k8s.io/v1", spec=route))
    with begun(cluster, "ingress", argo_cd({}, before=objects)) as trial:
        assert "ingress/front has no external address" in trial.run(trial.command()).stdout
        until(lambda: "Progressing" in trial.statuses(), trial.statuses)
        answer = trial.user.why(trial.root, "-n", "argocd").stdout
        assert re.search("the Ingress front .*has no external address", answer), answer


def test_the_action(cluster, tmp_path):
    """It finds HEAD in the job's workspace."""
    with begun(cluster, "action", CASES["flux-healthy"]) as trial:
        commit = trial.push(app(*shop(2)))
        trial.notify()
        kubectl = tmp_path / "kubectl"
        kubectl.write_text(
            f'#!/bin/sh\nexec {shlex.join(cluster.inside(str(BIN / "kubectl")))} "$@"'
        )
        kubectl.chmod(0o755)
        env = trial.user.variables | {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        inputs = {"rollout": f"{trial.root} --revision HEAD", "namespace": trial.home}
        status, log = Runner(tmp_path).run(inputs, trial.repository.clone, env)
        assert status == 0, log
        assert f"The commit {commit[:7]} is live" in log
