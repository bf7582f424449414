"""Install packages from Debian without starting their services. This needs root on Debian."""

import fcntl
import os
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

BASE = (
    "bash",
    "beanstalkd",
    "bind9",
    "bind9-dnsutils",
    "ca-certificates",
    "chromium",
    "chromium-driver",
    "dnsmasq-base",
    "docker-registry",
    "haproxy",
    "iproute2",
    "iputils-ping",
    "knot",
    "knot-dnsutils",
    "libc-bin",
    "memcached",
    "netcat-openbsd",
    "nftables",
    "nginx-light",
    "openssl",
    "procps",
    "prometheus",
    "python3",
    "runc",
    "shellcheck",
    "strace",
    "tinyproxy-bin",
    "tmux",
    "unbound",
    "util-linux",
    "zsh",
)
# Cassandra, Elasticsearch and OpenSearch need the security manager, which Java 24 has disabled. So
# they run on Debian's Java 17, and not on the one in PATH.
JAVA = "/usr/lib/jvm/default-java/bin/java"
JAVAC = f"{JAVA}c"
SERVICES = (
    "curl",
    "clickhouse-client",
    "clickhouse-server",
    "default-jdk-headless",
    "etcd-client",
    "etcd-server",
    "exim4-daemon-light",
    "firebird3.0-server",
    "galera-4",
    "influxdb",
    "mariadb-server",
    "maven",
    "mmdebstrap",
    "mosquitto",
    "mosquitto-clients",
    "nats-server",
    "openssh-server",
    "pgbouncer",
    "pgpool2",
    "php-cli",
    "php-illuminate-database",
    "php-illuminate-filesystem",
    "php-mysql",
    "php-pgsql",
    "postgresql",
    "rabbitmq-server",
    "redis-sentinel",
    "redis-server",
    "rsync",
    "ruby",
    "ruby-activerecord",
    "ruby-mysql2",
    "ruby-pg",
    "slapd",
    "wait-for-it",
    "wget",
    "zookeeper",
)
CLUSTER = (
    "busybox-static",
    "conntrack",
    "containernetworking-plugins",
    "ethtool",
    "git",
    "mariadb-client-core",
    "maven",
    "mmdebstrap",
    "nftables",
    "redis-server",
    "runc",
    "socat",
)
IMAGE = (
    "binutils",
    "clickhouse-client",
    "clickhouse-server",
    "containerd",
    "mariadb-server",
    "mosquitto",
    "nats-server",
    "podman",
    "postgresql",
    "qemu-user",
    "redis-server",
    "skopeo",
)
DOCKER = ("docker-registry", "mmdebstrap", "openssl", "skopeo", "slirp4netns")
# The services that each package would start at boot.
UNITS = {
    "beanstalkd": "beanstalkd.service beanstalkd.socket",
    "bind9": "named.service",
    "clickhouse-server": "clickhouse-server.service",
    "containerd": "containerd.service",
    "docker-registry": "docker-registry.service",
    "etcd-server": "etcd.service",
    "exim4-daemon-light": "exim4.service exim4-base.timer",
    "firebird3.0-server": "firebird3.0.service",
    "haproxy": "haproxy.service",
    "influxdb": "influxdb.service",
    "knot": "knot.service",
    "mariadb-server": "mariadb.service",
    "memcached": "memcached.service",
    "mosquitto": "mosquitto.service",
    "nats-server": "nats-server.service",
    "nginx-light": "nginx.service",
    "openssh-server": "ssh.service",
    "pgbouncer": "pgbouncer.service",
    "pgpool2": "pgpool2.service",
    "podman": "podman.socket",
    "postgresql": "postgresql.service",
    "prometheus": "prometheus.service",
    "rabbitmq-server": "rabbitmq-server.service",
    "redis-sentinel": "redis-sentinel.service",
    "redis-server": "redis-server.service",
    "slapd": "slapd.service",
    "unbound": "unbound.service",
}
POLICY = Path("/usr/sbin/policy-rc.d")
LISTS_LOCK = Path("/var/lib/apt/lists/lock")
# A new machine may be installing its updates.
LOCK_SECONDS = 600


def install(packages: Sequence[str]) -> None:
    """Install the packages that are missing, or print why this is impossible.

    Raise CalledProcessError if an installation fails.
    """
    if not Path("/etc/debian_version").exists():
        print("this is not Debian, so the tests use only the servers that are already installed")
        return
    missing = _missing(packages)
    if not missing:
        return
    if os.geteuid() != 0:
        print("not installed, because this needs root:", *missing)
        return
    print("installing:", *missing, flush=True)
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive", "NEEDRESTART_SUSPEND": "1"}
    with _no_service_starts():
        _wait_for_lists()
        subprocess.run(["apt-get", "-qq", "update"], env=environment, check=True)
        subprocess.run(
            # With --no-remove, this fails instead of removing other packages.
            [
                *(
                    "apt-get",
                    "-qq",
                    "install",
                    "--yes",
                    "-o",
                    f"DPkg::Lock::Timeout={LOCK_SECONDS}",
                ),
                *("--no-install-recommends", "--no-remove"),
                *missing,
            ],
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            check=True,
        )
    units = [unit for package in missing for unit in UNITS.get(package, "").split()]
    if units and shutil.which("systemctl"):
        subprocess.run(["systemctl", "--quiet", "disable", *units], check=True)


def _wait_for_lists() -> None:
    """Wait until no other apt updates its lists. `DPkg::Lock::Timeout` does not cover that lock."""
    with LISTS_LOCK.open("a") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)


def _missing(wanted: Sequence[str]) -> list[str]:
    listing = subprocess.run(
        ["dpkg-query", "--show", "--showformat=${Package} ${db:Status-Status}\n", *wanted],
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
    ).stdout
    states = dict(line.split(" ", 1) for line in listing.splitlines())
    return [package for package in wanted if states.get(package) != "installed"]


@contextmanager
def _no_service_starts() -> Iterator[None]:
    """Prevent Debian from starting services. Status 101 of `policy-rc.d` forbids each start.

    If another checkout is also installing packages, wait until it has removed its file.
    """
    folder = os.open(POLICY.parent, os.O_RDONLY)
    fcntl.flock(folder, fcntl.LOCK_EX)
    before = (POLICY.read_bytes(), POLICY.stat().st_mode) if POLICY.exists() else None
    POLICY.write_text("#!/bin/sh\nexit 101\n")
    POLICY.chmod(0o755)
    try:
        yield
    finally:
        if before is None:
            POLICY.unlink()
        else:
            POLICY.write_bytes(before[0])
            POLICY.chmod(before[1])
        os.close(folder)
