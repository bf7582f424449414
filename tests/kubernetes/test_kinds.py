"""The kinds that the client knows without a query, such as `pod`."""

from service_precheck.kubernetes.kinds import Kind, built_in, names


def test_each_name_finds_the_kind() -> None:
    """You can write a kind in the singular, in the plural or with its short name, each with or
    without the group."""
    for text in ("deploy", "Deployment", "deployments", "deployments.apps", "deployment.v1.apps"):
        kind = built_in(text)
        assert kind is not None
        assert (kind.plural, kind.group) == ("deployments", "apps")
    for text in ("quota", "resourcequota", "ResourceQuotas", "resourcequotas.v1"):
        kind = built_in(text)
        assert kind is not None
        assert kind.path("shop") == "/api/v1/namespaces/shop/resourcequotas"
    assert {name for name in names() if built_in(name) is None} == set()
    assert built_in("gateway.networking.istio.io") is None
    assert built_in("") is None


def test_path_contains_group_version_and_namespace() -> None:
    """An object's path in the API contains its group, version and namespace.

    Paths in the core group start with /api instead of /apis. Objects of some kinds have no
    namespace.
    """
    assert Kind("a", "as", "g", "v2").path("n") == "/apis/g/v2/namespaces/n/as"
    assert Kind("a", "as", "", "v1", namespaced=False).path("n") == "/api/v1/as"
