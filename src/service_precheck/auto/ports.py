"""Check a written `HOST:PORT` in the protocol that its port suggests, without credentials.

Many servers open their port long before they work. The target keeps its name. It accepts a server
of another kind at its first reply, and a silent one after a minute.
"""

from service_precheck.catalogue.lookup import BACKING_SERVICES
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets import schemes
from service_precheck.targets.common_options import COMMON
from service_precheck.targets.groups import GroupKind, Node
from service_precheck.targets.inference import Check, Inference
from service_precheck.targets.target import Target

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
    if not node.bare or node.inference or has_tcp_option or node.port not in _SCHEMES:
        return node
    scheme = schemes.built_in(_SCHEMES[node.port])
    inference, use = (
        Inference(check=Check.WRITTEN_PORT),
        node.use._replace(has_one_minute_rule=True),
    )
    return node.replace(scheme=scheme, path="/", inference=inference, use=use)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return the verdict on such a target."""
    from . import anonymous_probe, hints  # noqa: PLC0415 other ports do not need them

    verdict = anonymous_probe.probe(target, attempt)
    if verdict.ready or not attempt.accepted or "tcp://" in verdict.hint:
        return verdict
    # The options in the protocol's hints need a target with its scheme.
    verdict = hints.with_place(verdict, f"the target {target.scheme.name}://{target.where()}")
    return hints.with_more_advice(verdict, f"to check only the port, write tcp://{target.where()}")
