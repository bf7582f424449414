"""The memcached probe, against Debian's server."""

import socket
from contextlib import ExitStack
from pathlib import Path
from subprocess import check_output

import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.process import need
from harness.protocols.memcached.server import memcached
from harness.tls import Authority
from service_precheck.integrations.django.services import cache_connections

pytestmark = pytest.mark.system


def test_ready_only_while_the_server_answers(ask: Ask) -> None:
    """The target for Django's cache is not ready while the server hangs, or after it stops."""
    version = check_output([need("memcached", "memcached"), "-V"], text=True)
    check_version("memcached", version.strip())
    backend = "django.core.cache.backends.memcached.PyMemcacheCache"
    with memcached() as (server, port):
        (cache,) = cache_connections({"BACKEND": backend, "LOCATION": f"127.0.0.1:{port}"})
        assert (cache.scheme, cache.hosts) == ("memcached", (("127.0.0.1", port),))
        target = f"memcached://127.0.0.1:{port}"
        assert ask(target).ready
        server.pause()
        assert ask(target, timeout=0.3).cause == "no-reply"
        server.resume()
    assert ask(target).cause == "refused"


def test_login(ask: Ask, tmp_path: Path) -> None:
    """A server with a file of logins is ready, although the gate cannot log in."""
    (tmp_path / "logins").write_text("app:s3cret\n")
    with memcached("--auth-file", str(tmp_path / "logins")) as (_, port):
        verdict = ask(f"memcached://127.0.0.1:{port}")
    assert verdict.ready
    assert "the login was not checked" in verdict.seen


@pytest.mark.parametrize("option", ["--protocol=binary", "--enable-sasl"])
def test_binary_protocol(ask: Ask, option: str, tmp_path: Path) -> None:
    """SASL implies the binary protocol. Such a server is ready, too."""
    with memcached(option, SASL_CONF_PATH=str(tmp_path)) as (_, port):
        assert ask(f"memcached://127.0.0.1:{port}").ready


def test_tls(ask: Ask, authority: Authority) -> None:
    """A server with TLS needs a trusted certificate, and can require one from the gate."""
    own = authority.issue()
    files = f"ssl_chain_cert={own.chain},ssl_key={own.key},ssl_ca_cert={authority.file}"
    with memcached("--enable-ssl", "-o", f"{files},ssl_verify_mode=2") as (_, port):
        target = f"memcached://localhost:{port}"
        assert ask(f"{target}#ca={authority.file}#cert={own.chain}#key={own.key}").ready
        assert not ask(f"{target}#ca={authority.file}").ready
        assert ask(f"{target}#tls").cause == "tls-untrusted"
        assert "add #tls" in ask(target).hint


def test_too_many_connections(ask: Ask) -> None:
    """A full server accepts connections, but is not ready until some clients leave."""
    with memcached("--conn-limit=30") as (server, port):
        target = f"memcached://127.0.0.1:{port}"
        with ExitStack() as clients:
            for _ in range(30):
                clients.enter_context(socket.create_connection(("127.0.0.1", port)))
            server.wait_until(lambda: ask(target).cause == "overloaded")
        server.wait_until(lambda: ask(target).ready)
