"""Tests that run the image with runc, with the same files, limits and signals as in a pod."""

import ast
import re
import signal
import socket
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from harness.http_servers import ScriptedHTTP, respond
from harness.names import ScriptedDNS
from harness.netns import NetworkNamespace, resolv_conf
from harness.tls import TLS, Authority
from service_precheck.arguments import SUBCOMMANDS
from service_precheck.core.project import REPOSITORY
from tests.image.containers import LIMIT_BYTES, SMALL_LIMIT_BYTES, Container, Image

pytestmark = pytest.mark.timeout(300)

SOURCE = Path(__file__).parents[2] / "src/service_precheck"
PYTHON = "/precheck/libexec/python3"
RESOLVER = "10.96.0.10"
# The kubelet writes this for a pod in the namespace "namespace".
RESOLV_CONF = resolv_conf(
    RESOLVER,
    search=["namespace.svc.cluster.local", "svc.cluster.local", "cluster.local"],
    options="ndots:5",
)
# The gates' arguments in the examples mysql/shop.yaml and zookeeper/names.yaml.
NAMES = {
    "mysql": (["mysql-0.mysql.namespace", "mysql-read.namespace"]),
    "zookeeper": [f"zookeeper-{number}.zookeeper-headless.namespace" for number in range(3)],
}

Start = Callable[..., Container]
THREAD_AT_EXIT = """
import threading, time
threading.Thread(target=lambda: [time.sleep(0.0001) for _ in range(10**7)], daemon=True).start()
time.sleep(0.05)
"""


@pytest.fixture
def start(own_image: Image, root: Path, tmp_path: Path) -> Start:
    def make(*arguments: str, **options: object) -> Container:
        return Container(own_image, root, tmp_path, *arguments, **options)  # type: ignore[arg-type]

    return make


@pytest.fixture
def netns() -> Iterator[NetworkNamespace]:
    with NetworkNamespace(RESOLVER, "10.9.0.1") as made:
        yield made


@pytest.fixture
def cluster(netns: NetworkNamespace) -> Iterator[ScriptedDNS]:
    with ScriptedDNS(host=RESOLVER, port=53, place=netns) as dns:
        yield dns


@pytest.fixture
def pod_files(tmp_path: Path) -> dict[str, Path]:
    """Return the files that the kubelet mounts into every container."""
    (tmp_path / "resolv.conf").write_text(RESOLV_CONF)
    (tmp_path / "hosts").write_text("127.0.0.1 localhost\n::1 localhost\n")
    return {"/etc/resolv.conf": tmp_path / "resolv.conf", "/etc/hosts": tmp_path / "hosts"}


def termination_log(folder: Path) -> dict[str, Path]:
    path = folder / "termination-log"
    path.touch()
    path.chmod(0o666)
    return {"/dev/termination-log": path}


@pytest.mark.smoke
@pytest.mark.parametrize("names", NAMES.values(), ids=NAMES)
def test_waits_for_names_like_those_of_a_statefulset(
    names: list[str],
    start: Start,
    netns: NetworkNamespace,
    cluster: ScriptedDNS,
    pod_files: dict[str, Path],
    tmp_path: Path,
) -> None:
    """The container waits until each name resolves, then it exits with 0."""
    files = pod_files | termination_log(tmp_path)
    with start(*names, netns=netns, files=files, memory=SMALL_LIMIT_BYTES) as gate:
        for number, name in enumerate(names):
            full_name = f"{name}.svc.cluster.local"
            until(partial(contains, tmp_path / "termination-log", name), gate)
            assert cluster.count(full_name) > 0
            cluster.add(full_name, "A", f"10.1.0.{number + 1}")
        done = gate.wait()
    assert done.status == 0, done
    assert (tmp_path / "termination-log").read_text().startswith("open after ")


@pytest.mark.parametrize("cpu", [0.1, 0.05], ids=["10%", "5%"])
@pytest.mark.parametrize("log", [True, False], ids=["termination-log", "no-termination-log"])
def test_waits_within_a_small_pods_limits(
    cpu: float,
    log: bool,
    start: Start,
    netns: NetworkNamespace,
    cluster: ScriptedDNS,
    pod_files: dict[str, Path],
    tmp_path: Path,
) -> None:
    """The gate works within a small pod's limits.

    It has 32 MiB of memory, little CPU time, a read-only root file system and any user ID.
    """
    name = "db.namespace"
    files = pod_files | (termination_log(tmp_path) if log else {})
    with start(
        name, netns=netns, files=files, memory=SMALL_LIMIT_BYTES, cpu=cpu, user=1_234_567_890
    ) as gate:
        until(lambda: cluster.count(f"{name}.svc.cluster.local") > 2, gate)
        assert gate.peak() <= SMALL_LIMIT_BYTES
        cluster.add(f"{name}.svc.cluster.local", "A", "10.1.0.1")
        assert gate.wait().status == 0


