"""Read a stack from a cluster. This never requests Secrets."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.model.objects import RELEASES, TEMPLATES, Stack, classified

from .kubectl import Kubectl

_REQUIRED = "deployments,statefulsets,daemonsets,cronjobs,jobs,replicationcontrollers,pods,services"
_OPTIONAL = ("configmaps", *(f"{kind.lower()}s.{group}" for kind, group in RELEASES.items()))


def read_cluster(kubectl: Kubectl) -> tuple[Stack, list[str]]:
    """Return the stack, and the kinds that kubectl could not read. Raises OperatorError."""
    with ThreadPoolExecutor() as pool:
        requests = (("get", kinds, "--output=json") for kinds in (_REQUIRED, *_OPTIONAL))
        required, *optional = replies = list(pool.map(kubectl.run, requests))
    if required.error:
        problem = f"kubectl failed: {without_values(required.error)}"
        remedy = "check that kubectl get pods works, and that you have the role view"
        raise OperatorError((Mistake("", problem, remedy),))
    objects = [classified(item) for reply in replies for item in reply.items]
    # A Deployment stands for its pods, and a CronJob for its jobs.
    controllers = set(map(str.lower, TEMPLATES))
    stack = Stack(
        resource
        for resource in objects
        if resource.kind not in TEMPLATES
        or controllers.isdisjoint(owner.kind for owner in resource.owners)
    )
    failed = zip(_OPTIONAL, optional, strict=True)
    return stack, [kind for kind, reply in failed if reply.error and not reply.lacks_kind]
