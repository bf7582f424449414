"""Start Debian's RabbitMQ, with its own data, ports and epmd.

    with RabbitMQ() as rabbit:
        rabbit.user("app", "s3cret")                    # with all permissions in the vhost /
        rabbit.connect("app", "s3cret").channel()       # a connection of the driver pika
        rabbit.eval("rabbit_alarm:get_alarms()")        # run Erlang in the node

`stop()` shuts the broker down, and `kill()` sends SIGKILL. `start()` starts it again and waits for
it, and `launch()` does not wait. `RabbitMQ` takes lines of rabbitmq.conf as positional arguments.
With an authority, the broker also serves TLS at `tls_port`, and accepts client certificates as
logins (mechanism EXTERNAL).
"""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import uuid
from pathlib import Path
from typing import TYPE_CHECKING, Self

import pika
import pytest

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need

if TYPE_CHECKING:
    from types import TracebackType

    from harness.tls import Authority

# Do not use the script in PATH, because it would use Debian's user and folders.
PROGRAM = Path("/usr/lib/rabbitmq/bin/rabbitmq-server")
COOKIE = "SERVICEPRECHECKBED"
CONFIGURATION = """
listeners.tcp.1 = 127.0.0.1:{port}
distribution.listener.interface = 127.0.0.1
loopback_users = none
disk_free_limit.absolute = 1MB
auth_mechanisms.1 = PLAIN
auth_mechanisms.2 = AMQPLAIN
"""
TLS_CONFIGURATION = """
listeners.ssl.1 = 127.0.0.1:{port}
ssl_options.cacertfile = {folder}/ca.pem
ssl_options.certfile = {folder}/server.pem
ssl_options.keyfile = {folder}/server.key
ssl_options.verify = verify_peer
ssl_options.fail_if_no_peer_cert = false
auth_mechanisms.3 = EXTERNAL
ssl_cert_login_from = common_name
"""


