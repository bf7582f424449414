"""Find out whether the kubelet restarts this gate without a limit, so that it may exit.

The policy and the Component say so with a file. A hand-written gate sees only its pod's name, and
the hosts file that the kubelet has written. In a Job, an exit would use up the `backoffLimit`, so
any doubt means "no": that gate exits only after ten minutes of refused logins. The pods of a
DaemonSet have names like those of a Job.
"""

import os
import re
from collections.abc import Mapping

from service_precheck.arguments import RESTART_FILE
from service_precheck.core.runtime import Runtime
from service_precheck.system.environment import detect_runtime

HOSTS_FILE = "/etc/hosts"
# A ReplicaSet's hash is a number of 32 bits, whose digits 0 to 9 become `456789bcdf` (see
# SafeEncodeString in apimachinery). One in fifty has fewer than nine digits, but the names of Jobs
# often end in eight digits of another hash.
_OF_DEPLOYMENT = r".+-([5-8][4-9bcdf]|[5-9bcdf])[4-9bcdf]{8}-[b-df-hj-np-tv-xz24-9]{5}"
_OF_STATEFUL_SET = r".+-(0|[1-9]\d{0,2})"
# Nodes are often named after their address, and Spark numbers its executors.
_ONLY_NUMBERED = r".+(-\d+){3}|.+-exec-\d+"
_KUBELETS_HEADING = "# Kubernetes-managed hosts file"
_HOST_NETWORK_HEADING = f"{_KUBELETS_HEADING} (host network)"


def is_restarted(annotations: str | None, environment: Mapping[str, str]) -> bool:
    """Return True for a pod whose `restartPolicy` is Always. `annotations` is the gate's folder."""
    if annotations is not None:
        return os.path.exists(os.path.join(annotations, RESTART_FILE))
    # The pods of an indexed Job have host names like those of a StatefulSet.
    if detect_runtime(environment) is not Runtime.POD or "JOB_COMPLETION_INDEX" in environment:
        return False
    name, hosts = environment.get("HOSTNAME", ""), _read_hosts()
    # With `hostNetwork`, the name is that of the node. Cluster API names nodes like a Deployment.
    if hosts is None or hosts.startswith(_HOST_NETWORK_HEADING):
        return False
    if re.fullmatch(_OF_DEPLOYMENT, name):
        return True
    is_numbered = re.fullmatch(_OF_STATEFUL_SET, name) and not re.fullmatch(_ONLY_NUMBERED, name)
    return bool(is_numbered) and not _lacks_subdomain(name, hosts)


def _read_hosts() -> str | None:
    """Return the start of the hosts file, or None if it cannot be read."""
    try:
        with open(HOSTS_FILE, encoding="utf-8", errors="replace") as file:
            return file.read(1 << 16)
    except OSError:
        return None


def _lacks_subdomain(name: str, hosts: str) -> bool:
    """Return True if the kubelet has not given the pod a name below a Service.

    It does so for a StatefulSet.
    """
    has_subdomain = re.search(rf"\s{re.escape(name)}\.[\w-]+\.[\w-]+\.svc\b", hosts)
    return hosts.startswith(_KUBELETS_HEADING) and not has_subdomain
