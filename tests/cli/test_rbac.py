"""The manifests that `precheck rbac` prints.

`tests/cluster/test_kube.py` tests on a real cluster that these manifests grant exactly the rights
that the gate needs.
"""

from pathlib import Path

import pytest
import yaml

from harness.process import Finished, call
from tests.kubernetes.scripted import ApiServer, kubeconfig, ok


def rbac(*arguments: str, **more: str) -> Finished:
    return call("rbac", *arguments, env=more)


def test_each_resource_has_one_rule() -> None:
    """Each namespace gets one role and one binding.

    The role has one rule for each resource, with the names of all its objects.
    """
    done = rbac(
        *("kube://job/a", "kube://job/b", "kube://cm/settings#key=x", "kube://shop/deploy/web"),
        *("--namespace", "front", "--service-account", "cart"),
    )
    assert done.status == 0
    first, binding, second, _ = yaml.safe_load_all(done.stdout)
    assert [first["metadata"]["namespace"], second["metadata"]["namespace"]] == ["front", "shop"]
    assert first["rules"] == [
        {
            "apiGroups": [""],
            "resources": ["configmaps"],
            "resourceNames": ["settings"],
            "verbs": ["list", "watch"],
        },
        {
            "apiGroups": ["batch"],
            "resources": ["jobs"],
            "resourceNames": ["a", "b"],
            "verbs": ["list", "watch"],
        },
    ]
    assert binding["subjects"] == [{"kind": "ServiceAccount", "name": "cart", "namespace": "front"}]
    assert binding["roleRef"]["name"] == first["metadata"]["name"] == "service-precheck-cart"
    assert second["metadata"]["name"] == "service-precheck-front:cart"


def test_accounts_do_not_replace_each_others_roles() -> None:
    """The manifests for two service accounts never contain the same object.

    So you can apply both, and neither replaces a role of the other.

    There is one exception: if you choose the same `--name` for two accounts in one namespace, their
    roles in this namespace have the same name.
    """
    accounts = [
        *(("front", "cart"), ("front", "cart2"), ("shop", "cart"), ("shop", "front-cart")),
        *(("front-cart", "a"), ("front", "cart-a"), ("shop", "front.cart"), ("a", "shop")),
    ]

    def printed(*more: str) -> list[tuple[str, str, str]]:
        found = []
        for namespace, account in accounts:
            whose = ("--namespace", namespace, "--service-account", account, *more)
            done = rbac("kube://job/a", "kube://shop/cm/b", "kube://node/n", *whose)
            for document in yaml.safe_load_all(done.stdout):
                metadata = document["metadata"]
                place = metadata.get("namespace", "")
                found.append((document["kind"], place, metadata["name"]))
        return found

    objects = printed()
    assert len(objects) == len(set(objects))
    assert {kind for kind, _, _ in objects} == {
        *("Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding")
    }
    own = {namespace for namespace, _ in accounts}
    shared = [document for document in printed("--name=gate") if document[2] != "gate"]
    assert len(shared) == len(set(shared))
    assert {place for _, place, _ in shared} - own == {""}


def test_selector_needs_all_objects_of_the_kind() -> None:
    """A selector needs the right to read all objects of its kind.

    So the rule contains no names, and replaces rules for single objects.
    """
    done = rbac(
        "kube://pod#selector=app=x", "kube://pod/y", "kube://svc/z", "kube://ds/d#same-node"
    )
    role, _ = yaml.safe_load_all(done.stdout)
    assert [(rule["resources"], rule.get("resourceNames")) for rule in role["rules"]] == [
        (["pods"], None),
        (["endpointslices"], None),
    ]


def test_cluster_wide_kind_needs_a_cluster_role() -> None:
    """Objects without a namespace need a ClusterRole. Its name contains the account's namespace, so
    that it is unique in the cluster."""
    done = rbac("all(kube://node/n, any(kube://job/a, tcp://b:1))", "--name", "gate")
    kinds = [document["kind"] for document in yaml.safe_load_all(done.stdout)]
    assert kinds == ["Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"]
    *_, binding = yaml.safe_load_all(done.stdout)
    assert binding["metadata"]["name"] == "gate-default:default"


def test_all_objects_need_the_whole_resource() -> None:
    """`all` needs a Role for all objects in the namespace, and `all-namespaces` needs a
    ClusterRole."""
    done = rbac(
        "kube://shop/pod#all", "kube://job#all-namespaces", "kube://pod#selector=a#same-node"
    )
    roles = [document for document in yaml.safe_load_all(done.stdout) if "rules" in document]
    assert [
        (
            role["kind"],
            role["metadata"].get("namespace"),
            rule["resources"],
            "resourceNames" in rule,
        )
        for role in roles
        for rule in role["rules"]
    ] == [
        ("Role", "default", ["pods"], False),
        ("Role", "shop", ["pods"], False),
        ("ClusterRole", None, ["jobs"], False),
    ]


def test_custom_kind_is_looked_up(tmp_path: Path) -> None:
    """For a custom kind, `precheck rbac` queries the API server for the resource's name.

    If that fails, the exit status is 1.
    """
    api = ApiServer()
    config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}")
    api.paths["/apis/example.org"] = ok({"preferredVersion": {"version": "v1"}})
    gadgets = {"name": "gadgets", "singularName": "gadget", "namespaced": False}
    api.paths["/apis/example.org/v1"] = ok({"resources": [gadgets]})
    done = rbac("kube://gadget.example.org/one", KUBECONFIG=str(config))
    role, _ = yaml.safe_load_all(done.stdout)
    assert role["kind"] == "ClusterRole"
    assert role["rules"][0]["resources"] == ["gadgets"]
    api.close()
    # The process remembers the first kind.
    done = rbac("kube://gizmo.example.org/one", KUBECONFIG=str(config))
    assert done.status == 1
    assert "refused the connection" in done.stderr
    assert "cannot look up the custom kind of kube://gizmo.example.org/one: " in done.stderr


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("tcp://a:1",), "so the gate needs no RBAC permissions"),
        (("kube://job/a", "--namespace", "a_b"), "is not a valid name"),
        (("kube://jobb/a",), "write kube://job/a"),
    ],
)
def test_errors(arguments: tuple[str, ...], message: str) -> None:
    """Wrong arguments end the command with status 2, and a message explains them."""
    done = rbac(*arguments)
    assert done.status == 2
    assert message in done.stderr


def test_the_short_option_of_kubectl() -> None:
    """`-n` is the namespace, as in `why` and `lint`."""
    role, _ = yaml.safe_load_all(rbac("-n", "front", "kube://job/a").stdout)
    assert role["metadata"]["namespace"] == "front"
