"""Real DNS servers, started for a test.

They listen on a free port of 127.0.0.1, unless you set `host`, `port` or `place` (a namespace).

| server                            | what it does                                                 |
|-----------------------------------|--------------------------------------------------------------|
| `Bind(zone)`, `Knot(zone)`        | answers for a zone (default: `example`)                      |
| `CoreDNS(zone, cache=None)`       | is the DNS server of clusters; `cache=30` caches for 30 s    |
| `Dnsmasq(zone)`                   | answers from a hosts file; negative answers have no SOA      |
| `Unbound(upstream=address)`       | forwards queries to `(host, port)` and caches the answers    |
| `Dnsmasq(zone, upstream=address)` | forwards queries for other zones and caches the answers      |
| `ClusterDNS(upstream=address)`    | is CoreDNS as in a cluster, with Services and namespaces     |

| on each server                                   | |
|--------------------------------------------------|----------------------------------------------|
| `address`                                        | `(host, port)`                               |
| `add(name, type, *values)`, `remove(name, type)` | change records at once (not Unbound)         |
| `negative_ttl=30`                                | the SOA's MINIMUM; in Unbound, an upper limit |
| `ask(name, type)`                                | dnspython's answer from this server          |
| `count(name, type)`                              | the number of queries in its log (not Knot)  |
| `daemon`                                         | its `daemon.Daemon`, to pause or stop it     |
"""

import contextlib
import json
import os
import queue
import re
import shutil
import signal
import subprocess
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.update

from harness.daemon import Daemon
from harness.names import absolute
from harness.ports import free_port
from harness.process import need, need_cached

if TYPE_CHECKING:
    from types import TracebackType

    from harness.netns import NetworkNamespace

# The test helpers sends a query for this name to find out whether a server runs. No test uses or
# counts this name.
ALIVE = "alive.bed.invalid."


class NameServer:
    """The base class of all real DNS servers. It starts the server, waits for the first answer, and
    counts queries."""

    query_line = ""  # finds queries in the log; its groups are `name` and `type`

    def __init__(
        self,
        *,
        host: str = "127.0.0.1",
        port: int | None = None,
        place: NetworkNamespace | None = None,
    ) -> None:
        self.host = host
        self.port = free_port(host, place) if port is None else port
        self.place = place
        self._exit = contextlib.ExitStack()

    @property
    def address(self) -> tuple[str, int]:
        """The server's address and port."""
        return self.host, self.port

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            self.folder = Path(tempfile.mkdtemp(prefix="test-dns-"))
            stack.callback(shutil.rmtree, self.folder, ignore_errors=True)
            inside = [] if self.place is None else [self.place]
            self.daemon = stack.enter_context(Daemon(*self._command(), inside=inside))
            self.daemon.wait_until(self._answers)
            self._exit = stack.pop_all()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._exit.close()

    def _command(self) -> list[str]:
        raise NotImplementedError

    def _answers(self) -> bool:
        try:
            self.ask(ALIVE, "HINFO", timeout=0.3)
        except dns.exception.DNSException, OSError:
            return False
        return True

    def _send(self, message: dns.message.Message, timeout: float) -> dns.message.Message:
        def send() -> dns.message.Message:
            # Send updates over TCP, so that none is lost.
            exchange = dns.query.tcp if isinstance(message, dns.update.Update) else dns.query.udp
            return exchange(message, self.host, timeout, self.port)

        return send() if self.place is None else self.place.inside(send)

    def ask(self, name: str, rdtype: str = "A", timeout: float = 30.0) -> dns.message.Message:
        """Return the server's answer to one query over UDP."""
        return self._send(dns.message.make_query(name, rdtype, use_edns=0), timeout)

    def values(self, name: str, rdtype: str = "A") -> list[str]:
        """Send a query, and return the sorted values of the records in the answer."""
        answer = self.ask(name, rdtype).answer
        return sorted(rdata.to_text() for rrset in answer for rdata in rrset)

    def count(self, name: str, rdtype: str | None = None) -> int:
        """Count the queries for this name in the server's log.

        With `rdtype`, count only those for this type.
        """
        wanted = absolute(name)
        found = re.finditer(self.query_line, self.daemon.log)
        return sum(
            absolute(line["name"]) == wanted and rdtype in (None, line["type"]) for line in found
        )


