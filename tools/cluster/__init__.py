"""A real Kubernetes cluster for the tests, with two nodes on this machine. It starts within seconds.

    python -m tools.cluster up        start it, and return when it is ready
    python -m tools.cluster down      stop it, and remove everything it created

All its programs share one PID namespace and one mount namespace, and each node has its own network
namespace. If the first process in the PID namespace ends, the kernel ends all other processes there,
including containers. Their mounts and networks then disappear. A cleanup process waits for this and
removes the control groups.

Each checkout of the project has its own cluster, and several can run at the same time. A cluster changes no
file and no kernel setting of the machine.

The cluster needs root, control groups of version 1, and the programs that
`python -m tools.servers cluster` installs.
"""

from __future__ import annotations

import hashlib
from pathlib import Path

from tools.servers import cache

ROOT = Path(__file__).resolve().parents[2]
# A running cluster writes only to this folder. It is not in the checkout, because the path of a Unix socket
# must not be longer than 107 characters.
STATE = cache() / f"cluster-{hashlib.sha256(str(ROOT).encode()).hexdigest()[:8]}"
# A file with one line: `ready SECONDS` or `failed REASON`.
STATUS = STATE / "status"
# A file with a number that no other cluster on this machine has.
NUMBER = STATE / "number"
BIN = cache() / "bin"
NODES = ("node-1", "node-2")
# The address of each node, and the addresses of its pods.
ADDRESSES = {"node-1": "10.77.0.1", "node-2": "10.77.0.2"}
PODS = {"node-1": "10.78.1.0/24", "node-2": "10.78.2.0/24"}
SERVICES = "10.96.0.0/16"
API_SERVICE, DNS_SERVICE = "10.96.0.1", "10.96.0.10"
API = f"https://{ADDRESSES['node-1']}:6443"
CONTROL_GROUPS = Path("/sys/fs/cgroup")


def kubeconfig(user: str) -> Path:
    """Return the kubeconfig file of a user, such as `admin` or `system:kube-scheduler`."""
    return STATE / "pki" / f"{user.replace(':', '-')}.kubeconfig"


def control_group() -> str:
    """Return the name of the running cluster's control group. It is the same in each hierarchy."""
    return f"service-precheck-cluster-{NUMBER.read_text()}"
