"""Bring a repository up under Flux or Argo CD, push a commit, and follow it as a pipeline would."""

import re
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Self

import yaml

from harness.cluster.asking import User
from harness.cluster.charts import Done
from harness.cluster.helpers import Cluster, Namespace, exclusively, until
from harness.cluster.repository import Files, Repository
from harness.process import CLI
from tools.cluster import argo_cd
from tools.cluster.settings import kubeconfig

# The tool learns of a push this many seconds after the commands have started.
FETCH_DELAY_SECONDS = 4
TIMEOUT_SECONDS = 300
REFRESH = "argocd.argoproj.io/refresh=normal"
_SETTLE_SECONDS = 5
# Our own cases set this variable in the pods, directly or through the value `version`.
_VERSION = re.compile(r'(?:"VERSION",\s+"value": "|"version": |"version: )(\d)')
_FLUX_KINDS = "--resource=kustomizations,helmreleases,gitrepositories,ocirepositories,helmcharts"


@dataclass(frozen=True)
class Case:
    """A commit. In all texts, the words NAMESPACE and REPOSITORY stand for those of the trial.

    follow: the argument of the command.
    bootstrap: the manifests that somebody has applied by hand.
    before, after: the files of the first commit, and the changes of the one to follow.
    cause: a pattern for the answer, or "" if the commit is healthy.
    prepare: what happens before the push.
    then: what happens after the tool has learnt of it.
    """

    follow: str
    bootstrap: str
    before: Files
    after: Files
    cause: str = ""
    prepare: Callable[[Trial], object] = lambda _: None
    then: Callable[[Trial], object] = lambda _: None

    @classmethod
    def read(cls, path: Path) -> Self:
        """Return the case in a file."""
        fields = yaml.safe_load(path.read_text())
        parts = {name: fields[name] for name in ("follow", "bootstrap", "before", "after")}
        return cls(**parts, cause=fields.get("cause") or "")

    @property
    def is_argo_cd(self) -> bool:
        """True for an Application."""
        return self.follow.startswith("application/")