class Authoritative(NameServer):
    """A server whose zone a test can change, by dynamic update (RFC 2136)."""

    def __init__(
        self,
        zone: str = "example",
        *,
        negative_ttl: int = 30,
        host: str = "127.0.0.1",
        port: int | None = None,
        place: NetworkNamespace | None = None,
    ) -> None:
        super().__init__(host=host, port=port, place=place)
        self.zone = absolute(zone)
        self.negative_ttl = negative_ttl

    def zone_file(self, serial: int = 1, records: str = "") -> Path:
        """Write the zone's file and return its path."""
        path = self.folder / "zone"
        soa = f"ns.invalid. admin.invalid. {serial} 3600 600 86400 {self.negative_ttl}"
        text = f"$ORIGIN {self.zone}\n@ {self.negative_ttl} IN SOA {soa}\n@ 60 IN NS ns.invalid.\n"
        # Replace the old file in one step, because the server may read it at any time.
        new = self.folder / "zone.new"
        new.write_text(text + records)
        new.rename(path)
        return path

    def add(self, name: str, rdtype: str, *values: str, ttl: int = 60) -> None:
        """Set the records of a name and type."""
        update = dns.update.Update(self.zone)
        update.replace(absolute(name), ttl, rdtype, *values)
        self._update(update)

    def remove(self, name: str, rdtype: str | None = None) -> None:
        """Delete all records of a name, or only those of one type."""
        update = dns.update.Update(self.zone)
        if rdtype is None:
            update.delete(absolute(name))
        else:
            update.delete(absolute(name), rdtype)
        self._update(update)

    def _update(self, update: dns.update.Update) -> None:
        rcode = self._send(update, 30.0).rcode()
        assert rcode == dns.rcode.NOERROR, (
            f"the server refused the update: {dns.rcode.to_text(rcode)}"
        )


class Bind(Authoritative):
    """BIND 9 (`named`)."""

    query_line = r"query: (?P<name>\S+) IN (?P<type>\S+)"

    def _command(self) -> list[str]:
        named = need("named", "bind9")
        family = "listen-on-v6" if ":" in self.host else "listen-on"
        other = "listen-on" if ":" in self.host else "listen-on-v6"
        configuration = self.folder / "named.conf"
        configuration.write_text(
            f"""
            options {{
                directory "{self.folder}";
                pid-file none;
                session-keyfile "{self.folder}/session.key";
                {family} port {self.port} {{ {self.host}; }};
                {other} {{ none; }};
                recursion no;
                dnssec-validation no;
                minimal-responses yes;
                querylog yes;
            }};
            controls {{ }};
            zone "{self.zone}" {{
                type primary;
                file "{self.zone_file()}";
                allow-update {{ any; }};
            }};
            """
        )
        return [named, "-g", "-n", "1", "-c", str(configuration)]


class Knot(Authoritative):
    """Knot DNS (`knotd`)."""

    def _command(self) -> list[str]:
        knotd = need("knotd", "knot")
        self._knotc = need("knotc", "knot")
        self._configuration = self.folder / "knot.conf"
        (self.folder / "db").mkdir()
        self._configuration.write_text(
            f"""
server:
    rundir: "{self.folder}"
    listen: "{self.host}@{self.port}"
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
log:
  - target: stderr
    any: info
database:
    storage: "{self.folder}/db"
acl:
  - id: update
    address: [ "0.0.0.0/0", "::/0" ]
    action: update
mod-stats:
  - id: types
    query-type: on
template:
  - id: default
    global-module: mod-stats/types
zone:
  - domain: "{self.zone}"
    file: "{self.zone_file()}"
    zonefile-sync: -1
    journal-content: all
    acl: update
"""
        )
        return [knotd, "-c", str(self._configuration)]

    def count(self, name: str, rdtype: str | None = None) -> int:
        """Raise an error, because Knot does not log names. Use `count_type` instead."""
        raise NotImplementedError("Knot counts only types; use count_type")

    def count_type(self, rdtype: str) -> int:
        """Count the queries for this type of record."""
        command = [self._knotc, "-c", str(self._configuration), "stats", "mod-stats.query-type"]
        statistics = subprocess.run(command, check=True, capture_output=True, text=True).stdout
        found = re.search(rf"query-type\[{rdtype}\] = (\d+)", statistics)
        return int(found[1]) if found else 0


