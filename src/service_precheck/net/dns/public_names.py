"""Find out whether an answer is about the server that the target means, or about another one.

This matters only for names outside the cluster. In these functions, `ask` looks up a name and a
type of record. It returns None if there is no answer in time.
"""

import ipaddress
import os
from collections.abc import Callable

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked

from . import message
from .config import Config
from .plan import Candidate

Ask = Callable[[str, int], message.Answer | None]
# The values in an answer, and the end of its CNAME chain.
Values = tuple[tuple[str, ...], str]

# `is_private` of `ipaddress` also covers ranges that lead to the Internet, such as tunnels and the
# addresses that proxies invent. It also differs between versions of Python.
_PRIVATE_NETWORKS = (
    *("10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"),
    *("127.0.0.0/8", "::1/128", "169.254.0.0/16", "fe80::/9"),
)


def is_outside(service: str, config: Config, ask: Ask) -> bool:
    """Return True if a name cannot be that of `service`, because its namespace does not exist.

    DNS has no records for a namespace, but returns NXDOMAIN only for those that do not exist. If it
    also does so for the pod's own namespace, it does not know the cluster's namespaces, and the
    negative answer proves nothing.
    """
    namespace = service.split(".")[-2]
    if namespace == config.namespace:
        return False
    known = has_namespace(config.namespace, config, ask)
    if known is None:
        # CoreDNS's plugin `autopath` fails for the pod's own namespace. Every cluster has this one.
        known = has_namespace("default", config, ask)
    return known is True and has_namespace(namespace, config, ask) is False


def has_namespace(namespace: str, config: Config, ask: Ask) -> bool | None:
    """Return whether DNS knows a namespace of the cluster, or None if the DNS server failed."""
    answer = ask(f"{namespace}.svc.{config.zone}", message.A)
    return None if answer is None else answer.rcode != message.NXDOMAIN


def refuse_wildcard(candidate: Candidate, rtype: int, found: Values, ask: Ask) -> None:
    """Raise `wildcard` if a random name gets the same answer as the candidate.

    For a name that was completed with a search domain, up to three random names are next to it. If
    their answers differ, the wildcard's addresses change. If DNS fails for one of them, this raises
    `resolver-failure`.

    For a name as written, a wildcard in somebody's own domain is normal. So there are two random
    names, under unrelated top-level domains. If they get different answers, the DNS server invents
    an address for each name. DNS may fail for them, because many clusters cannot reach the
    Internet.
    """
    domains = (candidate.name.partition(".")[2],) * 3 if candidate.suffix else ("com", "org")
    advice = f"if this server exists, write {candidate.name}. with a final dot"
    answers = []
    for domain in domains:
        random = f"precheck-{os.urandom(5).hex()}.{domain}"
        if len(random) > 253:
            return
        answer = ask(random, rtype)
        if answer is None and candidate.suffix:
            raise blocked(
                Cause.RESOLVER_FAILURE,
                f"{candidate.name} resolves, but DNS failed for a random name under {domain}",
                f"the address may come from a wildcard record; {advice}",
            )
        if answer is None or not answer.values(random, rtype)[0]:
            return
        answers.append(answer.values(random, rtype))
    first, *others = answers
    if _is_same(found, first) or not all(_is_same(first, other) for other in others):
        where, source = "", "the DNS server has an address for every name"
        if candidate.suffix:
            where = f" under {domains[0]}"
            source = f"the search domain {candidate.suffix} has a wildcard record"
        seen = f"{candidate.name} resolves, but so does any other name{where}"
        raise blocked(Cause.WILDCARD, seen, f"{source}; {advice}")


def _is_same(first: Values, second: Values) -> bool:
    """Return True if two answers share a value, or an alias whose addresses may rotate."""
    return first[1] == second[1] or not set(first[0]).isdisjoint(second[0])


def ambiguous(name: str, service: str, addresses: tuple[str, ...], result: str = "") -> NotReady:
    """Return the error for a name outside the cluster that could be meant to be a Service's."""
    return blocked(
        Cause.AMBIGUOUS_NAME,
        f"{name} exists only outside the cluster ({addresses[0]}){result}",
        f"write {service} if you mean a name in the cluster, or {name}. with a final dot if you "
        "mean the external host",
    )


def is_public(address: str) -> bool:
    """Return False for an address that only a private network, a link or this machine uses."""
    parsed = ipaddress.ip_address(address)
    return not any(parsed in ipaddress.ip_network(network) for network in _PRIVATE_NETWORKS)