@pytest.mark.smoke
@pytest.mark.parametrize(("number", "status"), [(signal.SIGTERM, 143), (signal.SIGINT, 130)])
def test_a_signal_ends_process_one(
    number: int,
    status: int,
    start: Start,
    netns: NetworkNamespace,
    cluster: ScriptedDNS,
    pod_files: dict[str, Path],
) -> None:
    """As PID 1, the gate ends with status 143 or 130 after a signal.

    The kernel drops all signals for which PID 1 has no handler.
    """
    with start("never.namespace", netns=netns, files=pod_files) as gate:
        until(lambda: cluster.count("never.namespace.svc.cluster.local") > 0, gate)
        gate.signal(number)
        assert gate.wait().status == status


def test_a_signal_ends_a_gate_with_a_dead_dns_server(
    start: Start, netns: NetworkNamespace, pod_files: dict[str, Path]
) -> None:
    """The gate reacts to SIGTERM while it waits for a dead DNS server."""
    netns.drop(RESOLVER)
    with start("never.namespace", "-v", netns=netns, files=pod_files) as gate:
        gate.wait_output("never.namespace")
        gate.signal(signal.SIGTERM)
        assert gate.wait().status == 143


def test_an_invalid_target_is_an_error(start: Start) -> None:
    """With an invalid target, the container exits with 2, and the error suggests a scheme."""
    with start("tpc://db:1") as gate:
        done = gate.wait()
    assert done.status == 2
    assert "tcp" in done.stderr


def test_connects_to_a_port(
    start: Start, netns: NetworkNamespace, pod_files: dict[str, Path]
) -> None:
    """The gate opens when the port accepts connections. An IP address needs no DNS server."""
    with start("10.9.0.1:8080", netns=netns, files=pod_files, memory=SMALL_LIMIT_BYTES) as gate:
        gate.wait_output("10.9.0.1:8080")
        listener = netns.socket(socket.AF_INET, socket.SOCK_STREAM)
        with listener:
            listener.bind(("10.9.0.1", 8080))
            listener.listen()
            assert gate.wait().status == 0


def test_a_page_over_tls_within_48_mib(
    start: Start, netns: NetworkNamespace, pod_files: dict[str, Path], authority: Authority
) -> None:
    """48 MiB of memory is enough to load a page over TLS.

    Your own root certificates can replace the public ones.
    """
    web = ScriptedHTTP(
        host="10.9.0.1", place=netns, tls=TLS(authority.issue("10.9.0.1", "api.namespace"))
    )
    files = pod_files | {"/etc/ssl/certs": authority.directory}
    with web:
        web.on("/healthz", respond(503), respond(200, b"ok"))
        target = f"{web.url}/healthz"
        with start(target, netns=netns, files=files, memory=LIMIT_BYTES) as gate:
            done = gate.wait()
    assert done.status == 0, done
    assert len(web.requests) >= 2


def test_both_commands_are_on_the_path(start: Start, own_image: Image) -> None:
    """The image contains the gate and the CLI, and both print the version in the image's
    label."""
    version = own_image.config["config"]["Labels"]["org.opencontainers.image.version"]
    with start("--version") as gate:
        done = gate.wait()
    assert (done.status, version in done.stdout) == (0, True), done
    with start("--version", entrypoint=["precheck"]) as cli:
        done = cli.wait()
    assert (done.status, version in done.stdout) == (0, True), done


def test_the_image_names_its_source(own_image: Image) -> None:
    """Registries and update bots find the repository through this label."""
    labels = own_image.config["config"]["Labels"]
    assert labels["org.opencontainers.image.source"] == f"https://github.com/{REPOSITORY}"


def test_explain_runs_next_to_a_waiting_gate(
    start: Start, netns: NetworkNamespace, cluster: ScriptedDNS, pod_files: dict[str, Path]
) -> None:
    """`kubectl exec` can run `precheck explain` in a waiting container. 32 MiB of memory is enough
    for both programs."""
    name = "never.namespace"
    with start(name, netns=netns, files=pod_files, memory=SMALL_LIMIT_BYTES) as gate:
        until(lambda: cluster.count(f"{name}.svc.cluster.local") > 0, gate)
        explained = gate.execute("precheck", "explain", name)
        assert gate.running()
    assert explained.returncode == 0, explained.stderr
    assert f"{name}.svc.cluster.local" in explained.stdout


@pytest.mark.smoke
def test_every_module_imports(start: Start) -> None:
    """The image can import each of our modules, and all that they import, even in functions."""
    statements = set()
    # Only the image `full` runs these. test_logins.py checks them there.
    of_extras = {SOURCE / "net/aws/chain.py", SOURCE / "protocols/sql/worker.py"}
    for path in set(SOURCE.rglob("*.py")) - of_extras - {SOURCE / "system/windows.py"}:
        # The integrations need the application's own framework.
        if path.name != "__main__.py" and not path.is_relative_to(SOURCE / "integrations"):
            parts = path.relative_to(SOURCE.parent).with_suffix("").parts
            statements |= {f"import {'.'.join(parts).removesuffix('.__init__')}", *imports(path)}
    # The monitor imports a server only if it runs in that server.
    elsewhere = re.compile(r"\b(celery|gunicorn|windows)\b")
    lines = sorted(statement for statement in statements if not elsewhere.search(statement))
    run_each = "import sys\nfor line in sys.argv[1:]: exec(line, {})"
    with start("-I", "-c", run_each, *lines, entrypoint=[PYTHON]) as python:
        done = python.wait()
    assert (done.status, done.stderr) == (0, ""), done


