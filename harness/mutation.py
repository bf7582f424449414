"""Change a server's reply at random, as a hostile server would.

`mutate` inserts long numbers, NUL bytes, halves of characters and other troublemakers. It also
changes lengths, and deletes, repeats or swaps parts of the reply. In half of all cases, it corrects
the lengths in front of the changed place, so that the client accepts the message around it.
"""

import re
from random import Random

# A framing is the way in which a protocol tells the length of each message: the offset of the
# length in the message, its size, its byte order, and what to add to it to get the size of the
# whole message.
_FRAMINGS = (
    *(
        (0, 4, "big", 4),
        (0, 4, "little", 0),
        (1, 4, "big", 1),
    ),  # Kafka and ZooKeeper, MongoDB, PostgreSQL
    *((0, 3, "little", 4), (0, 3, "big", 9), (3, 4, "big", 8)),  # MySQL, HTTP/2, AMQP
)
_DECIMAL = re.compile(rb"\$(\d{1,9})\r\n|ength: (\d{1,9})\r\n(?:.+\r\n)*\r\n")
_TEXT = re.compile(rb"[ -~\x80-\xff]+")
_DIGITS = re.compile(rb"\d+")
_WORD = re.compile(rb"[\w.:%-]{2,}")

# Numbers that do not fit into a variable of any size, or that only look like numbers.
NUMBERS = (
    *(b"9" * 19, b"9" * 400, b"-" + b"9" * 400, b"9" * 5000, b"1e999", b"-1", b"0", b"\xd9\xa3"),
    *(b"+1", b"1_0", b"0x1", b"", b"4294967295", b"nan"),
)
TROUBLE = (
    *(
        b"\0",
        b"\xed\xa0\x80",
        rb"\ud800",
        rb"\u0000",
        b"\xff",
        b"\r\n",
        b"\x1b[31m",
        "\u202e".encode(),
    ),
    *(
        b"%00",
        b"::1%" + b"9" * 5000,
        b"::1%\0",
        b"x" * 300,
        b"[" * 3000,
        b'{"a":' * 3000,
        b"9" * 5000,
    ),
    *(b"\xff\xff\xff\xff", b"\x7f\xff\xff\xff", b"\x80\0\0\0", bytes(4), bytes(64)),
)


def mutate(reply: bytes, random: Random) -> bytes:
    """Return a reply with one to three random changes."""
    for _ in range(random.choice((1, 1, 2, 3))):
        fit = random.random() < 0.6
        at = random.randrange(len(reply) + 1)
        end = min(len(reply), at + random.choice((0, 0, 1, 2, 4, 16, 100)))
        numbers = [*_DIGITS.finditer(reply)]
        words = [*_WORD.finditer(reply)]
        what = random.choice("tttnnnwwbdrf")
        if what == "n" and numbers:
            reply = replace(reply, *random.choice(numbers).span(), random.choice(NUMBERS), fit=fit)
        elif what == "w" and words:
            reply = replace(reply, *random.choice(words).span(), random.choice(TROUBLE), fit=fit)
        elif what == "b":
            # Change a byte, which may be part of a length.
            byte = random.choice((b"\0", b"\1", b"\x7f", b"\x80", b"\xff"))
            reply = reply[:at] + byte + reply[at + 1 :]
        elif what == "f":
            flipped = bytes(byte ^ 1 << random.randrange(8) for byte in reply[at : at + 1])
            reply = reply[:at] + flipped + reply[at + 1 :]
        elif what == "d":
            reply = replace(reply, at, end, b"", fit=fit)
        elif what == "r":
            reply = replace(reply, at, at, reply[at:end] * random.choice((1, 1, 100)), fit=fit)
        else:
            reply = replace(reply, at, end, random.choice(TROUBLE), fit=fit)
    return reply


def replace(reply: bytes, start: int, end: int, new: bytes, *, fit: bool) -> bytes:
    """Return a reply with `new` in place of the bytes from `start` to `end`.

    With `fit`, also correct the lengths of all messages and texts that contain this place.
    """
    changed = bytearray(reply)
    more = len(new) - (end - start)
    if fit and more:
        for at, size, order in _lengths(reply, start, end):
            length = int.from_bytes(reply[at : at + size], order) + more  # type: ignore[arg-type]
            if 0 <= length < 1 << 8 * size:
                changed[at : at + size] = length.to_bytes(size, order)  # type: ignore[arg-type]
    changed[start:end] = new
    if fit:
        for decimal in _DECIMAL.finditer(reply, 0, start):
            length = int(decimal[decimal.lastindex or 0])
            if end <= decimal.end() + length:
                first, last = decimal.span(decimal.lastindex or 0)
                changed[first:last] = b"%d" % max(0, length + more)
                break
    return bytes(changed)


def _lengths(reply: bytes, start: int, end: int) -> set[tuple[int, int, str]]:
    """Return the position, the size and the byte order of each length that counts the bytes from
    `start` to `end`."""
    found = set()
    first, last = 0, len(reply)
    for framing in _FRAMINGS:
        for begin, finish in _messages(reply, framing):
            if begin < start and end <= finish:
                found.add((begin + framing[0], *framing[1:3]))
                first, last = begin, finish
        if found:
            break
    text = next((match for match in _TEXT.finditer(reply, first, last) if match.end() >= end), None)
    begin, finish = text.span() if text is not None and text.start() <= start else (start, end)
    for at in {*range(first, min(first + 48, start)), *range(max(first, begin - 8), begin)}:
        for size, order in ((4, "big"), (4, "little"), (2, "big"), (1, "big")):
            length = int.from_bytes(reply[at : at + size], order)  # type: ignore[arg-type]
            after = at + size
            # The length counts the text, perhaps with a zero byte, or the rest of the message.
            counts_text = after == begin and length in (finish - begin, finish - begin + 1)
            if (
                length
                and after <= start
                and (counts_text or (size == 4 and last in (after + length, at + length)))
            ):
                found.add((at, size, order))
    return found


def _messages(reply: bytes, framing: tuple[int, int, str, int]) -> list[tuple[int, int]]:
    """Return the start and the end of each message, or nothing if the reply does not have this
    framing."""
    offset, size, order, more = framing
    found = []
    at = 0
    while at < len(reply):
        field = reply[at + offset : at + offset + size]
        end = at + int.from_bytes(field, order) + more  # type: ignore[arg-type]
        if end < at + offset + size or end > len(reply):
            return []
        found.append((at, end))
        at = end
    return found
