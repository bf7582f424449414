"""The address of a Kubernetes API server, and the credentials for it."""

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Self

from service_precheck.net.addresses import Proxy
from service_precheck.net.tls_settings import TlsSettings


@dataclass
class Access:
    """The address of a Kubernetes API server, and the credentials for it.

    `token(refused)` returns the current token, or "" if there is none. Tokens rotate, so call
    it for each request. If the server has just refused a token, pass that token; otherwise pass
    None. The path of every request starts with `path`. `settings` holds the TLS settings, or None
    for plain HTTP. `namespace` is the default namespace for objects. `proxy` is the proxy that
    the kubeconfig file names, if any.

    Use the access in a `with` block. At the end of the block, the files in memory that contain its
    certificates disappear.
    """

    host: str
    port: int
    namespace: str
    settings: TlsSettings | None
    token: Callable[[str | None], str]
    path: str = ""
    proxy: Proxy | None = None
    files: ExitStack = field(default_factory=ExitStack)

    @property
    def scheme(self) -> str:
        """Either "https" or "http"."""
        return "http" if self.settings is None else "https"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.files.close()
