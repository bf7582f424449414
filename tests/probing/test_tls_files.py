"""Tests for the TLS files that a target names. Every scheme with TLS checks these files before it
connects."""

import os
import shutil
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.sockets import Server, hang
from harness.tls import Authority
from service_precheck.targets import schemes
from service_precheck.targets.target import Scheme


def of(name: str) -> Scheme:
    scheme = schemes.load(name)
    assert scheme is not None
    return scheme


SCHEMES = [name for name in schemes.BUILT_IN if of(name).option("ca") is not None]
every = pytest.mark.parametrize("name", SCHEMES)


def key_of(name: str) -> str:
    """Return the name of the scheme's option for the certificate's key."""
    return "key" if of(name).option("cert-key") is None else "cert-key"


@every
def test_a_file_that_is_missing(name: str, ask: Ask, tmp_path: Path) -> None:
    """If a file is missing, the verdict names the file, and the gate does not connect to the
    server."""
    with Server(hang) as server:
        for where in (server.address, f"127.0.0.1:1{server.port % 1000}", "no-such-name.invalid:1"):
            for option in ("ca", "cert"):
                verdict = ask(f"{name}://{where}#{option}={tmp_path}/later.pem")
                assert verdict.cause == "local", "call try_tls_files before you connect"
                assert verdict.seen == (
                    f"{tmp_path}/later.pem cannot be read: No such file or directory"
                )
        assert server.connections == []


@every
def test_a_file_that_is_a_pipe(name: str, ask: Ask, tmp_path: Path, authority: Authority) -> None:
    """The gate refuses a pipe, as in `#ca=<(...)`, and does not wait for a writer."""
    pipe, good = tmp_path / "pipe", authority.client("me")
    os.mkfifo(pipe)
    for option in ("ca", "cert", f"cert={good.chain}#{key_of(name)}"):
        verdict = ask(f"{name}://127.0.0.1:1#{option}={pipe}")
        assert verdict.cause == "local"
        assert verdict.seen == f"{pipe} is a pipe, which can be read only once"


@every
def test_a_file_that_is_broken(name: str, ask: Ask, tmp_path: Path, authority: Authority) -> None:
    """If a file contains no certificate, or if the key belongs to another certificate, the gate
    does not connect to the server."""
    (tmp_path / "broken.pem").write_text("no PEM")
    good, other = authority.client("me"), authority.client("you")
    with Server(hang) as server:
        for options in (
            f"#ca={tmp_path}/broken.pem",
            f"#cert={tmp_path}/broken.pem",
            f"#cert={good.chain}#{key_of(name)}={other.key}",
        ):
            verdict = ask(f"{name}://{server.address}{options}")
            assert verdict.cause == "local"
            assert "cannot be used" in verdict.seen
        assert server.connections == []


@every
def test_a_certificate_without_its_key(name: str, ask: Ask, authority: Authority) -> None:
    """The hint names only the scheme's own option for the key."""
    verdict = ask(f"{name}://127.0.0.1:1#cert={authority.file}")
    assert verdict.hint.startswith(f"add the key's file with #{key_of(name)}=PATH;")


@every
def test_files_that_rotate(name: str, ask: Ask, tmp_path: Path, authority: Authority) -> None:
    """Each attempt uses the current content of the files."""
    cert, key = tmp_path / "tls.crt", tmp_path / "tls.key"
    with Server(hang, opened=False) as server:
        text = f"{name}://{server.address}#ca={authority.file}#cert={cert}#{key_of(name)}={key}"
        assert ask(text).cause == "local"
        made = authority.client("me")
        shutil.copy(made.chain, cert)
        assert ask(text).cause == "local"
        shutil.copy(made.key, key)
        assert ask(text).cause == "refused"
        assert ask(text).cause == "refused"
        key.write_text("no PEM")
        assert ask(text).cause == "local"
        shutil.copy(made.key, key)
        assert ask(text).cause == "refused"
        cert.unlink()
        assert ask(text).cause == "local"
