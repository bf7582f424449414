"""Tests of every scheme that connects to a server, with hostile servers.

Whatever a hostile server sends, a probe must not report "ready", crash, run past its deadline or
use much memory. Many tests replay a recording of a real server, with changes. Schemes such as
`https` have no recording, so they run only the other tests. New schemes are included automatically.
"""

import os
import re
import time
import tracemalloc
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from harness.attempts import Ask
from harness.facts import MutatedReply, folder_of, protocol_of
from harness.mutation import mutate
from harness.recording import all_recordings, at, play, replay, shown, steady_random
from harness.sockets import Behaviour, Connection, Server, close, flood, hang, reset, say
from harness.tls import TLS, Authority
from service_precheck.core.causes import Cause
from service_precheck.core.errors import UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.reading import parse
from service_precheck.targets import schemes
from service_precheck.targets.target import Scheme, Target
from service_precheck.targets.values import LINE

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("one_root")]

RECORDINGS = {recording.name: recording for recording in all_recordings()}
# For these schemes, an open port is enough to be ready. `test_tcp.py` tests what can go wrong after
# that.
BARE = ("tcp",)
TIMEOUT_SECONDS = 0.4


def scheme_of(name: str) -> Scheme:
    scheme = schemes.load(name)
    assert scheme is not None
    return scheme


def texts() -> dict[str, str]:
    """Return a target for each scheme that connects to a server.

    Each contains `{place}`, which `at` replaces with an address.
    """
    targets = {}
    for name in schemes.BUILT_IN:
        scheme = scheme_of(name)
        if scheme.form in ("host:port", "url", "hosts") and name not in BARE:
            targets[name] = f"{name}://{{place}}"
            if any(option.name == "tls" for option in scheme.options):
                on = "true" if scheme.option("tls").default is False else "require"  # type: ignore[union-attr]
                targets[f"{name}+tls"] = f"{name}://{{place}}#tls={on}"
    targets |= {recording.name: recording.target for recording in RECORDINGS.values()}
    return targets


TEXTS = texts()

SAMPLES = {
    "ssh": b"SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n",
    "smtp": b"220 mail.example.org ESMTP ready\r\n",
    "http": b"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
    "tls alert": bytes.fromhex("15030100020228"),
    "tls hello": bytes.fromhex("160303003a0200003603030000") + b"\0" * 50,
    "text": b"hello, who is there?\n" * 3,
    "zeroes": b"\0" * 64,
    "ones": b"\xff" * 64,
    "long length": b"\x7f\xff\xff\xff" * 8,
    "json": b'{"error": {"code": 400}}\n',
}
# The prefix keeps a recording from replacing a sample of the same name.
OTHERS = {f"sample {name}": reply for name, reply in SAMPLES.items()} | {
    # Use the first data that the server sent in each recording: its greeting or its first reply.
    name: next((data for sender, data in recording.connections[0] if sender == "server"), b"")
    for name, recording in RECORDINGS.items()
    if not recording.speaks_tls
}


def protocol(name: str) -> str:
    """Return the protocol of the target `TEXTS[name]`."""
    return protocol_of(TEXTS[name].partition("://")[0])


def speaks_tls(name: str) -> bool:
    """Return True if the gate uses TLS for the target `TEXTS[name]`."""
    if name in RECORDINGS:
        return RECORDINGS[name].speaks_tls
    scheme, _, tls = name.partition("+")
    options = {option.name for option in scheme_of(scheme).options}
    return bool(tls or scheme_of(scheme).plain) or ("ca" in options and "tls" not in options)


PLAIN = [name for name in TEXTS if not speaks_tls(name)]
WITH_TLS = [name for name in TEXTS if speaks_tls(name)]


def connection_count(name: str, without_tls: int) -> int:
    """Return how many connections a test makes.

    With TLS, the number is lower, because each connection takes ten times as long. The
    parser behind TLS is the same.
    """
    return without_tls // 12 if speaks_tls(name) else without_tls


def reply_with(greeting: bytes, after: Behaviour) -> Behaviour:
    """Return the behaviour of a server that sends a greeting after the first request.

    If no request arrives within 50 ms, the server sends the greeting anyway.
    """

    def behave(connection: Connection) -> None:
        connection.socket.settimeout(0.05)
        connection.read()
        connection.socket.settimeout(None)
        say(greeting, after)(connection)

    return behave


def assert_not_ready(verdict: Verdict) -> None:
    assert not verdict.ready, verdict.seen
    assert verdict.cause in tuple(Cause)
    assert len(verdict.seen) < 2000
    assert verdict.seen.isprintable()


