"""Check a written `HOST:PORT` in the protocol that its port suggests, without credentials.

Many servers open their port long before they work. The target keeps its name. It accepts a server
of another kind at its first reply, and a silent one after a minute.
"""

from service_precheck.auto.plan import Plan, Step
from service_precheck.auto.probes.procedure import with_plan
from service_precheck.catalogue.lookup import BACKING_SERVICES
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON
from service_precheck.targets.groups import GroupKind, Node
from service_precheck.targets.target import Target

from . import one_minute

# A check of MySQL's port already ends with a login, and many other programs use the port of S3.
_SCHEMES = {
    service.default_port: service.anonymous_scheme
    for service in BACKING_SERVICES
    if service.anonymous_scheme and not service.handshake_limit and service.name != "s3"
}


def with_protocols(node: Node) -> Node:
    """Return a tree in which each plain `HOST:PORT` of a backing service has that protocol."""
    if not isinstance(node, Target):
        if node.kind is GroupKind.NOT:
            return node
        return node.replace(members=tuple(map(with_protocols, node.members)))
    has_tcp_option = any(option not in COMMON for option in node.given_options)
    if not node.bare or node.procedure or has_tcp_option or node.port not in _SCHEMES:
        return node
    waivers = one_minute.OF_WRITTEN_PORT
    target = node.replace(scheme=schemes.built_in(_SCHEMES[node.port]), path="/", waivers=waivers)
    return with_plan(target, Plan((Step.ANSWER,), is_written_port=True))
