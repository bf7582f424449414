"""Kafka: do brokers answer at their advertised addresses, and do all partitions have leaders?

See the Kafka protocol guide, for Kafka 1.0 to 4.4. The probe takes the same first steps as every
Kafka client:

1. It connects to one of the target's hosts, requests the supported API versions (ApiVersions), and
   logs in (SaslHandshake, SaslAuthenticate).
2. It requests the brokers and topics that this broker knows (Metadata). This never creates a topic.
3. It connects to other brokers at the addresses that they advertise. Each broker that leads a
   partition of a required topic must return the end of that partition (ListOffsets). If fewer
   brokers have answered than `brokers` or `min-isr` requires, the probe connects to more of them.
   At least one broker must answer.

An attempt costs each of these brokers a connection and a few small requests. It writes nothing.
"""

from contextlib import nullcontext

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready, requires_login
from service_precheck.net.addresses import host_port, is_address, is_name
from service_precheck.net.attempt import Attempt
from service_precheck.probing.causes import USUAL_CAUSES
from service_precheck.probing.connections import try_tls_files
from service_precheck.system import clock
from service_precheck.targets.options.readiness import BROKERS
from service_precheck.targets.options.security import NO_LOGIN
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import messages
from .client import Client
from .cluster import (
    LedPartitions,
    answering,
    check_cluster,
    check_in_sync,
    count,
    explain_topic,
    find_followers,
    find_leaders,
)
from .login import Connector
from .messages import Api, Broker
from .options import BEARER, MECHANISMS, OPTIONS, TOPIC, Spec, check
from .tokens import TokenCache