# On a busy machine, a verdict may arrive this many seconds after the deadline. A probe that ignores
# its deadline would never return one.
GRACE_SECONDS = 10.0


@pytest.fixture
def ask(ask: Ask) -> Ask:
    """Return a function that makes an attempt, and checks that the attempt ends at its deadline."""

    def timed(text: str, timeout: float = 5.0) -> Verdict:
        begun = time.monotonic()
        verdict = ask(text, timeout)
        assert time.monotonic() - begun < timeout + GRACE_SECONDS
        return verdict

    return timed


@pytest.fixture(autouse=True)
def leaks() -> Iterator[None]:
    """After each test, check that every connection is closed."""
    before = len(os.listdir("/proc/self/fd"))
    yield
    deadline = time.monotonic() + 10
    while len(os.listdir("/proc/self/fd")) > before and time.monotonic() < deadline:
        time.sleep(0.01)
    assert len(os.listdir("/proc/self/fd")) <= before


@pytest.mark.parametrize("name", TEXTS)
def test_the_server_accepts_and_sends_nothing(name: str, ask: Ask, authority: Authority) -> None:
    """If a server accepts the connection and sends nothing, the attempt ends at its deadline.

    The cause is `no-reply`.
    """
    with Server(hang) as server:
        verdict = ask(at(TEXTS[name], server.address, authority), TIMEOUT_SECONDS)
    assert_not_ready(verdict)
    # If the first request gets no reply, some probes send a second request to find out why. The
    # cause is then more precise.
    assert verdict.cause in ("no-reply", "no-leader", "no-quorum")


@pytest.mark.parametrize("name", TEXTS)
@pytest.mark.parametrize("behaviour", [close, reset()], ids=["closes", "resets"])
def test_the_server_accepts_and_closes(
    name: str, behaviour: Behaviour, ask: Ask, authority: Authority
) -> None:
    """If a server closes or resets the connection, the cause is `closed-early`."""
    with Server(behaviour) as server:
        verdict = ask(at(TEXTS[name], server.address, authority), 5)
    assert_not_ready(verdict)
    assert verdict.cause == "closed-early"


@pytest.mark.parametrize("name", TEXTS)
def test_the_port_is_closed(name: str, ask: Ask, authority: Authority) -> None:
    """If the port is closed, the cause is `refused`."""
    with Server(hang, opened=False) as server:
        verdict = ask(at(TEXTS[name], server.address, authority), 5)
    assert verdict.cause == "refused"


