"""The replies with which a scripted API server lists its kinds."""

from tests.kubernetes.scripted import Reply, ok


def served(*kinds: str) -> Reply:
    """Return the server's list of the kinds in one version of a group."""
    resources = ({"name": f"{kind}s", "singularName": kind, "namespaced": True} for kind in kinds)
    return ok({"resources": list(resources)})


def in_versions(*versions: str) -> Reply:
    """Return the server's description of a group with these versions. It prefers the first one."""
    entries = [
        {"groupVersion": f"example.org/{version}", "version": version} for version in versions
    ]
    return ok({"preferredVersion": entries[0], "versions": entries[::-1]})
