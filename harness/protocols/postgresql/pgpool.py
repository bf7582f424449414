"""Runs Debian's Pgpool-II in front of one PostgreSQL server."""

import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from harness.daemon import Daemon
from harness.facts import check_version
from harness.ports import free_port
from harness.process import need
from harness.protocols.postgresql.server import PostgreSQL


@contextmanager
def pgpool(server: PostgreSQL, users: Mapping[str, str], hba: str = "") -> Iterator[str]:
    """Yield the pooler's `host:port`. With `hba`, a line of pool_hba.conf, it checks logins."""
    port = free_port()
    with tempfile.TemporaryDirectory(prefix="test-pgpool-") as name:
        folder = Path(name)
        settings = {
            "backend_clustering_mode": "streaming_replication",
            "listen_addresses": "127.0.0.1",
            "port": port,
            "pcp_listen_addresses": "",
            "backend_hostname0": "127.0.0.1",
            "backend_port0": server.port,
            "backend_flag0": "ALWAYS_PRIMARY",
            "sr_check_period": 0,
            "num_init_children": 4,
            "enable_pool_hba": "on" if hba else "off",
            "pid_file_name": folder / "pid",
            **dict.fromkeys(("socket_dir", "pcp_socket_dir", "logdir"), folder),
        }
        files = {
            "pgpool.conf": [f"{key} = '{value}'" for key, value in settings.items()],
            "pool_hba.conf": [hba],
            "pool_passwd": [f"{user}:TEXT{password}" for user, password in users.items()],
        }
        for file, lines in files.items():
            (folder / file).write_text("\n".join(lines) + "\n")
        options = ("-n", "-f", f"{folder}/pgpool.conf", "-a", f"{folder}/pool_hba.conf")
        with Daemon(need("pgpool", "pgpool2"), *options) as daemon:
            started = "successfully started. version "
            daemon.wait_until(lambda: started in daemon.log)
            check_version("postgresql", f"Pgpool-II {daemon.log.partition(started)[2].split()[0]}")
            yield f"127.0.0.1:{port}"