class CoreDNS(Authoritative):
    """The DNS server CoreDNS. Its program is in the tests' cache folder or in PATH."""

    query_line = r'"(?=\S+ IN )(?P<type>\S+) IN (?P<name>\S+) '

    def __init__(
        self,
        zone: str = "example",
        *,
        cache: int | None = None,
        negative_ttl: int = 30,
        host: str = "127.0.0.1",
        port: int | None = None,
        place: NetworkNamespace | None = None,
    ) -> None:
        super().__init__(zone, negative_ttl=negative_ttl, host=host, port=port, place=place)
        self._cache = cache
        self._records: dict[tuple[str, str], tuple[tuple[str, ...], int]] = {}
        self._serial = 1

    def _command(self) -> list[str]:
        corefile = self.folder / "Corefile"
        corefile.write_text(
            f"""
            {self.zone}:{self.port} {{
                bind {self.host}
                file {self.zone_file()} {{
                    reload 50ms
                }}
                {f"cache {self._cache}" if self._cache else ""}
                log
                errors
            }}
            """
        )
        return [need_cached("coredns"), "-conf", str(corefile)]

    def add(self, name: str, rdtype: str, *values: str, ttl: int = 60) -> None:
        """Set the records of a name and type."""
        self._records[absolute(name), rdtype] = (values, ttl)
        self._reload()

    def remove(self, name: str, rdtype: str | None = None) -> None:
        """Delete all records of a name, or only those of one type."""
        for key in list(self._records):
            if key[0] == absolute(name) and rdtype in (None, key[1]):
                del self._records[key]
        self._reload()

    def _reload(self) -> None:
        self._serial += 1
        lines = [
            f"{name} {ttl} IN {rdtype} {value}\n"
            for (name, rdtype), (values, ttl) in self._records.items()
            for value in values
        ]
        self.zone_file(self._serial, "".join(lines))
        message = f"with {self._serial} SOA serial"
        self.daemon.wait_until(lambda: message in self.daemon.log)


class Unbound(NameServer):
    """The DNS server Unbound. It forwards queries and caches the answers."""

    query_line = r"info: \S+ (?P<name>\S+) (?P<type>\S+) IN"

    def __init__(
        self,
        upstream: tuple[str, int],
        *,
        negative_ttl: int = 3600,
        host: str = "127.0.0.1",
        port: int | None = None,
        place: NetworkNamespace | None = None,
    ) -> None:
        super().__init__(host=host, port=port, place=place)
        self._upstream = upstream
        self.negative_ttl = negative_ttl

    def _command(self) -> list[str]:
        unbound = need("unbound", "unbound")
        configuration = self.folder / "unbound.conf"
        upstream_host, upstream_port = self._upstream
        configuration.write_text(
            f"""
server:
    interface: {self.host}
    port: {self.port}
    access-control: 0.0.0.0/0 allow
    access-control: ::/0 allow
    num-threads: 1
    do-daemonize: no
    username: ""
    chroot: ""
    directory: "{self.folder}"
    pidfile: ""
    use-syslog: no
    logfile: ""
    log-queries: yes
    verbosity: 1
    module-config: "iterator"
    do-not-query-localhost: no
    unblock-lan-zones: yes
    qname-minimisation: no
    cache-max-negative-ttl: {self.negative_ttl}
    local-zone: "{ALIVE}" static
remote-control:
    control-enable: no
forward-zone:
    name: "."
    forward-addr: {upstream_host}@{upstream_port}
"""
        )
        return [unbound, "-d", "-c", str(configuration)]


