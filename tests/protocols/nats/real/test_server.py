"""The NATS probe against an old and a new server, compared with the client nats-py."""

import asyncio
import base64
import binascii
import json
import re
import signal
import socket
from collections.abc import Awaitable, Callable
from pathlib import Path

import nats
import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from nats.aio.client import Client
from nats.js import JetStreamContext

from harness.attempts import Ask
from harness.brokers import JETSTREAM, LOGIN, PASSWORD, USER, Nats, nats_cluster
from harness.facts import check_version
from harness.fixtures import Enter
from harness.opening import opened
from harness.ports import free_port
from harness.process import Gate
from harness.tls import Authority

Start = Callable[..., Nats]
Action = Callable[[JetStreamContext], Awaitable[object]]


@pytest.fixture(params=[False, True], ids=["old", "new"])
def start(request: pytest.FixtureRequest, tmp_path: Path, enter: Enter) -> Start:
    """Return a function that starts a server."""
    return lambda *lines, **more: enter(
        Nats(tmp_path, *lines, newest=request.param, **more)
    ).wait_listening()


def works(url: str, action: Action | None = None) -> bool:
    """Return True if the client can log in and complete an action."""

    async def give_up(error: Exception) -> None:
        raise error

    async def run() -> None:
        client = Client()
        try:
            await client.connect(url, allow_reconnect=False, error_cb=give_up)
            if action:
                await action(client.jetstream(timeout=2))
        finally:
            await client.close()

    try:
        asyncio.run(run())
    except OSError, nats.errors.Error:
        return False
    return True


def publishes(url: str) -> bool:
    """Return True if the stream ORDERS confirms a message."""
    return works(url, lambda js: js.publish("ORDERS"))


def test_missing_stream_and_restart(start: Start) -> None:
    """The gate opens when the client can publish: once the stream exists, and after a crash."""
    server = start(JETSTREAM, LOGIN)
    url = f"nats://{USER}:{PASSWORD}@{server.place}"
    with Gate("--output=json", f"{url}#stream=ORDERS") as gate:
        gate.wait_output('"missing-object"')
        assert not publishes(url)
        assert works(url, lambda js: js.add_stream(name="ORDERS"))
        opened(gate, lambda: publishes(url))
    server.stop(signal.SIGKILL)
    with Gate("--output=json", f"{url}#stream=ORDERS") as gate:
        gate.wait_output('"refused"')
        server.start()
        opened(gate, lambda: publishes(url))
    check_version("nats", "NATS " + re.findall(r"Version: +(\S+)", server.log)[0])


def test_passwords_and_tokens(start: Start, tmp_path: Path, ask: Ask) -> None:
    """The gate and the client accept the same logins."""
    by_token = start("authorization {token: t0ken}")
    for server, right in ((start(LOGIN), f"{USER}:{PASSWORD}"), (by_token, "t0ken")):
        causes = {f"{right}@": None, f"{right}x@": "auth-refused", "": "auth-required"}
        for login, cause in causes.items():
            url = f"nats://{login}{server.place}"
            assert (ask(url).cause, works(url)) == (cause, cause is None)
    (tmp_path / "token").write_text("t0ken\n")
    assert ask(f"nats://{by_token.place}#token-file={tmp_path}/token").ready


class Key:
    """A new NKey for an operator (O), an account (A) or a user (U)."""

    def __init__(self, letter: str) -> None:
        self._key = Ed25519PrivateKey.generate()
        self.public = self._encode(letter, self._key.public_key().public_bytes_raw())
        self.seed = self._encode(f"S{letter}", self._key.private_bytes_raw())

    @staticmethod
    def _encode(letters: str, key: bytes) -> str:
        data = base64.b32decode(letters.ljust(8, "A"))[: len(letters)] + key
        data += binascii.crc_hqx(data, 0).to_bytes(2, "little")
        return base64.b32encode(data).decode().rstrip("=")

    def issue(self, subject: Key, **claims: object) -> str:
        """Return a JWT for another key."""
        header = {"typ": "JWT", "alg": "ed25519-nkey"}
        body = {"iss": self.public, "sub": subject.public, "nats": {"version": 2, **claims}}
        parts = (base64.urlsafe_b64encode(json.dumps(part).encode()) for part in (header, body))
        signed = b".".join(parts).replace(b"=", b"")
        return (
            (signed + b"." + base64.urlsafe_b64encode(self._key.sign(signed))).decode().rstrip("=")
        )


@pytest.mark.smoke
def test_nkey_and_creds(start: Start, tmp_path: Path, ask: Ask) -> None:
    """The right seed logs in, alone or in a .creds file. Another seed does not."""
    operator, account, user = map(Key, "OAU")
    limits = dict.fromkeys(("conn", "subs", "payload"), -1)
    account_jwt = operator.issue(account, type="account", limits=limits)
    by_jwt = start(
        f'operator: "{operator.issue(operator, type="operator")}"',
        f'resolver: MEMORY, resolver_preload: {{{account.public}: "{account_jwt}"}}',
    )
    by_key = start(f"authorization {{users: [{{nkey: {user.public}}}]}}")
    creds = (
        f"-----BEGIN NATS USER JWT-----\n{account.issue(user, type='user', **limits)}\n"
        "------END NATS USER JWT------\n\n"
        "-----BEGIN USER NKEY SEED-----\n{}\n------END USER NKEY SEED------\n"
    )
    for server, form in ((by_key, "{}\n"), (by_jwt, creds)):
        for key, cause in ((user, None), (Key("U"), "auth-refused")):
            (tmp_path / "creds").write_text(form.format(key.seed))
            assert ask(f"nats://{server.place}#creds-file={tmp_path}/creds").cause == cause


