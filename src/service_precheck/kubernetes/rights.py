"""The smallest set of RBAC permissions that allows a query.

See "Using RBAC Authorization" in the Kubernetes documentation. A rule with `resourceNames` allows a
list that selects an object by its name. It does not allow a list with a label selector, which needs
permission for all objects of the kind.
"""

import re
import shlex
from dataclasses import dataclass

from .kinds import Query

VERBS = ("list", "watch")
NAME = "service-precheck"
# The API server uses a role's name as a segment of a path, so it must not contain these characters.
_UNSAFE_IN_NAMES = re.compile(r"[^A-Za-z0-9._:@-]")


@dataclass(frozen=True)
class WatchRule:
    """The permission to list and watch objects of one resource.

    If `name` is empty, the rule allows access to all objects. `namespace` is empty for kinds
    without namespaces, and for objects in all namespaces.
    """

    group: str
    resource: str
    name: str
    namespace: str


def rule(query: Query) -> WatchRule:
    """Return the RBAC rule that a user needs for a query."""
    kind = query.kind
    return WatchRule(
        kind.group, kind.plural, query.name, query.namespace if kind.namespaced else ""
    )


def role_name(place: str, namespace: str, account: str, name: str = "") -> str:
    """Return the name of the role that a service account needs in the namespace `place`.

    For a cluster role, `place` is empty. `namespace` is the account's own namespace. In that
    namespace, the role's name is `name`, or `service-precheck-ACCOUNT` if `name` is empty.

    In any other place, accounts from several namespaces may need a role. So the name of the role
    there is `name` or `service-precheck`, followed by `-NAMESPACE:ACCOUNT`. The colon keeps these
    names unique, because the name of an account never contains one.
    """
    if place == namespace:
        return name or f"{NAME}-{account}"
    return f"{name or NAME}-{namespace}:{account}"


def commands(missing: WatchRule, user: str) -> str:
    """Return one line of kubectl commands that grant a missing permission to a user.

    The name of the new role also contains the resource, because the user may lack several
    permissions.
    """
    where = f"-n {shlex.quote(missing.namespace)} " if missing.namespace else ""
    role = "role" if missing.namespace else "clusterrole"
    resource = f"{missing.resource}.{missing.group}" if missing.group else missing.resource
    one_name = f" {shlex.quote(f'--resource-name={missing.name}')}" if missing.name else ""
    account = user.removeprefix("system:serviceaccount:")
    if account != user:
        subject = f"--serviceaccount={account}"
        namespace, _, bare = account.partition(":")
        owner = role_name(missing.namespace, namespace, bare)
    else:
        subject = f"--user={user}"
        owner = f"{NAME}-{_UNSAFE_IN_NAMES.sub('-', user)}"
    name = shlex.quote(":".join(filter(None, (owner, resource, missing.name))))
    resource, subject = shlex.quote(resource), shlex.quote(subject)
    return (
        f"kubectl {where}create {role} {name} --verb={','.join(VERBS)} --resource={resource}"
        f"{one_name} && kubectl {where}create {role}binding {name} --{role}={name} {subject}"
    )
