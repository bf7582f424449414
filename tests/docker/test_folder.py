"""The folder `/precheck` works in other images, with only the lines from the guide."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.docker.engine import Engine, Result, running_engine
from harness.guides import blocks, commands, guide, section
from harness.tls import Authority
from image.variants import Variant
from service_precheck.core.project import DEFAULT_IMAGE
from tools.servers import chroot

pytestmark = pytest.mark.timeout(300)

PAGE = section(guide("compose"), "Your own image")
BASES = ("alpine", "older", "newer", "scratch")
CLI = "/precheck/bin/precheck"
DATABASE = "postgres://app:canary@db/shop"
# Each image gets this static program as its application, and the URL of its database.
APPLICATION = f"COPY --from=alpine /bin/busybox /busybox\nENV DATABASE_URL={DATABASE}\n"


@pytest.fixture(scope="module")
def engine(dist: Path, authority: Authority) -> Iterator[Engine]:
    """Return an engine with an image `in-BASE` for each base, PostgreSQL, and Redis with TLS."""
    with running_engine() as engine:
        engine.load(dist / Variant.DEFAULT.archive, DEFAULT_IMAGE)
        engine.import_root(chroot.OLDER)
        engine.import_root(chroot.NEWER)
        engine.build_stand_ins("alpine", "older", "newer", "postgres")
        start_servers(engine, authority)
        lines = "".join(blocks(PAGE, "dockerfile"))
        for base in BASES:
            folder = engine.folder()
            (folder / "Dockerfile").write_text(f"FROM {base}\n{APPLICATION}{lines}")
            engine.docker("build", f"--tag=in-{base}", folder)
        engine.docker("run", "--network=shop", DEFAULT_IMAGE, "-t60", DATABASE, "cache:6379")
        yield engine


def start_servers(engine: Engine, authority: Authority) -> None:
    certificate = authority.issue("cache")
    shutil.copy(authority.file, engine.work / "ca.pem")
    shutil.copytree(authority.directory, engine.work / "hashed")
    (engine.work / "key.pem").write_text(
        certificate.chain.read_text() + certificate.key.read_text()
    )
    engine.docker("network", "create", "shop")
    start = ("run", "--detach", "--network=shop")
    account = ("-ePOSTGRES_USER=app", "-ePOSTGRES_PASSWORD=canary", "-ePOSTGRES_DB=shop")
    engine.docker(*start, "--name=db", *account, "postgres")
    redis = "redis-server --protected-mode no --port 0 --tls-port 6379 --tls-auth-clients no"
    redis += " --tls-cert-file /key --tls-key-file /key"
    engine.docker(*start, "--name=cache", f"-v{engine.work}/key.pem:/key", "older", *redis.split())


def check(engine: Engine, image: str, target: str, *options: str) -> Result:
    """Probe a target once, as an unknown user, in a container that cannot write."""
    options += ("--rm", "--network=shop", "--read-only", "--user=4321", f"--entrypoint={CLI}")
    return engine.run("docker", "run", *options, image, "check", f"{target}#attempt-timeout=60s")


def test_the_bases_differ(engine: Engine) -> None:
    """One base has an older glibc than ours, and keeps its own Python. One has the newest."""

    def glibc(image: str, folder: str) -> int:
        linker = f"--entrypoint={folder}/ld-linux-x86-64.so.2"
        text = engine.docker("run", "--rm", "--network=none", linker, image, "--version")
        return int(re.findall(r"version 2\.(\d+)", text)[0])

    ours = glibc("in-scratch", "/precheck/lib")
    assert glibc("in-older", "/lib64") < ours <= glibc("in-newer", "/lib64")
    options = ("--rm", "--network=shop", "-ePATH=/precheck/bin:/usr/bin")
    assert "Python 3.11" in engine.docker("run", *options, "in-older", "python3", "-V")


@pytest.mark.parametrize("base", BASES)
def test_the_environment_passes_through(engine: Engine, base: str) -> None:
    """The application's variables do not affect the gate, and the command gets exactly these."""
    traps = engine.folder()
    for name in ("libc.so.6", "libssl.so.3", "libgcc_s.so.1", "ssl.py", "sitecustomize.py"):
        (traps / name).write_text("raise SystemExit(99)\n" * 10)
    options = ["--rm", "--network=shop", "--hostname=app", f"-v{traps}:/traps", "--workdir=/traps"]
    options += (f"-e{name}=/traps" for name in ("PYTHONPATH", "PYTHONHOME", "LD_LIBRARY_PATH"))
    options += ["-eLANG=ja_JP.eucJP", "-ea.b=é", "-ePRECHECK_QUIET=true", "-ePRECHECK_TIMEOUT=60"]
    targets = (DATABASE, "rediss://cache#insecure", "exec:///busybox#arg=true")
    options.append("-ePRECHECK_TARGETS=" + "\n".join(targets))
    direct = engine.docker("run", *options, "--entrypoint=/busybox", f"in-{base}", "env")
    gated = engine.docker("run", *options, f"in-{base}", "/busybox", "env")
    # Docker shuffles the variables.
    assert sorted(gated.splitlines()) == sorted(direct.splitlines())


def test_a_preloaded_allocator(engine: Engine) -> None:
    """The gate works with the jemalloc that images for Rails preload."""
    done = check(engine, "in-older", DATABASE, "-eLD_PRELOAD=libjemalloc.so.2")
    assert (done.returncode, "preload" in done.stdout) == (0, False), done.stdout


