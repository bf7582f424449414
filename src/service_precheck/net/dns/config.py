"""Read `/etc/resolv.conf` and `/etc/hosts` as glibc does (resolv.conf(5), hosts(5))."""

import os
import sys
from typing import NamedTuple

from service_precheck.net.addresses import is_address, is_name
from service_precheck.system.files import file_version

DNS_PORT = 53
# The kubelet writes these comments before its own lines, and before those of `hostAliases`.
KUBELET_HEADING = "# Kubernetes-managed hosts file."
HOST_ALIASES_HEADING = "# Entries added by HostAliases."


class Config(NamedTuple):
    """The resolver's settings. `note` is empty, unless no server is configured."""

    servers: tuple[tuple[str, int], ...]
    search: tuple[str, ...] = ()
    ndots: int = 1
    attempts: int = 2
    tcp: bool = False
    note: str = ""

    @property
    def zone(self) -> str:
        """The cluster's domain, such as `cluster.local`, or "" outside a pod."""
        for suffix in self.search:
            related = (s for s in self.search if s.endswith(f".{suffix}") or s == suffix[4:])
            if suffix.startswith("svc.") and any(related):
                return suffix[4:]
        return ""

    @property
    def namespace(self) -> str:
        """The pod's own namespace, or "" if the search list does not contain it."""
        services = f".svc.{self.zone}"
        return next((s.removesuffix(services) for s in self.search if s.endswith(services)), "")


class Hosts(NamedTuple):
    """The addresses of each name in `/etc/hosts`.

    `others` leaves out the kubelet's lines for this pod. `own_name` is the pod's full name, or "".
    """

    all: dict[str, tuple[str, ...]]
    others: dict[str, tuple[str, ...]]
    own_name: str


class Files:
    """The parsed `/etc/resolv.conf` and `/etc/hosts`. They are read again when they change."""

    def __init__(
        self, resolv_path: str = "/etc/resolv.conf", hosts_path: str = "/etc/hosts"
    ) -> None:
        self.resolv_path = resolv_path
        self.hosts_path = hosts_path
        self._resolv: tuple[object, Config] | None = None
        self._hosts: tuple[object, Hosts] | None = None

    def config(self) -> Config:
        """Return the resolver's current settings."""
        version = file_version(self.resolv_path)
        if self._resolv is None or self._resolv[0] != version:
            text = self._resolv_conf()
            parsed = parse_resolv_conf(
                text or "",
                os.environ.get("LOCALDOMAIN"),
                os.environ.get("RES_OPTIONS", ""),
                _host_name(),
            )
            if not parsed.servers:
                problem = "lists no server" if text is not None else "cannot be read"
                note = f"{self.resolv_path} {problem}, so the default 127.0.0.1 was used"
                parsed = parsed._replace(servers=(("127.0.0.1", DNS_PORT),), note=note)
            self._resolv = (version, parsed)
        return self._resolv[1]

    def _resolv_conf(self) -> str | None:
        if sys.platform == "win32":
            from service_precheck.system import windows  # noqa: PLC0415 it loads only there

            return "".join(f"nameserver {address}\n" for address in windows.dns_servers())
        return _read(self.resolv_path)

    def hosts(self) -> Hosts:
        """Return the current content of `/etc/hosts`."""
        version = file_version(self.hosts_path)
        if self._hosts is None or self._hosts[0] != version:
            self._hosts = (version, parse_hosts(_read(self.hosts_path) or "", _host_name()))
        return self._hosts[1]

    def addresses(self, name: str, *, own_pod: bool = True) -> tuple[str, ...]:
        """Return the addresses of a name in `/etc/hosts`.

        With `own_pod=False`, ignore the lines that the kubelet has written for this pod.
        """
        hosts = self.hosts()
        return (hosts.all if own_pod else hosts.others).get(name.rstrip(".").lower(), ())


def _host_name() -> str:
    # The name of a Mac ends with `.local`, which no DNS server knows (RFC 6762).
    return os.uname().nodename if sys.platform == "linux" else ""


def _read(path: str) -> str | None:
    try:
        with open(path, "rb") as file:
            return file.read(1 << 20).decode("utf-8", "replace")
    except OSError:
        return None


def parse_resolv_conf(
    text: str, localdomain: str | None = None, res_options: str = "", hostname: str = ""
) -> Config:
    """Parse resolv.conf(5). Never raises: unknown lines are ignored.

    Only the last `search` or `domain` line and the first three servers are used. The environment
    variables LOCALDOMAIN and RES_OPTIONS override the file. If there is no search list, the domain
    of `hostname` takes its place. `timeout` is ignored, because `exchange` does not wait for silent
    servers.
    """
    servers: list[tuple[str, int]] = []
    domain = hostname.partition(".")[2]
    search: tuple[str, ...] = (domain,) if domain else ()
    options: list[str] = []
    for line in text.splitlines():
        match line.split("#")[0].split(";")[0].split():
            case ["nameserver", address, *_] if is_address(address):
                servers.append((address, DNS_PORT))
            case ["search", *domains] if domains:
                search = tuple(domains)
            case ["domain", domain, *_]:
                search = (domain,)
            case ["options", *words]:
                options += words
    if localdomain is not None:
        search = tuple(localdomain.split())
    options += res_options.split()
    numbers = {"ndots": 1, "attempts": 2}
    for option in options:
        name, _, value = option.partition(":")
        if name in numbers and value.isascii() and value.isdecimal():
            numbers[name] = int(value[:6])
    suffixes = tuple(suffix.strip(".").lower() for suffix in search)
    return Config(
        tuple(servers[:3]),
        tuple(filter(is_name, suffixes)),
        min(numbers["ndots"], 15),
        max(1, min(numbers["attempts"], 5)),
        "use-vc" in options,
    )


def parse_hosts(text: str, hostname: str = "") -> Hosts:
    """Parse hosts(5). The addresses of a name have the order of the file.

    The kubelet's line for a pod is `ADDRESS HOST.SUBDOMAIN.NAMESPACE.svc.DOMAIN HOST`. If the pod
    has no subdomain, it is `ADDRESS HOST`, with the pod's `hostname`.
    """
    before_aliases, _, aliases = text.partition(HOST_ALIASES_HEADING)
    lines = _host_lines(before_aliases)
    others, own_name = [], ""
    for address, names in lines:
        is_pod = len(names) == 2 and names[0].startswith(f"{names[1]}.") and ".svc." in names[0]
        # Tools that forward a Service to a laptop write such names with a loopback address.
        if is_pod and not address.startswith("127.") and address != "::1":
            own_name = names[0]
        elif not (text.startswith(KUBELET_HEADING) and names == [hostname]):
            others.append((address, names))
    alias_lines = _host_lines(aliases)
    return Hosts(_by_name(lines + alias_lines), _by_name(others + alias_lines), own_name)


def _host_lines(text: str) -> list[tuple[str, list[str]]]:
    """Return the address and the names in each valid line."""
    lines = (line.split("#")[0].split() for line in text.splitlines())
    return [
        (words[0], [name.rstrip(".").lower() for name in words[1:]])
        for words in lines
        if len(words) > 1 and is_address(words[0])
    ]


def _by_name(lines: list[tuple[str, list[str]]]) -> dict[str, tuple[str, ...]]:
    """Return the addresses of each name. `localhost` always has some (RFC 6761 section 6.3)."""
    hosts: dict[str, tuple[str, ...]] = {}
    for address, names in lines:
        for name in names:
            if address not in hosts.get(name, ()):
                hosts[name] = (*hosts.get(name, ()), address)
    hosts.setdefault("localhost", ("127.0.0.1", "::1"))
    return hosts