class Trial:
    """A case in its own namespace and repository. It knows the last `commit` and `version`."""

    def __init__(self, namespace: Namespace, case: Case) -> None:
        self.namespace, self.case = namespace, case
        self.repository = Repository(namespace)
        self.root = self._filled(case.follow)
        self.home = "argocd" if case.is_argo_cd else namespace.name
        self.commit = self.version = ""
        self.user = User(namespace.cluster, kubeconfig("admin"))

    def begin(self) -> None:
        """Push the first commit, and wait until it is up."""
        self.push(self.case.before)
        self.namespace.cluster.kubectl("apply", "-f=-", stdin=self._filled(self.case.bootstrap))
        until(lambda: self.commit in self.statuses() and "NotFound" not in self._root(), self._root)
        done = self.run(self.command())
        assert done.status == 0, done

    def restrict_user(self) -> None:
        """Give later commands only the role `view` in the namespace, and the tool's kinds."""
        self.user = User.viewer(self.namespace, everywhere=False)
        account = f"--serviceaccount={self.namespace.name}:viewer"
        kinds = "--resource=applications.argoproj.io" if self.case.is_argo_cd else _FLUX_KINDS
        for words in (
            ("role", self.namespace.name, "--verb=list,watch", kinds),
            ("rolebinding", self.namespace.name, f"--role={self.namespace.name}", account),
        ):
            self.namespace.cluster.kubectl("-n", self.home, "create", *words)

    def push(self, changes: Files) -> str:
        """Push a commit, and return its hash. The tool does not know yet."""
        files = {self._filled(path): text and self._filled(text) for path, text in changes.items()}
        self.commit = self.repository.push(files)
        if found := _VERSION.search("".join(filter(None, changes.values()))):
            self.version = found[1]
        if "OCIRepository" in self.case.bootstrap:
            self.repository.push_image()
        return self.commit

    def notify(self) -> None:
        """Do what a webhook would."""
        if self.case.is_argo_cd:
            self.namespace.cluster.kubectl(
                "-n=argocd", "annotate", self.root, "--overwrite", REFRESH
            )
        else:
            self.repository.notify_flux("gitrepositories,ocirepositories")

    def land(self, changes: Files, sign: str) -> None:
        """Push a commit, and wait until the tool's statuses contain a text."""
        self.push(changes)
        self.notify()
        until(lambda: sign.replace("COMMIT", self.commit) in self.statuses(), self.statuses)

    def statuses(self) -> str:
        """Return the statuses of the tool's objects."""
        if self.case.is_argo_cd:
            return self._root()
        kinds = "kustomizations,helmreleases"
        return self.namespace.kubectl("get", kinds, "-o=jsonpath={.items[*].status}")

    def command(self, *options: str, revision: str = "HEAD") -> list[str]:
        """Return our command."""
        timeout = f"--timeout={TIMEOUT_SECONDS}"
        return [
            *CLI,
            "rollout",
            self.root,
            "-n",
            self.home,
            "--revision",
            revision,
            timeout,
            *options,
        ]

    def start(self, words: list[str], folder: Path | None = None) -> subprocess.Popen[str]:
        """Start a command, by default in the clone."""
        return subprocess.Popen(
            self.namespace.cluster.inside("setpriv", "--pdeathsig", "KILL", *words),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=self.user.variables | {"HOME": f"{self.repository.clone}-home"},
            cwd=folder or self.repository.clone,
        )

    def run(self, words: list[str], folder: Path | None = None) -> Done:
        """Run a command."""
        began = time.monotonic()
        with self.start(words, folder) as process:
            stdout, stderr = process.communicate()
        return Done(process.returncode, stdout, stderr, time.monotonic() - began)

    def up_since(self) -> float:
        """Return when the last pod has become ready or has ended, in seconds since 1970."""
        conditions = (item for pod in self.namespace.pods() for item in pod["status"]["conditions"])
        times = (item["lastTransitionTime"] for item in conditions if item["type"] == "Ready")
        return max((datetime.fromisoformat(text).timestamp() for text in times), default=0)

    def is_live(self) -> bool:
        """Return True if the tool and the pods have the commit, and all workloads are ready."""
        variables = "-o=jsonpath={.items[*].spec.template.spec.containers[*].env[*].value}"
        has_version = self.version in (
            "",
            *self.namespace.kubectl("get", "deployments", variables).split(),
        )
        return has_version and self.commit in self.statuses() and not self.namespace.unready()

    def generations(self) -> str:
        """Return a text that changes with the spec of each workload."""
        fields = "-o=jsonpath={range .items[*]}{.metadata.name} {.metadata.generation} {end}"
        return self.namespace.kubectl("get", "deployments,statefulsets,daemonsets", fields)

    def end(self) -> None:
        """Delete the Application, or it would fill the namespace again."""
        if self.case.is_argo_cd:
            self.namespace.cluster.kubectl("-n=argocd", "delete", self.root, "--wait=false")

    def _root(self) -> str:
        get = ("-n", self.home, "get", self.root, "-o=jsonpath={.status}")
        return self.namespace.cluster.kubectl(*get, check=False)

    def _filled(self, text: str) -> str:
        text = text.replace("REPOSITORY", self.repository.url)
        return text.replace("NAMESPACE", self.namespace.name)


@contextmanager
def begun(cluster: Cluster, name: str, case: Case) -> Iterator[Trial]:
    """Yield a trial whose first commit is up."""
    if case.is_argo_cd:
        with exclusively():
            argo_cd.start()
    # The name of a HelmChart contains that of the namespace.
    with Namespace(cluster, name[:20]) as namespace:
        trial = Trial(namespace, case)
        try:
            trial.begin()
            yield trial
        finally:
            trial.end()


@dataclass(frozen=True)
class Verdict:
    """How a command has ended.

    seconds: since the tool has learnt of the push. They are negative for an earlier end.
    was_live: whether the commit was live at that moment, and no workload has changed since.
    lag: the seconds since the last pod has become ready, or since the tool has learnt of the push.
    """

    done: Done
    seconds: float
    was_live: bool
    lag: float


def verdicts(trial: Trial, commands: Callable[[Trial], list[list[str]]]) -> list[Verdict]:
    """Push the case's commit, and run some commands side by side."""
    trial.case.prepare(trial)
    trial.push(trial.case.after)

    def run(words: list[str]) -> tuple[str, Verdict]:
        done = trial.run(words)
        end, generations, is_live = time.time(), trial.generations(), trial.is_live()
        return generations, Verdict(done, end - fetch, is_live, end - max(trial.up_since(), fetch))

    fetch = time.time() + FETCH_DELAY_SECONDS
    with ThreadPoolExecutor() as pool:
        running = pool.map(run, commands(trial))
        time.sleep(FETCH_DELAY_SECONDS)
        trial.notify()
        trial.case.then(trial)
        ends = list(running)
    time.sleep(_SETTLE_SECONDS)
    last = trial.generations()
    return [item if seen == last else replace(item, was_live=False) for seen, item in ends]
