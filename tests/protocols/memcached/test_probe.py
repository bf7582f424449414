"""The memcached probe, with replies that the real server does not send on demand."""

import pytest

from harness.attempts import Ask
from harness.sockets import Server, answer, close


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (b"END\r\n", None),
        (b"END", "closed-early"),
        (b"ENDLESS\r\n", "protocol"),
        (b"STORED\r\n", "protocol"),
        (b"ERROR\r\n", "protocol"),
        (b"SERVER_ERROR out of memory\r\n", "not-ready"),
        pytest.param(b"SERVER_ERROR " + b"x" * 5000, "protocol", id="long"),
    ],
)
def test_replies(reply: bytes, cause: str | None, ask: Ask) -> None:
    """Only a complete answer to the read opens the gate."""
    with Server(answer(b"\r\n", reply, then=close)) as server:
        assert ask(f"memcached://{server.address}").cause == cause
