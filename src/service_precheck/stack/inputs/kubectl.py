"""Run the kubectl on the PATH. It brings the user's credentials, proxies and contexts with it."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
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

# A login may need a browser, so requests for objects get a long time. A node that is down never
# returns a log.
TIMEOUT_SECONDS = {"api-resources": 60, "api-versions": 60, "get": 60, "logs": 5}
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
        timeout = TIMEOUT_SECONDS[words[0]]
        try:
            done = subprocess.run(
                [_find_kubectl(), *words, *self.options],
                # A login may ask a question in a terminal.
                stdin=None if os.isatty(0) else subprocess.DEVNULL,
                capture_output=True,
                encoding="utf-8",
                errors="replace",
                timeout=timeout,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return Reply(error=f"no answer within {timeout} s")
        except OSError as error:
            raise invalid(f"cannot run kubectl: {error.strerror}") from None
        if done.returncode == 0 and words[0] == "get" and not done.stdout.startswith("{"):
            return Reply(error="its output is not JSON")
        if done.returncode == 0:
            return Reply(done.stdout)
        # kubectl's own message follows the lines that its libraries log.
        lines = done.stderr.strip().splitlines() or [f"exit status {done.returncode}"]
        return Reply(done.stdout, lines[-1])


def _find_kubectl() -> str:
    """Return its path. Unlike Windows, never search the working directory. Raises UsageError."""
    for folder in filter(os.path.isabs, os.get_exec_path()):
        for name in ("kubectl", "kubectl.exe"):
            if path := shutil.which(os.path.join(folder, name)):
                return path
    raise invalid("cannot find kubectl", "install it, and put it on the PATH")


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
    objects = list(chain.from_iterable(reply.objects for reply in replies))
    failed = zip(optional_kinds, optional, strict=True)
    unread = [kind for kind, reply in failed if reply.error and not reply.lacks_kind]
    whole = (resource for resource in objects if not _is_part_of_workload(resource))
    owned = filter(_is_part_of_workload, objects)
    # We do not ask for the objects of operators, which may still create something.
    return Stack(whole, has_unseen_parts=True, parts=owned), unread
