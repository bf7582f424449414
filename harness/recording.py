"""Record what a probe and a real server send each other, and replay it later.

    python -m harness.recording mysql 'mysql://root@{place}/shop#role=primary' 127.0.0.1:3306

This makes one attempt on the target, through a proxy in front of the server. If the target is
ready, it writes `harness/protocols/mysql/recorded/mysql.json`. `steady_random` replaces all random
numbers with constants, so that the client sends the same data each time.

Tests of hostile servers replay the recording. They cut it short, slow it down or change it. So
record a simple exchange that uses most of the protocol.

The first argument is the recording's name. Name the first recording like the protocol's
folder. Add a suffix for each further one, as in `mysql-replica`. Make the first recording without
TLS.

If connections start with TLS, as with `rediss` or the flag `#tls`, you need no recording with TLS.
`in_tls` derives one from the first recording, and names it `SCHEME-tls`.

If the scheme starts TLS within a connection (STARTTLS), add `#tls=off` to the first recording's
target. Then make a second recording named `NAME-tls`, even if the scheme also has a TLS variant:

    python -m harness.recording mysql-tls 'mysql://root@{place}/shop#ca={ca}' 127.0.0.1:3306

Write `{ca}` as it is: it becomes the file with the authority's certificate. The recording contains
the decrypted data, after a step that marks the start of TLS. For `kube`, write `{kubeconfig}` for a
file with the server's address.

Some servers, like Kafka's brokers, send their own address to the client. The replay replaces the
port in this address with its own port, so that the client connects to the replay again.
"""

import contextlib
import functools
import json
import select
import socket
import ssl
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from random import Random
from typing import Any
from unittest import mock

from harness.facts import MutatedReply, facts_of, folder_of
from harness.sockets import Behaviour, Connection, Server
from harness.tls import TLS, Authority, Certificate
from service_precheck import reading
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.net import scram
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.system import clock
from service_precheck.targets import schemes
from service_precheck.targets.options.security import TLS as TLS_FIRST
from service_precheck.targets.target import Scheme, Target

FOLDER = Path(__file__).parent / "protocols"

# One step of an exchange: the sender ("client" or "server") and the data. ("tls", b"") marks the
# start of TLS.
Step = tuple[str, bytes]
BEGIN_TLS: Step = ("tls", b"")
# The beginning of a client's first TLS record (RFC 8446 section 5.1).
CLIENT_HELLO = b"\x16\x03\x01"


def path_of(name: str) -> Path:
    """Return the path of a recording's file. The recording's name begins with the name of its
    protocol."""
    return FOLDER / name.partition("-")[0] / "recorded" / f"{name}.json"


