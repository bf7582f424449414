"""Run the kubectl on the PATH. It brings the user's credentials, proxies and contexts with it."""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cached_property
from itertools import chain

from service_precheck.core.errors import invalid
from service_precheck.kubernetes.masking import without_values
from service_precheck.kubernetes.objects import parts
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import WORKLOAD_KINDS, workload_kind
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.system import programs

# A login may need a browser, so requests for objects get a long time. A node that is down never
# returns a log.
TIMEOUT_SECONDS = {"api-resources": 60, "api-versions": 60, "get": 60, "logs": 5}
MAX_MEMORY_BYTES = 4096 * programs.MIB
MAX_OUTPUT_BYTES = 512 * programs.MIB
_LISTED = [kind for kind in WORKLOAD_KINDS if not kind.is_part]
_REQUIRED = ",".join((*(kind.resource for kind in _LISTED if not kind.is_custom), "services"))
_OPTIONAL = (
    "configmaps",
    *(kind.resource for kind in _LISTED if kind.is_custom),
    *(f"{kind.lower()}s.{group}" for kind, group in RELEASES.items()),
)


@dataclass(frozen=True)
class Reply:
    """What kubectl printed. `error` is its message if it failed, and "" otherwise.

    If only some of several kinds are forbidden, there is both an output and an error.
    """

    output: str = ""
    error: str = ""

    @property
    def is_forbidden(self) -> bool:
        """True if the user lacks a permission."""
        return "forbidden" in self.error

    @property
    def lacks_kind(self) -> bool:
        """True if the cluster does not have the requested kind."""
        # kubectl prints the second phrase if its cache still has the kind.
        phrases = "doesn't have a resource type", "could not find the requested resource"
        return any(phrase in self.error for phrase in phrases)

    @cached_property
    def objects(self) -> list[Object]:
        """The objects in the output of `kubectl get`."""
        try:
            manifests = parts(json.loads(self.output), "items")
        except ValueError:
            return []
        return [parse_object(Document(manifest)) for manifest in manifests]


@dataclass(frozen=True)
class Kubectl:
    """kubectl with the options that choose a cluster, such as `--context=staging`."""

    options: tuple[str, ...] = ()

    def run(self, words: tuple[str, ...]) -> Reply:
        """Run one command. Raises UsageError if kubectl cannot start."""
        program = programs.find("kubectl")
        if program is None:
            remedy = "install it, and put it on the PATH"
            raise invalid("cannot find kubectl", remedy)
        limits = programs.Limits(TIMEOUT_SECONDS[words[0]], MAX_MEMORY_BYTES, MAX_OUTPUT_BYTES)
        try:
            command = [program, *words, *map(_with_absolute_path, self.options)]
            done = programs.run(command, _environment(), limits, may_ask=True)
        except programs.LimitExceeded as error:
            return Reply(error=str(error))
        except OSError as error:
            raise invalid(f"cannot run kubectl: {error.strerror}") from None
        if done.status == 0 and words[0] == "get" and not done.output.startswith("{"):
            return Reply(error="its output is not JSON")
        if done.status == 0:
            return Reply(done.output)
        # kubectl's own message follows the lines that its libraries log.
        lines = done.errors.strip().splitlines() or [f"exit status {done.status}"]
        return Reply(done.output, lines[-1])


def _with_absolute_path(option: str) -> str:
    name, _, value = option.partition("=")
    return f"{name}={os.path.abspath(value)}" if name == "--kubeconfig" else option


def _environment() -> dict[str, str]:
    """Return our variables for a kubectl that starts in another folder."""
    variables = dict(os.environ)
    if listing := variables.get("KUBECONFIG"):
        files = filter(None, listing.split(os.pathsep))
        variables["KUBECONFIG"] = os.pathsep.join(map(os.path.abspath, files))
    return variables


def _is_part_of_workload(resource: Object) -> bool:
    """A Deployment stands for its pods, and a CronJob for its jobs."""
    return isinstance(resource, Workload) and any(map(workload_kind, resource.owners))


def read_cluster(kubectl: Kubectl, more_kinds: Sequence[str] = ()) -> tuple[Stack, list[str]]:
    """Return the stack without Secrets, and the kinds that are unreadable. Raises UsageError."""
    optional_kinds = (*_OPTIONAL, *more_kinds)
    with ThreadPoolExecutor() as pool:
        requests = (("get", kinds, "--output=json") for kinds in (_REQUIRED, *optional_kinds))
        required, *optional = replies = list(pool.map(kubectl.run, requests))
    if required.error:
        problem = f"kubectl failed: {without_values(required.error)}"
        remedy = "check that kubectl get pods works, and that you have the role view"
        raise invalid(problem, remedy)
    objects = chain.from_iterable(reply.objects for reply in replies)
    stack = Stack(resource for resource in objects if not _is_part_of_workload(resource))
    failed = zip(optional_kinds, optional, strict=True)
    return stack, [kind for kind, reply in failed if reply.error and not reply.lacks_kind]
