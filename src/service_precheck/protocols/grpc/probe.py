"""gRPC: check that a server's health service reports SERVING.

The probe speaks gRPC over HTTP/2 and uses the Health Checking Protocol. See doc/PROTOCOL-HTTP2.md
and doc/health-checking.md in the repository grpc/grpc. An attempt costs the server one connection
and one call of `grpc.health.v1.Health/Check`, which most servers answer from memory.
"""

from collections.abc import Callable

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, port_only
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net import grpc, protobuf
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import unproven
from service_precheck.probing.causes import USUAL_CAUSES
from service_precheck.probing.connections import connect, try_tls_files
from service_precheck.targets.options.security import TLS, TLS_OPTIONS, wants_tls
from service_precheck.targets.target import Form, Scheme, Target

from .options import AUTHORITY, OPTIONS, SERVICE, check, metadata

_CHECK = "/grpc.health.v1.Health/Check"
# The number of the field `service` in HealthCheckRequest, and of the field `status` in
# HealthCheckResponse. _STATES lists the values of `status`.
_SERVICE, _STATUS = 1, 1
_STATES = ("UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN")


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the health service reports SERVING. Raises NotReady."""
    return check_health(target, attempt, target[SERVICE])


def check_health(
    target: Target,
    attempt: Attempt,
    service: str,
    further: Callable[[grpc.Client, grpc.Metadata], str] | None = None,
) -> Verdict:
    """Return ready if the health service reports SERVING for a service. Raises NotReady.

    An empty `service` stands for the whole server. `further` makes more calls on the same
    connection, and returns what they have proved.
    """
    try_tls_files(target, attempt, "h2")
    fields = metadata(target)
    host, port = target.hosts[0]
    authority = target[AUTHORITY]
    with connect(target, attempt, alpn="h2") as connection:
        client = grpc.Client(connection, host, port, authority=authority, hint=_hint(target))
        try:
            seen = _check_serving(client, fields, service)
            if further is not None:
                seen += f", {further(client, fields)}"
        except grpc.StatusError as error:
            if error.code != grpc.Status.UNAUTHENTICATED:
                raise
            if fields:
                raise NotReady(error.verdict.replace(cause=Cause.AUTH_REFUSED)) from error
            hint = "log in with #token-file= or #metadata-file="
            raise NotReady(error.verdict.replace(hint=hint)) from error
        client.goodbye()
    return ready(seen)


def _check_serving(client: grpc.Client, fields: grpc.Metadata, service: str) -> str:
    """Call the health service, and describe the result. Raises NotReady.

    A server that is still starting may not know the service yet, so no reply proves it gone.
    """
    subject = f"the service {printable(service)}" if service else "the whole server"
    try:
        reply = client.call(_CHECK, protobuf.text(_SERVICE, service) if service else b"", fields)
    except grpc.StatusError as error:
        if error.code == grpc.Status.NOT_FOUND:
            seen = f"{error.verdict.seen}: its health service does not know {subject}"
            raise unproven(Cause.MISSING_OBJECT, seen) from error
        # An error that comes from a proxy already has a hint, and is not about the health service.
        if error.code != grpc.Status.UNIMPLEMENTED or error.verdict.hint:
            raise
        seen = f"{error.verdict.seen}: it has no health service (grpc.health.v1)"
        hint = f"run its own client with exec://, or {port_only('that it serves requests')}"
        raise blocked(Cause.UNSUPPORTED, seen, hint) from error
    number = protobuf.Message(reply, client.peer).number(_STATUS)
    state = _STATES[number] if number < len(_STATES) else f"status {number}"
    seen = f"{client.peer} reports {state} for {subject}"
    if state != "SERVING":
        raise unproven(
            Cause.MISSING_OBJECT if state == "SERVICE_UNKNOWN" else Cause.NOT_READY, seen
        )
    return seen


def _hint(target: Target) -> str:
    """Return the hint for a server that does not reply in HTTP/2."""
    if wants_tls(target):
        return ""
    remedy = "use grpcs://" if not target.scheme.has(TLS) else "add #tls"
    return f"if the server requires TLS, {remedy}"


GRPC = Scheme(
    "grpc",
    Form.HOST_PORT,
    probe,
    proves=(
        "the server's health service reports SERVING for the whole server, or for the service in "
        "`service`"
    ),
    not_proves="that requests succeed: many servers report SERVING as long as they run",
    example="grpc://cart.shop.svc:50051#service=shop.Cart",
    cost="one connection and one call of the health service",
    logins=("metadata", "Bearer token"),
    causes=USUAL_CAUSES,
    # The probe reads no query, but the advice for `?service=NAME` must show the name.
    query=("service",),
    options=OPTIONS,
    check=check,
)
SCHEMES = (
    GRPC,
    GRPC.over_tls(
        "grpcs",
        "grpcs://cart.shop.svc:443#service=shop.Cart#ca=/etc/ssl/ours.pem",
        TLS_OPTIONS,
        logins=("metadata", "Bearer token", "client certificate"),
    ),
)
