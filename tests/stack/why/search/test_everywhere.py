"""`why -A` answers for the whole cluster, and names each cause once."""

import json
from textwrap import wrap

import jsonschema
import pytest

from harness.process import call
from service_precheck.stack.why.answer import show
from service_precheck.stack.why.search.everywhere import why_everywhere
from tests.stack.snapshot import STACKS, Replay, Snapshot

SCHEMA = json.loads((STACKS.parents[2] / "docs/schemas/why-v1.json").read_text())


def cluster_of(**stacks):
    """Return a cluster with each stack in a namespace. They share the namespace `elsewhere`."""
    whole = Snapshot(0, [], {})
    for namespace, name in stacks.items():
        snapshot = Snapshot.of(name)
        whole.now = max(whole.now, snapshot.now)
        text = json.dumps(snapshot.objects).replace(
            '"namespace": "shop"', f'"namespace": "{namespace}"'
        )
        whole.objects += (item for item in json.loads(text) if item not in whole.objects)
        whole.logs |= {
            key.replace("shop/", f"{namespace}/", 1): log for key, log in snapshot.logs.items()
        }
    return whole


def ask(snapshot):
    return why_everywhere(Replay(snapshot), logs=True)


def test_one_cause_for_several_namespaces():
    """Three teams wait for the database of a fourth."""
    answer = ask(cluster_of(**dict.fromkeys("abc", "cause-in-another-namespace"), d="all-is-up"))
    document = show.document(answer)
    jsonschema.validate(json.loads(json.dumps(document)), SCHEMA)
    (cause,) = document["causes"]
    assert [name.split("/")[0] for name in cause["workloads"]] == ["a", "b", "c", "elsewhere"]
    assert cause["command"].endswith(" -n elsewhere")
    assert "\n".join(show.text(answer)).count(cause["text"]) == 1


def test_equal_names_in_different_namespaces():
    """Each namespace lacks a Secret of its own, but all lack the same storage class."""
    snapshot = cluster_of(
        a="secret-missing", b="secret-missing", c="storage-class-missing", d="storage-class-missing"
    )
    causes = show.document(ask(snapshot))["causes"]
    assert [[name.split("/")[0] for name in cause["objects"]] for cause in causes] == [
        ["c", "d"],
        ["a"],
        ["b"],
    ]


@pytest.mark.parametrize(
    "stacks",
    [
        ["all-is-up"],
        ["slow-but-well"],
        ["ingress-leads-nowhere"],
        ["two-causes", "name-misspelt"] * 3,
    ],
)
def test_the_headline_fits_on_two_lines(stacks):
    """So it does with several causes and long names."""
    snapshot = cluster_of(**{f"{'n' * 60}{at}": name for at, name in enumerate(stacks)})
    headline = next(show.text(ask(snapshot)))
    assert len(wrap(headline, 80)) <= 2


def test_the_requests_do_not_grow_with_the_namespaces():
    """Each kind is listed once, and the logs of ready pods stay unread."""
    few, many = (cluster_of(**{f"n{at}": "all-is-up" for at in range(n)}) for n in (1, 8))
    assert "not read" in ask(few).notes[-1]
    ask(many)
    assert sorted(many.requests) == sorted(few.requests)
    assert not [request for request in many.requests if request.startswith("logs")]


@pytest.mark.parametrize(("forbidden", "status"), [(set(), 1), ({"--all-namespaces"}, 2)])
def test_the_command(monkeypatch, forbidden, status):
    """Somebody who may read only one namespace learns what to write."""
    snapshot = Snapshot.of("secret-missing")
    snapshot.forbidden = forbidden
    snapshot.replace_cluster(monkeypatch)
    done = call("why", "-A")
    assert done.status == status
    assert ("write -n NAMESPACE" in done.stderr) == bool(forbidden)
