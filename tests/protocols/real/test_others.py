"""Tests of services that have no scheme of their own, with real servers.

They test the examples in the documentation, and the targets that the gate suggests for such
services.
"""

import os
import re
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.attempts import Ask, ask_with
from harness.daemon import Daemon
from harness.exim import exim
from harness.ports import free_port
from harness.process import PIP, need, need_cached, run
from harness.protocols.postgresql.server import PostgreSQL
from service_precheck import reading
from service_precheck.core.errors import UsageError
from tests.protocols.recipes import ROOT, example

pytestmark = pytest.mark.xdist_group("others")


def here(address: str, port: int) -> tuple[str, str]:
    """Return a pair for `example`: an address from the documentation, and the address on this
    machine that replaces it."""
    return address, f"127.0.0.1:{port}"


def test_a_request_and_its_reply(ask: Ask) -> None:
    """The example for Memcached is ready only while the server runs and replies."""
    port = free_port()
    text = example(here("cache.shop.svc:11211", port))
    assert ask(text).cause == "refused"
    words = ("-l", "127.0.0.1", "-p", str(port), "-U", "0", "-u", "nobody")
    with Daemon(need("memcached", "memcached"), *words) as server:
        server.wait_until(lambda: ask(text).ready)
        server.pause()
        assert ask(text, timeout=0.5).cause == "no-reply"
        server.resume()


@pytest.fixture(scope="module")
def mail() -> Iterator[int]:
    """Return the port of a mail server, Exim."""
    with exim() as (port, _):
        yield port


def test_mail(mail: int, ask: Ask) -> None:
    """A mail server sends the greeting that the example expects."""
    verdict = ask(example(("tcp://smtp:25", f"tcp://127.0.0.1:{mail}")))
    assert verdict.ready, verdict


