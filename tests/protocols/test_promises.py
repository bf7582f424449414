"""Fast tests of certificates and passwords, with exchanges recorded from real servers."""

import ssl

import pytest

from harness.attempts import Ask
from harness.memory import ask_in_memory, script_of
from harness.recording import Recording, all_recordings, at, replay, steady_random
from harness.sockets import Server
from harness.tls import TLS, Authority
from service_precheck.reading import parse
from service_precheck.targets.groups import leaves

RECORDINGS = {recording.name: recording for recording in all_recordings()}


@pytest.mark.parametrize("name", ["postgresql-tls", "mysql-tls", "mongodb-tls", "rediss-tls"])
@pytest.mark.parametrize("cause", [None, "tls-untrusted", "tls-name", "tls-expired"])
def test_certificates(name: str, cause: str | None, authority: Authority, ask: Ask) -> None:
    """The same replies open the gate only with a trusted, current certificate for the host."""
    recording = RECORDINGS[name]
    with Authority() as other, steady_random():
        issuer = other if cause == "tls-untrusted" else authority
        host = "other.example" if cause == "tls-name" else "127.0.0.1"
        certificate = issuer.issue(host, days=-1 if cause == "tls-expired" else 9)
        with Server(replay(recording, tls=TLS(certificate))) as server:
            assert ask(at(recording.target, server.address, authority)).cause == cause


@pytest.mark.parametrize("scheme", ["postgresql", "mysql"])
@pytest.mark.parametrize("user", ["", "app:tulip7@"])
@pytest.mark.parametrize(
    ("options", "cause"),
    [("#tls=require", "tls-untrusted"), ("#insecure#min-tls=1.3", "unsupported")],
)
def test_demands_apply_with_and_without_a_user(
    scheme: str, user: str, options: str, cause: str, authority: Authority, ask: Ask
) -> None:
    """A server that fails a demand does not even learn the user's name."""
    tls = TLS(authority.issue(), maximum=ssl.TLSVersion.TLSv1_2)
    with Server(replay(RECORDINGS[f"{scheme}-tls"], tls=tls)) as server:
        assert ask(f"{scheme}://{user}{server.address}{options}").cause == cause
    assert b"app\0" not in server.connections[0].received


@pytest.mark.parametrize("name", ["postgresql", "mongodb", "kafka"])
def test_the_server_must_know_the_password(name: str, authority: Authority) -> None:
    """An impostor cannot send the last message of SCRAM."""
    recording = Recording.named(name)
    (target,) = leaves(parse(at(recording.target, f"127.0.0.1:{recording.port}", authority)))
    script = script_of(recording)
    assert ask_in_memory(target, script, authority).ready
    assert ask_in_memory(target, script.replace(b"v=", b"x="), authority).cause == "protocol"


@pytest.mark.parametrize("scheme", ["postgresql", "mysql"])
def test_min_tls_also_applies_to_optional_tls(scheme: str, authority: Authority, ask: Ask) -> None:
    """The target does not require TLS, but the login would use it."""
    tls = TLS(authority.issue(), maximum=ssl.TLSVersion.TLSv1_2)
    with Server(replay(RECORDINGS[f"{scheme}-tls"], tls=tls)) as server:
        assert ask(f"{scheme}://app:tulip7@{server.address}#min-tls=1.3").cause == "unsupported"
