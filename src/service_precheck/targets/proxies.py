"""The option `#proxy`, which all schemes over HTTP share, and the proxy variables."""

import os
from collections.abc import Mapping
from contextlib import suppress
from ipaddress import ip_address, ip_network
from urllib.parse import unquote, urlsplit

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked, split_advice
from service_precheck.core.secrets import keep_secret
from service_precheck.net.addresses import Proxy, is_address, is_name, plain_host
from service_precheck.net.attempt import Attempt
from service_precheck.net.connect import connect as connect_tcp
from service_precheck.net.stream import Stream

from . import credentials
from .problems import rejected
from .target import MAX_UNMASKED_LENGTH, Option, Target
from .values import Kind, Wrong


def _parse(url: str, source: str = "the value") -> Proxy:
    """Return the proxy in a decoded URL, and mask its login. Raises Wrong."""
    # Remove the login first. A `/` or `?` in the password would turn the user into the host.
    login, _, address = url.partition("://")[2].rpartition("@")
    user, _, password = login.partition(":")
    # A user without a password may be a token. A short one would mask ordinary words.
    keep_secret(password or (user if len(user) > MAX_UNMASKED_LENGTH else ""))
    with suppress(ValueError):
        parts = urlsplit(f"//{address}")
        host, port = parts.hostname or "", parts.port
        if url.lower().startswith("http://") and (is_name(host) or is_address(host)) and port != 0:
            return Proxy(host, port or 80, login and credentials.basic(user, password))
    raise Wrong(f"{source} is not the URL of an HTTP proxy; use http://HOST:PORT")


def _read(text: str) -> str:
    if text != "env":
        _parse(text)
    return text


PROXY = Option(
    "proxy",
    Kind("env|http://HOST:PORT", _read),
    "a proxy to connect through; env follows HTTPS_PROXY, HTTP_PROXY and NO_PROXY",
    secret=True,
)


def _exempts(entry: str, host: str, port: int) -> bool:
    """Return True if an entry of NO_PROXY covers a server. Names are never looked up."""
    if not is_address(entry):
        entry = entry.removesuffix(f":{port}").strip("[]")
    if entry == "*":
        return True
    with suppress(ValueError):
        return ip_address(host) in ip_network(entry, strict=False)
    return not is_address(host) and f".{host}".endswith(f".{entry.lstrip('*').strip('.')}")


def _variable(environment: Mapping[str, str], host: str, port: int, tls: bool) -> str:
    """Return the name of the variable that sets a proxy for a server, or "" if none does."""
    exempt = environment.get("no_proxy") or environment.get("NO_PROXY", "")
    entries = exempt.lower().replace(",", " ").split()
    if any(_exempts(entry, plain_host(host).lower(), port) for entry in entries):
        return ""
    names = ("https_proxy", "HTTPS_PROXY") if tls else ("http_proxy", "HTTP_PROXY")
    return next((name for name in names if environment.get(name, "").strip()), "")


def choose(
    option: str, environment: Mapping[str, str], host: str, port: int, tls: bool
) -> Proxy | None:
    """Return the proxy that the value of `#proxy` selects for a server, if any. Raises Wrong."""
    if option != "env":
        return _parse(option) if option else None
    if not (name := _variable(environment, host, port, tls)):
        return None
    url = environment[name].strip()
    return _parse(unquote(url if "://" in url else f"http://{url}"), f"the variable {name}")


def check_variables(target: Target, environment: Mapping[str, str], tls: bool) -> None:
    """Raise Rejected if `#proxy=env` selects a variable with an invalid URL."""
    try:
        for host, port in target.hosts:
            choose(target.text("proxy"), environment, host, port, tls)
    except Wrong as error:
        raise rejected(*split_advice(str(error)), "#proxy=") from None


def connect(
    option: str, host: str, port: int, attempt: Attempt, *, scheme: str, listed: bool = False
) -> Stream:
    """Connect to a server as the value of `#proxy` requires. Raises NotReady.

    `scheme` is "http", "https", or "h2c" for HTTP/2 without TLS. The caller starts TLS.
    """
    tls = scheme == "https"
    try:
        proxy = choose(option, os.environ, host, port, tls)
    except Wrong as error:
        raise blocked(Cause.LOCAL, *split_advice(str(error))) from None
    if proxy:
        from service_precheck.net import http1  # noqa: PLC0415 gRPC does not load h11 otherwise

        return http1.connect_through(proxy, http1.Location(scheme, host, port, "/"), attempt)
    try:
        return connect_tcp(host, port, attempt, listed=listed)
    except NotReady as error:
        if not (name := _variable(os.environ, host, port, tls)):
            raise
        hints = (f"the gate ignores {name} unless you add #proxy=env", error.verdict.hint)
        raise NotReady(error.verdict.replace(hint="; ".join(filter(None, hints)))) from error
