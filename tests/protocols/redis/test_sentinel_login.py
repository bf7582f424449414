"""The separate login of a sentinel, with scripted servers."""

import pytest

from harness.attempts import Ask
from harness.sockets import Server, say
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse

OWN, PRIMARY = "kettle-of-fish", "barrel-with-eels"


@pytest.mark.parametrize("login", ["#sentinel-password-env=OWN", f"?sentinel_password={OWN}"])
@pytest.mark.parametrize("refusal", ["", f"-WRONGPASS {OWN}\r\n", "+OK\r\n-NOAUTH\r\n"])
def test_passwords_stay_apart(
    ask: Ask, monkeypatch: pytest.MonkeyPatch, login: str, refusal: str
) -> None:
    """Each server gets only its own password, even after a refusal. Neither appears in output."""
    monkeypatch.setenv("OWN", OWN)
    with Server(say(b"-WRONGPASS\r\n")) as primary:
        fields = ("ip", "127.0.0.1", "port", str(primary.port))
        address = "".join(f"${len(field)}\r\n{field}\r\n" for field in fields)
        with Server(say((refusal or f"+OK\r\n*4\r\n{address}+OK\r\n").encode())) as sentinel:
            verdict = ask(f"redis+sentinel://:{PRIMARY}@{sentinel.address}/main{login}")
    for server, expected in ((sentinel, [OWN]), (primary, [] if refusal else [PRIMARY])):
        received = "".join(connection.received.decode() for connection in server.connections)
        assert [password for password in (OWN, PRIMARY) if password in received] == expected
    assert OWN not in verdict.seen
    assert ("#sentinel-password-file=" in verdict.hint) == bool(refusal)


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (f"#sentinel-user=app:{OWN}", "add #sentinel=NAME"),
        (f"#sentinel=a#sentinel-password={OWN}#sentinel-password-file=/a", "more than one"),
    ],
)
def test_errors(options: str, words: str) -> None:
    """The parser rejects a login that cannot work, and does not repeat the password."""
    with pytest.raises(UsageError, match=words) as caught:
        parse(f"redis://cache{options}")
    assert OWN not in str(caught.value)
