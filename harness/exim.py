"""Start the mail server Exim on loopback."""

import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need
from harness.tls import Certificate


@contextmanager
def exim(
    certificate: Certificate | None = None, *settings: str, port: int = 0
) -> Iterator[tuple[int, Path]]:
    """Yield the server's port and log file. It offers STARTTLS only if it has a certificate."""
    program, port = need("exim4", "exim4-daemon-light"), port or free_port()
    with tempfile.TemporaryDirectory(prefix="test-mail-") as made:
        folder = Path(made)
        folder.chmod(0o755)
        if os.geteuid() == 0:
            shutil.chown(folder, "nobody", "nogroup")
        pem, config, log = folder / "tls.pem", folder / "exim.conf", folder / "main.log"
        if certificate:
            pem.write_text(certificate.chain.read_text() + certificate.key.read_text())
        lines = (
            f"spool_directory = {folder}",
            f"log_file_path = {folder}/%s.log",
            f"pid_file_path = {folder}/pid",
            "primary_hostname = mail.shop.example",
            "exim_user = nobody",
            "exim_group = nogroup",
            f"tls_certificate = {pem}" if certificate else "tls_advertise_hosts =",
            *settings,
        )
        config.write_text("\n".join(lines) + "\n")
        with Daemon(program, "-C", str(config), "-bdf", "-oX", f"127.0.0.1.{port}") as server:
            server.wait_until(
                lambda: "daemon started" in (log.read_text() if log.exists() else server.log)
            )
            yield port, log