@pytest.mark.smoke
@pytest.mark.parametrize("subcommand", SUBCOMMANDS)
def test_every_subcommand_has_help(subcommand: str, start: Start) -> None:
    """Each subcommand of the CLI prints its help."""
    with start(subcommand, "--help", entrypoint=["precheck"]) as cli:
        done = cli.wait()
    assert (done.status, subcommand in done.stdout, done.stderr) == (0, True, ""), done


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("name", "text"),
    [
        (".env", "DB_URL='postgres://db/shop'"),
        ("a.ini", "[db]\nurl = postgres://db/shop"),
        ("a.json", '{"db": {"url": "postgres://db/shop"}} // comment'),
        ("a.properties", "db.url=postgres\\://db/shop"),
    ],
)
def test_reads_files_of_settings(name, text, start, tmp_path):
    """The readers' libraries and encodings are in the image."""
    (tmp_path / name).write_text(text, "utf-16")
    files = {f"/{name}": tmp_path / name}
    with start("explain", f"auto#file=/{name}", entrypoint=["precheck"], files=files) as cli:
        done = cli.wait()
    assert (done.status, "postgresql://db" in done.stdout) == (0, True), done


@pytest.mark.smoke
def test_lint_reads_manifests(start: Start) -> None:
    """`precheck lint` works in the image, with its compiled libraries."""
    cycle = Path(__file__).parents[1] / "stack/stacks/two-wait-for-each-other"
    with start("lint", "/deploy", entrypoint=["precheck"], files={"/deploy": cycle}) as cli:
        done = cli.wait()
    assert (done.status, "wait for each other" in done.stdout) == (1, True), done


@pytest.mark.smoke
def test_demo_runs(start: Start, tmp_path: Path) -> None:
    """The demo works with a writable /tmp."""
    scratch = tmp_path / "tmp"
    scratch.mkdir()
    scratch.chmod(0o1777)
    with start("demo", entrypoint=["precheck"], files={"/tmp": scratch}) as demo:
        done = demo.wait()
    assert done.status == 0, done


def test_tls_trusts_the_public_roots(start: Start, own_image: Image) -> None:
    """OpenSSL's default folder contains the public root certificates."""
    roots = [name for name in own_image.entries() if name.startswith("precheck/share/certs/")]
    code = "import os, ssl; print(len(os.listdir(ssl.get_default_verify_paths().capath)))"
    with start("-IS", "-c", code, entrypoint=[PYTHON]) as python:
        done = python.wait()
    assert (done.status, done.stdout) == (0, f"{len(roots)}\n"), done


def test_exits_cleanly_with_a_running_thread(start: Start) -> None:
    """The process does not abort if a daemon thread wakes up during the exit."""
    with start("-IS", "-c", THREAD_AT_EXIT, entrypoint=[PYTHON]) as python:
        done = python.wait()
    assert (done.status, done.stderr) == (0, ""), done


def test_nothing_can_be_written(start: Start) -> None:
    """The container of these tests has a read-only root file system and no capabilities."""
    code = (
        "import os\n"
        "status = dict(line.split(':\\t') for line in open('/proc/self/status') if ':\\t' in "
        "line)\n"
        "print(os.getpid(), os.getuid(), status['CapBnd'].strip(), status['NoNewPrivs'].strip())\n"
        "for folder in ('/', '/etc', '/precheck'):\n"
        "    try:\n"
        "        open(f'{folder}/x', 'w')\n"
        "    except OSError as error:\n"
        "        print(folder, error.strerror)\n"
    )
    with start("-IS", "-c", code, entrypoint=[PYTHON]) as python:
        first, *rest = python.wait().stdout.splitlines()
    assert first == "1 65532 0000000000000000 1"
    assert [line.partition(" ")[0] for line in rest] == ["/", "/etc", "/precheck"]


def contains(path: Path, text: str) -> bool:
    return text in path.read_text()


def until(condition: Callable[[], bool], gate: Container) -> None:
    end = time.monotonic() + 60
    while not condition():
        assert gate.running(), gate.wait()
        assert time.monotonic() < end, gate.stderr
        time.sleep(0.01)


def imports(path: Path) -> Iterator[str]:
    """Yield the absolute import statements that a module can run."""
    todo: list[ast.AST] = [ast.parse(path.read_bytes())]
    while todo:
        node = todo.pop()
        if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING":
            continue
        todo += ast.iter_child_nodes(node)
        if isinstance(node, ast.Import) or (isinstance(node, ast.ImportFrom) and not node.level):
            yield ast.unparse(node)
