"""Call the v3 API of etcd on one member of a cluster.

See "API reference: v3" on etcd.io. A call that needs a majority of the members sends the metadata
`hasleader: true`, as etcd's own client can. A member that has no leader then refuses the call at
once. Without this metadata, the call would wait for a leader.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from service_precheck.core.causes import Cause
from service_precheck.core.errors import blocked
from service_precheck.core.secrets import keep_secret
from service_precheck.net import grpc, protobuf
from service_precheck.net.grpc import Metadata, StatusError
from service_precheck.net.protobuf import Message

_NEEDS_LEADER = (("hasleader", "true"),)
# The start of each message of etcd itself.
OWN_MESSAGE = "etcdserver: "
_NO_AUTHENTICATION = f"{OWN_MESSAGE}authentication is not enabled"
# The names of the alarms by their number, from AlarmType in rpc.proto.
_ALARMS = {1: "NOSPACE", 2: "CORRUPT"}


@dataclass(frozen=True)
class Status:
    """The status that a member reports for itself and its cluster.

    `leader` is 0 if the member knows no leader.
    """

    alarms: tuple[str, ...]
    leader: int
    version: str


class Client:
    """Calls one member of an etcd cluster.

    All calls raise NotReady. If the member itself returns an error, they raise its subclass
    StatusError. `cluster` and `member` are the IDs in the last reply. They stay 0 for servers that
    have no IDs, such as kine. `within` is always a time limit in seconds.
    """

    def __init__(self, client: grpc.Client) -> None:
        self._grpc = client
        self._token: Metadata = ()
        self.peer = client.peer
        self.cluster = self.member = 0

    def log_in(self, user: str, password: str, within: float) -> bool:
        """Log in to the cluster. Return False if authentication is disabled there."""
        request = protobuf.text(1, user) + protobuf.text(2, password)
        try:
            reply = self._call("Auth/Authenticate", request, _NEEDS_LEADER, within)
        except StatusError as error:
            if _NO_AUTHENTICATION in error.message:
                return False
            raise
        self._token = (("token", keep_secret(reply.text(2))),)
        return True

    def has_key(self, key: str, within: float) -> bool:
        """Return whether a key exists.

        The read is linearizable, and the reply does not contain the key's value.
        """
        request = protobuf.text(1, key) + protobuf.number(9, 1)
        reply = self._call("KV/Range", request, (*_NEEDS_LEADER, *self._token), within)
        # This number is the revision of the store. It is at least 1, even if the store is empty.
        if not reply.message(1).number(3):
            raise blocked(Cause.PROTOCOL, f"{self.peer} replied to a read without a revision")
        return reply.number(4) > 0

    def status(self) -> Status:
        """Return the status of the member, which it reports without contacting the other members.

        If authentication is enabled, etcd 3.5 and later report it only to root.
        """
        reply = self._call("Maintenance/Status", b"", self._token)
        # The list of errors contains the alarms, for example as `memberID:161 alarm:NOSPACE`.
        words = " ".join(reply.texts(8)).split()
        alarms = (word.removeprefix("alarm:") for word in words if word.startswith("alarm:"))
        return Status(alarms=_sorted(alarms), leader=reply.number(4), version=reply.text(2))

    def alarms(self, within: float) -> tuple[str, ...]:
        """Return the alarms of all members.

        Any user may request them, but the cluster logs the call.
        """
        metadata = (*_NEEDS_LEADER, *self._token)
        reply = self._call("Maintenance/Alarm", b"", metadata, within)
        return _sorted(_ALARMS.get(alarm.number(2), "unknown") for alarm in reply.messages(2))

    def goodbye(self) -> None:
        """Announce the end of the HTTP/2 connection to the member."""
        self._grpc.goodbye()

    def _call(
        self, path: str, request: bytes, metadata: Metadata, within: float | None = None
    ) -> Message:
        reply = Message(
            self._grpc.call(f"/etcdserverpb.{path}", request, metadata, within), self.peer
        )
        if not reply.messages(1):
            raise blocked(Cause.PROTOCOL, f"{self.peer} sent a reply without etcd's header")
        header = reply.message(1)
        self.cluster, self.member = header.number(1), header.number(2)
        return reply


def _sorted(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted(set(names)))