class Dnsmasq(NameServer):
    """dnsmasq with a hosts file. SIGHUP makes it read the file again and empty its cache."""

    query_line = r"query\[(?P<type>\S+)\] (?P<name>\S+) from"

    def __init__(
        self,
        zone: str = "example",
        *,
        upstream: tuple[str, int] | None = None,
        host: str = "127.0.0.1",
        port: int | None = None,
        place: NetworkNamespace | None = None,
    ) -> None:
        super().__init__(host=host, port=port, place=place)
        self.zone = zone
        self._upstream = upstream
        self._hosts: dict[tuple[str, str], tuple[str, ...]] = {}

    def _command(self) -> list[str]:
        dnsmasq = need("dnsmasq", "dnsmasq-base")
        self._file = self.folder / "hosts"
        self._file.touch()
        # By default, dnsmasq switches to another user, who cannot read the hosts file.
        options = ["--user=root"] if os.geteuid() == 0 else []
        if self._upstream is not None:
            options.append("--server={}#{}".format(*self._upstream))
        return [
            *(dnsmasq, "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file="),
            *(f"--port={self.port}", f"--listen-address={self.host}", "--bind-interfaces"),
            *("--no-resolv", "--no-hosts", f"--addn-hosts={self._file}", f"--local=/{self.zone}/"),
            *("--log-queries", "--log-facility=-", *options),
        ]

    def add(self, name: str, rdtype: str, *values: str) -> None:
        """Set the addresses (A or AAAA) of a name."""
        self._hosts[absolute(name), rdtype] = values
        self._reload()

    def remove(self, name: str, rdtype: str | None = None) -> None:
        """Delete all addresses of a name, or only those of one type."""
        for key in list(self._hosts):
            if key[0] == absolute(name) and rdtype in (None, key[1]):
                del self._hosts[key]
        self._reload()

    def _reload(self) -> None:
        lines = [
            f"{value} {name.rstrip('.')}\n"
            for (name, _rdtype), values in self._hosts.items()
            for value in values
        ]
        self._file.write_text("".join(lines))
        message = f"read {self._file}"
        before = self.daemon.log.count(message)
        self.daemon.signal(signal.SIGHUP)
        self.daemon.wait_until(lambda: self.daemon.log.count(message) > before)


