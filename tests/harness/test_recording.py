"""Tests of the recordings that the shared tests replay, and of the command that makes them."""

import socket
import subprocess
import sys
from pathlib import Path

import pytest

from harness import recording
from harness.ports import free_port
from harness.recording import BEGIN_TLS, Recording, Step, all_recordings, replay
from harness.sockets import Server

pytestmark = pytest.mark.slow


def error_of(*arguments: str) -> str:
    """Run the command, which must fail, and return its error message."""
    words = ("-m", "harness.recording", *arguments)
    root = Path(__file__).parents[2]
    done = subprocess.run(
        [sys.executable, *words], cwd=root, capture_output=True, text=True, check=False
    )
    assert done.returncode == 1
    return done.stderr


def test_a_wrong_name_is_explained() -> None:
    """The command suggests a name that works, before it connects to the server."""
    error = error_of("rediss", "rediss://{place}#ca={ca}", "127.0.0.1:1")
    assert error.endswith("; write redis or redis-SUFFIX\n")


def test_a_server_that_is_down_is_named() -> None:
    """The message contains the server's address, not that of the recorder's proxy."""
    address = f"127.0.0.1:{free_port()}"
    error = error_of("redis-down", "redis://{place}", address)
    assert error.startswith(f"cannot connect to {address}: Connection refused;")


def test_starttls_does_not_replace_the_tls_variant(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A protocol may have both.

    The recording of the variant has no `#tls`, which its scheme lacks.
    """
    monkeypatch.setattr(recording, "FOLDER", tmp_path)
    greeting = ("server", b"hello")
    Recording("redis", "redis://{place}#tls=off#key=a", [[greeting]]).save()
    Recording("redis-tls", "redis://{place}#ca={ca}", [[greeting, BEGIN_TLS]]).save()
    assert {recorded.name: recorded.target for recorded in all_recordings()} == {
        "redis": "redis://{place}#tls=off#key=a",
        "redis-tls": "redis://{place}#ca={ca}",
        "rediss-tls": "rediss://{place}#key=a#ca={ca}",
    }


def test_a_missing_entry_in_the_facts_is_explained() -> None:
    """The message names the recording and the field."""
    with pytest.raises(AssertionError, match="add redis-new to `mutated_replies`"):
        Recording("redis-new", "redis://{place}", []).mutated_replies()


def test_the_replay_waits_for_a_slow_client() -> None:
    """If a client sends its requests in pieces, the server does not close before the client."""
    steps: list[Step] = [("client", b"ask"), ("server", b"1"), ("client", b"bye")]
    with (
        Server(replay(Recording("redis", "redis://{place}", [steps]))) as server,
        socket.create_connection(("127.0.0.1", server.port)) as client,
    ):
        client.sendall(b"a")
        assert client.recv(1) == b"1"
        # This exceeds the kernel's buffers, so it returns only after the server's last step.
        client.sendall(b"skbye" + bytes(16 << 20))
        with pytest.raises(BlockingIOError):
            client.recv(1, socket.MSG_DONTWAIT)