@pytest.mark.parametrize("action", ["publish", "subscribe"])
def test_permissions(action: str, start: Start, ask: Ask) -> None:
    """A login needs no permissions. A request does, and fails the same way each time."""
    user = {"user": USER, "password": PASSWORD, "permissions": {action: "orders"}}
    server = start(JETSTREAM, f"authorization {json.dumps({'users': [user]})}")
    url = f"nats://{USER}:{PASSWORD}@{server.place}"
    assert ask(url).ready
    verdict = ask(f"{url}#jetstream")
    assert verdict.cause == "forbidden"
    assert verdict == ask(f"{url}#jetstream")


def test_without_jetstream(start: Start, ask: Ask) -> None:
    """JetStream may be off for the server, or only for the account."""
    account = f'accounts {{shop {{users: [{{user: {USER}, password: "{PASSWORD}"}}]}}}}'
    for server in (start(LOGIN), start(JETSTREAM, account)):
        url = f"nats://{USER}:{PASSWORD}@{server.place}"
        assert ask(f"{url}#jetstream").cause == "unsupported"
        assert not works(url, lambda js: js.account_info())


def test_full_server_and_lame_duck(start: Start, ask: Ask) -> None:
    """A server that is full or shutting down is not ready. Another one in the list may be."""
    server = start("max_connections: 1")
    with socket.create_connection(("127.0.0.1", server.port)) as other:
        other.sendall(b"CONNECT {}\r\n")
        server.wait_until(lambda: b"+OK" in other.recv(4096))
        assert ask(f"nats://{server.place}").cause == "overloaded"
        server.signal(signal.SIGUSR2)
        server.wait_until(lambda: ask(f"nats://{server.place}").cause == "refused")
        assert ask(f"nats://{server.place},nats://{start().place}").ready
    server.stop(signal.SIGKILL)


@pytest.mark.parametrize("section", ["cluster", "leafnodes", "gateway"])
def test_ports_for_other_servers(section: str, start: Start, ask: Ask) -> None:
    """These ports send a greeting, too, but do not serve clients."""
    place = f"127.0.0.1:{free_port()}"
    name = "" if section == "leafnodes" else ", name: shop"
    server = start(f'{section} {{listen: "{place}"{name}}}')
    server.wait_until(lambda: ask(place).ready)
    verdict = ask(f"nats://{place}")
    assert verdict.cause == "protocol"
    assert "port for clients" in verdict.hint


def test_tls(start: Start, authority: Authority, ask: Ask) -> None:
    """TLS follows the greeting. The gate checks the certificate, and never falls back."""
    own, ca = authority.client(), f"#ca={authority.file}"
    url = f"nats://{start(certificate=authority.issue(), demand=authority).place}"
    assert ask(f"{url}{ca}#cert={own.chain}#key={own.key}").ready
    assert ask(url + ca).cause == "tls-client-cert"
    assert ask(url).cause == "tls-untrusted"
    assert "#tls-first" in ask(f"{url}{ca}#tls-first").hint
    assert ask(f"nats://{start().place}#tls").cause == "tls-plaintext"
    optional = f"nats://{start('allow_non_tls: true', certificate=authority.issue()).place}"
    assert ask(optional).ready
    assert ask(f"{optional}#tls").cause == "tls-untrusted"


def test_tls_first(tmp_path: Path, authority: Authority, ask: Ask) -> None:
    """A server with handshake_first needs #tls-first, and the hint names this option."""
    first = "handshake_first: true"
    with Nats(tmp_path, newest=True, certificate=authority.issue(), tls=first) as server:
        target = f"nats://{server.wait_listening().place}#ca={authority.file}"
        assert ask(f"{target}#tls-first").ready
        assert "#tls-first" in ask(target, timeout=0.5).hint


@pytest.mark.timeout(240)
def test_cluster(tmp_path: Path, enter: Enter, ask: Ask) -> None:
    """JetStream and a stream are ready only with a majority of the servers. A login needs none."""
    servers = nats_cluster(tmp_path, newest=True)
    first, second, third = servers
    url = f"nats://{enter(first).wait_listening().place}"
    assert ask(url).ready
    with Gate("--output=json", f"{url}#jetstream#attempt-timeout=1s") as gate:
        gate.wait_output('"no-leader"')
        enter(second)
        enter(third)
        opened(gate, lambda: works(url, lambda js: js.account_info()))
    first.wait_until(lambda: works(url, lambda js: js.add_stream(name="ORDERS", num_replicas=3)))
    first.wait_until(lambda: ask(f"{url}#stream=ORDERS").ready)
    assert publishes(url)
    assert ask(f"{url}#stream=ORDERS#stream=OTHER").cause == "missing-object"

    second.stop(signal.SIGKILL)
    third.stop(signal.SIGKILL)
    assert not publishes(url)
    first.wait_until(lambda: ask(f"{url}#jetstream", timeout=1).cause == "no-leader", 60)
    with Gate("--output=json", f"{url}#stream=ORDERS#attempt-timeout=1s") as gate:
        gate.wait_output('"no-leader"')
        second.start()
        # The stream and JetStream elect their leaders independently. The gate needs both.
        opened(gate, lambda: publishes(url) and works(url, lambda js: js.account_info()))