class ClusterDNS(NameServer):
    """CoreDNS with its kubernetes plugin, as in a cluster.

    `upstream` answers for all other domains.

    A small API server on 127.0.0.1 takes the place of the cluster. It has the namespaces `shop` and
    `dev`. With `autopath`, CoreDNS tries the search list for its clients, because 127.0.0.1 is a
    pod in `shop`.
    """

    query_line = CoreDNS.query_line

    def __init__(self, *, upstream: tuple[str, int], autopath: bool = False) -> None:
        super().__init__()
        self._upstream = upstream
        self._autopath = autopath
        self._lists: dict[str, list[dict[str, Any]]] = {
            "namespaces": [_object(name, "") for name in ("default", "shop", "dev")],
            "services": [],
            "endpointslices": [],
            "pods": [_object("gate", "shop", status={"podIP": "127.0.0.1", "phase": "Running"})],
        }
        self._watches: list[tuple[str, queue.Queue[dict[str, Any]]]] = []
        self._changed = threading.Lock()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            outer = self

            class Handler(BaseHTTPRequestHandler):
                protocol_version = "HTTP/1.1"

                def do_GET(self) -> None:
                    outer._reply(self)

                def log_message(self, *_: object) -> None:
                    pass

            self._api = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
            self._api.daemon_threads = True
            self._api.block_on_close = False
            threading.Thread(target=self._api.serve_forever, args=(0.01,), daemon=True).start()
            stack.callback(self._api.shutdown)
            super().__enter__()
            stack.push(self._exit.pop_all())
            self._exit = stack.pop_all()
        return self

    def _command(self) -> list[str]:
        corefile = self.folder / "Corefile"
        corefile.write_text(
            f"""
            .:{self.port} {{
                bind {self.host}
                kubernetes cluster.local {{
                    endpoint http://127.0.0.1:{self._api.server_address[1]}
                    {"pods verified" if self._autopath else ""}
                }}
                {"autopath @kubernetes" if self._autopath else ""}
                forward . {self._upstream[0]}:{self._upstream[1]}
                log
                errors
            }}
            """
        )
        return [need_cached("coredns"), "-conf", str(corefile)]

    def _answers(self) -> bool:
        return super()._answers() and self.ask("dev.svc.cluster.local").rcode() == 0

    def create_service(self, name: str, namespace: str, **spec: object) -> None:
        """Create a Service, and wait until CoreDNS knows it."""
        self._create("services", _object(name, namespace, spec={"type": "ClusterIP", **spec}))
        # CoreDNS denies a headless Service without pods. So wait for another Service that follows.
        last = f"after-{name}"
        self._create("services", _object(last, namespace, spec={"clusterIPs": ["10.96.0.2"]}))
        self._wait_for(f"{last}.{namespace}")

    def add_pod(self, name: str, service: str, namespace: str, address: str) -> None:
        """Add a ready pod to a headless Service, and wait until CoreDNS knows it."""
        family = "IPv6" if ":" in address else "IPv4"
        endpoint = {"addresses": [address], "hostname": name, "conditions": {"ready": True}}
        self._create(
            "endpointslices",
            _object(
                f"{service}-{name}",
                namespace,
                labels={"kubernetes.io/service-name": service},
                addressType=family,
                endpoints=[endpoint],
                ports=[{"port": 80}],
            ),
        )
        self._wait_for(f"{name}.{service}.{namespace}")

    def _wait_for(self, name: str) -> None:
        full = f"{name}.svc.cluster.local"
        self.daemon.wait_until(lambda: self.ask(full).rcode() == dns.rcode.NOERROR)

    def _create(self, kind: str, manifest: dict[str, Any]) -> None:
        with self._changed:
            self._lists[kind].append(manifest)
            for watched, events in self._watches:
                if watched == kind:
                    events.put({"type": "ADDED", "object": manifest | _VERSIONS[kind]})

    def _reply(self, handler: BaseHTTPRequestHandler) -> None:
        path, _, query = handler.path.partition("?")
        kind = path.rpartition("/")[2]
        handler.send_response(200)
        handler.send_header("Content-Type", "application/json")
        if "watch=true" not in query:
            with self._changed:
                items = list(self._lists.get(kind, ()))
            of = _VERSIONS.get(kind, {"kind": ""})
            listed = of | {"kind": f"{of['kind']}List", "metadata": {"resourceVersion": "1"}}
            raw = json.dumps(listed | {"items": items}).encode()
            handler.send_header("Content-Length", str(len(raw)))
            handler.end_headers()
            handler.wfile.write(raw)
            return
        events: queue.Queue[dict[str, Any]] = queue.Queue()
        with self._changed:
            # CoreDNS may have read the list before the last change. An object that it knows does no
            # harm.
            for manifest in self._lists[kind]:
                events.put({"type": "ADDED", "object": manifest | _VERSIONS[kind]})
            self._watches.append((kind, events))
        handler.send_header("Transfer-Encoding", "chunked")
        handler.end_headers()
        with contextlib.suppress(OSError):
            while True:
                raw = json.dumps(events.get()).encode() + b"\n"
                handler.wfile.write(b"%x\r\n%b\r\n" % (len(raw), raw))


_VERSIONS = {
    "namespaces": {"apiVersion": "v1", "kind": "Namespace"},
    "services": {"apiVersion": "v1", "kind": "Service"},
    "pods": {"apiVersion": "v1", "kind": "Pod"},
    "endpointslices": {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice"},
}


def _object(
    name: str, namespace: str, labels: dict[str, str] | None = None, **more: object
) -> dict[str, Any]:
    metadata = {"name": name, "namespace": namespace, "uid": name, "resourceVersion": "1"}
    return {"metadata": metadata | {"labels": labels or {}}, **more}
