"""Check a broker's metadata about its cluster and topics against the target's options."""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import counted
from service_precheck.core.verdict import Verdict

from . import messages
from .messages import ClusterMetadata, ErrorCode, Topic
from .options import Spec

# The partitions that one broker leads, as a list of indexes for each topic.
LedPartitions = dict[str, list[int]]


def check_cluster(peer: str, cluster: ClusterMetadata, spec: Spec) -> None:
    """Check that the cluster lists a controller and enough brokers.

    Only a cluster that uses ZooKeeper lists its real controller. In KRaft mode, a broker lists any
    broker. Raises NotReady (`no-leader`, `too-few`).
    """
    brokers = count(len(cluster.brokers), "broker")
    if cluster.controller < 0:
        raise blocked(Cause.NO_LEADER, f"{peer} lists {brokers} but no controller")
    if len(cluster.brokers) < max(1, spec.brokers):
        raise _too_few(f"{peer} lists {brokers}", max(1, spec.brokers))


def find_leaders(peer: str, cluster: ClusterMetadata, spec: Spec) -> dict[int, LedPartitions]:
    """Check the target's topics, and return the brokers that lead their partitions."""
    leaders: dict[int, LedPartitions] = {}
    topics = {topic.name: topic for topic in cluster.topics}
    for name in spec.topics:
        if name not in topics:
            raise blocked(Cause.PROTOCOL, f"{peer} left topic {name} out of its reply to Metadata")
        _check_topic(peer, topics[name], spec)
        for partition in topics[name].partitions:
            leaders.setdefault(partition.leader, {}).setdefault(name, []).append(partition.index)
    unknown = leaders.keys() - {broker.node for broker in cluster.brokers}
    if unknown:
        seen = f"{peer} names broker {min(unknown)} as a leader but does not list it"
        raise blocked(Cause.NO_LEADER, seen)
    return leaders


def _check_topic(peer: str, topic: Topic, spec: Spec) -> None:
    name = printable(topic.name)
    if topic.error == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
        raise blocked(Cause.MISSING_OBJECT, f"{peer} has no topic {name}")
    if topic.error:
        raise explain_topic(peer, topic.error, f"topic {name}")
    if len(topic.partitions) < max(1, spec.partitions):
        partitions = count(len(topic.partitions), "partition")
        raise _too_few(f"topic {name} has {partitions}", max(1, spec.partitions))
    for partition in topic.partitions:
        subject = f"partition {partition.index} of {name}"
        if partition.leader < 0 and partition.error in (0, *messages.NO_LEADER):
            reason = f": {messages.error_name(partition.error)}" if partition.error else ""
            raise blocked(Cause.NO_LEADER, f"{subject} has no leader{reason}")
        # According to the protocol guide, clients must ignore a missing replica.
        if partition.error not in (0, ErrorCode.REPLICA_NOT_AVAILABLE):
            raise explain_topic(peer, partition.error, subject)
    for partition in topic.partitions:
        if len(partition.in_sync) < spec.min_isr:
            replicas = count(len(partition.in_sync), "in-sync replica")
            raise _too_few(f"partition {partition.index} of {name} has {replicas}", spec.min_isr)


def find_followers(cluster: ClusterMetadata, answered: set[int], spec: Spec) -> set[int]:
    """Return the in-sync replicas of all partitions for which too few of them have answered."""
    return {
        node
        for topic in cluster.topics
        for partition in topic.partitions
        if len(answered.intersection(partition.in_sync)) < spec.min_isr
        for node in partition.in_sync
    }


def check_in_sync(
    cluster: ClusterMetadata, answered: set[int], failed: dict[int, Verdict], spec: Spec
) -> None:
    """Check that enough in-sync replicas of each partition have answered.

    The metadata alone do not prove this. They list a broker until a controller removes it.
    """
    for topic in cluster.topics:
        for partition in topic.partitions:
            number = len(answered.intersection(partition.in_sync))
            if number >= spec.min_isr:
                continue
            seen = f"partition {partition.index} of {printable(topic.name)} has {answering(number)}"
            error = _too_few(seen, spec.min_isr)
            if nodes := failed.keys() & partition.in_sync:
                reason = failed[min(nodes)]
                raise blocked(Cause.TOO_FEW, f"{error.verdict.seen}: {reason.seen}", reason.hint)
            raise error


def explain_topic(peer: str, code: int, subject: str) -> NotReady:
    """Return the exception for an error of the topic or partition that `subject` names."""
    seen = f"{peer} returned {messages.error_name(code)} for {subject}"
    if code in messages.FORBIDDEN:
        return blocked(Cause.FORBIDDEN, seen, "grant the user Describe on the topic")
    return blocked(Cause.NO_LEADER if code in messages.NO_LEADER else Cause.PROTOCOL, seen)


def answering(number: int) -> str:
    """Return a text such as `2 in-sync replicas that answer`."""
    return f"{count(number, 'in-sync replica')} that answer{'s' if number == 1 else ''}"


def _too_few(seen: str, required: int) -> NotReady:
    return blocked(Cause.TOO_FEW, f"{seen}; {required} {'is' if required == 1 else 'are'} required")


def count(number: int, noun: str) -> str:
    """Return a number with its noun, such as `no brokers`, `1 broker` or `2 brokers`."""
    return counted(number, noun) if number else f"no {noun}s"