class RabbitMQ:
    """A RabbitMQ broker. See the module's docstring."""

    def __init__(
        self, *settings: str, authority: Authority | None = None, beside: RabbitMQ | None = None
    ) -> None:
        self._settings = settings
        self._authority = authority
        # The nodes of a cluster share an epmd, through which they find each other.
        self._epmd: int = free_port() if beside is None else beside._epmd

    def __enter__(self) -> Self:
        need("rabbitmq-server", "rabbitmq-server")
        if not PROGRAM.exists():
            pytest.skip(f"needs {PROGRAM} (Debian package rabbitmq-server)")
        self.port, self.tls_port, self._distribution = free_port(), free_port(), free_port()
        self.folder = Path(tempfile.mkdtemp(prefix="test-mq-"))
        try:
            self._prepare()
            self._daemon = Daemon(*self._argv(), env=self._environment()).__enter__()
        except BaseException:
            shutil.rmtree(self.folder)
            raise
        try:
            self.wait()
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # The data is temporary, so do not wait for an orderly stop.
        self._daemon.stop(signal.SIGKILL)
        self._daemon.__exit__(kind, error, traceback)
        shutil.rmtree(self.folder)

    def _prepare(self) -> None:
        text = CONFIGURATION.format(port=self.port)
        plugins = "[]."
        if self._authority is not None:
            text += TLS_CONFIGURATION.format(port=self.tls_port, folder=self.folder)
            plugins = "[rabbitmq_auth_mechanism_ssl]."
            certificate = self._authority.issue()
            shutil.copy(self._authority.file, self.folder / "ca.pem")
            shutil.copy(certificate.chain, self.folder / "server.pem")
            shutil.copy(certificate.key, self.folder / "server.key")
        (self.folder / "rabbitmq.conf").write_text("\n".join((text, *self._settings, "")))
        (self.folder / "plugins").write_text(plugins)
        cookie = self.folder / ".erlang.cookie"
        cookie.write_text(COOKIE)
        cookie.chmod(0o400)
        if os.geteuid() == 0:
            for path in (self.folder, *self.folder.iterdir()):
                shutil.chown(path, "rabbitmq", "rabbitmq")

    def _argv(self) -> list[str]:
        words = []
        if os.geteuid() == 0:
            words = ["setpriv", "--reuid=rabbitmq", "--regid=rabbitmq", "--clear-groups"]
        # Start epmd in the broker's process group, so that it ends with the broker. The epmd that
        # RabbitMQ itself would start keeps running.
        script = 'epmd -port "$ERL_EPMD_PORT" -address 127.0.0.1 & exec "$0"'
        return [*words, "sh", "-c", script, str(PROGRAM)]

    def _environment(self) -> dict[str, str]:
        folder = str(self.folder)
        return {
            "HOME": folder,
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "ERL_EPMD_PORT": str(self._epmd),
            "RABBITMQ_NODENAME": self.node,
            "RABBITMQ_CONFIG_FILE": f"{folder}/rabbitmq.conf",
            "RABBITMQ_MNESIA_BASE": f"{folder}/mnesia",
            "RABBITMQ_LOGS": "-",
            "RABBITMQ_LOG_BASE": folder,
            "RABBITMQ_DIST_PORT": str(self._distribution),
            "RABBITMQ_ENABLED_PLUGINS_FILE": f"{folder}/plugins",
            "RABBITMQ_PID_FILE": f"{folder}/pid",
            # Use two schedulers without busy waiting, because other tests share the CPU.
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+S 2:2 +sbwt none +sbwtdcpu none +sbwtdio none "
            "-kernel inet_dist_use_interface {127,0,0,1}",
        }

    @property
    def node(self) -> str:
        """The name of the Erlang node."""
        return f"bed{self.port}@localhost"

    @property
    def place(self) -> str:
        """The broker's address as `host:port`."""
        return f"127.0.0.1:{self.port}"

    @property
    def tls_place(self) -> str:
        """The address of the TLS listener as `host:port`.

        The certificate is valid for this host.
        """
        return f"localhost:{self.tls_port}"

    @property
    def daemon(self) -> Daemon:
        """The broker's process."""
        return self._daemon

    @property
    def log(self) -> str:
        """Everything that the broker has logged."""
        return self._daemon.log

    def wait(self) -> None:
        """Wait until the broker accepts connections. This is the last step of its start."""
        self._daemon.wait_until(self._accepts, 60)
        # The tests count log lines. By default, the broker drops lines when there are more than 500
        # a second.
        self.eval(
            "logger:update_handler_config(rmq_1_stdout, config, #{burst_limit_enable => false, "
            "drop_mode_qlen => 100000, flush_qlen => 100000})"
        )

    def _accepts(self) -> bool:
        # This connection sends nothing, so the broker does not log it.
        with contextlib.suppress(OSError):
            socket.create_connection(("127.0.0.1", self.port), timeout=5).close()
            return True
        return False

    def launch(self) -> None:
        """Start the broker again without waiting for it."""
        self._daemon.start()

    def start(self) -> None:
        """Start the broker again and wait for it."""
        self.launch()
        self.wait()

    def stop(self) -> None:
        """Stop the broker in an orderly way."""
        self._daemon.stop()

    def kill(self) -> None:
        """Kill the broker and wait for the end of its processes."""
        self._daemon.stop(signal.SIGKILL)

    def eval(self, *expressions: str) -> str:
        """Evaluate Erlang expressions in the node. Return the last value as text."""
        done = subprocess.run(
            [
                *(need("erl_call", "erlang-base"), "-address", f"localhost:{self._distribution}"),
                # The node refuses a client with the name of one that has not quite left. The
                # "random" name of `-r` stays the same for a second.
                *("-c", COOKIE, "-h", f"c{uuid.uuid4().hex}", "-e"),
            ],
            input=", ".join(expressions) + ".\n",
            capture_output=True,
            text=True,
            timeout=30,
        )
        assert done.stdout.startswith("{ok, "), done.stdout + done.stderr
        return done.stdout.removeprefix("{ok, ").removesuffix("}")

    def join(self, other: RabbitMQ) -> None:
        """Make this node join the cluster of another node. This node loses all its data."""
        joined = f"rabbit_mnesia:join_cluster('{other.node}', disc)"
        self.eval("rabbit:stop()", joined, "rabbit:start()")
        self.wait()

    def vhost(self, name: str) -> None:
        """Create a vhost."""
        self.eval(f'rabbit_vhost:add(<<"{name}">>, <<"bed">>)')

    def user(
        self, name: str, password: str, vhost: str = "/", rights: tuple[str, str, str] = (".*",) * 3
    ) -> None:
        """Create a user.

        `rights` are three patterns: for the objects that the user may configure, write and read.
        """
        given = ", ".join(f'<<"{right}">>' for right in rights)
        self.eval(
            f'rabbit_auth_backend_internal:put_user(#{{name => <<"{name}">>, '
            f'password => <<"{password}">>, tags => []}}, <<"bed">>)'
        )
        self.eval(
            f'rabbit_auth_backend_internal:set_permissions(<<"{name}">>, <<"{vhost}">>, {given}, '
            f'<<"bed">>)'
        )

    def connect(
        self, user: str = "guest", password: str = "guest", vhost: str = "/"
    ) -> pika.BlockingConnection:
        """Open a connection with pika."""
        return pika.BlockingConnection(
            pika.ConnectionParameters(
                "127.0.0.1",
                self.port,
                vhost,
                pika.PlainCredentials(user, password),
                connection_attempts=1,
                socket_timeout=5,
                stack_timeout=10,
                blocked_connection_timeout=2,
            )
        )

    @property
    def version(self) -> str:
        """Return the name and version of the product, in the format of `TESTED_SERVERS`."""
        return f"RabbitMQ {self.eval('list_to_atom(rabbit_misc:version())').strip(chr(39))}"