class Recording:
    """A recorded exchange: the target, and the steps of each connection.

    The target contains placeholders: `{place}` for the server's address, `{ca}` for the path of the
    authority's certificate, and `{kubeconfig}` for the path of a kubeconfig.
    """

    def __init__(
        self, name: str, target: str, connections: list[list[Step]], port: int = 0
    ) -> None:
        self.name = name
        self.target = target
        self.connections = connections
        # The server's port during the recording, or 0 if it is unknown.
        self.port = port

    @classmethod
    def load(cls, path: Path) -> Recording:
        """Read a recording from its file."""
        stored: dict[str, Any] = json.loads(path.read_text())
        connections = [
            [(sender, bytes.fromhex(data)) for sender, data in steps]
            for steps in stored["connections"]
        ]
        return cls(path.stem, stored["target"], connections, stored.get("port", 0))

    @classmethod
    def named(cls, name: str) -> Recording:
        """Read a recording by its name."""
        return cls.load(path_of(name))

    @property
    def scheme(self) -> Scheme:
        """The target's scheme."""
        scheme = schemes.load(self.target.partition("://")[0])
        assert scheme is not None
        return scheme

    @property
    def speaks_tls(self) -> bool:
        """True if any part of the exchange uses TLS."""
        return any(BEGIN_TLS in steps for steps in self.connections)

    def mutated_replies(self) -> tuple[MutatedReply, ...]:
        """Return this recording's entry in `Facts.mutated_replies`."""
        entries = facts_of(self.scheme.name).mutated_replies
        name = self.name
        if name not in entries and name.endswith("-tls"):
            name = self.scheme.plain or name.removesuffix("-tls")
        assert name in entries, f"add {name} to `mutated_replies` in the protocol's facts.py"
        return entries[name]

    def in_tls(self) -> Recording | None:
        """Return a recording of the same exchange over TLS. Return None if connections of this
        scheme cannot start with TLS."""
        plain, _, rest = self.target.partition("://")
        secure = f"{plain}s" if f"{plain}s" in schemes.BUILT_IN else plain
        if secure == plain and self.scheme.option("tls") is not TLS_FIRST:
            return None
        connections = [[BEGIN_TLS, *steps] for steps in self.connections]
        target = f"{secure}://{rest.replace('#tls=off', '')}#ca={{ca}}"
        return Recording(f"{secure}-tls", target, connections, self.port)

    def server_bytes(self) -> bytes:
        """Return everything that the server sent, over all connections."""
        return b"".join(
            data for steps in self.connections for sender, data in steps if sender == "server"
        )

    def changed(self, change: Callable[[bytes], bytes], random: Random) -> Recording:
        """Return a copy in which `change` has edited one of the server's replies."""
        connections = [list(steps) for steps in self.connections]
        places = [
            (steps, at)
            for steps in connections
            for at, (sender, _) in enumerate(steps)
            if sender == "server"
        ]
        steps, at = random.choice(places)
        steps[at] = ("server", change(steps[at][1]))
        return Recording(self.name, self.target, connections, self.port)

    def save(self) -> None:
        """Write the recording to its file."""
        connections = [
            [(sender, data.hex()) for sender, data in steps] for steps in self.connections
        ]
        stored = {"target": self.target, "port": self.port, "connections": connections}
        path_of(self.name).parent.mkdir(parents=True, exist_ok=True)
        path_of(self.name).write_text(json.dumps(stored, indent=1) + "\n")


def _replace_port(data: bytes, old: int, new: int) -> bytes:
    """Replace the old port number in the server's data, without changing the data's length."""
    if not old:
        return data
    data = data.replace(old.to_bytes(4, "big"), new.to_bytes(4, "big"))
    before, after = b"%d" % old, b"%d" % new
    return data.replace(before, after) if len(before) == len(after) else data


def all_recordings() -> list[Recording]:
    """Return all recordings. For each recording that is named like its scheme, also return the same
    exchange over TLS."""
    recordings = {
        path.stem: Recording.load(path) for path in sorted(FOLDER.glob("*/recorded/*.json"))
    }
    for recording in list(recordings.values()):
        secure = recording.in_tls() if recording.name == recording.scheme.name else None
        if secure is not None:
            recordings.setdefault(secure.name, secure)
    return list(recordings.values())


def at(text: str, place: str, authority: Authority, token: str = "recorded-token") -> str:
    """Replace the placeholders in a recording's target.

    `place` is the address of the new server, whose certificate comes from `authority`.
    """
    if "{kubeconfig}" in text:
        cluster = {"server": f"https://{place}", "certificate-authority": str(authority.file)}
        kubeconfig = {
            "current-context": "here",
            "contexts": [{"name": "here", "context": {"cluster": "here", "user": "here"}}],
            "clusters": [{"name": "here", "cluster": cluster}],
            "users": [{"name": "here", "user": {"token": token}}],
        }
        path = authority.folder / f"kubeconfig-{place}"
        path.write_text(json.dumps(kubeconfig))
        text = text.replace("{kubeconfig}", str(path))
    return text.replace("{place}", place).replace("{ca}", str(authority.file))


_certificate: Callable[[Authority], Certificate] = functools.cache(Authority.issue)


def shown(authority: Authority) -> TLS:
    """Return the TLS settings for a server that replays a recording, with a certificate from
    `authority`."""
    return TLS(_certificate(authority), alpn=("h2", "http/1.1"))


