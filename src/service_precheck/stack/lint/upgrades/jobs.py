"""Warn about a wait for a Job. A Job belongs to one release, but pods start at any time."""

import re
from collections.abc import Iterator

from service_precheck.stack.lint.findings import Rule
from service_precheck.stack.model.needs.edges import address_edges
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.needs.migrations import is_migration
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.base import HOOK
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.orders import ARGO_HOOK
from service_precheck.targets.common_options import ON_TIMEOUT, TIMEOUT
from service_precheck.targets.target import Target

from .requirements import RequiredTarget
from .unsafe import UnsafeWait

# This is half of a Deployment's default progress deadline.
_TIMEOUT_SECONDS = 300.0
# A part of a name such as `migrate-42`, `migrate-v1-2` or `migrate-f3a9c1e`.
_VERSION = re.compile(r"[-.](v?\d+|(?=[a-f]*\d)[\da-f]{6,})([-.]|$)")
_RELEASED_IMAGE = re.compile(r"(?P<owner>.+)/[^/:@]+:(?!latest)(?P<version>[^@]+)")
_SCHEMES_WITH_MIGRATIONS = ("postgresql", "mysql")
# Each annotation with a part of its value, in lower case.
_REPLACING_ANNOTATIONS = {
    HOOK: "upgrade",
    ARGO_HOOK: "sync",
    "argocd.argoproj.io/sync-options": "force=true",
    "kustomize.toolkit.fluxcd.io/force": "enabled",
}


def check_job(required: RequiredTarget, stack: Stack) -> Iterator[UnsafeWait]:
    """Yield the wait if its target needs a Job that can disappear, or be outdated."""
    spec = required.spec
    if spec is None or required.lifetime is not Lifetime.TASK:
        return
    job = required.server(stack)
    if job is None and required.seems_misspelt(stack):
        # The rule `missing` reports this. A timeout would only hide the error.
        return
    risk = _risk(spec.name, job, required.client)
    if not risk:
        return
    yield UnsafeWait(
        required,
        Rule.JOB,
        awaited=required.target.address(),
        risk=f"but {risk}",
        better=_wait_for_result(job, required.client, stack),
        condition="or, to start anyway after a timeout",
        safe=_with_timeout(required.target),
    )


def _risk(name: str, job: Workload | None, client: Workload) -> str:
    """Return what can go wrong, or "" for a Job that sets something up once, and then stays."""
    deletion = _deletion(job) if job else ""
    if deletion:
        return f"{deletion}, and then no new pod can start"
    if _VERSION.search(name):
        return "the next release may remove such a Job, and then no pod of this release can start"
    if job is None or is_migration(job) or _are_released_together(job, client):
        return "the previous release's Job can end the wait too early, and a failed Job blocks pods"
    if _is_replaced(job):
        return "an upgrade can replace such a Job, and no new pod can start until it succeeds again"
    return ""


def _are_released_together(job: Workload, client: Workload) -> bool:
    """Return True for the same image, or for images such as `acme/setup:2` and `acme/shop:2`."""
    if job.image_name == client.image_name:
        return True
    return bool(_releases(job) & _releases(client))


def _releases(workload: Workload) -> set[tuple[str, str]]:
    """Return the owner and the version of each image that has both."""
    matches = (_RELEASED_IMAGE.match(container.image) for container in workload.pod.containers)
    return {(match["owner"], match["version"]) for match in matches if match}


def _deletion(job: Workload) -> str:
    """Return who deletes a Job after its success, or ""."""
    if job.spec.ttl_seconds_after_finished is not None:
        return "Kubernetes deletes such a Job (ttlSecondsAfterFinished)"
    if _has_delete_policy(job, HOOK, "hook-succeeded"):
        return "Helm deletes such a hook (hook-succeeded)"
    if _has_delete_policy(job, ARGO_HOOK, "HookSucceeded"):
        return "Argo CD deletes such a hook (HookSucceeded)"
    return ""


def _has_delete_policy(job: Workload, hook: str, policy: str) -> bool:
    return hook in job.annotations and policy in job.annotations.get(f"{hook}-delete-policy", "")


def _with_timeout(target: Target) -> Target:
    if not target[TIMEOUT]:
        target = target.with_option(TIMEOUT, _TIMEOUT_SECONDS)
    return target.with_option(ON_TIMEOUT, "start")


def _wait_for_result(job: Workload | None, client: Workload, stack: Stack) -> str:
    """Return the advice to wait for a state that outlasts the Job."""
    if job and not is_migration(job):
        return "wait for what the Job creates instead"
    database = _database(client, stack)
    if job and database:
        return f"wait for the schema instead, with {database}#column=TABLE.COLUMN"
    return (
        "wait for what the Job creates, as in postgresql://USER@HOST/DATABASE#column=TABLE.COLUMN"
    )


def _database(client: Workload, stack: Stack) -> str:
    """Return the variable with the URL of a client's SQL database, or else a pattern, or ""."""
    pattern = ""
    for edge in address_edges(client, stack):
        scheme = server_of(edge, stack).scheme
        if scheme not in _SCHEMES_WITH_MIGRATIONS:
            continue
        is_setting = edge.evidence.origin in (Origin.VARIABLE, Origin.SECRET)
        if edge.scheme and is_setting and edge.evidence.name.isidentifier():
            return f"env({edge.evidence.name})"
        pattern = f"{scheme}://USER@HOST/DATABASE"
    return pattern


def _is_replaced(job: Workload) -> bool:
    """Return True if Helm, Argo CD or Flux deletes a Job to run it again."""
    marks = _REPLACING_ANNOTATIONS.items()
    return any(word in job.annotations.get(name, "").lower() for name, word in marks)
