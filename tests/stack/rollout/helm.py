"""Plays Helm for a simulated release. `tests/cluster/test_rollout_helm.py` has the real one."""

import copy
import json
import subprocess
from contextlib import contextmanager

import pytest

from service_precheck.cli import rollout_run
from service_precheck.system import clock
from tests.stack.rollout.objects import DAY, Shop
from tests.stack.rollout.simulation import Run, Script, rollout

HELP = """
      --atomic                       if set, upgrade process rolls back changes
      --dry-run string[="client"]    simulate an install
  -i, --install                      if a release by this name doesn't already exist
      --set stringArray              set values on the command line
      --timeout duration             time to wait
  -f, --values strings               specify values in a YAML file
      --wait WaitStrategy[=watcher]  wait until resources are ready
      --kube-context string          name of the kubeconfig context to use
      --kube-token string            bearer token used for authentication
      --kubeconfig string            path to the kubeconfig file
  -n, --namespace string             namespace scope for this request
"""
UPGRADE = ("helm", "upgrade", "--install", "shop", "./chart", "--set", "password=hunter2")


class Helm:
    """Revision 1 is deployed. The upgrade creates revision 2, and runs until `end` or a signal.

    manifests: those of each revision.
    signalled_at: the seconds after the start at which it has got SIGTERM, or None.
    """

    def __init__(self, shop: Shop) -> None:
        self.shop = shop
        self.history = [{"revision": 1, "status": "deployed"}]
        self.manifests = {1: shop.manifests}
        self.hooks = []
        self.queries = []
        self.status = self.signalled_at = None
        self.has_started = False
        self.received = 0
        self.on_signal = lambda: None
        self._began = shop.snapshot.now
        for item in shop.members:
            shop.applied(item, DAY)

    def upgrade(self, script: Script, *options: str, words=UPGRADE, env=None) -> Run:
        """Run the command. Revision 2 has the shop's present manifests, unless it is set."""
        self.manifests.setdefault(2, self.shop.manifests)
        self._script = script
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(subprocess, "run", self._query)
            patch.setattr(rollout_run, "running", self._running)
            return rollout(self.shop.snapshot, *options, "--", *words, env=env)

    def apply(self) -> None:
        """Mark the release's objects as changed."""
        for item in self.shop.members:
            self.shop.applied(item, 0)

    def end(self, status: int) -> None:
        """Exit with a status."""
        if self.status is None:
            self.status = status
            self.history[-1]["status"] = "failed" if status else "deployed"

    def add_rollback(self) -> None:
        """Record a rollback to revision 1."""
        self.history.append({"revision": 3, "status": "deployed", "description": "Rollback to 1"})

    def poll(self) -> int | None:
        elapsed = clock.monotonic() - self._began
        assert elapsed < 1000, "nothing ends this Helm"
        self._script(elapsed)
        return self.status

    def interrupt(self) -> None:
        self.signalled_at = self.shop.snapshot.now - self._began
        self.end(1)
        self._script = lambda _: None
        self.on_signal()

    def wait(self, _tick=None) -> int | None:
        return self.poll()

    @contextmanager
    def _running(self, *_):
        self.has_started = True
        self.history.append({"revision": len(self.history) + 1, "status": "pending-upgrade"})
        yield self

    def _query(self, words, **_):
        self.queries.append(words)
        match words[1:]:
            case ["upgrade", "--help"]:
                output = HELP.encode()
            case ["history", *_]:
                output = json.dumps(self.history)
            case ["get", part, _, revision, *_]:
                number = int(revision.removeprefix("--revision="))
                objects = self.hooks if part == "hooks" else self.manifests[number]
                output = "\n---\n".join(map(json.dumps, copy.deepcopy(objects)))
        return subprocess.CompletedProcess(words, 0, output, "")