@contextlib.contextmanager
def play(
    recording: Recording,
    authority: Authority,
    change: Callable[[bytes], bytes] = bytes,
    every: float = 0,
    patience: float | None = None,
) -> Iterator[str]:
    """Start a server that replays a recording, and return a target that leads to it.

    `replay` explains the other arguments.
    """
    with Server(replay(recording, change, every, patience, shown(authority))) as server:
        yield at(recording.target, server.address, authority)


def replay(
    recording: Recording,
    change: Callable[[bytes], bytes] = bytes,
    every: float = 0,
    patience: float | None = None,
    tls: TLS | None = None,
) -> Behaviour:
    """Return a behaviour for `Server` that replays the server's part of a recording.

    Each client gets the next connection of the recording.

    `change` edits everything that the server sends. It receives the data of all connections in one
    piece, and may make this data shorter or longer. If `every` is set, the server sends one byte
    every `every` seconds. Wherever the recorded client sent data, the server waits for data from
    the new client. If none arrives for `patience` seconds, the server closes the connection.

    The server cannot know where a request ends, because its size may differ from the recording. So
    it reads once, and replies. If a request arrives in several pieces, later replies come early.
    """
    data = change(recording.server_bytes())
    turns = iter(_steps_with(recording, data))
    lock = threading.Lock()

    def behave(connection: Connection) -> None:
        with lock:
            steps = next(turns, [])
        # Otherwise a reply after a TLS handshake can wait 40 ms for an acknowledgement.
        with contextlib.suppress(OSError):
            connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        own_port = connection.socket.getsockname()[1]
        for sender, part in steps:
            part = _replace_port(part, recording.port, own_port)
            if sender == "tls":
                assert tls is not None, "this recording needs TLS"
                if not _wait_for_data(connection, patience) or not tls.accept(connection):
                    return
            elif sender == "client":
                if not _wait_for_data(connection, patience) or not connection.read(len(part)):
                    return
            elif every:
                for byte in part:
                    if not connection.write(bytes((byte,))) or connection.wait(every):
                        return
            elif not connection.write(part):
                return
        # If the client had the last word, let it close first. The server may be ahead of it, and a
        # proxy ends both directions as soon as one side closes.
        if not steps or steps[-1][0] != "client":
            with contextlib.suppress(OSError):
                connection.socket.shutdown(socket.SHUT_WR)
        # Read the rest of the client's data. Otherwise the kernel would reset the connection
        # instead of closing it.
        while _wait_for_data(connection, patience) and connection.read():
            pass

    return behave


def _steps_with(recording: Recording, data: bytes) -> Iterator[list[Step]]:
    """Return the steps of each connection, with `data` instead of what the server sent."""
    last = len(recording.connections) - 1
    # If `data` is too short, stop at its end. The client then waits for the rest.
    short = len(data) < len(recording.server_bytes())
    for number, steps in enumerate(recording.connections):
        result: list[Step] = []
        server_steps = [index for index, (sender, _) in enumerate(steps) if sender == "server"]
        for index, (sender, part) in enumerate(steps):
            if sender == "server":
                rest = number == last and index == server_steps[-1]
                part, data = (data, b"") if rest else (data[: len(part)], data[len(part) :])
            result.append((sender, part))
            if sender == "server" and not data and (index < server_steps[-1] or short):
                break
        yield result


def _wait_for_data(connection: Connection, wait: float | None) -> bool:
    """Return True if the client sends data or closes the connection within this many seconds."""
    return bool(_unread(connection.socket) or select.select([connection.socket], [], [], wait)[0])


def _unread(channel: socket.socket) -> int:
    """Return the number of bytes that TLS has decrypted and that the program has not read yet."""
    return channel.pending() if isinstance(channel, ssl.SSLSocket) else 0


