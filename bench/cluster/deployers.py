"""kubectl, Helm and nelm as the competitors of `precheck rollout`, each with its best options."""

import contextlib
import os
import re
import signal
import sys
import time
from pathlib import Path
from typing import NamedTuple

from harness.cluster.charts import Pipeline, with_deadline
from harness.cluster.helpers import Namespace
from harness.cluster.releases import Release
from tools.cluster.settings import BIN

# A competitor names a broken release's cause if its output matches these patterns, in any line.
EVIDENCE = {
    "storage-class-missing": ['storageclass.*"fast"'],
    "secret-missing": ["api-database"],
    "image-cannot-be-pulled": ["ErrImagePull|ImagePullBackOff|pull image"],
    "crash-with-last-words": ["heap_sise"],
    "migration-failed": ["invoices"],
    "selector-matches-nobody": ["selector"],
    "port-not-in-the-service": ["6379"],
    "name-misspelt": ["no such name: postgres"],
    "scaled-to-zero": ["scaled (down )?to (0|zero)"],
    "a-name-proved-nothing": ["6379.*refused"],
    "readiness-waits-for-who-waits": ["cycle|each other"],
    "two-wait-for-each-other": ["cycle|each other"],
    "waits-for-itself": ["own Service|itself"],
    "somebody-elses-wait-loop": ["redis"],
    "two-causes": ["orders-settings", "ErrImagePull|ImagePullBackOff|pull image"],
    "one-cause-and-many-who-wait": ['secret "db"'],
    "upgrade-crashes": ["cannot parse the settings"],
    "upgrade-lacks-a-secret": ['secret "settings"'],
    "upgrade-mistypes-the-image": ["ErrImagePull|ImagePullBackOff|pull image"],
}
# The arguments are the timeout, a condition for the start, and the workloads. It waits for all of
# them at once, and ends at the first failure, even that of a Job.
KUBECTL_SCRIPT = """
k() { kubectl --namespace "$NAMESPACE" "$@" --timeout="$timeout"; }
follow() {
    k wait "$1" --for=create && k wait "$1" --for="$deployed" || return
    [[ $1 == Job/* ]] || { k rollout status "$1"; return; }
    k wait "$1" --for=condition=Complete &
    { k wait "$1" --for=condition=Failed; exit 1; } &
    wait -n
}
timeout=$1 deployed=$2
for workload in "${@:3}"; do follow "$workload" & done
for _ in "${@:3}"; do wait -n || exit 1; done
"""
_BY_HELM = r"jsonpath={.metadata.annotations.meta\.helm\.sh/release-name}"


class End(NamedTuple):
    """How a command has ended."""

    seconds: float
    has_failed: bool
    names_cause: bool = False


class Deployer:
    """Runs the competitors for a release. `folder` is for its chart."""

    def __init__(self, namespace: Namespace, release: Release, folder: Path, timeout: int) -> None:
        self._pipeline = Pipeline(namespace, folder / "chart")
        self._release, self._timeout = release, f"{timeout}s"
        self._pipeline.write(with_deadline(release.objects))

    def kubectl(self, *, follows_helm: bool = False) -> End:
        """Follow the release, once Helm has applied it if `follows_helm`."""
        deployed = _BY_HELM if follows_helm else "create"
        namespace = f"NAMESPACE={self._pipeline.namespace.name}"
        script = ("bash", "-c", KUBECTL_SCRIPT, "-", self._timeout, deployed)
        return self._run("kubectl", ["env", namespace, *script, *self._release.names])

    def helm(self) -> End:
        """Deploy the release with Helm 4. It adopts the objects that were there before."""
        waiting = ("--wait", "--wait-for-jobs", f"--timeout={self._timeout}")
        chart = ("shop", str(self._pipeline.folder), "--take-ownership", "--force-conflicts")
        return self._run("helm", self._pipeline.helm("upgrade", "--install", *chart, *waiting))

    def nelm(self) -> End:
        """Deploy the release with nelm."""
        pipeline = self._pipeline
        words = [str(BIN / "nelm"), "release", "install", "-n", pipeline.namespace.name, "-rshop"]
        options = ("--force-adoption", "--color-mode=off", f"--timeout={self._timeout}")
        pods = (item["spec"]["template"]["spec"] for item in self._release.workloads)
        names = {container["name"] for pod in pods for container in pod["containers"]}
        # By default, nelm shows no events, and a failing readiness probe ends a slow start.
        settings = (
            "show-service-messages=true",
            *(f"ignore-readiness-probe-fails-for-{name}={self._timeout}" for name in names),
        )
        annotations = (f"--annotations=werf.io/{setting}" for setting in settings)
        return self._run("nelm", [*words, *options, *annotations, str(pipeline.folder)])

    def _run(self, name: str, words: list[str]) -> End:
        log = self._pipeline.folder.with_name(name)
        began = time.monotonic()
        # A pipe would stay open as long as any of kubectl's waits runs.
        with self._pipeline.start(["sh", "-c", 'exec "$@" >"$0" 2>&1', str(log), *words]) as run:
            has_failed = run.wait() != 0
            with contextlib.suppress(ProcessLookupError):
                os.killpg(run.pid, signal.SIGKILL)
        seconds, output = time.monotonic() - began, log.read_text()
        patterns = EVIDENCE[self._release.name] if self._release.kinds else []
        is_named = all(re.search(pattern, output, re.IGNORECASE) for pattern in patterns)
        end = End(seconds, has_failed, has_failed and is_named)
        print(f"{self._release.name}: {name}: {end}\n{output}", file=sys.stderr, flush=True)
        return end
