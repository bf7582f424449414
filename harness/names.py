"""`ScriptedDNS`: a real DNS server over UDP and TCP. The test decides every answer.

It listens on one port of 127.0.0.1 for both transports. It answers from its records, like any DNS
server. If a name does not exist, the answer is NXDOMAIN. If a name exists but has no record of the
requested type, the answer is empty. Both answers contain an SOA record.

A script overrides the records. It applies to an exact name, to all names below a suffix
(`*.suffix`) or to all names (`*`), and to one type or all types. If several scripts match a query,
the server uses the most specific one.

    with ScriptedDNS() as dns:
        dns.add("db.ns.svc.cluster.local", "A", "10.0.0.1", "10.0.0.2", ttl=5)
        dns.add("www.example", "CNAME", "web.example")        # the server follows it
        dns.script("x.example", Reply("SERVFAIL"))            # for every type
        dns.script("x.example", Reply(silent=True), rdtype="AAAA")
        dns.script("*.local", Reply("SERVFAIL"), RECORDS)     # fail once, then use the records
        dns.address                                           # ("127.0.0.1", 40001)
        dns.count("x.example", "A")                           # the number of queries so far

| `Reply(...)`                 | what the server sends                                            |
|------------------------------|------------------------------------------------------------------|
| `Reply("REFUSED")`           | this error, without records                                      |
| `Reply(records=[...])`       | `("A", "192.0.2.1")` or `("other.example", "CNAME", "x.example")`|
| `Reply("NXDOMAIN", soa=30)`  | an SOA with this TTL and MINIMUM; `soa=(20, 30)` sets both       |
| `silent=True`                | nothing                                                          |
| `delay=0.3`                  | the answer after 0.3 s; other queries do not wait                |
| `truncated=True`             | over UDP, a truncated answer; over TCP, the complete one         |
| `id_off=1`                   | an answer with a wrong id                                        |
| `question="evil.example"`    | an answer to another question                                    |
| `source="port"`, `"address"` | over UDP, a packet from another port or from 127.0.0.2           |
| `raw=b"..."`                 | these bytes (over TCP, after their length)                       |
| `edit=function`              | the result of `function(wire, query)`, which edits the answer    |
| `edns=False`                 | no OPT record, even if the query had one                         |
| `hang_up=True`               | nothing over TCP; the server closes the connection               |
| `then=Reply(...)`            | another packet for the same query, such as the real answer       |
| `RECORDS`                    | the usual answer from the server's records                       |

If a script has several replies, each query gets the next one. The last one repeats.

The server can also act like a cache. With `dns.caches = 1`, it remembers each negative answer for
`dns.negative_ttl` seconds, and counts the TTL down in whole seconds. If you add the missing record,
the server hides it until the negative answer expires. With `dns.caches = 3`, there are three caches
behind one address, and queries reach them in turn.

`dns.queries` lists every `Query` in order. `dns.malformed` lists every packet that is not a query.
"""

import contextlib
import itertools
import os
import select
import socket
import struct
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Self

import dns.exception
import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.rrset

from harness.ports import free_port
from harness.sockets import Connection, Place, Server, make_socket

if TYPE_CHECKING:
    from types import TracebackType

Record = tuple[str, str] | tuple[str, str, str]
MAX_ALIASES = 16


@dataclass(frozen=True)
class Query:
    """A query that the server has received, with the time of its arrival."""

    at: float
    name: str
    rdtype: str
    transport: str
    client: tuple[str, int]
    id: int
    wire: bytes
    message: dns.message.Message


@dataclass(frozen=True)
class Reply:
    """A reply of the scripted server. The module's docstring explains the fields."""

    rcode: str = "NOERROR"
    records: Sequence[Record] = ()
    soa: int | tuple[int, int] | None = None
    ttl: int = 60
    silent: bool = False
    delay: float = 0.0
    truncated: bool = False
    id_off: int = 0
    question: str | None = None
    source: str | None = None
    raw: bytes | None = None
    edit: Callable[[bytes, Query], bytes] | None = None
    edns: bool = True
    hang_up: bool = False
    then: Reply | None = None


RECORDS = Reply()


def absolute(name: str) -> str:
    """Return the name in lower case, with a dot at the end."""
    return name.lower().rstrip(".") + "."


def parsed(rdtype: str, text: str) -> dns.rdata.Rdata:
    """Convert the text of a record to dnspython's data. Raise an error if the text is invalid."""
    kind = dns.rdatatype.from_text(rdtype)
    return dns.rdata.from_text(
        dns.rdataclass.IN, kind, text, origin=dns.name.root, relativize=False
    )


