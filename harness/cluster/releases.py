"""Releases for `precheck rollout`: broken ones, and healthy ones that look broken for a while.

A model wrote those in `blind_releases` without sight of the rules.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from harness.cluster.asking import SWAPS
from harness.cluster.helpers import IMAGES, ROOT, Namespace, Object, new
from harness.cluster.workloads import BUSYBOX, job, server, template, workload
from tools.cluster import images
from tools.cluster.daemons import nodes

STACKS = ROOT / "tests/stack/stacks"
BLIND = Path(__file__).with_name("blind_releases")
LATE_IMAGE = "registry.invalid/late:1"
Change = Callable[[Namespace], object]


@dataclass(frozen=True)
class Release:
    """The objects of a release, and what happens around it.

    before: the objects that have been there for `head_start` seconds.
    later: the changes that follow, by their seconds after the release.
    kinds, roots: the kinds of its causes, and the objects to correct. A healthy one has none.
    """

    name: str
    objects: Sequence[Object]
    before: Sequence[Object] = ()
    head_start: int = 40
    later: Mapping[int, Change] = field(default_factory=dict)
    kinds: frozenset[str] = frozenset()
    roots: frozenset[str] = frozenset()

    @property
    def has_probes(self) -> bool:
        """True if all its servers have readiness probes, and it has no Job."""
        pods = [item["spec"]["template"]["spec"] for item in self.workloads]
        return all("readinessProbe" in item for pod in pods for item in pod["containers"])

    @property
    def names(self) -> list[str]:
        """The workloads, as kubectl names them."""
        return [f"{item['kind']}/{item['metadata']['name']}" for item in self.workloads]

    @property
    def workloads(self) -> list[Object]:
        """The objects that run pods."""
        return [item for item in self.objects if "template" in item.get("spec", {})]


def _read(path: Path) -> list[Object]:
    text = path.read_text() if path.exists() else ""
    for written, instead in SWAPS.items():
        text = text.replace(written, instead)
    return list(filter(None, yaml.safe_load_all(text)))


def _applying(*objects: Object) -> Change:
    return lambda namespace: namespace.apply(*objects)


def _stack(name: str) -> Release:
    lines = (STACKS / name / "expected.txt").read_text().splitlines()
    expected = dict(line.partition(": ")[::2] for line in lines)
    kinds, roots = expected["kinds"].split(), expected["root"].lower().split(", ")
    objects = _read(STACKS / name / "manifests.yaml")
    return Release(name, objects, kinds=frozenset(kinds), roots=frozenset(roots))


def _blind(folder: Path) -> Release:
    later = {
        int(path.stem.removeprefix("after-")): _applying(*_read(path))
        for path in folder.glob("after-*.yaml")
    }
    before = _read(folder / "before.yaml")
    return Release(folder.name, _read(folder / "release.yaml"), before, later=later)


def _app(name: str, container: Object, pod: Object | None = None, **spec: object) -> Object:
    own = template(name, container, **pod or {})
    return workload("Deployment", name, container, **spec, template=own)


def _service(name: str) -> Object:
    return new("Service", name, spec={"selector": {"app": name}, "ports": [{"port": 8000}]})


def _gated(*targets: str) -> Object:
    gate = {"name": "precheck", "image": IMAGES["service-precheck"], "args": list(targets)}
    return _app("shop", server(), {"initContainers": [gate]})


def _retried(script: str) -> Object:
    """Return a Job whose attempts share a folder."""
    mount = {"volumeMounts": [{"name": "state", "mountPath": "/state"}]}
    container = {"name": "main", "image": BUSYBOX, "command": ["sh", "-c", script], **mount}
    volumes = [{"name": "state", "emptyDir": {}}]
    pod = template("migrate", container, restartPolicy="OnFailure", volumes=volumes)
    return new("Job", "migrate", "batch/v1", spec={"template": pod})


def _push_image(_namespace: Namespace) -> None:
    for node in nodes():
        images.add_name(node, BUSYBOX, LATE_IMAGE)


def _label_node(namespace: Namespace) -> None:
    namespace.kubectl("label", "nodes", "--all", "--overwrite", "pool=late")


def _broken_upgrade(name: str, container: Object, kind: str, root: str) -> Release:
    before = [_app("shop", server(), replicas=2)]
    objects = [_app("shop", container, replicas=2)]
    return Release(name, objects, before, 20, kinds=frozenset([kind]), roots=frozenset([root]))


_SHOP = _app("shop", server())
_NEEDS_DB = _app("shop", server("nc db 8000 </dev/null || exit 1"))
_SILENTLY_NEEDS_DB = _app("shop", server("nc db 8000 </dev/null 2>/dev/null || exit 1"))
_SLOW_DB = server("sleep 60")
_WITH_SECRET = server(envFrom=[{"secretRef": {"name": "settings"}}])
_SECRET = new("Secret", "settings", stringData={"A": "b"})
_WITH_ACCOUNT = _app("shop", server(), {"serviceAccountName": "shop"})
_CRASHING = server("echo cannot parse the settings; exit 1")
_VERSION_2 = server(env=[{"name": "VERSION", "value": "2"}])
_ONE_BY_ONE = {"rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}}
_SHORT_LIVED_JOB = job("migrate", "sleep 5")
_SHORT_LIVED_JOB["spec"]["ttlSecondsAfterFinished"] = 0
_STATE = {"volumes": [{"name": "state", "emptyDir": {}}]}
_CRASHES_TWICE = server(
    "echo >>/state/runs; [ $(wc -l </state/runs) -gt 2 ] || exit 1",
    volumeMounts=[{"name": "state", "mountPath": "/state"}],
)

# The database never becomes ready, so nothing changes.
IDLE = Release("idle", [_gated("db:8000"), _service("db"), _app("db", server("sleep 9999"))])
BROKEN = (
    *map(_stack, ("storage-class-missing", "secret-missing", "image-cannot-be-pulled")),
    *map(_stack, ("crash-with-last-words", "migration-failed", "selector-matches-nobody")),
    *map(_stack, ("port-not-in-the-service", "name-misspelt", "scaled-to-zero")),
    *map(_stack, ("a-name-proved-nothing", "readiness-waits-for-who-waits")),
    *map(_stack, ("two-wait-for-each-other", "waits-for-itself", "somebody-elses-wait-loop")),
    *map(_stack, ("two-causes", "one-cause-and-many-who-wait")),
    _broken_upgrade("upgrade-crashes", _CRASHING, "crash", "deployment/shop"),
    _broken_upgrade("upgrade-lacks-a-secret", _WITH_SECRET, "missing", "secret/settings"),
    _broken_upgrade(
        "upgrade-mistypes-the-image",
        server(image="registry.invalid/shop:2"),
        "image",
        "deployment/shop",
    ),
)
HEALTHY = (
    Release("database-is-slow", [_NEEDS_DB, _service("db"), _app("db", _SLOW_DB)]),
    Release(
        "silent-crash-until-database",
        [_SILENTLY_NEEDS_DB, _service("db"), _app("db", server("sleep 100"))],
    ),
    Release(
        "database-without-a-probe",
        [
            _NEEDS_DB,
            _service("db"),
            _app("db", {k: v for k, v in _SLOW_DB.items() if k != "readinessProbe"}),
        ],
    ),
    Release("secret-is-late", [_app("shop", _WITH_SECRET)], later={40: _applying(_SECRET)}),
    Release("image-is-late", [_app("shop", server(image=LATE_IMAGE))], later={30: _push_image}),
    Release(
        "node-is-late",
        [_app("shop", server(), {"nodeSelector": {"pool": "late"}})],
        later={45: _label_node},
    ),
    Release("probe-fails-for-100-s", [_app("shop", server("sleep 100"))]),
    Release(
        "slow-start-complains-about-tracing",
        [_app("shop", server("nc collector 4317 </dev/null; sleep 100"))],
    ),
    Release("job-fails-twice", [_retried("echo >>/state/runs; [ $(wc -l </state/runs) -gt 2 ]")]),
    Release("job-is-deleted-at-once", [_SHORT_LIVED_JOB, _SHOP]),
    Release(
        "gate-waits-for-a-migration",
        [
            _gated("db:8000"),
            _service("db"),
            job("migrate", "sleep 90"),
            _app("db", server("sleep 90")),
        ],
    ),
    Release(
        "upgrade-one-by-one",
        [_app("shop", _VERSION_2, replicas=3, strategy=_ONE_BY_ONE)],
        [_app("shop", server(), replicas=3, strategy=_ONE_BY_ONE)],
    ),
    Release(
        "each-new-pod-crashes-twice",
        [_app("shop", _CRASHES_TWICE, _STATE, replicas=5, strategy=_ONE_BY_ONE)],
        [_app("shop", server(), replicas=5, strategy=_ONE_BY_ONE)],
    ),
    Release(
        "upgrade-repairs-a-missing-command",
        [_app("shop", server(), replicas=3, minReadySeconds=15)],
        [_app("shop", server(command=["shop-server"]), replicas=3)],
    ),
    Release(
        "account-was-missing-for-3-min",
        [new("ServiceAccount", "shop"), _WITH_ACCOUNT],
        [_WITH_ACCOUNT],
        head_start=180,
    ),
)
HEALTHY_BLIND = tuple(map(_blind, sorted(BLIND.iterdir())))
