"""The MQTT probe, with replies that Mosquitto does not send on demand."""

from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.sockets import Server, answer


@pytest.mark.parametrize(
    ("code", "cause"),
    [
        (0, None),
        (1, "unsupported"),
        (2, "forbidden"),
        (3, "not-ready"),
        (4, "auth-refused"),
        (5, "auth-refused"),
        pytest.param(6, "protocol", marks=pytest.mark.slow),
    ],
)
def test_return_codes(code: int, cause: str | None, ask: Ask) -> None:
    """Each return code has a cause, and a reserved one keeps the gate closed."""
    with Server(answer(b"s3cret", bytes((0x20, 2, 0, code)))) as server:
        assert ask(f"mqtt://app:s3cret@{server.address}").cause == cause


def test_password_that_does_not_fit(tmp_path: Path, ask: Ask) -> None:
    """The gate reports a password that is too long for MQTT before it connects."""
    (tmp_path / "password").write_text("x" * 65_536)
    assert ask(f"mqtt://app@127.0.0.1:1#password-file={tmp_path}/password").cause == "local"
