"""`precheck lint` reports a wait for a migration whose Job runs only after the waiting pod."""

import pytest

from harness.builders import Json, annotated, graph_of, service, shell, with_pod, workload
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.lint.rules import findings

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
