"""ClickHouse 18.16, Debian's version.

The users `default`, `app` and `reader` have the password PASSWORD. `reader` has a read-only
profile.
"""

import subprocess
from pathlib import Path

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need
from harness.tls import Certificate

PASSWORD = "cl1ck-s3cret"


class ClickHouse(Daemon):
    """A server with its data in `folder`. Its ports: `http`, `https`, `native` and `native_tls`."""

    def __init__(self, folder: Path, certificate: Certificate) -> None:
        self.http, self.https, self.native, self.native_tls = (free_port() for _ in range(4))
        users = "".join(
            f"<{user}><password>{PASSWORD}</password><networks><ip>::/0</ip></networks>"
            f"<profile>{profile}</profile><quota>default</quota></{user}>"
            for user, profile in {"default": "default", "app": "default", "reader": "ro"}.items()
        )
        (folder / "users.xml").write_text(f"""<yandex>
            <profiles><default/><ro><readonly>1</readonly></ro></profiles>
            <quotas><default/></quotas><users>{users}</users>
        </yandex>""")
        file = folder / "config.xml"
        file.write_text(f"""<yandex>
            <logger><console>1</console><level>information</level></logger>
            <listen_host>127.0.0.1</listen_host>
            <http_port>{self.http}</http_port><https_port>{self.https}</https_port>
            <tcp_port>{self.native}</tcp_port><tcp_port_secure>{self.native_tls}</tcp_port_secure>
            <openSSL><server>
                <certificateFile>{certificate.chain}</certificateFile>
                <privateKeyFile>{certificate.key}</privateKeyFile>
                <verificationMode>none</verificationMode>
            </server></openSSL>
            <path>{folder}/data/</path><tmp_path>{folder}/tmp/</tmp_path>
            <mark_cache_size>1000000</mark_cache_size>
            <users_config>users.xml</users_config><default_profile>default</default_profile>
        </yandex>""")
        super().__init__(need("clickhouse-server", "clickhouse-server"), f"--config-file={file}")

    def query(
        self, text: str, user: str = "app", password: str = PASSWORD, database: str = "default"
    ) -> str | None:
        """Run a query with ClickHouse's own client. Return its output, or None if it fails."""
        client = need("clickhouse-client", "clickhouse-client")
        where = ("--host", "127.0.0.1", "--port", str(self.native), "--database", database)
        command = [client, *where, "--user", user, "--password", password, "--query", text]
        done = subprocess.run(command, input="", capture_output=True, text=True, timeout=30)
        return None if done.returncode else done.stdout.strip()

    def works(self) -> bool:
        """Return True if the client can run a query."""
        return self.query("SELECT 1") == "1"
