"""Temporal: check that its frontend serves workers, and that their namespace exists.

The frontend speaks gRPC and has a health service. A worker stops if its namespace does not exist.
So if the target names one, the probe also calls DescribeNamespace and DescribeWorkflowExecution.
See temporal/api/workflowservice/v1 in the repository temporalio/api.
"""

from collections.abc import Iterator

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import percent_decoded
from service_precheck.core.verdict import Verdict
from service_precheck.net import grpc, protobuf
from service_precheck.net.attempt import Attempt
from service_precheck.net.failures import amending
from service_precheck.targets.options.security import TLS, TLS_OPTIONS
from service_precheck.targets.target import NOBODY, Form, Scheme, Target

from . import options
from .probe import GRPC, check_health

_WORKFLOWS = "temporal.api.workflowservice.v1.WorkflowService"
# The values of NamespaceState. Clients can start workflows only in a registered namespace.
_REGISTERED = 1
_STATES = {2: "deprecated", 3: "deleted"}


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the frontend serves, and has the target's namespace. Raises NotReady."""
    name = percent_decoded(target.path[1:])

    def find(client: grpc.Client, fields: grpc.Metadata) -> str:
        _check_exists(client, fields, name)
        _check_usable(client, fields, name)
        return f"has the namespace {printable(name)}"

    return check_health(target, attempt, _WORKFLOWS, find if name else None)


def _check_exists(client: grpc.Client, fields: grpc.Metadata, name: str) -> None:
    """Raise NotReady unless the namespace is in Temporal's database, in the state REGISTERED."""
    with amending(Cause.MISSING_OBJECT, hint="create it with `temporal operator namespace create`"):
        reply = client.call(f"/{_WORKFLOWS}/DescribeNamespace", protobuf.text(1, name), fields)
    information = protobuf.Message(reply, client.peer).message(1)
    if information.text(1) != name:
        raise blocked(Cause.PROTOCOL, f"{client.peer} described another namespace")
    if (state := information.number(2)) != _REGISTERED:
        shown = _STATES.get(state, f"in the state {state}")
        seen = f"{client.peer} has the namespace {printable(name)}, but it is {shown}"
        raise blocked(Cause.NOT_READY, seen)


def _check_usable(client: grpc.Client, fields: grpc.Metadata, name: str) -> None:
    """Raise NotReady unless the frontend finds the namespace for the calls of clients.

    These calls use a cache, which remembers for a second that a namespace was missing. The probe's
    own earlier attempts create such entries. Only the reply to DescribeNamespace comes from the
    database.

    This request names no workflow. The frontend first looks up the namespace, and then rejects the
    request with INVALID_ARGUMENT, so it does no other work.
    """
    try:
        client.call(f"/{_WORKFLOWS}/DescribeWorkflowExecution", protobuf.text(1, name), fields)
    except grpc.StatusError as error:
        if error.code == grpc.Status.NOT_FOUND:
            seen = f"{client.peer} has the namespace {printable(name)}, but does not serve it yet"
            raise blocked(Cause.NOT_READY, seen) from error
        if error.code != grpc.Status.INVALID_ARGUMENT:
            raise


def check(target: Target) -> Iterator[InvalidInput]:
    """Return the errors in a target. The parser has already checked the value of each option."""
    yield from options.check(target)
    if target.user or target.password:
        yield InvalidInput("temporal:// takes no user", "use #token-file=PATH with an API key")
    if target.query or "/" in target.path[1:]:
        yield InvalidInput("only a namespace can follow the host", "use temporal://HOST/NAMESPACE")


SCHEMES = (
    Scheme(
        "temporal",
        Form.URL,
        probe,
        proves="the frontend serves workers; if the target names a namespace, clients can use it",
        not_proves="that workers run, or that workflows make progress",
        example="temporal://temporal.shop.svc/orders",
        cost="one connection and one call of the health service; a namespace adds two calls",
        logins=("Bearer token", "metadata", "client certificate"),
        causes=GRPC.causes,
        gone=(*NOBODY, Cause.MISSING_OBJECT),
        looks_inside=lambda target: bool(target.path[1:]),
        options=(
            *(row for row in options.OPTIONS if row is not options.SERVICE),
            TLS,
            *TLS_OPTIONS,
        ),
        port=default_port("temporal"),
        check=check,
    ),
)
