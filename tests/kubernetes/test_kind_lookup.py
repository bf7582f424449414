"""Custom kinds. The client queries the API server for their group, version and names."""

from pathlib import Path

import pytest

from harness.attempts import Ask
from service_precheck.core.errors import NotReady
from service_precheck.kubernetes import client, kind_lookup
from service_precheck.kubernetes.access import Access
from service_precheck.net.attempt import Attempt, Shared
from tests.kubernetes.api_groups import in_versions, served
from tests.kubernetes.objects import Object
from tests.kubernetes.scripted import ApiServer, listed, named, ok, status, watching


def test_each_name_of_a_kind_is_looked_up_once(api: ApiServer, config: Path) -> None:
    """The client remembers what it found out about a kind.

    After `forget`, it queries the server again.
    """
    api.paths["/apis/example.org"] = ok({"preferredVersion": {"version": "v1beta2"}})
    gadgets: Object = {"name": "gadgets", "singularName": "gadget", "kind": "Gadget"}
    gadgets |= {"namespaced": True, "shortNames": ["gg"]}
    found = {"resources": [gadgets, {"name": "gadgets/status"}]}
    api.paths["/apis/example.org/v1beta2"] = ok(found)
    api.lists = [listed("5", named("one"))]
    for word in ("gadget", "gadget", "gadgets"):
        verdict = next(watching(f"kube://{word}.example.org/one#kubeconfig={config}"))
        assert verdict.seen == "gadget one in shop has no status yet"
    gadgets["namespaced"] = False
    access = Access("127.0.0.1", api.port, "", None, lambda _: "")
    kind_lookup.forget("gadget.example.org", client.Client(access, Attempt(0.0, Shared())))
    with pytest.raises(NotReady) as error:
        next(watching(f"kube://shop/gadget.example.org/one#kubeconfig={config}"))
    assert "a gadget has no namespace" in error.value.verdict.seen
    assert api.requests.count("/apis/example.org/v1beta2") == 3
    assert "/apis/example.org/v1beta2/namespaces/shop/gadgets?" in api.requests[-3]


def test_kind_is_found_in_any_version_of_its_group(api: ApiServer, config: Path, ask: Ask) -> None:
    """The client searches the group's preferred version first, then the others.

    It stops when it finds the kind.
    """
    api.paths["/apis/example.org"] = in_versions("v1", "v1beta3", "v1beta2")
    api.paths["/apis/example.org/v1"] = served("receiver")
    api.paths["/apis/example.org/v1beta2"] = status(404)
    api.paths["/apis/example.org/v1beta3"] = served("alert", "receiver")
    api.lists = [listed("1", named("a"))]

    def check(kind: str) -> tuple[str | None, list[str]]:
        api.requests.clear()
        cause = ask(f"kube://{kind}/a#exists#kubeconfig={config}").cause
        return cause, [path.partition("?")[0].removeprefix("/apis/") for path in api.requests]

    group = ["example.org", "example.org/v1"]
    others = ["example.org/v1beta2", "example.org/v1beta3"]
    assert check("receiver.example.org") == (
        None,
        [*group, "example.org/v1/namespaces/shop/receivers"],
    )
    alerts = "example.org/v1beta3/namespaces/shop/alerts"
    assert check("alert.example.org") == (None, [*group, *others, alerts])
    assert check("alerts.v1beta3.example.org") == (None, [others[1], alerts])
    assert check("alert.v1.example.org") == ("missing-object", group[1:])
    assert check("gadget.example.org") == ("missing-object", [*group, *others])
    api.paths["/apis/example.org/v1"] = status(503)
    kind_lookup._found.clear()
    assert check("alert.example.org") == ("not-ready", group)


def test_missing_kind_is_looked_up_every_ten_seconds(api: ApiServer, config: Path) -> None:
    """If a kind does not exist, all its targets share one request. The next one follows after ten
    seconds."""
    api.paths["/apis/example.org"] = status(404)
    seen = []
    for name in ("one", "two", "three"):
        with pytest.raises(NotReady) as error:
            next(watching(f"kube://gadget.example.org/{name}#kubeconfig={config}"))
        verdict = error.value.verdict
        assert verdict.cause == "missing-object"
        assert verdict.inconclusive
        seen.append(verdict.retry_after)
    assert api.requests == ["/apis/example.org"]
    assert seen[0] == 10.0
    assert 9.0 < (seen[2] or 0) <= 10.0
