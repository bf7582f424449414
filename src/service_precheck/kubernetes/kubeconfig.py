"""Read the address of an API server, and the credentials for it, from kubeconfig files.

See "Organizing Cluster Access Using kubeconfig Files" in the Kubernetes documentation. An
unsupported setting is an error if the gate would otherwise use another server or another user than
kubectl.
"""

import base64
import json
from collections.abc import Callable
from pathlib import Path
from urllib.parse import unquote

from service_precheck.core.causes import Cause
from service_precheck.core.secrets import keep_secret, printable
from service_precheck.net import http1
from service_precheck.net.addresses import Proxy, is_address, is_name
from service_precheck.net.attempt import Attempt
from service_precheck.net.location import follow
from service_precheck.net.proxy_url import read_proxy
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.system.files import read_secret, read_whole

from .access import Access
from .certificate import certificate_error, key_error, memory_file
from .exec_credentials import INFO_VARIABLE, Credentials, Plugin, plugin
from .kinds import is_namespace
from .kubeconfig_fields import MAX_FILE_BYTES, Entry, Files
from .objects import Json

_UNSUPPORTED = ("as", "username", "auth-provider")
# Besides `http`, kubectl accepts these schemes in `proxy-url`.
_UNSUPPORTED_PROXIES = ("https", "socks5")
_AUTHORITY = "certificate-authority"
_SUPPORTED = "use a token, a client certificate or an exec plugin"


def read_access(files: list[str], context: str, attempt: Attempt) -> Access:
    """Return a context's API server and credentials. An empty `context` means the current one.

    Raises NotReady (`local`, `unsupported`).
    """
    config = Files(files)
    chosen = config.context(context)
    if not chosen.has("cluster"):
        raise chosen.error("cluster", "is not set")
    cluster = config.entry("cluster", chosen.text("cluster"))
    name = chosen.text("user")
    user = config.entry("user", name) if name else Entry({}, "no user", Path(files[0]))
    proxy = _proxy(cluster)
    for name in _UNSUPPORTED:
        if user.has(name):
            problem = "is a login method that is not supported"
            raise user.error(name, problem, _SUPPORTED, Cause.UNSUPPORTED)
    namespace = chosen.text("namespace") or "default"
    if not is_namespace(namespace):
        raise chosen.error("namespace", "is not a valid name for a namespace")
    server = _server(cluster, user)
    path = server.path.partition("?")[0].rstrip("/")
    program = _plugin(user, cluster)
    token = _token(user, attempt, program)
    access = Access(server.host, server.port, namespace, None, token, path, proxy)
    try:
        if server.scheme == "https":
            credentials = program.credentials(attempt) if program else None
            access.settings = _tls_settings(access, cluster, user, credentials)
    except BaseException:
        access.files.close()
        raise
    return access


def _server(cluster: Entry, user: Entry) -> http1.Location:
    """Return the address of the API server."""
    server = cluster.text("server")
    if not server:
        raise cluster.error("server", "is not set")
    address = server
    if "://" not in server:
        # Like client-go, use TLS if any setting of the cluster or the user is about TLS.
        is_secure = cluster.has("insecure-skip-tls-verify") or _has_file(cluster, _AUTHORITY)
        is_secure = is_secure or _has_file(user, "client-certificate")
        address = f"{'https' if is_secure else 'http'}://{server}"
    authority = address.partition("://")[2].partition("/")[0]
    if "@" in authority:
        raise cluster.error("server", "contains credentials", _SUPPORTED, Cause.UNSUPPORTED)
    place = follow(http1.Location("https", "", 443, "/"), address)
    # `follow` returns no host for `://HOST`. In `https:/HOST`, the host would be `https`.
    if place is None or not place.host or authority.endswith(":") or " " in server:
        # The address may contain a password, so the error does not repeat it.
        raise cluster.error("server", "is neither https://HOST:PORT nor HOST:PORT")
    return place


def _proxy(cluster: Entry) -> Proxy | None:
    """Return the proxy in `proxy-url`, if any. No error repeats the URL or its password."""
    url = cluster.text("proxy-url")
    if not url:
        return None
    if proxy := read_proxy(unquote(url)):
        return proxy
    hint = "use http://HOST:PORT"
    if (scheme := url.partition("://")[0].lower()) in _UNSUPPORTED_PROXIES:
        problem = f"uses {scheme}://, which is not supported"
        raise cluster.error("proxy-url", problem, hint, Cause.UNSUPPORTED)
    raise cluster.error("proxy-url", "is not the URL of an HTTP proxy", hint)


