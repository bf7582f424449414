"""Ask Helm about a release. While it works, these queries also return the pending revision."""

import re
import subprocess

import msgspec

from service_precheck.core.errors import invalid
from service_precheck.formats.text import InvalidText
from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.inputs.manifests import objects_in
from service_precheck.stack.model.objects.base import Object

from .command import Command

TIMEOUT_SECONDS = 60
_NO_RELEASE = "release: not found"


class Revision(msgspec.Struct, frozen=True):
    """A line of `helm history`. Its description may quote values, so never print it."""

    number: int = msgspec.field(name="revision")
    status: str = ""
    description: str = ""

    @property
    def restores(self) -> int:
        """The number of the revision that this one rolls back to, or 0."""
        found = re.fullmatch(r"Rollback to (\d+)", self.description)
        return int(found[1]) if found else 0

    @property
    def is_rollback(self) -> bool:
        """True for a rollback, even if it has failed."""
        # Helm has these words for a failed installation, and for a rollback that has timed out.
        has_timed_out = self.number > 1 and self.description.startswith('Release "')
        return has_timed_out or self.description.startswith("Rollback")


class Queries:
    """The queries about the release of a command. All methods raise UsageError."""

    def __init__(self, command: Command, namespace: str) -> None:
        self._command = command
        self._namespace = namespace

    def history(self) -> list[Revision]:
        """Return the revisions, the oldest first. There are none without a release."""
        try:
            return msgspec.json.decode(
                self._run(["history"], "--output=json") or "[]", type=list[Revision]
            )
        except msgspec.DecodeError:
            raise invalid("cannot understand helm history", "use Helm 3 or 4") from None

    def objects(self, part: str, revision: int) -> list[Object]:
        """Return the objects in the `manifest` or the `hooks` of a revision."""
        try:
            return objects_in(self._run(["get", part], f"--revision={revision}"), self._namespace)
        except InvalidText as error:
            problem = f"cannot read line {error.line} of helm get {part}"
            raise invalid(problem, "check the chart with helm lint") from None

    def are_alike(self, *revisions: int) -> bool:
        """Return True if the revisions have the same manifest, including its Secrets."""
        return len({self._run(["get", "manifest"], f"--revision={n}") for n in revisions}) == 1

    def _run(self, subcommand: list[str], option: str) -> str:
        command, name = self._command, " ".join(("helm", *subcommand))
        words = [command.words[0], *subcommand, command.release, option, *command.cluster_options]
        try:
            done = subprocess.run(
                words,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                encoding="utf-8",
                errors="replace",
                timeout=TIMEOUT_SECONDS,
                check=False,
            )
        except OSError, subprocess.TimeoutExpired:
            raise invalid(f"{name} has not answered", f"check that {name} works") from None
        *_, message = "it has ended", *done.stderr.strip().splitlines()
        if done.returncode and _NO_RELEASE not in done.stderr:
            raise invalid(f"{name} failed: {without_values(message)}", f"check that {name} works")
        return done.stdout
