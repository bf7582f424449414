"""`precheck lint` reports a wait for a migration whose Job runs only after the waiting pod."""

import pytest

from harness.builders import Json, annotated, graph_of, release, service, shell, with_pod, workload
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.objects.base import HOOK, RELEASES

URL = "postgresql://app@db:5432/shop"
WAIT = f"{URL}#migration-tool=rails#migration=42"
POST_SYNC = {"argocd.argoproj.io/hook": "PostSync"}
PRE_SYNC = {"argocd.argoproj.io/hook": "PreSync"}
WAVE = "argocd.argoproj.io/sync-wave"


def job(annotations: dict[str, str], name: str = "migrate", **variables: str) -> Json:
    manifest = with_pod(workload(name, kind="Job"), containers=[shell("run", **variables)])
    manifest["metadata"]["annotations"] = annotations
    return manifest


def errors(*manifests: Json) -> list[Finding]:
    found = findings(graph_of(service("db", ports=[{"port": 5432}]), workload("db"), *manifests))
    return [finding for finding in found if finding.level is Level.ERROR]


@pytest.mark.parametrize(
    "option",
    ["migration-tool=rails#migration=42", "migration-dir=/app-image/sql", "column=orders.note"],
)
@pytest.mark.parametrize(
    ("annotations", "remedy"),
    [
        (POST_SYNC, "hook: Sync on migrate"),
        ({"helm.sh/hook": "post-install,post-upgrade"}, "make migrate a plain Job"),
        ({WAVE: "1"}, "give web a higher"),
    ],
)
def test_a_later_job(option: str, annotations: dict[str, str], remedy: str) -> None:
    """The remedy changes the order."""
    (error,) = errors(annotated(workload("web"), f"{URL}#{option}"), job(annotations, DB_URL=URL))
    assert (error.rule, error.subject.name) == (Rule.CYCLE, "web")
    assert "web waits for a migration" in error.problem
    assert remedy in error.remedy


@pytest.mark.parametrize(
    ("target", "jobs"),
    [
        (WAIT, [job({}, DB_URL=URL)]),
        (WAIT, [job({WAVE: "-1"}, DB_HOST="other")]),
        (URL, [job(POST_SYNC, DB_URL=URL)]),
        (f"{WAIT}#optional", [job(POST_SYNC, DB_URL=URL)]),
        (f"{WAIT}#timeout=1m#on-timeout=start", [job(POST_SYNC, DB_URL=URL)]),
        (f"any({WAIT}, example.com:80)", [job(POST_SYNC, DB_URL=URL)]),
        (WAIT, [job(POST_SYNC)]),
        (WAIT, [job(POST_SYNC, "smoke-test", DB_URL=URL)]),
        (WAIT, [job(POST_SYNC, DB_URL="postgresql://app@db:5432/reports")]),
        (WAIT, [job(POST_SYNC, DB_HOST="db", DB_NAME="reports")]),
        (WAIT, [job(POST_SYNC, DB_URL="postgresql://db.example.com/shop")]),
        (WAIT, [job(POST_SYNC, DB_URL=URL), job({}, "setup", DB_HOST="db")]),
        (WAIT, [job(POST_SYNC, DB_URL=URL), job(PRE_SYNC, "migrate-schema")]),
    ],
)
def test_no_proof(target: str, jobs: list[Json]) -> None:
    """The Job runs in time or has another database, the wait ends, or something else migrates."""
    assert errors(workload("web", target), *jobs) == []


@pytest.mark.parametrize(
    ("script", "count"), [("cp -R /app/migrations/. /sql", 1), ("./manage.py migrate", 0)]
)
def test_an_earlier_container(script: str, count: int) -> None:
    """It may migrate, unless it only copies the files for the gate."""
    web = workload("web", WAIT)
    web["spec"]["template"]["spec"]["initContainers"].insert(0, shell(script))
    assert len(errors(web, job(POST_SYNC, DB_HOST="db"))) == count