@pytest.mark.parametrize("base", BASES)
def test_public_and_private_authorities(engine: Engine, base: str) -> None:
    """The gate trusts `#ca=`, and what is among the folder's public roots, but nothing else."""
    (root,) = (engine.work / "hashed").iterdir()
    image, target = f"in-{base}", "rediss://cache"
    assert "tls-untrusted" in check(engine, image, target).stdout
    assert check(engine, image, f"{target}#ca=/ca", f"-v{root}:/ca").returncode == 0
    as_public = f"-v{root}:/precheck/share/certs/{root.name}"
    assert check(engine, image, target, as_public).returncode == 0


@pytest.mark.parametrize(
    "bundle",
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"],
)
def test_the_authorities_of_the_image(engine: Engine, bundle: str) -> None:
    """The gate trusts an authority that somebody has added in Alpine's or Red Hat's way."""
    done = check(engine, "in-alpine", "rediss://cache", f"-v{engine.work}/ca.pem:{bundle}")
    assert done.returncode == 0, done.stdout


def test_the_gate_logs_in(engine: Engine) -> None:
    """With the guide's lines, the application starts only if its own password works."""
    run = ("docker", "run", "--rm", "--network=shop", "-ePRECHECK_TIMEOUT=5")
    application = ("in-alpine", "echo", "started")
    assert "\nstarted" in engine.run(*run, *application).stdout
    wrong = DATABASE.replace("canary", "wrong")
    refused = engine.run(*run, f"-eDATABASE_URL={wrong}", *application)
    assert refused.returncode == 124
    assert "auth-refused" in refused.stdout


@pytest.mark.smoke
@pytest.mark.parametrize("base", BASES)
def test_docker_stop(engine: Engine, base: str) -> None:
    """`docker stop` need not kill a gate that waits."""
    container = engine.docker("run", "--detach", "--network=none", f"in-{base}")
    engine.until(lambda: "db:5432" in engine.docker("logs", container))
    engine.docker("stop", "--time=60", container)
    assert engine.docker("wait", container) == "143"


def test_get_a_shell(engine: Engine) -> None:
    """Each command in the guide opens a shell without a database. A plain `docker run` waits."""
    engine.docker("tag", "in-alpine", "my-image")
    engine.docker("run", "--detach", "--name=my-container", "my-image", "sh")
    engine.until(lambda: "db:5432" in engine.docker("logs", "my-container"))
    folder = engine.folder()
    (folder / "compose.yaml").write_text("{name: shell, services: {app: {image: my-image}}}")
    lines = commands(PAGE)
    assert lines
    for words in lines:
        keyboard, terminal = os.openpty()
        os.write(keyboard, b"exit 42\n")
        command = engine.command("env", f"--chdir={folder}", *words)
        done = subprocess.run(command, stdin=terminal, stdout=terminal, stderr=subprocess.PIPE)
        os.close(keyboard)
        os.close(terminal)
        assert done.returncode == 42, done
    engine.docker("rm", "--force", "my-container")


@pytest.mark.parametrize("base", BASES)
def test_migrations_and_health(engine: Engine, base: str) -> None:
    """The application becomes PID 1 after its migration. Only then does HEALTHCHECK pass."""
    folder = engine.folder()
    (folder / "healthz").touch()
    (folder / "000007_notes.up.sql").touch()
    target = f"{DATABASE}#migration-dir=/app#migration-table={base}"
    options = ("--detach", "--network=shop", f"-v{folder}:/app", f"-ePRECHECK_TARGETS={target}")
    quick = ("--health-interval=1s", "--health-retries=1", "--health-start-period=1ms")
    server = ("/busybox", "httpd", "-f", "-p", "8080", "-h", "/app")
    container = engine.docker("run", *options, *quick, f"in-{base}", *server)

    def health() -> str:
        return engine.docker("inspect", "--format={{.State.Health.Status}}", container)

    engine.until(lambda: "migration-pending" in engine.docker("logs", container))
    engine.until(lambda: health() == "unhealthy")
    migration = f"CREATE TABLE {base} AS SELECT 7::bigint AS version, false AS dirty"
    engine.docker("exec", "db", "psql", "shop", "--command", migration)
    engine.until(lambda: health() == "healthy")
    assert engine.docker("exec", container, "/busybox", "cat", "/proc/1/comm") == "busybox"
    engine.docker("rm", "--force", container)


def test_an_image_that_demands_fips(engine: Engine) -> None:
    """The gate neither ignores the image's policy for TLS, nor crashes."""
    config = engine.folder() / "openssl.cnf"
    config.write_text("openssl_conf=a\n[a]\nalg_section=b\n[b]\ndefault_properties=fips=yes\n")
    mount = f"-v{config}:/usr/lib/ssl/openssl.cnf"
    done = check(engine, "in-scratch", "rediss://cache#insecure", mount)
    assert (done.returncode, "OpenSSL does not start" in done.stdout) == (1, True), done.stdout


def test_a_volume_of_another_user(engine: Engine) -> None:
    """A new volume belongs to root, and the message says so."""
    done = check(engine, "in-scratch", "file:///data#writable", "--volume=/data")
    assert (done.returncode, "755" in done.stdout) == (1, True), done.stdout


def test_advice_fits_docker(engine: Engine) -> None:
    """A subcommand is not taken for a host, and no remedy speaks of Kubernetes."""
    done = engine.run("docker", "run", "--rm", DEFAULT_IMAGE, "check", "db:5432")
    assert (done.returncode, "--entrypoint precheck" in done.stdout) == (2, True), done.stdout
    done = engine.run("docker", "run", "--rm", "--network=shop", DEFAULT_IMAGE, "-t3", "dbb")
    assert done.returncode == 124
    assert re.search("container|Docker", done.stdout)
    assert not re.search("CoreDNS|kubectl|pod", done.stdout)
