"""DNS messages on the wire: encode a query, decode an answer.

RFC 1035 section 4 (messages, compression), RFC 2782 (SRV), RFC 3596 (AAAA), RFC 6891 (EDNS). An
attacker may send answers, so the decoder checks every length and limits every loop. If it cannot
decode a message, it raises `BadMessage` and nothing else.
"""

import ipaddress
import re
import struct
from typing import NamedTuple

A, NS, CNAME, SOA, TXT, AAAA, SRV, OPT = 1, 2, 5, 6, 16, 28, 33, 41
TYPES = {"A": A, "AAAA": AAAA, "CNAME": CNAME, "NS": NS, "SRV": SRV, "TXT": TXT}
NOERROR, FORMERR, SERVFAIL, NXDOMAIN, NOTIMP, REFUSED = range(6)
RCODES = ("NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED")

# The largest packet that is never fragmented, even with IPv6's smallest MTU (RFC 9715).
MAX_UDP_BYTES = 1232
MAX_RECORDS = 4096
# A name has at most this many labels, so it needs no more pointers.
MAX_POINTERS = 127
# DNS servers block a name with these addresses, which would lead to this machine.
BLOCKED_ADDRESSES = ("0.0.0.0", "::")

# The id, the flags, and the numbers of questions, answers, authorities and additional records.
_HEADER = struct.Struct("!6H")
# After the name: the type and the class. A record also has a TTL and the length of its data.
_QUESTION = struct.Struct("!HH")
_RECORD = struct.Struct("!HHIH")
_RESPONSE, _OPCODE, _TRUNCATED, _RECURSION_DESIRED, _RCODE = 0x8000, 0x7800, 0x0200, 0x0100, 0x000F
_CLASS_IN = 1


class BadMessage(ValueError):
    """Raised if the bytes are not a DNS message, or do not answer our query."""


class Record(NamedTuple):
    """One resource record. `value` is an address, a name, four SRV fields or a TXT text.

    `minimum` is the last field of an SOA record, in seconds. It is 0 for every other type.
    """

    name: str
    rtype: int
    ttl: int
    value: str
    minimum: int = 0


class Answer(NamedTuple):
    """A decoded response. Names are in lower case and without the final dot."""

    rcode: int
    truncated: bool
    answers: tuple[Record, ...]
    authority: tuple[Record, ...]

    def negative_ttl(self) -> int | None:
        """Return the TTL of a negative answer in seconds, or None if there is no SOA record.

        This is the smaller of the SOA record's TTL and its MINIMUM field (RFC 2308 section 5).
        """
        records = (record for record in self.authority if record.rtype == SOA)
        return next((min(record.ttl, record.minimum) for record in records), None)

    def is_referral(self) -> bool:
        """Return True if the server only lists other servers (RFC 2308 section 2.2)."""
        types = {record.rtype for record in self.authority}
        return self.rcode == NOERROR and not self.answers and NS in types and SOA not in types

    def values(self, name: str, rtype: int) -> tuple[tuple[str, ...], str]:
        """Follow the aliases of `name`. Return the last name's values of a type, and that name.

        Stops after 16 aliases, because they can form a loop (RFC 1034 section 3.6.2). Ignores the
        addresses in BLOCKED_ADDRESSES.
        """
        for _ in range(16):
            here = [r for r in self.answers if r.name == name and r.value not in BLOCKED_ADDRESSES]
            if found := tuple(r.value for r in here if r.rtype == rtype):
                return found, name
            if not (alias := self.alias(name)):
                break
            name = alias
        return (), name

    def alias(self, name: str) -> str:
        """Return the name for which `name` is an alias (CNAME), or "" if it is not an alias."""
        return next((r.value for r in self.answers if r.name == name and r.rtype == CNAME), "")


def encode_name(name: str) -> bytes:
    """Encode a name (RFC 1035 section 3.1). Raises ValueError if it is too long."""
    wire = bytearray()
    for label in name.rstrip(".").split(".") if name.rstrip(".") else ():
        raw = label.encode("ascii")
        if not 0 < len(raw) < 64:
            raise ValueError(f"a label of {len(raw)} bytes in {name!r}")
        wire.append(len(raw))
        wire += raw
    wire.append(0)
    if len(wire) > 255:
        raise ValueError(f"a name of {len(wire)} bytes")
    return bytes(wire)


def encode_query(ident: int, name: str, rtype: int, edns: bool = True) -> bytes:
    """Encode a recursive query of class IN. Raises ValueError for an invalid name."""
    header = _HEADER.pack(ident, _RECURSION_DESIRED, 1, 0, 0, edns)
    query = header + encode_name(name) + _QUESTION.pack(rtype, _CLASS_IN)
    if edns:
        query += encode_name(".") + _RECORD.pack(OPT, MAX_UDP_BYTES, 0, 0)
    return query


