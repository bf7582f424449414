"""The option `#proxy`, which all schemes over HTTP share, and the proxy variables."""

from collections.abc import Mapping
from contextlib import suppress
from ipaddress import ip_address, ip_network
from urllib.parse import unquote

from service_precheck.core.errors import ErrorKind, UsageError, invalid
from service_precheck.net.addresses import Proxy, is_address, plain_host
from service_precheck.net.proxy_url import read_proxy
from service_precheck.targets.option import Option
from service_precheck.targets.target import Target
from service_precheck.targets.values import ValueKind


def _parse(url: str, source: str = "the value") -> Proxy:
    """Return the proxy in a decoded URL, and mask its credentials. Raises UsageError."""
    if proxy := read_proxy(url):
        return proxy
    raise invalid(f"{source} is not the URL of an HTTP proxy", "use http://HOST:PORT")


def _read(text: str) -> str:
    if text != "env":
        _parse(text)
    return text


PROXY = Option(
    "proxy",
    ValueKind("env|http://HOST:PORT", _read),
    "a proxy to connect through; env follows HTTPS_PROXY, HTTP_PROXY and NO_PROXY",
    "",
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


def variable_for(environment: Mapping[str, str], host: str, port: int, tls: bool) -> str:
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
    """Return the proxy that `#proxy` selects for a server, if any. Raises UsageError."""
    if option != "env":
        return _parse(option) if option else None
    if not (name := variable_for(environment, host, port, tls)):
        return None
    url = environment[name].strip()
    return _parse(unquote(url if "://" in url else f"http://{url}"), f"the variable {name}")


def check_variables(target: Target, environment: Mapping[str, str], tls: bool) -> None:
    """Raise UsageError if `#proxy=env` selects a variable with an invalid URL."""
    try:
        for host, port in target.hosts:
            choose(target[PROXY], environment, host, port, tls)
    except UsageError as error:
        raise UsageError(
            error.errors[0]._replace(part="#proxy=", kind=ErrorKind.VARIABLE)
        ) from None