@pytest.mark.parametrize("is_visible", [False, True])
@pytest.mark.parametrize(("name", "count"), [("shop", 1), ("reports", 0)])
@pytest.mark.parametrize("field", ["env", "envFrom"])
def test_a_url_in_a_secret(field: str, name: str, count: int, *, is_visible: bool) -> None:
    """The Job has the same database if it gets the same key."""

    def variables(secret: str) -> Json:
        if field == "envFrom":
            return {field: [{"secretRef": {"name": secret}}]}
        source = {"secretKeyRef": {"name": secret, "key": "DB_URL"}}
        return {field: [{"name": "DB_URL", "valueFrom": source}]}

    web, late = workload("web", "env(DB_URL)#migration-tool=rails#migration=42"), job(POST_SYNC)
    web["spec"]["template"]["spec"]["initContainers"][0] |= variables("shop")
    late["spec"]["template"]["spec"]["containers"][0] |= variables(name)
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "shop"}}
    secrets = [secret | {"stringData": {"DB_URL": URL}}] if is_visible else []
    assert len(errors(web, late, *secrets)) == count


def hooks(*events: str) -> list[Json]:
    """Return a migration for each value of Helm's annotation."""
    return [job({HOOK: event}, f"migrate-{at}", DB_URL=URL) for at, event in enumerate(events)]


@pytest.mark.parametrize(
    ("events", "operation"),
    [
        (["post-upgrade"], "upgrade"),
        (["pre-install,post-upgrade"], "upgrade"),
        (["post-upgrade", "pre-install"], "upgrade"),
        (["post-install", "pre-upgrade"], "install"),
        (["post-install,post-upgrade"], "install"),
    ],
)
def test_a_hook_after_the_pods(events: list[str], operation: str) -> None:
    """Each operation of Helm runs only its own hooks. A deadlock in both appears once."""
    (error,) = errors(workload("web", WAIT), *hooks(*events))
    assert error.rule == Rule.CYCLE
    assert f"helm {operation} --wait creates the post-{operation} hook migrate-0" in error.problem
    assert "make migrate-0 a plain Job" in error.remedy


@pytest.mark.parametrize(
    "jobs",
    [
        hooks("pre-install,pre-upgrade"),
        hooks("pre-install,pre-upgrade", "post-upgrade"),
        [*hooks("post-upgrade"), job({}, DB_URL=URL)],
        [*hooks("pre-install"), job({HOOK: "post-upgrade"}, "smoke-test", DB_URL=URL)],
    ],
)
def test_an_upgrade_without_a_late_migration(jobs: list[Json]) -> None:
    """Another Job migrates in time, or the late hook is not a migration."""
    assert errors(workload("web", WAIT), *jobs) == []


def test_the_old_pods_serve_during_an_upgrade() -> None:
    """A pre-upgrade hook may wait for the database of its own chart."""
    assert errors(workload("migrate", "db:5432", kind="Job", hook="pre-upgrade")) == []


@pytest.mark.parametrize(("event", "count"), [("post-upgrade", 1), ("pre-install,post-upgrade", 0)])
def test_a_wait_for_the_hook_itself(event: str, count: int) -> None:
    """It never ends, unless the installation has left a Job with this name."""
    found = errors(workload("web", "kube://job/migrate-0"), *hooks(event))
    assert [error.rule for error in found].count(Rule.CYCLE) == count


@pytest.mark.parametrize(("operation", "count"), [("install", 1), ("upgrade", 0)])
def test_a_helm_release_that_does_not_wait(operation: str, count: int) -> None:
    """Flux has a separate `disableWait` for upgrades."""
    group = RELEASES["HelmRelease"]
    members = [workload("web", WAIT), *hooks("pre-install,post-upgrade")]
    for member in members:
        member["metadata"]["labels"] = {f"{group}/name": "shop", f"{group}/namespace": "default"}
    shop = release("shop", kind="HelmRelease")
    shop["metadata"]["namespace"] = "default"
    shop["spec"][operation] = {"disableWait": True}
    assert len(errors(shop, *members)) == count
