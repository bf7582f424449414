"""A real gRPC server (grpcio) with a health service, in its own process.

    with GrpcServer() as server:
        server.set("shop.Cart", "NOT_SERVING")
        server.health("shop.Cart")              # the state that grpcio's own client sees

`GrpcServer(health=False)` has no health service. With `certificate=`, the server uses TLS. With
`demand=authority`, it also requires a client certificate that this authority has issued. With
`token=`, it requires `authorization: Bearer TOKEN`. The token `guest` belongs to a user without
permissions.
"""

import sys
from concurrent import futures
from typing import TYPE_CHECKING, Any, Self

import grpc
from grpc_health.v1 import health, health_pb2, health_pb2_grpc

from harness.daemon import Daemon
from harness.ports import free_port

if TYPE_CHECKING:
    from pathlib import Path

    from harness.tls import Authority, Certificate

SET = "/bed.Control/Set"
Metadata = tuple[tuple[str, str], ...]


class GrpcServer(Daemon):
    """A running gRPC server at `address`."""

    def __init__(
        self,
        *,
        health: bool = True,
        certificate: Certificate | None = None,
        demand: Authority | None = None,
        token: str = "",
    ) -> None:
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self._certificate = certificate
        self._demand = demand
        words = [self.address, "health" if health else "none", token]
        if certificate is not None:
            words += [str(certificate.chain), str(certificate.key)]
        if demand is not None:
            words += [str(demand.file)]
        super().__init__(sys.executable, "-m", "harness.protocols.grpc.server", *words)

    def __enter__(self) -> Self:
        super().__enter__()
        self.wait_until(lambda: "serving" in self.log)
        return self

    def set(self, service: str, status: str) -> None:
        """Set the state of a service. The health service then reports the new state."""
        self._call(SET, f"{service}={status}".encode(), ())

    def health(
        self, service: str = "", metadata: Metadata = (), authority: Path | None = None
    ) -> str:
        """Return the state of a service, as grpcio's client receives it.

        If the call fails, return its status.
        """
        request = health_pb2.HealthCheckRequest(service=service).SerializeToString()
        try:
            reply = self._call("/grpc.health.v1.Health/Check", request, metadata, authority)
        except grpc.RpcError as error:
            status: grpc.StatusCode = error.code()
            return str(status.name)
        state = health_pb2.HealthCheckResponse.FromString(reply).status
        return str(health_pb2.HealthCheckResponse.ServingStatus.Name(state))

    def _call(
        self, path: str, message: bytes, metadata: Metadata, authority: Path | None = None
    ) -> bytes:
        return call(self.address, path, message, metadata=metadata, authority=authority)


def call(
    address: str,
    path: str,
    message: bytes,
    *,
    metadata: Metadata = (),
    authority: Path | None = None,
    certificate: Certificate | None = None,
    timeout: float = 5.0,
) -> bytes:
    """Make a unary call with grpcio's own client. Raises grpc.RpcError."""
    if authority is None:
        channel = grpc.insecure_channel(address)
    else:
        credentials = grpc.ssl_channel_credentials(
            authority.read_bytes(),
            None if certificate is None else certificate.key.read_bytes(),
            None if certificate is None else certificate.chain.read_bytes(),
        )
        channel = grpc.secure_channel(address, credentials)
    with channel:
        reply: bytes = channel.unary_unary(path)(message, timeout=timeout, metadata=metadata)
        return reply


class _Login(grpc.ServerInterceptor):  # type: ignore[misc]
    def __init__(self, token: str) -> None:
        self._token = token

    def intercept_service(self, proceed: Any, details: Any) -> Any:  # noqa: ANN401 grpcio has no types
        given = dict(details.invocation_metadata).get("authorization", "")
        if details.method == SET or given == f"Bearer {self._token}":
            return proceed(details)
        guest = given == "Bearer guest"
        code = grpc.StatusCode.PERMISSION_DENIED if guest else grpc.StatusCode.UNAUTHENTICATED
        message = "guests have no access" if guest else f"unknown token '{given}'"
        return grpc.unary_unary_rpc_method_handler(lambda _, context: context.abort(code, message))


def _serve(address: str, kind: str, token: str, *files: str) -> None:
    interceptors = [_Login(token)] if token else []
    server = grpc.server(futures.ThreadPoolExecutor(4), interceptors=interceptors)
    servicer = health.HealthServicer()
    if kind == "health":
        health_pb2_grpc.add_HealthServicer_to_server(servicer, server)
    servicer.set("", health_pb2.HealthCheckResponse.SERVING)

    def control(message: bytes, _: object) -> bytes:
        service, _, status = message.decode().partition("=")
        servicer.set(service, health_pb2.HealthCheckResponse.ServingStatus.Value(status))
        return b""

    handlers = {"Set": grpc.unary_unary_rpc_method_handler(control)}
    server.add_generic_rpc_handlers(
        (grpc.method_handlers_generic_handler("bed.Control", handlers),)
    )
    if files:
        chain, key, *authority = (open(file, "rb").read() for file in files)
        root = authority[0] if authority else None
        credentials = grpc.ssl_server_credentials([(key, chain)], root, root is not None)
        server.add_secure_port(address, credentials)
    else:
        server.add_insecure_port(address)
    server.start()
    print("serving", flush=True)
    server.wait_for_termination()


if __name__ == "__main__":
    _serve(*sys.argv[1:])
