"""Tinyproxy, a real forward proxy."""

from pathlib import Path

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need


class Tinyproxy(Daemon):
    """A proxy at `address`. `settings` are further lines of its configuration."""

    def __init__(self, folder: Path, *settings: str) -> None:
        port = free_port()
        self.address = f"127.0.0.1:{port}"
        file = folder / "tinyproxy.conf"
        file.write_text("\n".join((f"Port {port}", "Listen 127.0.0.1", *settings, "")))
        super().__init__(need("tinyproxy", "tinyproxy-bin"), "-d", "-c", str(file))

    def start(self) -> None:
        """Start the proxy, and wait until it accepts connections."""
        super().start()
        self.wait_until(lambda: "Accepting connections" in self.log)