# If other brokers could be checked instead, a broker gets at most a third of the remaining time.
_MAX_TIME_SHARES = 3
# Give up when this many brokers have failed to answer. If the target requires more brokers, that
# number is the limit instead.
MAX_FAILED_BROKERS = 8
_LOOPBACK = ("localhost", "127.0.0.1", "::1")
_ADVERTISE = "set advertised.listeners to an address that clients can reach"
# With these causes, the problem is the login, a certificate or the gate's own machine.
_CERTIFICATE = (Cause.TLS_EXPIRED, Cause.TLS_UNTRUSTED, Cause.TLS_CLIENT_CERT)
_NOT_THE_ADDRESS = (Cause.AUTH_REFUSED, Cause.UNSUPPORTED, Cause.LOCAL, *_CERTIFICATE)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if a client can find the brokers and reach those that it needs."""
    try_tls_files(target, attempt)
    spec = Spec(target)
    cache = attempt.state(TokenCache)
    cached = cache.token
    connector = Connector(target, spec, attempt)
    try:
        client = connector.connect_first(attempt)
        with client.stream:
            if client.required_login:
                return _without_login(client, spec)
            check_cluster(client.peer, client.cluster, spec)
            leaders = find_leaders(client.peer, client.cluster, spec)
            answered = _check_brokers(connector, attempt, client, leaders, spec)
            return ready(_proof(client, answered, spec))
    except NotReady as error:
        if error.verdict.cause == Cause.AUTH_REFUSED:
            # Forget a refused token. If it is from an earlier attempt, try a new one at once.
            refused, cache.token = cache.token, None
            if refused and refused is cached:
                return probe(target, attempt)
        raise


def _without_login(client: Client, spec: Spec) -> Verdict:
    """Return the verdict on a broker that requires credentials, for a target that has none."""
    seen = f"{client.peer} answers and requires authentication"
    mechanisms = printable(", ".join(client.required_login), 200)
    if spec.topics or spec.brokers:
        hint = "log in with #user= and #password-file=, or with #token-file= or #token-url="
        raise blocked(Cause.AUTH_REQUIRED, f"{seen} ({mechanisms})", hint)
    return requires_login(f"{seen} ({mechanisms}; {NO_LOGIN})")


def _check_brokers(
    connector: Connector,
    attempt: Attempt,
    first: Client,
    leaders: dict[int, LedPartitions],
    spec: Spec,
) -> set[int]:
    """Check all leaders, then other brokers until enough brokers and replicas have answered.

    Return the IDs of the brokers that answered. Brokers that share an address count as one for
    `brokers`, because the same broker may answer for all of them.
    """
    required = spec.brokers or (0 if leaders else 1)
    answered: set[int] = set()
    # The first broker that answered at each address.
    nodes: dict[str, int] = {}
    shared = ""
    failed: dict[int, Verdict] = {}
    failures = 0
    followers = find_followers(first.cluster, answered, spec)
    # Check the leaders first, and then the broker to which the probe is already connected.
    brokers = sorted(
        first.cluster.brokers,
        key=lambda b: (b.node not in leaders, (b.host, b.port) != connector.address, b.node),
    )
    for number, broker in enumerate(brokers):
        leads = broker.node in leaders
        needed = leads or broker.node in followers
        if not needed and len(nodes) >= required:
            continue
        address = host_port(broker.host.lower(), broker.port)
        if address in nodes:
            shared = f"brokers {nodes[address]} and {broker.node} at {printable(address)}"
            if not needed:
                continue
        share = attempt.share(1 if leads else min(_MAX_TIME_SHARES, len(brokers) - number))
        try:
            _check_broker(connector, share, first, broker, leaders.get(broker.node, {}))
        except NotReady as error:
            failures += 1
            failed[broker.node] = error.verdict
            # As with the target's own hosts, do not repeat a refused login on another broker.
            refused = error.verdict.cause == Cause.AUTH_REFUSED
            if refused or leads or len(brokers) - failures < required:
                raise
            is_late = clock.monotonic() >= attempt.deadline
            if is_late or failures >= max(MAX_FAILED_BROKERS, required):
                check_in_sync(first.cluster, answered, failed, spec)
                raise
        else:
            answered.add(broker.node)
            nodes.setdefault(address, broker.node)
            followers = find_followers(first.cluster, answered, spec)
    check_in_sync(first.cluster, answered, failed, spec)
    if len(nodes) < required:
        counted = f"the gate counts only {count(len(nodes), 'broker')}; {required} are required"
        hint = (
            "give each broker its own address in advertised.listeners; behind a proxy, remove "
            "#brokers=, and the gate no longer checks how many brokers answer"
        )
        raise blocked(Cause.TOO_FEW, f"{first.peer} advertises both {shared}, so {counted}", hint)
    return answered


def _check_broker(
    connector: Connector, attempt: Attempt, first: Client, broker: Broker, led: LedPartitions
) -> None:
    """Check that a broker answers at its advertised address and leads these partitions."""
    address = printable(host_port(broker.host, broker.port))
    advertised = f"{first.peer} advertises broker {broker.node} at {address}"
    if not (is_address(broker.host) or is_name(broker.host)) or not 0 < broker.port < 65_536:
        raise blocked(Cause.PROTOCOL, f"{advertised}, which is not a valid address")
    is_first = (broker.host, broker.port) == connector.address
    try:
        client = first if is_first else connector.connect(broker.host, broker.port, attempt)
    except NotReady as error:
        seen = f"{advertised}, but {error.verdict.seen}"
        hint = _advertised_hint(error.verdict, broker.host, connector.address[0])
        raise NotReady(error.verdict.replace(seen=seen, hint=hint)) from error
    with nullcontext() if is_first else client.stream:
        if not client.is_broker(first.cluster.cluster_id, broker.node):
            hint = "give each broker its own address, not that of a shared proxy or Service"
            raise blocked(Cause.NOT_READY, f"{advertised}, but another broker answers there", hint)
        if led:
            _check_leader(client, broker, led)


def _advertised_hint(verdict: Verdict, host: str, first_host: str) -> str:
    """Return the hint for a broker that does not answer at the `host` that `first_host` lists.

    The first broker works with the target's TLS options. So no hint may advise to remove them.
    """
    # A cluster still lists a broker for some seconds after the broker has stopped.
    if_running = f"if this broker is running, {_ADVERTISE}"
    if verdict.cause in _NOT_THE_ADDRESS:
        return verdict.hint
    if host in _LOOPBACK and first_host not in _LOOPBACK:
        return f"{_ADVERTISE}: {printable(host)} is the client's own machine"
    if verdict.cause == Cause.TLS_NAME:
        return f"issue a certificate with the SAN {printable(host)}, or advertise one of its names"
    if verdict.cause == Cause.TLS_PLAINTEXT:
        return "advertise the port of a listener that uses TLS"
    if verdict.cause == Cause.NO_REPLY:
        return f"check whether this broker is frozen or overloaded; if it is not, {_ADVERTISE}"
    return verdict.hint if verdict.hint and verdict.cause != Cause.CLOSED_EARLY else if_running


def _check_leader(client: Client, broker: Broker, led: LedPartitions) -> None:
    """Check that the broker leads all partitions in `led`. Only a leader answers ListOffsets."""
    if not client.supports(Api.LIST_OFFSETS):
        seen = f"{client.peer} does not support ListOffsets, which shows the partitions it leads"
        raise blocked(Cause.UNSUPPORTED, seen)
    body = messages.offsets_request(led.items())
    reply = client.request(Api.LIST_OFFSETS, body, messages.read_offsets)
    errors = {(topic, index): error for topic, index, error in reply}
    for topic, indexes in led.items():
        for index in indexes:
            if error := errors.get((topic, index), -1):
                peer = f"broker {broker.node} ({client.peer})"
                raise explain_topic(peer, error, f"partition {index} of {topic}")


def _proof(client: Client, answered: set[int], spec: Spec) -> str:
    """Return the text of the ready verdict."""
    nodes = ", ".join(map(str, sorted(answered)))
    which = f"brokers {nodes} answer at their advertised addresses"
    if len(answered) == 1:
        which = f"broker {nodes} answers at its advertised address"
    proof = f"{client.peer} lists {count(len(client.cluster.brokers), 'broker')}; {which}"
    replicas = f" and at least {answering(spec.min_isr)}" if spec.min_isr else ""
    for topic in client.cluster.topics:
        partitions = count(len(topic.partitions), "partition")
        proof += (
            f"; topic {printable(topic.name)} has {partitions}, each with a leader that answers"
        )
        proof += replicas
    return f"{proof} (controllers not checked)"


SCHEMES = (
    Scheme(
        "kafka",
        Form.HOSTS,
        probe,
        proves=(
            "at least one broker answers at the address that it advertises to clients; "
            "with `topic`, so does the leader of each partition; if the gate cannot log in, a "
            "broker only has to ask for credentials"
        ),
        not_proves="that the user may write or read, or that the controllers have a quorum",
        example="kafka://kafka-0.kafka,kafka-1.kafka#topic=orders#min-isr=2",
        cost="a connection to each checked broker, and a few small requests",
        logins=(*MECHANISMS, BEARER),
        causes=(*USUAL_CAUSES, Cause.NO_LEADER, Cause.TOO_FEW, Cause.UNEXPECTED_STATUS),
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        objects=(TOPIC,),
        options=OPTIONS,
        needs_login=(BROKERS,),
        port=default_port("kafka"),
        check=check,
        common_name=True,
    ),
)