def _tls_settings(
    access: Access, cluster: Entry, user: Entry, credentials: Credentials | None
) -> TlsSettings:
    server_name = cluster.text("tls-server-name")
    if server_name and not (is_name(server_name) or is_address(server_name)):
        raise cluster.error("tls-server-name", "is not a host name")
    insecure = cluster.flag("insecure-skip-tls-verify")
    if insecure and _has_file(cluster, _AUTHORITY):
        hint = "remove one of them; kubectl refuses both together"
        raise cluster.error("insecure-skip-tls-verify", f"contradicts {_AUTHORITY}", hint)
    ca = _file(access, cluster, _AUTHORITY, certificate_error)
    if credentials is not None and credentials.certificate:
        cert, key = (
            _hold(access, pem.encode()) for pem in (credentials.certificate, credentials.key)
        )
    else:
        cert = _file(access, user, "client-certificate", certificate_error)
        key = _file(access, user, "client-key", lambda key: key_error(cert, key))
        if cert and not key:
            raise user.error("client-key", "is not set, but client-certificate is")
    return TlsSettings(
        ca=ca,
        server_name=server_name,
        alpn=("http/1.1",),
        cert=cert,
        key=key,
        insecure=insecure,
        alpn_optional=True,
    )


def _has_file(entry: Entry, name: str) -> bool:
    return entry.has(name) or entry.has(f"{name}-data")


def _file(access: Access, entry: Entry, name: str, find_error: Callable[[str], str]) -> str:
    """Return the path of a certificate or key, or an empty text if the entry has none.

    The entry contains either the path of a file or the data itself. `find_error(path)` returns the
    reason why a file is unusable, or an empty text if it is usable.
    """
    data = f"{name}-data"
    if entry.has(data):
        path = _hold(access, entry.data(data))
        if found := find_error(path):
            raise entry.error(data, found)
        return path
    path = entry.path(name)
    if path and (found := find_error(path)):
        raise entry.error(name, f"names {path}, which {found}")
    return path


def _hold(access: Access, data: bytes) -> str:
    """Return the path of a file in memory that has this data for as long as `access` is open."""
    return access.files.enter_context(memory_file(data))


def _token(user: Entry, attempt: Attempt, program: Plugin | None) -> Callable[[str | None], str]:
    """Return a function that returns the user's current token."""
    if path := user.path("tokenFile"):
        return lambda _: read_secret(path)
    if token := user.text("token"):
        return lambda _: keep_secret(token)
    if program is not None:
        return lambda refused: program.credentials(attempt, refused).token
    return lambda _: ""


def _plugin(user: Entry, cluster: Entry) -> Plugin | None:
    """Return the user's exec plugin, or None if the user has none or does not need it."""
    spec = user.part("exec")
    # Like `UpdateTransportConfig` in client-go, prefer the credentials in the file.
    has_token = user.has("token") or user.has("tokenFile")
    if spec is None or has_token or _has_file(user, "client-certificate"):
        return None
    command = spec.text("command")
    if not command:
        raise spec.error("command", "is not set")
    settings: Json = {"interactive": False}
    if spec.flag("provideClusterInfo"):
        settings["cluster"] = _cluster_info(cluster)
    info = {
        "apiVersion": spec.text("apiVersion") or "client.authentication.k8s.io/v1",
        "kind": "ExecCredential",
        "spec": settings,
    }
    variable = (INFO_VARIABLE, json.dumps(info))
    # As in kubectl, a path starts at the kubeconfig file, but a bare name is in PATH.
    path = spec.path("command") if "/" in command else command
    hint = printable(" ".join(spec.lines("installHint").split()), 200)
    return plugin(path, spec.texts("args"), (*spec.pairs("env"), variable), hint)


def _cluster_info(cluster: Entry) -> Json:
    """Return the `Cluster` of client.authentication.k8s.io, which an exec plugin receives."""
    ca = cluster.data("certificate-authority-data")
    if not ca and (path := cluster.path("certificate-authority")):
        ca = read_whole(path, MAX_FILE_BYTES).encode()
    info = {
        "server": cluster.text("server"),
        "tls-server-name": cluster.text("tls-server-name"),
        "insecure-skip-tls-verify": cluster.flag("insecure-skip-tls-verify"),
        "certificate-authority-data": base64.b64encode(ca).decode(),
        "proxy-url": cluster.text("proxy-url"),
        "config": cluster.extension("client.authentication.k8s.io/exec"),
    }
    return {name: value for name, value in info.items() if value}
