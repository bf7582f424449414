"""Check the leaders of JetStream and its streams. See "JetStream API" in the reference of NATS."""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable

from .client import Client

_ENABLE = "enable JetStream for the server and for the user's account"
_MAJORITY = "check that a majority of the servers run and can reach each other"
# Followers answer a heartbeat at least every 2 s. The leader calls a dead one current for 10 s.
_MAX_SILENCE_NANOSECONDS = 3e9
_ERRORS = {
    10008: (Cause.NO_LEADER, _MAJORITY),
    10039: (Cause.UNSUPPORTED, _ENABLE),
    10059: (Cause.MISSING_OBJECT, "create the stream in the user's account"),
    10118: (Cause.NO_LEADER, "start the servers that store the stream"),
}


def check_leader(client: Client) -> None:
    """Raise NotReady unless JetStream returns the account's usage, which only its leader does."""
    if "streams" not in _request(client, "$JS.API.INFO", "JetStream"):
        raise blocked(Cause.PROTOCOL, f"{client.peer} sent an invalid reply about JetStream")


def check_stream(client: Client, name: str) -> None:
    """Raise NotReady unless a stream exists, and has a leader with a majority of its replicas."""
    stream = f"the stream {name}"
    match _request(client, f"$JS.API.STREAM.INFO.{name}", stream):
        case {"cluster": {"leader": str(leader), "replicas": list(followers)}} if leader:
            current_followers = [follower for follower in followers if _is_current(follower)]
            current = 1 + len(current_followers)
            total = 1 + len(followers)
            if current <= total // 2:
                seen = f"{client.peer}: {stream} has {current} current replicas of {total}"
                raise blocked(Cause.NO_QUORUM, seen, _MAJORITY)
        case {"config": {"num_replicas": 1}}:
            pass  # Only the server that stores the stream sends this reply.
        case _:
            raise blocked(Cause.NO_LEADER, f"{client.peer}: {stream} has no leader", _MAJORITY)


def _is_current(follower: object) -> bool:
    match follower:
        case {"current": True, "active": int(silence), **rest}:
            return silence < _MAX_SILENCE_NANOSECONDS and not rest.get("offline")
    return False


def _request(client: Client, subject: str, about: str) -> dict[str, object]:
    try:
        reply = client.request(subject)
    except NotReady as error:
        # During an election, the servers of a cluster drop requests.
        if error.verdict.cause == Cause.NO_REPLY and "cluster" in client.info:
            seen = f"{client.peer}: no leader of {about} replied"
            raise blocked(Cause.NO_LEADER, seen, _MAJORITY) from error
        raise
    match reply:
        case None:
            raise blocked(Cause.UNSUPPORTED, f"{client.peer} does not run JetStream", _ENABLE)
        case {"error": {"err_code": int(code), "description": str(text)}}:
            cause, hint = _ERRORS.get(code, (Cause.NOT_READY, "see the server's log"))
            raise blocked(cause, f"{client.peer} cannot serve {about}: {printable(text)}", hint)
    return reply
