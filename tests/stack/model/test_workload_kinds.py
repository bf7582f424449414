"""A further kind of workload needs only its row. These tests add OpenKruise's CloneSet."""

import json
import sys
from pathlib import Path

import pytest

from harness.builders import Json, service, shell, with_pod, workload
from harness.process import run
from service_precheck.stack.model.objects import workload_kinds

pytestmark = pytest.mark.slow

CLONE_SET = {"apiVersion": "apps.kruise.io/v1alpha1", "kind": "CloneSet"}
WITH_ROW = f"""
import {workload_kinds.__name__} as table
table.WORKLOAD_KINDS += (table.WorkloadKind("CloneSet", "clonesets", "apps.kruise.io"),)
"""
CLI = WITH_ROW + "from service_precheck.cli.precheck import main; main()"
WHY = f"""{WITH_ROW}
import json, sys
sys.path.insert(0, {str(Path(__file__).parents[3])!r})
from tests.stack.snapshot import Snapshot
print(json.dumps(Snapshot(0, json.loads(sys.argv[1]), {{}}).document("cloneset/web")))
"""


def clone_set(name: str, *targets: str) -> Json:
    main = shell("serve", "main", CACHE_URL="redis://cache.example.org:6379")
    return with_pod(workload(name, *targets), containers=[main]) | CLONE_SET


@pytest.mark.parametrize(
    ("subcommand", "expected"),
    [("lint", "[cycle]"), ("graph", "cache.example.org")],
)
def test_files(subcommand: str, expected: str, tmp_path: Path) -> None:
    """The commands see the waits and addresses in its template."""
    items = [clone_set("web", "api:80"), clone_set("api", "web:80"), service("web"), service("api")]
    (tmp_path / "all.yaml").write_text("\n---\n".join(map(json.dumps, items)))
    done = run(subcommand, str(tmp_path), command=[sys.executable, "-c", CLI])
    assert expected in done.stdout, done.stderr


def test_cluster() -> None:
    """`why` requests the kind, and applies its rules for workloads."""
    web = workload("web", replicas=0) | CLONE_SET
    web["metadata"]["namespace"] = "shop"
    done = run(json.dumps([web]), command=[sys.executable, "-c", WHY])
    assert done.status == 0, done.stderr
    (cause,) = json.loads(done.stdout)["causes"]
    assert (cause["kind"], cause["objects"]) == ("off", ["cloneset/web"])