def test_ssh(mail: int, tmp_path: Path, ask: Ask) -> None:
    """An SSH server sends the greeting that the example expects. A mail server does not."""
    port = free_port()
    text = example(here("git.shop.svc:22", port))
    assert ask(text).cause == "refused"
    key = tmp_path / "key"
    keygen = need("ssh-keygen", "openssh-client")
    subprocess.run([keygen, "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    if os.geteuid() == 0:
        # This folder must exist. Normally, Debian's service file creates it at each start.
        Path("/run/sshd").mkdir(exist_ok=True)
    given = (f"Port={port}", "ListenAddress=127.0.0.1", f"HostKey={key}", "PidFile=none")
    words = ("-D", "-e", "-f", "/dev/null", *(f"-o{option}" for option in given))
    with Daemon(need("sshd", "openssh-server"), *words) as server:
        server.wait_until(lambda: ask(text).ready)
    other = example(here("git.shop.svc:22", mail))
    assert ask(other, timeout=0.5).cause == "unexpected-body"


def test_a_scheme_from_a_package(mail: int, tmp_path: Path) -> None:
    """The example package adds a scheme for mail servers.

    The scheme works with a real mail server.
    """
    information = tmp_path / "precheck_smtp-1.dist-info"
    information.mkdir()
    (information / "METADATA").write_text(
        "Metadata-Version: 2.1\nName: precheck-smtp\nVersion: 1\n"
    )
    (information / "entry_points.txt").write_text(
        "[service_precheck.schemes]\nsmtp = precheck_smtp:SMTP\n"
    )
    text = example(("smtp://mail.shop.svc:25", f"smtp://127.0.0.1:{mail}"))
    env = {"PYTHONPATH": f"{tmp_path}:{ROOT / 'examples' / 'custom-scheme'}"}
    done = run(text, "--timeout=30s", command=PIP, env=env)
    assert done.status == 0, done.stderr
    assert "greets as mail.shop.example ESMTP Exim" in done.stderr


def test_a_command_line_client() -> None:
    """The exit status of the command pg_isready shows whether the server is ready.

    The verdict contains the command's output.
    """
    need("pg_isready", "postgresql-client")
    port = free_port()
    text = example(("arg=db.shop.svc", "arg=127.0.0.1"), ("5432", str(port)))
    done = run(text, "--timeout=1s", "--output=plain")
    assert done.status == 124
    assert "no response" in done.stderr
    with PostgreSQL() as server:
        done = run(text.replace(str(port), str(server.port)), "--timeout=30s", "--output=plain")
    assert done.status == 0, done.stderr


def suggested(url: str, *swap: object) -> str:
    """Return the target that the gate suggests for a URL that it does not understand.

    `swap` consists of a port in this target, and the test server's port, which replaces it.
    """
    with pytest.raises(UsageError) as caught:
        reading.parse(url)
    (error,) = caught.value.errors
    text = shlex.split(error.correction)[1]
    if swap:
        usual, port = swap
        assert f":{usual}/" in text
        text = text.replace(f":{usual}/", f":{port}/")
    return text


def test_suggestion_for_mail(mail: int, ask: Ask) -> None:
    """The suggested target is ready if the server runs."""
    assert ask(suggested(f"smtp://127.0.0.1:{mail}")).ready


def test_suggestion_for_ldap(ask: Ask, tmp_path: Path) -> None:
    """The suggested target is ready if the server accepts an anonymous login, and not if it refuses
    that."""
    settings = tmp_path / "slapd.conf"
    for line, cause in (("", None), ("disallow bind_anon\n", "unexpected-body")):
        settings.write_text(f"pidfile {tmp_path}/pid\n{line}")
        port = free_port()
        text = suggested(f"ldap://127.0.0.1:{port}")
        assert ask(text).cause == "refused"
        words = ("-f", str(settings), "-h", f"ldap://127.0.0.1:{port}", "-d", "0")
        with Daemon(need("slapd", "slapd"), *words) as server:
            server.wait_until(lambda text=text: ask(text, timeout=3).cause != "refused")  # type: ignore[misc]
            verdict = ask(text, timeout=3)
            assert verdict.cause == cause, verdict


def test_suggestion_for_vault(ask: Ask, tmp_path: Path) -> None:
    """The suggested target is ready only after somebody has initialized and unsealed Vault."""
    address = f"127.0.0.1:{free_port()}"
    settings = tmp_path / "vault.hcl"
    settings.write_text(
        f'storage "file" {{ path = "{tmp_path}/data" }}\ndisable_mlock = true\n'
        f'listener "tcp" {{ address = "{address}" tls_disable = true }}\n'
    )
    vault = need_cached("vault")
    env = {"VAULT_ADDR": f"http://{address}", "HOME": str(tmp_path)}

    def operator(*words: str) -> str:
        command = [vault, "operator", *words]
        return subprocess.run(command, env=env, check=True, capture_output=True, text=True).stdout

    text = suggested(f"vault://{address}")
    with Daemon(vault, "server", f"-config={settings}") as server:
        server.wait_until(lambda: ask(text).cause != "refused")
        assert "501" in ask(text).seen
        keys = operator("init", "-key-shares=1", "-key-threshold=1")
        assert ask(text).cause == "not-ready"
        (key,) = re.findall("Unseal Key 1: (.+)", keys)
        endpoint = example(("vault.shop.svc:8200", address))
        assert not ask(endpoint).ready
        assert not ask_with("env(VAULT_ADDR)", **env).ready
        operator("unseal", key)
        server.wait_until(lambda: ask(text).ready)
        assert ask_with("env(VAULT_ADDR)", **env).ready
        # Until it is active, even a single server counts as a standby.
        server.wait_until(lambda: "post-unseal setup complete" in server.log)
        assert ask(endpoint).ready


def test_suggestion_for_consul(ask: Ask, tmp_path: Path) -> None:
    """The suggested target is ready only after the servers have elected a leader."""
    consul = need_cached("consul")
    places = {name: [free_port() for _ in range(3)] for name in ("one", "two")}

    def member(name: str) -> Daemon:
        http, serf, server = places[name]
        words = [f"-node={name}", f"-data-dir={tmp_path}/{name}", "-bind=127.0.0.1"]
        words += [f"-http-port={http}", f"-serf-lan-port={serf}", f"-server-port={server}"]
        words += ["-dns-port=-1", "-grpc-port=-1", "-serf-wan-port=-1", "-bootstrap-expect=2"]
        words += [f"-retry-join=127.0.0.1:{other[1]}" for other in places.values()]
        return Daemon(consul, "agent", "-server", "-retry-interval=1s", *words)

    text = suggested(f"consul://127.0.0.1:{places['one'][0]}")
    with member("one") as first:
        first.wait_until(lambda: ask(text).cause == "unexpected-body")
        with member("two"):
            first.wait_until(lambda: ask(text).ready, 60)