def decode(wire: bytes, ident: int, name: str, rtype: int) -> Answer:
    """Decode the answer to the query `ident` for `name` and `rtype`.

    Raises BadMessage if it is not a response, has another id or question (RFC 5452 section 9.1), or
    cannot be decoded.
    """
    try:
        return _decode(wire, ident, name.rstrip(".").lower(), rtype)
    except IndexError, struct.error:
        raise BadMessage("the message is incomplete") from None


def _decode(wire: bytes, ident: int, name: str, rtype: int) -> Answer:
    answer_id, flags, questions, answers, authorities, _ = _HEADER.unpack_from(wire)
    if answer_id != ident:
        raise BadMessage("the id of another query")
    if not flags & _RESPONSE or flags & _OPCODE:
        raise BadMessage("not a response to a query")
    rcode = flags & _RCODE
    if questions != 1:
        # Some servers omit the question when they refuse a query. Any other answer must contain it.
        if questions or rcode in (NOERROR, NXDOMAIN):
            raise BadMessage(f"{questions} questions instead of one")
        return Answer(rcode, False, (), ())
    question, at = _name(wire, _HEADER.size)
    if question != name or _QUESTION.unpack_from(wire, at) != (rtype, _CLASS_IN):
        raise BadMessage("the answer to another question")
    at += _QUESTION.size
    if flags & _TRUNCATED:
        return Answer(rcode, True, (), ())
    if answers + authorities > MAX_RECORDS:
        raise BadMessage(f"{answers + authorities} records, more than {MAX_RECORDS}")
    found, at = _records(wire, at, answers)
    authority, at = _records(wire, at, authorities)
    return Answer(rcode, False, found, authority)


def _records(wire: bytes, at: int, count: int) -> tuple[tuple[Record, ...], int]:
    records = []
    for _ in range(count):
        name, at = _name(wire, at)
        rtype, rclass, ttl, length = _RECORD.unpack_from(wire, at)
        at += _RECORD.size
        end = at + length
        if end > len(wire):
            raise BadMessage("a record longer than the message")
        # A TTL with the top bit set counts as zero (RFC 2181 section 8).
        ttl = ttl if ttl < 0x80000000 else 0
        if rclass == _CLASS_IN:
            value, minimum = _value(wire, at, end, rtype)
            if value is not None:
                records.append(Record(name, rtype, ttl, value, minimum))
        at = end
    return tuple(records), at


def _value(wire: bytes, at: int, end: int, rtype: int) -> tuple[str | None, int]:
    if rtype in (A, AAAA):
        if end - at != (4 if rtype == A else 16):
            raise BadMessage("an address of the wrong length")
        return str(ipaddress.ip_address(wire[at:end])), 0
    if rtype in (CNAME, NS):
        return _name_to(wire, at, end), 0
    if rtype == SRV:
        target = _name_to(wire, at + 6, end)
        priority, weight, port = struct.unpack_from("!3H", wire, at)
        return f"{priority} {weight} {port} {target}", 0
    if rtype == TXT:
        texts = []
        while at < end:
            after = at + 1 + wire[at]
            if after > end:
                raise BadMessage("a text longer than its record")
            texts.append(wire[at + 1 : after])
            at = after
        return b"".join(texts).decode("utf-8", "backslashreplace"), 0
    if rtype == SOA:
        if end - at < 22:
            raise BadMessage("an SOA record that is too short")
        return "", int.from_bytes(wire[end - 4 : end])
    return None, 0


def _name_to(wire: bytes, at: int, end: int) -> str:
    name, after = _name(wire, at)
    if after != end:
        raise BadMessage("a name that is shorter than its record")
    return name or "."


def _name(wire: bytes, at: int) -> tuple[str, int]:
    """Return the name at an offset, and the offset after it.

    Each compression pointer must point before the start of the previous part, so that pointers
    cannot form a loop. A message can still contain thousands of pointers in a row, and thousands of
    names that begin there. So the decoder follows at most `MAX_POINTERS` pointers for each name.
    """
    labels: list[str] = []
    after_pointers: list[int] = []
    start, size = at, 1
    while length := wire[at]:
        if length >= 0xC0:
            target = (length & 0x3F) << 8 | wire[at + 1]
            if target >= start:
                raise BadMessage("a compression pointer that does not point backwards")
            if len(after_pointers) == MAX_POINTERS:
                raise BadMessage(f"a name with more than {MAX_POINTERS} pointers")
            after_pointers.append(at + 2)
            at = start = target
            continue
        if length >= 0x40:
            raise BadMessage("a label of an unknown type")
        size += 1 + length
        if size > 255:
            raise BadMessage("a name longer than 255 bytes")
        labels.append(_label(wire[at + 1 : at + 1 + length]))
        at += 1 + length
    return ".".join(labels), after_pointers[0] if after_pointers else at + 1


def _label(raw: bytes) -> str:
    """Return a label as text, with special bytes escaped (RFC 4343 section 2.1)."""
    escaped = re.sub(rb"[.\\]", rb"\\\g<0>", raw.lower())
    return re.sub(rb"[^!-~]", lambda match: b"\\%03d" % ord(match[0]), escaped).decode("ascii")
