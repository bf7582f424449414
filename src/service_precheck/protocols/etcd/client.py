"""Call the v3 API of etcd on one member of a cluster.

See "API reference: v3" on etcd.io. A call that needs a majority of the members sends the metadata
`hasleader: true`, as etcd's own client can. A member that has no leader then refuses the call at
once. Without this metadata, the call would wait for a leader.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import keep_secret
from service_precheck.core.text import seconds
from service_precheck.net import grpc, protobuf
from service_precheck.net.grpc import StatusError
from service_precheck.system import clock

# The start of each message of etcd itself.
OWN_MESSAGE = "etcdserver: "
# The names of the alarms by their number, from AlarmType in rpc.proto.
_ALARMS = {1: "NOSPACE", 2: "CORRUPT"}
# The cause and the hint for parts of the messages in etcd's package `rpctypes`.
_MESSAGES = {
    "no leader": (Cause.NO_LEADER, "check that more than half of the members run; if so, wait"),
    "leader changed": (Cause.NO_LEADER, ""),
    "not supported for learner": (Cause.NOT_READY, "promote it: `etcdctl member promote`"),
    # This message comes from kine.
    "alarm is not supported": (Cause.UNSUPPORTED, "remove #alarms"),
    "not capable": (Cause.STARTING, ""),
    # etcd 3.4 sends this message with the status UNKNOWN.
    "deadline exceeded": (Cause.NO_REPLY, ""),
    "request timed out": (Cause.NO_QUORUM, ""),
    "unhealthy cluster": (Cause.NO_QUORUM, ""),
    "corrupt cluster": (Cause.ALARM, "find the member with corrupt data: `etcdctl alarm list`"),
    "permission denied": (Cause.FORBIDDEN, "run `etcdctl role grant-permission ROLE read KEY`"),
    "user name is empty": (Cause.AUTH_REQUIRED, "log in with #user= and #password-file="),
    "authentication failed": (Cause.AUTH_REFUSED, ""),
    "invalid auth token": (Cause.AUTH_REFUSED, ""),
}


class Client:
    """Calls one member of an etcd cluster until the `deadline`.

    All calls raise NotReady. If the member itself returns an error, they raise its subclass
    StatusError. `cluster` and `member` are the IDs in the last reply. They stay 0 for servers that
    have no IDs, such as kine.
    """

    def __init__(self, client: grpc.Client, deadline: float) -> None:
        self._grpc = client
        self._deadline = deadline
        self._token: grpc.Metadata = ()
        self.peer = client.peer
        self.cluster = self.member = 0

    def log_in(self, user: str, password: str) -> bool:
        """Log in to the cluster. Return False if authentication is disabled there."""
        request = protobuf.text(1, user) + protobuf.text(2, password)
        try:
            reply = self._call_majority("Auth/Authenticate", request)
        except StatusError as error:
            if f"{OWN_MESSAGE}authentication is not enabled" in error.message:
                return False
            raise
        self._token = (("token", keep_secret(reply.text(2))),)
        return True

    def has_key(self, key: str) -> bool:
        """Return whether a key exists. The read is linearizable, and returns no value."""
        reply = self._call_majority("KV/Range", protobuf.text(1, key) + protobuf.number(9, 1))
        # This number is the revision of the store. It is at least 1, even if the store is empty.
        if not reply.message(1).number(3):
            raise blocked(Cause.PROTOCOL, f"{self.peer} replied to a read without a revision")
        return reply.number(4) > 0

    def version_and_alarms(self, *, needs_alarms: bool) -> tuple[str, set[str]]:
        """Return the version of etcd and its active alarms, as far as the member reports them."""
        try:
            status = self._status()
        except StatusError:
            if not needs_alarms:
                return "", set()
            # Any user may send this call, but the cluster logs it.
            alarms = self._call_majority("Maintenance/Alarm", b"").messages(2)
            return "", {_ALARMS.get(alarm.number(2), "unknown") for alarm in alarms}
        # The list of errors contains the alarms, for example as `memberID:161 alarm:NOSPACE`.
        words = " ".join(status.texts(8)).split()
        names = {word.removeprefix("alarm:") for word in words if word.startswith("alarm:")}
        return status.text(2), names

    def _status(self) -> protobuf.Message:
        """Return the member's own status. With authentication, etcd 3.5 shows it only to root."""
        return self._call("Maintenance/Status", b"", self._token)

    def _call_majority(self, path: str, request: bytes) -> protobuf.Message:
        """Make a call that needs a majority. Leave half of the time to find out why it failed."""
        within = max(0.0, self._deadline - clock.monotonic()) / 2
        try:
            return self._call(path, request, (("hasleader", "true"), *self._token), within)
        except NotReady as error:
            explained = _explain(error) if isinstance(error, StatusError) else error
        if explained.verdict.cause != Cause.NO_REPLY:
            raise explained
        seen = f"{self.peer} did not reply to a linearizable read within {seconds(within)}"
        try:
            leader = self._status().number(4)
        except StatusError:
            raise blocked(Cause.NO_QUORUM, f"{seen} and does not report its leader") from None
        if not leader:
            raise blocked(Cause.NO_LEADER, f"{seen}: it has no leader")
        seen = f"{seen}: its leader {leader:x} hangs or has lost its majority"
        hint = "check that more than half of the members run and can reach each other"
        raise blocked(Cause.NO_QUORUM, seen, hint)

    def _call(
        self, path: str, request: bytes, metadata: grpc.Metadata, within: float | None = None
    ) -> protobuf.Message:
        body = self._grpc.call(f"/etcdserverpb.{path}", request, metadata, within)
        reply = protobuf.Message(body, self.peer)
        if not reply.messages(1):
            raise blocked(Cause.PROTOCOL, f"{self.peer} sent a reply without etcd's header")
        header = reply.message(1)
        self.cluster, self.member = header.number(1), header.number(2)
        return reply


def _explain(error: StatusError) -> NotReady:
    verdict = error.verdict
    if error.code == grpc.Status.UNIMPLEMENTED:
        seen = f"{verdict.seen}: it speaks gRPC, but it is not etcd"
        return blocked(Cause.PROTOCOL, seen, verdict.hint)
    for part, (cause, hint) in _MESSAGES.items():
        if part in error.message:
            return StatusError(verdict.replace(cause=cause, hint=hint), error.code, error.message)
    if error.code in (grpc.Status.PERMISSION_DENIED, grpc.Status.UNAUTHENTICATED):
        hint = (
            "this message does not come from etcd: check the proxy or service mesh in front of it"
        )
        return StatusError(verdict.replace(hint=hint), error.code, error.message)
    return error
