"""A run loads only the libraries that it uses, because each one costs memory in every pod."""

import sys

import pytest

from harness.http_servers import ScriptedHTTP, respond
from harness.process import CLI
from harness.recording import Recording, play
from harness.sockets import Server, answer, hang
from harness.tls import TLS, Authority
from tests.system.observing import loaded

pytestmark = pytest.mark.slow

HEAVY_MODULES = {
    "asyncio",
    "cryptography",
    "dotenv",
    "h2",
    "javaproperties",
    "json5",
    "webencodings",
    "hashlib",
    "importlib.metadata",
    "jinja2",
    "prometheus_client",
    "rich",
    "ssl",
    "msgspec",
    "tree_sitter",
    "yaml",
}


@pytest.mark.parametrize("output", ["plain", "json"])
def test_names_ports_and_pages(web: ScriptedHTTP, output: str) -> None:
    """The most common targets need no heavy library, and no other scheme."""
    web.on("*", respond(200))
    address = f"127.0.0.1:{web.port}"
    modules = loaded("--output", output, "localhost", address, f"http://{address}/")
    assert modules & HEAVY_MODULES == set()
    prefix = "service_precheck.protocols."
    protocols = {name.split(".")[2] for name in modules if name.startswith(prefix)}
    assert protocols == {"dns", "tcp", "http"}
    assert "service_precheck.connections.formats.dotnet" not in modules


def test_a_port() -> None:
    """A port needs no TLS settings, no spelling advice, and no HTML entities to mask secrets."""
    with Server(hang) as server:
        modules = loaded(server.address)
    assert not modules & {"difflib", "html", "service_precheck.net.tls_settings"}


def test_a_port_needs_few_standard_modules() -> None:
    """A port does not need the slow modules for paths, the help and tracebacks."""
    with Server(hang) as server:
        modules = loaded(server.address)
    # An editable installation may load some of them in every process.
    modules -= loaded("-c", "pass", command=[sys.executable])
    assert not modules & {"dataclasses", "pathlib", "string", "textwrap", "traceback"}


def test_auto_with_postgresql_and_redis(authority: Authority) -> None:
    """The usual gate needs no paths, and nothing that reads the files or tables of migrations."""
    with (
        play(Recording.named("postgresql-stranger"), authority) as database,
        Server(answer(b"\r\n", b"-NOAUTH Authentication required.\r\n")) as cache,
    ):
        url, mark, options = database.partition("#")
        env = {"DATABASE_URL": url, "REDIS_URL": f"redis://{cache.address}"}
        modules = loaded("auto", f"env(DATABASE_URL){mark}{options}", env=env)
    modules -= loaded("-c", "pass", command=[sys.executable])
    assert "service_precheck.protocols.redis.probe" in modules
    assert not modules & {"argparse", "dataclasses", "inspect", "pathlib", "random"}
    unused = ("check", "files", "tables")
    assert not modules & {f"service_precheck.migrations.{name}" for name in unused}


@pytest.mark.parametrize(
    ("name", "text", "libraries"),
    [(".env", "A=1", {"dotenv"}), ("a.json", "{}", set()), ("a.ini", "[a]", set())],
)
def test_a_file(name, text, libraries, tmp_path):
    """A file of settings loads only the library for its own format."""
    (tmp_path / name).write_text(text)
    modules = loaded(f"auto#optional#file={tmp_path / name}")
    assert modules & HEAVY_MODULES - {"hashlib"} == {"webencodings", *libraries}


def test_tls(authority: Authority) -> None:
    """A handshake with a valid certificate needs only the standard library's TLS."""
    with Server(hang, tls=TLS(authority.issue())) as server:
        modules = loaded(f"tls://{server.address}#ca={authority.file}")
    assert modules & HEAVY_MODULES - {"hashlib"} == {"ssl"}
    modules -= loaded("-c", "pass", command=[sys.executable])
    assert not modules & {"dataclasses", "pathlib"}


@pytest.mark.parametrize("name", ["nats", "mqtt"])
def test_brokers(name: str, authority: Authority) -> None:
    """A login with a password needs neither asyncio nor cryptography."""
    with play(Recording.named(name), authority) as target:
        assert loaded(target) & HEAVY_MODULES <= {"hashlib"}


@pytest.mark.parametrize("subcommand", ["graph", "lint", "rollout", "why"])
def test_the_help_of_a_command_about_stacks(subcommand):
    """The help and the completion do not wait for the model of a stack."""
    modules = loaded(subcommand, "--help", command=CLI)
    assert f"service_precheck.cli.{subcommand}" in modules
    assert not [name for name in modules if name.startswith("service_precheck.stack")]


def test_the_package_loads_its_names_on_first_use() -> None:
    """`import service_precheck` loads none of the package's other modules."""
    modules = loaded("-c", "import service_precheck", command=[sys.executable])
    assert {name for name in modules if name.startswith("service_precheck")} == {"service_precheck"}
