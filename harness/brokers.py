"""Real servers for NATS and MQTT.

    with Nats(folder, JETSTREAM, LOGIN, certificate=authority.issue("localhost")) as server:
        server.wait_listening()

Each takes a folder for its files, and lines for its configuration. With `certificate=`, clients
must use TLS. With `demand=authority`, they also need a certificate from this authority.
"""

import getpass
import subprocess
from pathlib import Path
from typing import Self

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need, need_cached
from harness.tls import Authority, Certificate

USER, PASSWORD = "app", "s3cret-of-app"
# Lines for the configuration of NATS.
LOGIN = f'authorization {{user: {USER}, password: "{PASSWORD}"}}'
JETSTREAM = "jetstream {max_mem: 16M, max_file: 16M}"


class Nats(Daemon):
    """A NATS server, in Debian's version or the `newest`. `tls` adds to its settings for TLS."""

    def __init__(
        self,
        folder: Path,
        *lines: str,
        newest: bool = False,
        certificate: Certificate | None = None,
        demand: Authority | None = None,
        tls: str = "",
    ) -> None:
        self.port = free_port()
        self.place = f"127.0.0.1:{self.port}"
        self.name = f"nats-{self.port}"
        if demand:
            tls += f'\nverify: true, ca_file: "{demand.file}"'
        if certificate:
            files = f'cert_file: "{certificate.chain}", key_file: "{certificate.key}"'
            lines += (f"tls {{{files}, timeout: 10\n{tls}\n}}",)
        settings = folder / f"{self.name}.conf"
        settings.write_text("\n".join((f'listen: "{self.place}"', *lines, "")))
        program = need_cached("nats-server") if newest else need("nats-server", "nats-server")
        store = str(folder / self.name)
        super().__init__(program, "-c", str(settings), "-n", self.name, "-sd", store)

    def wait_listening(self) -> Self:
        """Wait until the server has opened its port for the first time."""
        self.wait_until(lambda: "Server is ready" in self.log)
        return self


def nats_cluster(folder: Path, *, newest: bool = False) -> list[Nats]:
    """Return three servers that form a cluster with JetStream once they run."""
    places = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    common = f"name: bed, routes: {[f'nats://{place}' for place in places]}"
    return [
        Nats(folder, JETSTREAM, f'cluster {{listen: "{place}", {common}}}', newest=newest)
        for place in places
    ]


class Mosquitto(Daemon):
    """An MQTT broker that has an account for `USER`."""

    def __init__(
        self,
        folder: Path,
        *lines: str,
        certificate: Certificate | None = None,
        demand: Authority | None = None,
    ) -> None:
        self.port = free_port()
        self.place = f"127.0.0.1:{self.port}"
        self._passwords = folder / f"mosquitto-{self.port}.passwords"
        self._passwords.touch(0o600)
        self.add_user(USER)
        lines += (f"user {getpass.getuser()}", f"password_file {self._passwords}")
        if certificate:
            lines += (f"certfile {certificate.chain}", f"keyfile {certificate.key}")
        if demand:
            lines += ("require_certificate true", f"cafile {demand.file}")
        settings = self._passwords.with_suffix(".conf")
        settings.write_text("\n".join((f"listener {self.port} 127.0.0.1", *lines, "")))
        super().__init__(need("mosquitto", "mosquitto"), "-v", "-c", str(settings))

    def add_user(self, name: str) -> None:
        """Add an account with `PASSWORD`. A running broker reads it after SIGHUP."""
        program = need("mosquitto_passwd", "mosquitto")
        subprocess.run([program, "-b", self._passwords, name, PASSWORD], check=True)

    def wait_listening(self) -> Self:
        """Wait until the broker has opened its port for the first time."""
        self.wait_until(lambda: " running" in self.log)
        return self
