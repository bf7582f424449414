"""The test cluster's paths and addresses."""

import hashlib
import os
from pathlib import Path

from tools.servers.paths import cache

ROOT = Path(__file__).resolve().parents[2]
# A running cluster writes only to this folder. It is not in the checkout, because the path of a
# Unix socket must not be longer than 107 characters.
STATE = cache() / f"cluster-{hashlib.sha256(str(ROOT).encode()).hexdigest()[:8]}"
# A file with one line: `ready SECONDS` or `failed REASON`.
STATUS = STATE / "status"
# A file with a number that no other cluster on this machine has.
NUMBER = STATE / "number"
# A file with the PID of the process with which the cluster ends, or 0.
OWNER = STATE / "owner"
BIN = cache() / "bin"
# The cluster runs Kubernetes 1.34. The suite `policy` replaces its API server.
HAS_BETA_POLICY = os.environ.get("PRECHECK_API_SERVER") != "1.36"
NODES = ("node-1", "node-2")
# The address of each node, and the addresses of its pods.
ADDRESSES = {"node-1": "10.77.0.1", "node-2": "10.77.0.2"}
# The DNS server of the nodes. Only the benchmarks run one there.
RESOLVER = "10.77.0.53"
PODS = {"node-1": "10.78.1.0/24", "node-2": "10.78.2.0/24"}
SERVICES = "10.96.0.0/16"
API_SERVICE, DNS_SERVICE = "10.96.0.1", "10.96.0.10"
API = f"https://{ADDRESSES['node-1']}:6443"
# The nodes pull from this registry without TLS. A test or a benchmark starts one there.
REGISTRY_PORT = 5000
LOCAL_REGISTRY = f"127.0.0.1:{REGISTRY_PORT}"


def kubeconfig(user: str) -> Path:
    """Return the kubeconfig file of a user, such as `admin` or `system:kube-scheduler`."""
    return STATE / "pki" / f"{user.replace(':', '-')}.kubeconfig"


def control_group() -> str:
    """Return the name of the running cluster's control group. It is the same in each hierarchy."""
    return f"service-precheck-cluster-{NUMBER.read_text()}"
