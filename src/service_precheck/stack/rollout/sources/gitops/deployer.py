"""The deployer for a commit. Flux or Argo CD does the work, and this only reads their statuses."""

from service_precheck.core.errors import invalid
from service_precheck.stack.inputs.requests import Source
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.releases import Release as FluxRelease
from service_precheck.stack.rollout.release import Release, Revision, Stage

from .argo_cd import follow_application
from .commit import Commit
from .flux.tree import follow_release
from .objects import Objects
from .trace import Trace


class GitOps:
    """Follows a commit through a Kustomization, a HelmRelease or an Application.

    `start` is the cluster's time at the start of the command, and `timeout` is in seconds.
    """

    requests = 0

    def __init__(self, root: Reference, commit: Commit, start: float, timeout: float) -> None:
        self._root = root
        self._commit = commit
        self._start = start
        self._deadline = start + timeout
        self._forbidden: set[str] = set()
        self._began = 0.0

    def is_working(self) -> bool:
        """Return False, because we have started no program."""
        return False

    def release(self, cluster: Source) -> Release:
        """Return the part of the release that the commit has reached. Raises UsageError."""
        root = self._root
        objects = Objects(cluster, self._forbidden)
        trace = Trace(self._commit, objects, self._start, cluster.now(), self._deadline)
        if root.kind == "application":
            application = trace.objects.get(Application, root)
            follow_application(trace, _existing(application, root, "argocd"))
        else:
            # A child's spec is up to date only if we have read its parent's status first.
            trace.objects.kustomizations(root)
            release = trace.objects.get(FluxRelease, root)
            follow_release(trace, _existing(release, root, "flux-system"))
        # A later commit must not make the faults of ours look old.
        self._began = self._began or trace.began
        return Release(
            root.namespace,
            tuple(trace.members.values()),
            stage=Stage.WORKING if trace.holds else Stage.DONE,
            began=self._began or self._start,
            revision=Revision(root, self._commit.hash, self._commit.later),
            holds=tuple(trace.holds.values()),
            doubts=tuple(trace.doubts),
        )


def _existing[Root](found: Root | None, root: Reference, usual: str) -> Root:
    if found is None:
        problem = f"there is no {root} in the namespace {root.namespace}"
        example = "" if root.namespace == usual else f", such as -n {usual}"
        advice = (
            f"check the name and the namespace{example}; if the commit adds it, follow its parent"
        )
        raise invalid(problem, advice)
    return found