@contextlib.contextmanager
def steady_random() -> Iterator[None]:
    """Replace the probe's random bytes with constants."""

    def fixed(size: int) -> bytes:
        return (b"service-precheck" * size)[:size]

    with mock.patch("secrets.token_bytes", fixed), mock.patch.object(scram, "urandom", fixed):
        yield


def record(name: str, text: str, host: str, port: int, token: str = "") -> Recording:
    """Make one attempt on a target, and record it with a proxy in front of `host`.

    Fail if the target is not ready.
    """
    connections: list[list[Step]] = []
    errors: list[OSError] = []
    with (
        socket.create_server(("127.0.0.1", 0)) as listening,
        steady_random(),
        Authority() as authority,
    ):
        threading.Thread(
            target=_forward_all,
            args=(listening, (host, port), connections, shown(authority), errors),
            daemon=True,
        ).start()
        port_here = listening.getsockname()[1]
        leaf = reading.parse(at(text, f"127.0.0.1:{port_here}", authority, token))
        assert isinstance(leaf, Target)
        try:
            verdict = leaf.scheme.probe(leaf, Attempt(clock.monotonic() + 10, Shared()))
        except NotReady:
            if errors:
                # The probe only saw that the proxy closed the connection.
                message = f"cannot connect to {host}:{port}: {errors[0].strerror}"
                raise ConnectionError(
                    f"{message}; start the server, or correct its address"
                ) from None
            raise
        assert verdict.ready, verdict.seen
        print(verdict.seen)
    return Recording(name, text, connections, port)


def _forward_all(
    listening: socket.socket,
    upstream: tuple[str, int],
    connections: list[list[Step]],
    tls: TLS,
    errors: list[OSError],
) -> None:
    with contextlib.suppress(OSError):
        while True:
            client, peer = listening.accept()
            try:
                server = socket.create_connection(upstream)
            except OSError as error:
                errors.append(error)
                client.close()
                continue
            steps: list[Step] = []
            connections.append(steps)
            connection = Connection(client, peer, threading.Event())
            threading.Thread(
                target=_forward, args=(connection, server, steps, upstream[1], tls), daemon=True
            ).start()


def _forward(
    connection: Connection, server: socket.socket, steps: list[Step], port: int, tls: TLS
) -> None:
    """Forward data in both directions until one side closes.

    If the client starts TLS, use it on both sides.
    """
    # Use TLS 1.2, because TLS 1.3 would send additional messages.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    with contextlib.suppress(OSError), contextlib.closing(server):
        while True:
            client = connection.socket
            source = select.select([client, server], [], [])[0][0]
            plain = source is client and BEGIN_TLS not in steps
            begins = client.recv(65_536, socket.MSG_PEEK).find(CLIENT_HELLO) if plain else -1
            if begins == 0:
                steps.append(BEGIN_TLS)
                server = context.wrap_socket(server)
                assert tls.accept(connection), tls.failures
                continue
            data = source.recv(begins if begins > 0 else 65_536)
            while _unread(source):
                data += source.recv(65_536)
            if not data:
                break
            sender, sink = ("client", server) if source is client else ("server", client)
            before = steps.pop()[1] if steps and steps[-1][0] == sender else b""
            steps.append((sender, before + data))
            own_port = sink.getsockname()[1]
            sink.sendall(_replace_port(data, port, own_port) if sender == "server" else data)
    connection.socket.close()


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    try:
        name, text, address, *more = sys.argv[1:]
        if "-env=" in text or "-file=" in text:
            sys.exit("a replay has only the recording, so write the password in the URL")
        scheme = text.partition("://")[0]
        if scheme in schemes.BUILT_IN and name.partition("-")[0] != (folder := folder_of(scheme)):
            message = f"the name {name} does not start with the name of the scheme's test folder"
            sys.exit(f"{message}; write {folder} or {folder}-SUFFIX")
        host, _, port = address.rpartition(":")
        record(name, text, host, int(port), *more).save()
    except NotReady as error:
        sys.exit(f"not ready: {error.verdict.cause}: {error.verdict.seen}")
    except (UsageError, ConnectionError) as error:
        sys.exit(str(error))
