"""Run the kubectl on the PATH. It brings the user's credentials, proxies and contexts with it."""

import json
import os
import shutil
import subprocess
from dataclasses import dataclass
from functools import cached_property

from service_precheck.core.errors import UsageError, invalid
from service_precheck.kubernetes.masking import without_values
from service_precheck.kubernetes.objects import parts
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.parsing import parse_object

# A login may need a browser, so requests for objects get a long time. A node that is down never
# returns a log.
TIMEOUT_SECONDS = {"api-resources": 60, "api-versions": 60, "config": 60, "get": 60, "logs": 5}


@dataclass(frozen=True)
class Reply:
    """What kubectl printed. `error` is its message if it failed, and "" otherwise.

    If only some of several kinds are forbidden, there is both an output and an error.
    """

    output: str = ""
    error: str = ""
    has_timed_out: bool = False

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

    def failure(self, kinds: str) -> UsageError:
        """Return the error for a command that cannot continue without these kinds."""
        problem = f"kubectl failed: {without_values(self.error)}"
        if self.has_timed_out:
            problem = f"a request for {kinds} timed out: {self.error}"
            remedy = "check that the API server responds, and that kubectl gets enough CPU time"
        elif self.is_forbidden:
            remedy = "check that you have the role view"
        elif "(Expired)" in self.error:
            problem = f"the list of {kinds} expired before kubectl had read all of its pages"
            remedy = "try again, or give kubectl more CPU time"
        else:
            remedy = f"check that kubectl get {kinds} works"
        return invalid(problem, remedy)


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
            return Reply(error=f"no answer within {timeout} s", has_timed_out=True)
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
