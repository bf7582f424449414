"""Early starts and blocked pods in five releases with migrations, for each way to wait.

Flux releases the migrations example, as in `harness.cluster.migrations.story`. Each variant
replaces the annotation of the shop. The Job keeps its own gate, which waits for the database.
"""

import sys
from collections.abc import Callable, Iterator

import yaml

from bench.competitors import GATE, WAIT4X, Programs
from bench.results import Goal, Row
from harness.cluster.helpers import IMAGES, Cluster, Namespace, Object
from harness.cluster.migrations.deployers import FluxDeployer, repository
from harness.cluster.migrations.story import Releases, Step
from harness.cluster.migrations.versions import FAILING, load_images
from harness.cluster.policy import HARDENED
from harness.cluster.repository import Repository
from tools.cluster import services

from .environment import WAIT4X_IMAGE, running_cluster, wait4x_archive

# A gate whose target is ready opens within about a second.
PATIENCE_SECONDS = 20
ROUNDS = 3

Files = dict[str, str]


def with_init_containers(version: int, *containers: Object) -> Files:
    """Return the repository of a version, with init containers in place of the annotation."""
    files = repository(version)
    shop = yaml.safe_load(files["shop.yaml"])
    del shop["spec"]["template"]["metadata"]["annotations"]
    pod = shop["spec"]["template"]["spec"]
    pod["initContainers"] = [each | {"securityContext": HARDENED} for each in containers]
    pod["automountServiceAccountToken"] = True
    return files | {"shop.yaml": yaml.safe_dump(shop)}


def with_job(version: int, name: str = "migrate") -> Files:
    """Return a repository in which the shop waits for the Job, which has this name."""
    gate = {"name": "precheck", "image": IMAGES["service-precheck"], "args": [f"kube://job/{name}"]}
    files = with_init_containers(version, gate)
    job = yaml.safe_load(files["migrate.yaml"])
    job["metadata"]["name"] = name
    return files | {"migrate.yaml": yaml.safe_dump(job)}


def with_versioned_job(version: int) -> Files:
    """Return a repository in which the shop waits for a Job with the version in its name."""
    return with_job(version, f"migrate-{version}")


def with_wait4x(version: int) -> Files:
    """Return a repository in which wait4x waits for the newest table of this version."""
    table = "orders" if version == FAILING else "products"
    database = "app:$(DB_PASSWORD)@tcp(database:3306)/shop"
    gate = {
        "name": "precheck",
        "image": WAIT4X_IMAGE,
        "args": ["mysql", database, f"--expect-table={table}", "--timeout=0"],
        "envFrom": [{"secretRef": {"name": "database"}}],
    }
    return with_init_containers(version, gate)


VARIANTS: dict[str, Callable[[int], Files]] = {
    GATE: repository,
    "Job, fixed name": with_job,
    "Job, versioned name": with_versioned_job,
    WAIT4X: with_wait4x,
    "no gate": with_init_containers,
}


def measure(programs: Programs, *, quick: bool) -> Iterator[Row]:
    """Yield two rows for each step. Each sample is the number of pods in one round: 0 or 1."""
    runs: dict[str, list[Releases]] = {variant: [] for variant in VARIANTS}
    wait4x = wait4x_archive(programs)
    with running_cluster() as cluster:
        cluster.load(services.archive())
        cluster.load(wait4x)
        load_images(cluster)
        for _ in range(1 if quick else ROUNDS):
            for variant in VARIANTS:
                runs[variant].append(run_story(cluster, variant))
    never = Goal(0, figure="max")
    for step in Step:
        early, blocked = {}, {}
        for variant, rounds in runs.items():
            early[variant] = [float(step in releases.early_starts) for releases in rounds]
            blocked[variant] = [float(step in releases.blocked_pods) for releases in rounds]
        name = step.value
        yield Row(f"migrations/early/{name}", "pods", early, never)
        yield Row(f"migrations/blocked/{name}", "pods", blocked, never)


def run_story(cluster: Cluster, variant: str) -> Releases:
    """Run the story in a new namespace, whose pods may read all its Jobs."""
    with Namespace(cluster, variant) as namespace:
        account = f"--serviceaccount={namespace.name}:default"
        namespace.kubectl("create", "role", "jobs", "--verb=list,watch", "--resource=jobs")
        namespace.kubectl("create", "rolebinding", "jobs", "--role=jobs", account)
        releases = Releases(
            namespace, FluxDeployer(Repository(namespace), VARIANTS[variant]), PATIENCE_SECONDS
        )
        for step in releases.run():
            print(f"  {variant}: {step.value}", file=sys.stderr, flush=True)
        namespace.kubectl("delete", "kustomization", "shop")
    return releases
