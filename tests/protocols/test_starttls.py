"""`#starttls=smtp` with scripted mail servers."""

import pytest

from harness.attempts import Ask
from harness.process import run
from harness.sockets import Behaviour, Connection, Server, answer, close, flood, hang, say
from harness.tls import TLS, Authority

QUIT = answer(b"QUIT\r\n", b"221 bye\r\n")


def mail(reply: bytes, then: Behaviour = QUIT, offer: bytes = b"StartTLS") -> Behaviour:
    """Return a server that sends this reply to STARTTLS."""
    rest = answer(b"STARTTLS\r\n", reply, then) if reply else then
    hello = b"250-mail\r\n250-%b\r\n250 HELP\r\n" % offer
    return say(b"220-mail\r\n220\r\n", answer(b".invalid\r\n", hello, rest))


def test_exchange(authority: Authority, ask: Ask) -> None:
    """The probe sends three commands, and notices a refused client certificate."""
    tls, client = TLS(authority.issue(), demand=authority), authority.client()

    def secure(connection: Connection) -> None:
        if tls.accept(connection):
            QUIT(connection)

    with Server(mail(b"220 go\r\n", secure)) as server:
        target = f"tls://{server.address}#starttls=smtp#ca={authority.file}"
        assert ask(f"{target}#cert={client.chain}#key={client.key}").ready
        assert ask(target).cause == "tls-client-cert"
    assert (
        server.connections[0].received == b"EHLO service-precheck.invalid\r\nSTARTTLS\r\nQUIT\r\n"
    )


@pytest.mark.parametrize(
    ("behaviour", "cause", "words", "quits"),
    [
        (say(b"421 busy\r\n", close), "not-ready", "421 busy", False),
        (say(b"554 go away\r\n", QUIT), "forbidden", "554 go away", True),
        (mail(b"", offer=b"XSTARTTLS"), "tls-plaintext", "does not offer STARTTLS", True),
        (mail(b"454 no key\r\n"), "not-ready", "refused STARTTLS: 454", True),
        (mail(b"220 go\r\n250 injected\r\n", hang), "protocol", "before the TLS handshake", False),
        (say(b"SSH-2.0\r\n"), "protocol", "does not speak SMTP", False),
        (say(b"220-mail\r\n", close), "closed-early", "SMTP reply", False),
        (flood(b"220-more\r\n"), "protocol", "100 lines", False),
        (flood(b"220" * 100), "protocol", "2048 bytes", False),
    ],
)
def test_failures(ask: Ask, behaviour: Behaviour, cause: str, words: str, quits: bool) -> None:
    """Each failure has its cause. A server that still listens gets a QUIT."""
    with Server(behaviour) as server:
        verdict = ask(f"tls://{server.address}#starttls=smtp#insecure")
    assert verdict.cause == cause
    assert words in verdict.seen
    assert server.connections[0].received.endswith(b"QUIT\r\n") == quits


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("smtp://mail:587", "tls://mail:587#starttls=smtp"),
        ("smtp+tls://mail", "tls://HOST:587#starttls=smtp"),
        ("tls://mail:143#starttls=imap", "use smtp"),
        ("tls://127.0.0.1#starttls=smtp", "use port 587"),
    ],
)
def test_advice(text: str, advice: str) -> None:
    """First guesses lead to the right target."""
    assert advice in run("--timeout=100ms", text).stderr
