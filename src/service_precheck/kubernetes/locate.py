"""Find the API server and credentials for it, as kubectl does.

There are four sources, in this order of priority: the kubeconfig file that the caller names, the
files in $KUBECONFIG, the file ~/.kube/config, and the pod's service account. See "Accessing the API
from a Pod" and "Organizing Cluster Access Using kubeconfig Files" in the Kubernetes documentation.
"""

import os

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.net.addresses import read_port
from service_precheck.net.attempt import Attempt
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.system import extras
from service_precheck.system.environment import home_folder
from service_precheck.system.files import file_version, read_secret, read_text

from .access import Access

_HINT = "set $KUBECONFIG to the path of a kubeconfig file"
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"


def locate(attempt: Attempt, kubeconfig: str = "", context: str = "") -> Access:
    """Return the API server's address and credentials. Raises NotReady (`local`, `unsupported`).

    `kubeconfig` is the path of the kubeconfig file to use, and `context` is the name of a context.
    If one of them is empty, kubectl's default applies.
    """
    files = [kubeconfig] if kubeconfig else _default_files()
    host = os.environ.get("KUBERNETES_SERVICE_HOST", "")
    if files:
        # The parser has checked this, unless the file has appeared since then.
        if absent := extras.missing("this target", (extras.YAML,)):
            raise blocked(Cause.LOCAL, absent.problem, absent.remedy)
        from .kubeconfig import read_access  # noqa: PLC0415 it loads PyYAML

        return read_access(files, context, attempt)
    if context:
        raise blocked(Cause.LOCAL, f"there is no kubeconfig file with the context {context}", _HINT)
    if host and file_version(f"{ACCOUNT}/token") is not None:
        return _in_pod(host)
    if host:
        hint = "set automountServiceAccountToken: true in the pod's spec"
        raise blocked(Cause.LOCAL, "this pod has no service account token", hint)
    listed = os.environ.get("KUBECONFIG", "")
    missing = f"{listed} in $KUBECONFIG does not exist" if listed else "there is no kubeconfig file"
    raise blocked(Cause.LOCAL, f"{missing}, and this is not a pod", _HINT)


def requirements(kubeconfig: str) -> tuple[extras.Requirement, ...]:
    """Return the packages that `locate` needs. A pod's service account needs none."""
    return (extras.YAML,) if kubeconfig or _default_files() else ()


def own_namespace() -> str:
    """Return this pod's namespace, or "" if the gate does not use the pod's service account."""
    if "KUBERNETES_SERVICE_HOST" not in os.environ or _default_files():
        return ""
    try:
        return read_text(f"{ACCOUNT}/namespace")
    except NotReady:
        return ""


def _default_files() -> list[str]:
    """Return the paths of the kubeconfig files that kubectl uses by default, if they exist."""
    if listed := os.environ.get("KUBECONFIG"):
        return [path for path in listed.split(os.pathsep) if path and not _is_missing(path)]
    home = home_folder()
    path = f"{home}/.kube/config"
    # In a pod, HOME may come from the image and be unreadable for the pod's user. That is not an
    # error.
    return [path] if home and file_version(path) is not None else []


def _is_missing(path: str) -> bool:
    try:
        os.stat(path)
    except OSError as error:
        # After any other error, reading the file reports it.
        return isinstance(error, FileNotFoundError)
    return False


def _in_pod(host: str) -> Access:
    # Kubernetes writes IPv6 addresses with or without brackets.
    host = host.removeprefix("[").removesuffix("]")
    port = read_port(os.environ.get("KUBERNETES_SERVICE_PORT", "443"))
    if port is None:
        raise blocked(Cause.LOCAL, "KUBERNETES_SERVICE_PORT is not a port number")
    namespace = read_text(f"{ACCOUNT}/namespace")
    settings = TlsSettings(ca=f"{ACCOUNT}/ca.crt", alpn=("http/1.1",), alpn_optional=True)
    token = f"{ACCOUNT}/token"
    return Access(host, port, namespace, settings, lambda _: read_secret(token))
