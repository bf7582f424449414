"""The commands log in once through a real kubectl, and share its access with nobody."""

import json
import os
import signal
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest

from harness.cluster.asking import User
from harness.cluster.helpers import until
from harness.cluster.workloads import workload
from harness.process import CLI
from tools.cluster.settings import BIN, kubeconfig

WITHOUT_UNIX_SOCKETS = [
    *CLI[:-1],
    CLI[-1].replace(
        "sys.exit(",
        "import service_precheck.stack.inputs.kubectl as k; k.HAS_UNIX_SOCKETS = False; sys.exit(",
    ),
]


@pytest.fixture(scope="module")
def viewer(module_namespace):
    module_namespace.apply(workload("Deployment", "shop"))
    return User.viewer(module_namespace, everywhere=False)


def with_user(user, path, credentials):
    config = json.loads(user.config.read_text())
    config["users"][0]["user"] = credentials
    path.write_text(json.dumps(config))
    return User(user.cluster, path)


def with_login_program(user, folder, script):
    """Return a user whose login program adds a line to the file `logins`."""
    words = ["-c", f"echo >>{folder}/logins; {script}"]
    version = "client.authentication.k8s.io/v1beta1"
    program = {"apiVersion": version, "command": "sh", "args": words}
    return with_user(user, folder / "config", {"exec": program})


@contextmanager
def following(user, command=CLI, **variables):
    """Yield a running `rollout`, and the process id and the arguments of its proxy."""
    words = user.cluster.inside(*command, "rollout", "shop")
    env = user.variables | variables
    with subprocess.Popen(words, env=env, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert "following" in process.stderr.readline()
            pid = process.pid
            while Path(f"/proc/{pid}/exe").resolve() != (BIN / "kubectl").resolve():
                pid = int(Path(f"/proc/{pid}/task/{pid}/children").read_text())
            arguments = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
            yield process, pid, dict(word.partition("=")[::2] for word in arguments)
        finally:
            process.terminate()


def has_ended(pid):
    try:
        return not Path(f"/proc/{pid}/cmdline").read_text()
    except OSError:
        return True


@pytest.mark.parametrize(
    ("words", "status"),
    [
        pytest.param("why", 1, marks=pytest.mark.smoke),
        ("lint --cluster", 0),
        ("graph --cluster", 0),
        ("rollout shop --timeout=10s", 1),
    ],
)
def test_the_login_program_runs_once(viewer, tmp_path, words, status):
    """That of EKS takes a second, and others open a browser."""
    token = json.loads(viewer.config.read_text())["users"][0]["user"]
    version = "client.authentication.k8s.io/v1beta1"
    reply = json.dumps({"apiVersion": version, "kind": "ExecCredential", "status": token})
    done = with_login_program(viewer, tmp_path, f"echo '{reply}'").precheck(*words.split())
    assert done.status == status, done
    assert (tmp_path / "logins").read_text() == "\n"


def test_a_login_program_that_fails(viewer, tmp_path):
    """It runs once, too, and the error names it."""
    done = with_login_program(viewer, tmp_path, "exit 7").why()
    assert done.status == 2
    assert "exit code 7" in done.stderr
    assert (tmp_path / "logins").read_text() == "\n"


def test_impersonation(viewer, module_namespace, tmp_path):
    """kubectl applies the whole kubeconfig, so the administrator has only the rights of `as`."""
    admin = json.loads(kubeconfig("admin").read_text())["users"][0]["user"]
    account = f"system:serviceaccount:{module_namespace.name}:viewer"
    user = with_user(viewer, tmp_path / "config", admin | {"as": account})
    assert user.why().status == 1
    assert "forbidden" in user.why("-n", "kube-system").stderr


def test_a_server_with_a_path(viewer, tmp_path):
    """Behind Rancher, a request without the path would reach another cluster."""
    words = [BIN / "kubectl", "proxy", "--port=0", "--api-prefix=/k8s/clusters/c-1/"]
    command = viewer.cluster.inside(*map(str, words))
    with subprocess.Popen(
        command, env=viewer.variables, stdout=subprocess.PIPE, text=True
    ) as outer:
        try:
            config = json.loads(viewer.config.read_text())
            server = f"http://{outer.stdout.readline().split()[-1]}/k8s/clusters/c-1"
            config["clusters"][0]["cluster"] = {"server": server}
            (tmp_path / "config").write_text(json.dumps(config))
            done = User(viewer.cluster, tmp_path / "config").why()
        finally:
            outer.terminate()
    assert (done.status, done.stderr) == (1, "")


def test_the_socket_is_private(viewer):
    """Its owner can read through it, but not write. Another user cannot connect."""
    with following(viewer) as (_, _, options):
        curl = ["curl", "-sw%{http_code}", "-o/dev/null", "--unix-socket", options["--unix-socket"]]

        def status(*words, user=0):
            command = [*curl, *words, "http://localhost/version"]
            return subprocess.run(command, capture_output=True, text=True, user=user).stdout

        assert [status(), status("-XDELETE"), status(user=65534)] == ["200", "403", "000"]


def test_the_secret_path_for_windows(viewer):
    """Without it, the port serves nothing."""
    with following(viewer, WITHOUT_UNIX_SOCKETS) as (_, pid, options):
        listed = subprocess.check_output(viewer.cluster.inside("ss", "-Hltnp"), text=True)
        (address,) = (line.split()[3] for line in listed.splitlines() if f"pid={pid}," in line)
        assert address.startswith("127.0.0.1:")
        for prefix, status in (("/", "404"), (options["--api-prefix"], "200")):
            curl = ("curl", "-sw%{http_code}", "-o/dev/null", f"http://{address}{prefix}version")
            assert subprocess.check_output(viewer.cluster.inside(*curl), text=True) == status


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGKILL])
def test_the_proxy_ends_with_the_command(viewer, number):
    """So it does if the command has no chance to clean up."""
    with following(viewer) as (process, pid, options):
        process.send_signal(number)
        process.wait()
        until(lambda: has_ended(pid), "the end of the proxy")
    assert Path(options["--unix-socket"]).parent.exists() == (number == signal.SIGKILL)


def test_a_script_in_place_of_kubectl(viewer, tmp_path):
    """MicroK8s has one. Its child ends, too. A long TMPDIR does not matter."""
    (tmp_path / "kubectl").write_text(f'#!/bin/sh\n{BIN}/kubectl "$@"\nexit\n')
    (tmp_path / "kubectl").chmod(0o755)
    (long := tmp_path / ("x" * 100)).mkdir()
    path = f"{tmp_path}{os.pathsep}/usr/bin"
    with following(viewer, PATH=path, TMPDIR=str(long)) as (_, pid, _):
        pass
    until(lambda: has_ended(pid), "the end of the proxy")
