"""Find the hosts of a `mongodb:` target in DNS, as MongoDB's drivers do.

See "Initial DNS Seedlist Discovery" in the specifications for MongoDB drivers. An SRV record lists
the hosts, and a TXT record contains parameters for the connection string.
"""

from collections.abc import Sequence

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.net.attempt import Attempt
from service_precheck.net.dns import message
from service_precheck.net.dns.config import Config
from service_precheck.net.dns.plan import plan
from service_precheck.net.failures import amending, unproven
from service_precheck.targets.target import Target

# A TXT record may set only these parameters.
_IN_TXT = ("authsource", "replicaset", "loadbalanced")


def refuse_ambiguous(host: str, config: Config) -> None:
    """Raise `ambiguous-name` if a Service could have this name.

    The look-up does not use the search list. So it would never find the Service, but maybe somebody
    else's record.
    """
    for candidate in plan(host, config):
        if candidate.service:
            raise blocked(
                Cause.AMBIGUOUS_NAME,
                f"{host} could be a Service, but the gate would look for its SRV record outside "
                "the cluster",
                f"write {candidate.service}.{config.zone} for the one in the cluster, "
                f"or {host}. with a final dot for the one outside",
            )


def resolved(target: Target, attempt: Attempt) -> Target:
    """Return the target with the hosts and parameters from DNS. Raises NotReady.

    A record that drivers refuse does not prove that the servers are gone.
    """
    config = attempt.resolver.files.config()
    refuse_ambiguous(target.host, config)
    name = target.host.removesuffix(".")
    service = dict(target.parameters).get("srvServiceName", "mongodb")
    # A Service may exist under its full name.
    full = f"{name}.{config.zone or 'cluster.local'}"
    hint = f"mongodb+srv:// does not use the search list; write the full name, such as {full}"
    is_short = name.lower().endswith(".svc")
    with amending(Cause.NAME_NOT_FOUND, when=is_short, hint=hint, inconclusive=True):
        records = _find(f"_{service}._tcp.{name}", message.SRV, attempt)
    hosts: list[tuple[str, int]] = []
    domain = name.partition(".")[2] if name.count(".") > 1 else name
    for record in sorted(records):
        *_, port, host = record.split(" ")
        if not host.lower().endswith(f".{domain.lower()}"):
            seen = f"the SRV record of {name} lists {host}, which is not in the domain {domain}"
            raise unproven(
                Cause.MISSING_OBJECT, seen, "drivers refuse such a record; correct it in DNS"
            )
        if port == "0":
            seen = f"the SRV record of {name} lists {host} with the port 0"
            raise unproven(Cause.MISSING_OBJECT, seen, "correct it in DNS")
        hosts.append((f"{host}.", int(port)))
    (first, first_port), *more = hosts
    query = "&".join(filter(None, (_parameters(name, attempt), target.query)))
    return target.replace(host=first, port=first_port, more=tuple(more), query=query)


def _parameters(name: str, attempt: Attempt) -> str:
    """Return the parameters in the TXT record of a name, or "" if it has none."""
    try:
        text, *others = _find(name, message.TXT, attempt)
    except NotReady as error:
        if error.verdict.cause in (Cause.NAME_NOT_FOUND, Cause.NO_ADDRESSES):
            return ""
        raise
    if others or any(pair.partition("=")[0].lower() not in _IN_TXT for pair in text.split("&")):
        hint = "it may contain only authSource, replicaSet and loadBalanced"
        raise unproven(Cause.MISSING_OBJECT, f"{name} has a TXT record that drivers refuse", hint)
    return text


def _find(name: str, rtype: int, attempt: Attempt) -> Sequence[str]:
    resolver, deadline = attempt.resolver, attempt.deadline
    return resolver.find(name, (rtype,), deadline, absolute=True, since=attempt.since).values