@pytest.mark.parametrize("name", TEXTS)
@pytest.mark.parametrize(
    "chunk", [b"x", b"\0", b"\xff", b"\r\n", b"\x00\x00\x00\x01", b"a b: c\r\n"]
)
def test_the_server_never_stops_sending(
    name: str, chunk: bytes, ask: Ask, authority: Authority
) -> None:
    """If a server never stops sending, the target is not ready, and the probe keeps only a little
    of the data."""
    with Server(flood(chunk * (16_384 // len(chunk)))) as server:
        target = at(TEXTS[name], server.address, authority)
        ask(target, TIMEOUT_SECONDS)
        tracemalloc.start()
        try:
            verdict = ask(target, TIMEOUT_SECONDS)
            _, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    assert_not_ready(verdict)
    assert peak < 2 << 20


@pytest.mark.parametrize("name", PLAIN)
def test_a_server_of_another_protocol(name: str, ask: Ask, authority: Authority) -> None:
    """A server of another protocol is never ready, whether its data is a greeting or a reply."""
    for other, reply in OTHERS.items():
        if other in RECORDINGS and protocol(name) == protocol(other):
            continue
        for behaviour in (say(reply, close), reply_with(reply, close)):
            with Server(behaviour) as server:
                verdict = ask(at(TEXTS[name], server.address, authority), 2)
            assert not verdict.ready, (
                f"{name} accepts the reply of {other}; fix the probe, or add an exception at the "
                "start of this test if the reply is valid in both protocols"
            )
            assert_not_ready(verdict)


SETTINGS = b"\0\0\x06\x04\0\0\0\0\0\0\x03\0\0\0\x64"


@pytest.mark.parametrize(
    ("reply", "words"),
    [
        (SAMPLES["smtp"], "; it sent '220 mail.example.org ESMTP ready'"),
        (SAMPLES["tls alert"], " replied in TLS to a plain-text request"),
        (SAMPLES["tls hello"], " replied in TLS to a plain-text request"),
        (SETTINGS, " speaks HTTP/2, not "),
    ],
    ids=["smtp", "tls alert", "tls hello", "http2"],
)
@pytest.mark.parametrize("name", PLAIN)
def test_another_protocol_is_named(
    name: str, reply: bytes, words: str, ask: Ask, authority: Authority
) -> None:
    """If a server replies in another protocol, the verdict names that protocol, in the same words
    for all schemes."""
    # For gRPC, HTTP/2 is the right protocol. The Kafka probe reads the first bytes as a length.
    if reply == SETTINGS and protocol(name) in ("grpc", "kafka"):
        return
    with Server(reply_with(reply, close)) as server:
        verdict = ask(at(TEXTS[name], server.address, authority), 2)
    assert verdict.cause == "protocol", (
        f"{verdict.seen}; the probe must call `unexpected.explain` after at most {len(reply)} "
        "bytes; if the reply is valid in your protocol, add an exception at the start of this test"
    )
    assert verdict.seen.partition(server.address)[2].startswith((" does not speak ", words))
    assert words in verdict.seen


@pytest.mark.parametrize("name", PLAIN)
def test_the_server_expects_tls(name: str, ask: Ask, authority: Authority) -> None:
    """If the server expects TLS and the target does not use it, the target is not ready."""
    with Server(hang, tls=TLS(authority.issue())) as server:
        assert_not_ready(ask(at(TEXTS[name], server.address, authority), TIMEOUT_SECONDS))


@pytest.mark.parametrize(
    ("name", "other"),
    [
        (name, other)
        for name in WITH_TLS
        for other in OTHERS
        if other not in RECORDINGS or protocol(other) == protocol(name)
    ],
)
def test_the_server_does_not_speak_tls(
    name: str, other: str, ask: Ask, authority: Authority
) -> None:
    """If the target uses TLS and the server does not, the target is not ready.

    The probe never sends the password.
    """
    text = TEXTS[name]
    if name not in RECORDINGS and scheme_of(name.partition("+")[0]).option("password-file"):
        user = "user" if scheme_of(name.partition("+")[0]).option("user") else ""
        text = text.replace("{place}", f"{user}:hidden-password@{{place}}")
    with Server(reply_with(OTHERS[other], hang)) as server:
        text = at(text, server.address, authority)
        assert_not_ready(ask(text, TIMEOUT_SECONDS))
        received = b"".join(bytes(connection.received) for connection in server.connections)
    leaf = parse(text)
    assert isinstance(leaf, Target)
    # A recording may contain a token instead of a password.
    for secret in (leaf.password.reveal() or "recorded-token", "recorded-token"):
        assert secret.encode() not in received


# The tests below replay recordings of real servers. Most tests change the recording.

SERVICES = [name for name in schemes.BUILT_IN if scheme_of(name).cost]


@pytest.mark.parametrize("name", SERVICES)
def test_every_service_is_recorded(name: str) -> None:
    """Every service needs a recording.

    If the service supports TLS, it also needs one with TLS. The tests of secrets, signals and
    imports use these recordings as well.
    """
    own = [recording for recording in RECORDINGS.values() if recording.scheme.name == name]
    command = f"python -m harness.recording {folder_of(name)}"
    # The recording of a TLS variant is derived from the recording without TLS.
    plain = scheme_of(name).plain or name
    assert own, f"{name} has no recording; run {command} '{plain}://{{place}}' HOST:PORT"
    if scheme_of(name).option("ca") is not None:
        assert any(recording.speaks_tls for recording in own), (
            f"no recording of {name} uses TLS; run {command}-tls '{name}://{{place}}#ca={{ca}}' "
            "HOST:PORT"
        )


recorded = pytest.mark.parametrize("name", RECORDINGS)


@recorded
def test_the_unchanged_recording_is_ready(name: str, ask: Ask, authority: Authority) -> None:
    """If the server replays a recording without changes, the target is ready.

    If a test below gets another verdict, its changes to the recording are the reason.
    """
    with play(RECORDINGS[name], authority) as target, steady_random():
        verdict = ask(target, 5)
    assert verdict.ready, verdict.seen


def sends_password_in_a_line(name: str) -> bool:
    """Return True if the client in a recording without TLS sent its password in a line of text."""
    recording = RECORDINGS[name]
    login = re.search(r"://[^:@/]*:([^@/]+)@", recording.target)
    if login is None or recording.speaks_tls:
        return False
    line = re.compile(re.escape(login[1].encode()) + rb"[ -~]*\r?\n")
    steps = (step for steps in recording.connections for step in steps)
    return any(sender == "client" and line.search(data) for sender, data in steps)


@pytest.mark.parametrize("name", [name for name in RECORDINGS if sends_password_in_a_line(name)])
@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_a_line_break_in_a_password_starts_no_command(
    name: str, end: str, ask: Ask, authority: Authority, tmp_path: Path
) -> None:
    """A password from a file can contain a line break.

    The server must not take the rest for a command.

    The probe may send such a password only after its length, as in Redis's protocol.
    """
    password = f"first{end}INJECTED".encode()
    (tmp_path / "password").write_bytes(password)
    text = re.sub(r":[^:@/]+@", "@", RECORDINGS[name].target, count=1).replace("://@", "://")
    with Server(replay(RECORDINGS[name], patience=0.2)) as server, steady_random():
        ask(f"{at(text, server.address, authority)}#password-file={tmp_path}/password", 2)
        received = b"".join(bytes(connection.received) for connection in server.connections)
    unframed = received.replace(b"%d\r\n%s" % (len(password), password), b"")
    assert b"\nINJECTED" not in unframed, "the probe must reject a password with a line break"


def with_suffix(text: str, suffix: str) -> Iterator[str]:
    """Yield variants of a target.

    In each, the user, the path, the query or one option ends with `suffix`.
    """
    address, *options = text.split("#")
    start, _, rest = address.partition("://")
    login, _, rest = rest.rpartition("@")
    user, _, password = login.partition(":")
    rest, mark, query = rest.partition("?")
    place, slash, path = rest.partition("/")
    before = f"{start}://{login}@" if login else f"{start}://"
    for changed in (
        f"{start}://{user or 'first'}{suffix}:{password or 'word'}@{rest}{mark}{query}",
        f"{before}{place}/{path or 'first'}{suffix}{mark}{query}",
        *(
            f"{before}{place}{slash}{path}?{name}=first{suffix}"
            for name in ("name", *scheme_of(start).query)
        ),
    ):
        yield "#".join((changed, *options))
    for option in scheme_of(start).options:
        given = [written for written in options if written.partition("=")[0] == option.name]
        others = [written for written in options if written not in given]
        # Some options, such as headers, need a name and a value.
        for written in given or (f"{option.name}=first", f"{option.name}=name:first"):
            if option.kind.shape != "PATH":
                yield "#".join((address, *others, written + suffix))
    if login:
        yield "#".join((address.replace(f"://{user}:", "://:"), *options, f"user=first{suffix}"))


def sends_lines(name: str) -> bool:
    """Return False if the recording shows a binary protocol, in which a line break ends nothing."""
    if name not in RECORDINGS:
        return True
    steps = (step for steps in RECORDINGS[name].connections for step in steps)
    return any(sender == "client" and re.match(rb"[ -~]{2,}\r?\n", data) for sender, data in steps)


def follows_its_length(data: bytes, end: int) -> bool:
    """Return True if `data[:end]` ends with a length and a text of this length."""
    for size in range(len("INJECTED") + 1, min(end, 64)):
        lengths = (
            b"$%d\r\n" % size,
            bytes((size,)),
            # BSON counts the NUL after the text.
            (size + 1).to_bytes(4, "little"),
        )
        text = data[end - size : end].replace(b"\0INJECTED", b"")
        if data[: end - size].endswith(lengths) and re.fullmatch(rb"[ -~]+(\r?\nINJECTED)?", text):
            return True
    return False


@pytest.mark.parametrize(
    "name", [name for name in TEXTS if name in RECORDINGS or not speaks_tls(name)]
)
@pytest.mark.parametrize("end", ["%0A", "%0D%0A", "%00"])
def test_a_line_break_or_nul_in_a_target_starts_no_command(
    name: str, end: str, ask: Ask, authority: Authority
) -> None:
    """A user, a path or an option can encode a line break or NUL. The server must not take the rest
    for a command, or for another field.

    The parser may reject the target. Otherwise, the probe must escape the text, or send it after
    its length.
    """
    if end != "%00" and not sends_lines(name):
        return
    for text in with_suffix(TEXTS[name], f"{end}INJECTED"):
        try:
            parse(at(text, "127.0.0.1:1", authority))
        except UsageError:
            continue
        behaviour = reply_with(b"", close)
        if name in RECORDINGS:
            behaviour = replay(RECORDINGS[name], patience=0.2, tls=shown(authority))
        with Server(behaviour) as server, steady_random():
            ask(at(text, server.address, authority), 2)
        received = b"".join(bytes(connection.received) for connection in server.connections)
        for found in re.finditer(rb"[\n\0]INJECTED", received):
            assert follows_its_length(received, found.end()), (
                f"{text} injects text; use the kind LINE for an option, or reject the target in "
                "`check`"
            )


@pytest.mark.parametrize("text", ["a\nb", "a\rb", "a\0b", ""])
def test_the_kind_line_accepts_only_one_printable_line(text: str) -> None:
    """A probe can send the value of such an option as part of a line."""
    assert LINE.read("grüne Äpfel") == "grüne Äpfel"
    with pytest.raises(UsageError):
        LINE.read(text)


@recorded
def test_the_server_sends_one_byte_at_a_time(name: str, ask: Ask, authority: Authority) -> None:
    """If a server sends one byte at a time, the attempt still ends at its deadline.

    The cause is `no-reply`.
    """
    # Even a short reply must take longer than the deadline.
    every = max(0.05, 2 * TIMEOUT_SECONDS / len(RECORDINGS[name].server_bytes()))
    with play(RECORDINGS[name], authority, every=every) as target, steady_random():
        verdict = ask(target, TIMEOUT_SECONDS)
    assert_not_ready(verdict)
    assert verdict.cause == "no-reply"


@recorded
def test_the_connection_closes_after_any_byte(name: str, ask: Ask, authority: Authority) -> None:
    """The connection may close after any byte.

    The target is ready only if the server has already sent everything that the probe needs.
    """
    recording = RECORDINGS[name]
    size = len(recording.server_bytes())
    # In a short exchange, try every byte. In a long one, try every byte of the beginning, and some
    # of the others.
    spread = range(0, size, max(1, size // connection_count(name, 300)))
    cuts = sorted({*spread, *range(min(connection_count(name, 64), size)), size})
    proven = []
    for cut in cuts:
        playing = play(recording, authority, lambda data, cut=cut: data[:cut])  # type: ignore[misc]
        with playing as target, steady_random():
            verdict = ask(target, 2)
        if verdict.ready:
            proven.append(cut)
            continue
        assert_not_ready(verdict)
        assert verdict.cause in ("closed-early", "protocol", "no-reply"), (cut, verdict)
    # If the target is ready after some number of bytes, it must also be ready after more bytes.
    assert proven == cuts[len(cuts) - len(proven) :]
    assert 0 < len(proven) < len(cuts)


@recorded
def test_the_server_sends_a_huge_length(name: str, ask: Ask, authority: Authority) -> None:
    """A server may send a huge length anywhere in its replies.

    The probe does not reserve that much memory.
    """
    recording = RECORDINGS[name]
    size = len(recording.server_bytes())
    tracemalloc.start()
    try:
        spread = range(0, size, max(1, size // connection_count(name, 50)))
        for position in sorted({*range(min(size, connection_count(name, 48))), *spread}):
            for length in (b"\xff\xff\xff\xff", b"\x7f\xff\xff\xff"):
                playing = play(
                    recording,
                    authority,
                    lambda data, position=position, length=length: (  # type: ignore[misc]
                        data[:position] + length + data[position + 4 :]
                    ),
                    patience=0.1,
                )
                with playing as target, steady_random():
                    verdict = ask(target, 2)
                assert verdict.ready or verdict.cause in tuple(Cause)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 8 << 20


@recorded
def test_the_server_reports_the_opposite(name: str, ask: Ask, authority: Authority) -> None:
    """If the server reports the opposite of what the target requires, the target is not ready."""
    recording = RECORDINGS[name]
    for mutation in recording.mutated_replies():
        assert mutation.original in recording.server_bytes()

        def change(data: bytes, mutation: MutatedReply = mutation) -> bytes:
            return data.replace(mutation.original, mutation.changed)

        with play(recording, authority, change, patience=1.0) as target, steady_random():
            verdict = ask(target, 2)
        assert (verdict.cause, mutation) == (mutation.cause, mutation), verdict


@recorded
def test_the_server_sends_random_changes(name: str, ask: Ask, authority: Authority) -> None:
    """Whatever a server changes in its replies, the probe returns a verdict and never crashes.

    Among other things, the server changes lengths, and inserts long numbers, NUL bytes and halves
    of characters.
    """
    random = Random(name)
    for _ in range(connection_count(name, 150)):
        recording = RECORDINGS[name].changed(lambda reply: mutate(reply, random), random)
        with play(recording, authority, patience=0.1) as target, steady_random():
            verdict = ask(target, 1)
        assert verdict.ready or verdict.cause in tuple(Cause)
        assert verdict.seen.isprintable()