class ScriptedDNS:
    """The scripted DNS server. See the module's docstring."""

    def __init__(
        self, *, host: str = "127.0.0.1", port: int | None = None, place: Place | None = None
    ) -> None:
        self.host = host
        self.port = free_port(host, place) if port is None else port
        self.queries: list[Query] = []
        self.malformed: list[bytes] = []
        self.negative_ttl = 30
        self.caches = 0
        self._place = place
        self._records: dict[tuple[str, str], tuple[list[str], int]] = {}
        self._scripts: dict[tuple[str, str], list[Reply]] = {}
        self._denied: dict[tuple[int, str, str], float] = {}
        self._turns = itertools.count()
        self._lock = threading.RLock()
        self._exit = contextlib.ExitStack()
        self._timers: list[threading.Timer] = []

    @property
    def address(self) -> tuple[str, int]:
        """The server's address and port."""
        return self.host, self.port

    def __enter__(self) -> Self:
        self._udp = self._datagram_socket(self.host, self.port)
        self._udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        self._exit.callback(self._udp.close)
        reader, writer = os.pipe()
        self._exit.callback(os.close, reader)
        try:
            tcp = Server(self._stream, host=self.host, port=self.port, place=self._place)
            self._exit.enter_context(tcp)
        except BaseException:
            os.close(writer)
            self._exit.close()
            raise
        thread = threading.Thread(target=self._datagrams, args=(reader,), daemon=True)
        thread.start()
        self._exit.callback(thread.join, 30)
        self._exit.callback(os.close, writer)
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        for timer in self._timers:
            timer.cancel()
        self._exit.close()

    def add(self, name: str, rdtype: str, *values: str, ttl: int = 60) -> None:
        """Set the records of a name and type. `*.suffix` matches all names below the suffix."""
        for value in values:
            parsed(rdtype, value)
        with self._lock:
            self._records[absolute(name), rdtype] = (list(values), ttl)

    def remove(self, name: str, rdtype: str | None = None) -> None:
        """Delete all records of a name, or only those of one type."""
        with self._lock:
            for key in list(self._records):
                if key[0] == absolute(name) and rdtype in (None, key[1]):
                    del self._records[key]

    def script(self, name: str, *replies: Reply, rdtype: str = "*") -> None:
        """Answer queries for a name with these replies in turn.

        `name` may also be `*.suffix` or `*`.
        """
        assert replies, "a script needs a reply"
        for reply in replies:
            for record in reply.records:
                parsed(record[-2], record[-1])
        with self._lock:
            self._scripts[name if name == "*" else absolute(name), rdtype] = list(replies)

    def unscript(self, name: str, rdtype: str = "*") -> None:
        """Delete the script for this name and type."""
        with self._lock:
            del self._scripts[name if name == "*" else absolute(name), rdtype]

    def asked(self, name: str | None = None, rdtype: str | None = None) -> list[Query]:
        """Return the queries for this name and type. None matches any name or type."""
        with self._lock:
            return [
                query
                for query in self.queries
                if (name is None or query.name == absolute(name)) and rdtype in (None, query.rdtype)
            ]

    def count(self, name: str | None = None, rdtype: str | None = None) -> int:
        """Count the queries for this name and type. None matches any name or type."""
        return len(self.asked(name, rdtype))

    def _datagram_socket(self, host: str, port: int) -> socket.socket:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        channel = make_socket(self._place, family, socket.SOCK_DGRAM)
        try:
            channel.bind((host, port))
        except OSError:
            channel.close()
            raise
        return channel

    def _datagrams(self, wake: int) -> None:
        poll = select.poll()
        poll.register(self._udp, select.POLLIN)
        poll.register(wake, select.POLLIN)
        while all(fd != wake for fd, _ in poll.poll()):
            try:
                wire, client = self._udp.recvfrom(65535)
            except OSError:
                continue
            query = self._note(wire, "udp", client[:2])
            if query is not None:
                self._send_datagram(query, self._choose(query))

    def _stream(self, connection: Connection) -> None:
        buffer = bytearray()
        while data := connection.read():
            buffer += data
            while len(buffer) >= 2 and len(buffer) >= 2 + int.from_bytes(buffer[:2], "big"):
                size = 2 + int.from_bytes(buffer[:2], "big")
                wire = bytes(buffer[2:size])
                del buffer[:size]
                query = self._note(wire, "tcp", connection.peer)
                reply = None if query is None else self._choose(query)
                while query is not None and reply is not None:
                    connection.wait(reply.delay)
                    if reply.hang_up:
                        return
                    packet = self._build(query, reply)
                    if packet is not None:
                        connection.write(struct.pack("!H", len(packet)) + packet)
                    reply = reply.then

    def _send_datagram(self, query: Query, reply: Reply) -> None:
        if reply.delay:
            at_once = replace(reply, delay=0.0)
            timer = threading.Timer(reply.delay, self._send_datagram, (query, at_once))
            timer.daemon = True
            self._timers.append(timer)
            timer.start()
            return
        packet = self._build(query, reply)
        if packet is not None:
            # The server may have stopped during the delay of an answer.
            with contextlib.suppress(OSError):
                if reply.source is None:
                    self._udp.sendto(packet, query.client)
                else:
                    host = "127.0.0.2" if reply.source == "address" else self.host
                    port = self.port if reply.source == "address" else 0
                    with self._datagram_socket(host, port) as other:
                        other.sendto(packet, query.client)
        if reply.then is not None:
            self._send_datagram(query, reply.then)

    def _note(self, wire: bytes, transport: str, client: tuple[str, int]) -> Query | None:
        at = time.monotonic()
        try:
            message = dns.message.from_wire(wire)
            question = message.question[0]
        except dns.exception.DNSException, IndexError:
            with self._lock:
                self.malformed.append(wire)
            return None
        query = Query(
            at,
            question.name.to_text().lower(),
            dns.rdatatype.to_text(question.rdtype),
            transport,
            client,
            message.id,
            wire,
            message,
        )
        with self._lock:
            self.queries.append(query)
        return query

    def _choose(self, query: Query) -> Reply:
        """Return the next reply of the most specific script. If no script matches, answer from the
        server's records."""
        labels = query.name.rstrip(".").split(".")
        names = [
            query.name,
            *(absolute(".".join(("*", *labels[i:]))) for i in range(1, len(labels))),
        ]
        with self._lock:
            for name in (*names, "*"):
                for kind in (query.rdtype, "*"):
                    replies = self._scripts.get((name, kind))
                    if replies is not None:
                        reply = replies[0] if len(replies) == 1 else replies.pop(0)
                        return self._look_up(query) if reply is RECORDS else reply
            return self._look_up(query)

    def _look_up(self, query: Query) -> Reply:
        cache = next(self._turns) % self.caches if self.caches else -1
        for kind, rcode in (("*", "NXDOMAIN"), (query.rdtype, "NOERROR")):
            left = self._denied.get((cache, query.name, kind), 0.0) - query.at
            if left > 0:
                return Reply(rcode, soa=(int(left), self.negative_ttl))
        records: list[Record] = []
        name, lowest = query.name, 1 << 31
        while len(records) < MAX_ALIASES:
            owner = self._owner(name)
            aliases, ttl = self._records.get((owner, "CNAME"), ([], 0))
            values, own_ttl = self._records.get((owner, query.rdtype), ([], 0))
            if values:
                records += [(name, query.rdtype, value) for value in values]
                return Reply(records=records, ttl=min(lowest, own_ttl))
            if not aliases:
                break
            records.append((name, "CNAME", aliases[0]))
            name, lowest = absolute(aliases[0]), min(lowest, ttl)
        else:
            return Reply(records=records, ttl=lowest)
        exists = any(owner == name or owner.endswith(f".{name}") for owner, _ in self._records)
        exists = exists or self._owner(name) != name
        if cache >= 0:
            kind = query.rdtype if exists else "*"
            self._denied[cache, query.name, kind] = query.at + self.negative_ttl
        rcode = "NOERROR" if exists else "NXDOMAIN"
        return Reply(rcode, records=records, ttl=min(lowest, 60), soa=self.negative_ttl)

    def _owner(self, name: str) -> str:
        """Return the name whose records answer a query for `name`: the name itself, or a wildcard
        that matches it."""
        owners = {owner for owner, _ in self._records}
        if name in owners:
            return name
        labels = name.rstrip(".").split(".")
        wildcards = (absolute(".".join(("*", *labels[i:]))) for i in range(1, len(labels)))
        return next((wildcard for wildcard in wildcards if wildcard in owners), name)

    def _build(self, query: Query, reply: Reply) -> bytes | None:
        if reply.silent:
            return None
        if reply.raw is not None:
            return reply.raw
        message = dns.message.make_response(query.message, recursion_available=True)
        message.set_rcode(dns.rcode.from_text(reply.rcode))
        question = query.message.question[0]
        for record in reply.records:
            owner = record[0] if len(record) == 3 and absolute(record[0]) != query.name else None
            name = question.name if owner is None else dns.name.from_text(owner)
            rdtype = dns.rdatatype.from_text(record[-2])
            rrset = message.find_rrset(message.answer, name, dns.rdataclass.IN, rdtype, create=True)
            rrset.add(parsed(record[-2], record[-1]), reply.ttl)
        if reply.soa is not None:
            ttl, minimum = reply.soa if isinstance(reply.soa, tuple) else (reply.soa, reply.soa)
            apex = question.name.parent() if len(question.name) > 1 else question.name
            text = f"ns.invalid. admin.invalid. 1 3600 600 86400 {minimum}"
            message.authority.append(dns.rrset.from_text(apex, ttl, "IN", "SOA", text))
        if not reply.edns:
            message.use_edns(-1)
        if reply.question is not None:
            other = dns.name.from_text(reply.question)
            message.question = [dns.rrset.RRset(other, question.rdclass, question.rdtype)]
        message.id = (message.id + reply.id_off) & 0xFFFF
        wire = message.to_wire(max_size=65535, want_shuffle=False)
        limit = max(512, query.message.payload) if query.message.edns >= 0 else 512
        if query.transport == "udp" and (reply.truncated or len(wire) > limit):
            message.answer = []
            message.authority = []
            message.flags |= dns.flags.TC
            wire = message.to_wire(max_size=65535, want_shuffle=False)
        return wire if reply.edit is None else reply.edit(wire, query)
