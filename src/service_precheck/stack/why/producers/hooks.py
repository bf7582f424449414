"""Recognize a Job that Helm or Argo CD creates only after the pods that wait for it are ready.

With `--wait`, Helm runs post-install and post-upgrade hooks after the rollout. Until then, a hook
is only in the release's Secret, which the search never reads. So the evidence is indirect.
See "Chart Hooks" in the documentation of Helm.
"""

import re

from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.pods import Pod
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.orders import ARGO_HOOK
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Diagnosis
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import only

from .reports import describe_with_group

# Helm adds these annotations to all objects of a release, except the hooks.
_RELEASE_NAME = "meta.helm.sh/release-name"
_RELEASE_NAMESPACE = "meta.helm.sh/release-namespace"
_VALID_NAME = re.compile(r"[a-z0-9][a-z0-9.-]{0,62}")
# A new workload gets its first pods within this time.
_FIRST_PODS_SECONDS = 60


def runs_after_upgrades(job: Object | None) -> bool:
    """Return True for a post-upgrade hook. The last release's Job may still show this."""
    return job is not None and "post-upgrade" in job.annotations.get(HOOK, "")


def pending_hook(cluster: Cluster, pod: Pod, what: str) -> Diagnosis | None:
    """Return the cause that a pod waits for a hook, or None if no tool can be waiting for the pod.

    `what` names the Job that has not run, such as "the job migrate".
    """
    workload = cluster.stack.owner(pod)
    for application in only(Application, cluster.producers.gitops_objects(workload)):
        # The status does not list a hook before the sync has reached it.
        if workload.reference in (result.reference for result in application.awaited):
            sentence = f"{what} is probably a hook that Argo CD runs only after {workload} is ready"
            advice = f"if so, give it {ARGO_HOOK}: Sync, and the sync wave of {workload}"
            command = describe_with_group(cluster, application.reference)
            return Diagnosis(CauseKind.HOOK, sentence, (workload.reference,), command, advice)
    name = workload.annotations.get(_RELEASE_NAME, "")
    namespace = workload.annotations.get(_RELEASE_NAMESPACE, "")
    if not _VALID_NAME.fullmatch(name) or not _VALID_NAME.fullmatch(namespace):
        return None
    if not _is_part_of_rollout(pod, workload):
        return None

    runner = "helm --wait"
    gitops_object = workload.applied_by
    if gitops_object and gitops_object.kind == "helmrelease":
        release = cluster.releases.get(gitops_object)
        if release and release.is_ready:
            return None
        runner = "Flux"
        # By default, Flux stores a release in the namespace of the HelmRelease.
        namespace = gitops_object.namespace

    sentence = (
        f"{what} is probably a Helm hook that has not run yet: {runner} runs post-install and "
        f"post-upgrade hooks only after the pods of the release {name} are ready"
    )
    advice = (
        f"if it is such a hook, make it a plain Job: remove its annotation {HOOK}; "
        "otherwise, run it yourself, or stop waiting for it"
    )
    command = cluster.helm_command(namespace, f"get hooks {name}")
    return Diagnosis(CauseKind.HOOK, sentence, (workload.reference,), command, advice)


def _is_part_of_rollout(pod: Pod, workload: Workload) -> bool:
    """Return False if a pod only replaces one of a version that was ready before."""
    progress = workload.condition("Progressing")
    if progress.is_present:
        is_newest = workload.newest_revision in (None, pod.revision)
        return is_newest and progress.reason != "NewReplicaSetAvailable"
    if workload.status.current_revision != workload.status.update_revision:
        return True
    return pod.created - workload.created < _FIRST_PODS_SECONDS
