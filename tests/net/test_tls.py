"""TLS contexts, which the connections of a gate share."""

import os
import shutil
import ssl
import threading
import weakref
from pathlib import Path

import pytest

from harness.attempts import probe
from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.sockets import Server, echo
from harness.tls import TLS, Authority
from service_precheck.core.errors import NotReady
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Shared
from service_precheck.net.tls import Contexts
from service_precheck.net.tls_settings import TlsSettings


@pytest.mark.slow
def test_forty_handshakes_at_once(enter: Enter, authority: Authority) -> None:
    """Forty handshakes share one context.

    Half of the servers require a client certificate, and each verdict belongs to its own
    connection.
    """
    shared = Shared()
    certificate = authority.issue()
    servers = []
    for n in range(40):
        secured = TLS(certificate, demand=authority if n % 2 else None)
        servers.append(enter(ScriptedHTTP(tls=secured)))
        servers[n].on("/", respond())
    verdicts: list[Verdict | None] = [None] * 40
    together = threading.Barrier(40)

    def ask(n: int) -> None:
        together.wait(30)
        target = f"{servers[n].url}/#ca={authority.file}"
        verdicts[n] = probe(target, shared, 30.0)

    threads = [threading.Thread(target=ask, args=(n,)) for n in range(40)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60)
    causes = [verdict and verdict.cause for verdict in verdicts]
    assert causes == [None, "tls-client-cert"] * 20


def test_a_context_is_shared_until_a_file_changes(authority: Authority, tmp_path: Path) -> None:
    """Equal settings share a context.

    If a file changes, even to an unusable one, the next connection notices it.
    """
    trusted, cert, key = tmp_path / "ca", tmp_path / "cert", tmp_path / "key"
    mine = authority.client()
    for source, path in ((authority.file, trusted), (mine.chain, cert), (mine.key, key)):
        shutil.copy(source, path)
    contexts = Contexts()
    settings = TlsSettings(ca=str(trusted), cert=str(cert), key=str(key))
    for path in (trusted, cert, key):
        before = contexts.get(settings)
        assert contexts.get(settings) is before
        # The server's name and the certificate's remaining days concern only the connection.
        named = TlsSettings(ca=settings.ca, cert=settings.cert, key=settings.key, server_name="x")
        assert contexts.get(named) is before
        content = path.read_bytes()
        path.write_text("no PEM")
        with pytest.raises(NotReady, match="cannot be used"):
            contexts.get(settings)
        path.write_bytes(content)
        assert contexts.get(settings) is not before


@pytest.mark.system
def test_a_folder_is_read_for_each_connection(
    enter: Enter, authority: Authority, tmp_path: Path
) -> None:
    """If a certificate in a folder is replaced, the next attempt uses the new one."""
    untrusted = enter(Authority())
    folder = shutil.copytree(authority.directory, tmp_path / "roots")
    (certificate,) = folder.iterdir()
    server = enter(Server(echo, tls=TLS(authority.issue())))
    shared = Shared()
    target = f"tls://localhost:{server.port}#ca={folder}"
    assert probe(target, shared).ready
    certificate.write_bytes(untrusted.file.read_bytes())
    assert probe(target, shared).cause == "tls-untrusted"


def test_contexts_do_not_pile_up(authority: Authority, tmp_path: Path) -> None:
    """A gate with many different certificates keeps only a few in memory, and none after its
    end."""
    contexts = Contexts()
    alive: weakref.WeakSet[ssl.SSLContext] = weakref.WeakSet()
    for n in range(20):
        os.link(authority.file, tmp_path / str(n))
        alive.add(contexts.get(TlsSettings(ca=str(tmp_path / str(n)))))
    assert 0 < len(alive) <= 4
    del contexts
    assert not alive


def test_older_ciphers(enter: Enter, authority: Authority) -> None:
    """Python's own list lacks ciphers of TLS 1.2 that older load balancers use, and that curl
    accepts."""
    older = TLS(authority.issue(), maximum=ssl.TLSVersion.TLSv1_2, ciphers="ECDHE+AES128+SHA")
    server = enter(Server(echo, tls=older))
    assert probe(f"tls://{server.address}#ca={authority.file}", Shared()).ready
