"""Write the manifests of the Roles and RoleBindings that grant some rules."""

from collections.abc import Iterable, Iterator

from .rights import VERBS, WatchRule, role_name


def manifests(rules: Iterable[WatchRule], namespace: str, account: str, name: str) -> Iterator[str]:
    """Yield a role and its binding as YAML for each namespace, and then for the cluster."""
    places: dict[str, list[WatchRule]] = {}
    for rule in rules:
        places.setdefault(rule.namespace, []).append(rule)
    for place in sorted(places, key=lambda place: (not place, place)):
        kind = "Role" if place else "ClusterRole"
        role = role_name(place, namespace, account, name)
        where = f"  namespace: {place}\n" if place else ""
        head = "apiVersion: rbac.authorization.k8s.io/v1\n"
        yield (
            f"{head}kind: {kind}\nmetadata:\n  name: {role}\n{where}rules:\n"
            + "".join(_rules(places[place]))
        )
        yield (
            f"{head}kind: {kind}Binding\nmetadata:\n  name: {role}\n{where}"
            f"roleRef:\n  apiGroup: rbac.authorization.k8s.io\n  kind: {kind}\n  name: {role}\n"
            f"subjects:\n- kind: ServiceAccount\n  name: {account}\n  namespace: {namespace}\n"
        )


def _rules(rules: list[WatchRule]) -> Iterator[str]:
    """Yield the rules of a role as YAML, with one rule for all names of a resource."""
    named: dict[tuple[str, str], set[str]] = {}
    for rule in rules:
        named.setdefault((rule.group, rule.resource), set()).add(rule.name)
    for (group, resource), names in sorted(named.items()):
        yield f'- apiGroups: ["{group}"]\n  resources: ["{resource}"]\n'
        if "" not in names:
            listed = ", ".join(f'"{name}"' for name in sorted(names))
            yield f"  resourceNames: [{listed}]\n"
        verbs = ", ".join(f'"{verb}"' for verb in VERBS)
        yield f"  verbs: [{verbs}]\n"
