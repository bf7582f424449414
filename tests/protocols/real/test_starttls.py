"""`#starttls=smtp` with Exim. smtplib must get the same results."""

import smtplib
import ssl
from collections.abc import Callable

import pytest

from harness.attempts import Ask
from harness.exim import exim
from harness.ports import free_port
from harness.process import Gate
from harness.tls import Authority


def works(port: int, authority: Authority) -> bool:
    """Return True if smtplib can use the server over verified TLS."""
    try:
        with smtplib.SMTP("127.0.0.1", port, "client.example", timeout=20) as client:
            client.starttls(context=ssl.create_default_context(cafile=authority.file))
            return client.ehlo()[0] == 250
    except OSError:
        return False


def target(port: int, authority: Authority) -> str:
    return f"tls://127.0.0.1:{port}#starttls=smtp#ca={authority.file}"


def test_start(authority: Authority, gate: Callable[..., Gate]) -> None:
    """The gate waits for the server, and leaves no error in its log."""
    port = free_port()
    started = gate(target(port, authority))
    started.wait_output("refused")
    assert not works(port, authority)
    with exim(authority.issue(), port=port) as (_, log):
        assert started.wait().status == 0
        assert works(port, authority)
        assert "daemon started" in log.read_text().splitlines()[-1]


@pytest.mark.parametrize(
    ("name", "days", "setting", "cause"),
    [
        ("127.0.0.1", 9, r"smtp_banner = one\ntwo", None),
        ("other.example", 9, "", "tls-name"),
        ("127.0.0.1", -1, "", "tls-expired"),
        ("127.0.0.1", 9, "tls_advertise_hosts =", "tls-plaintext"),
        ("127.0.0.1", 9, "host_reject_connection = *", "forbidden"),
        ("127.0.0.1", 9, "acl_smtp_connect = defer", "not-ready"),
        ("127.0.0.1", 9, "tls_privatekey = /missing", "not-ready"),
    ],
)
def test_states(
    authority: Authority, ask: Ask, name: str, days: int, setting: str, cause: str | None
) -> None:
    """The target is ready exactly if smtplib works."""
    with exim(authority.issue(name, days=days), setting) as (port, _):
        verdict = ask(target(port, authority), 20)
        assert (verdict.cause, verdict.ready) == (cause, works(port, authority))


def test_options(authority: Authority, ask: Ask) -> None:
    """The other options apply, and a target without `#starttls=` gets a hint."""
    with Authority() as untrusted, exim(authority.issue("mail.example")) as (port, _):
        named = f"{target(port, authority)}#server-name=mail.example"
        assert ask(named).ready
        assert ask(f"{named}#min-days=100").cause == "tls-expired"
        assert ask(target(port, untrusted)).cause == "tls-untrusted"
        assert ask(f"tls://127.0.0.1:{port}#starttls=smtp#insecure").ready
        assert "#starttls=smtp" in ask(f"tls://127.0.0.1:{port}#insecure").hint
