"""Register the tests' admission webhook."""

import base64
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.cluster.helpers import Namespace, new


@contextmanager
def registered(
    namespace: Namespace, kind: str, port: int, ca: Path, resource: str = "configmaps"
) -> Iterator[None]:
    """Let the API server call the webhook for one resource in one namespace."""
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": [resource]}
    hook = {
        "name": "teams.example.org",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace.name}},
        "rules": [rule | {"operations": ["CREATE"]}],
        "clientConfig": {
            "url": f"https://127.0.0.1:{port}/{kind}",
            "caBundle": base64.b64encode(ca.read_bytes()).decode(),
        },
    }
    full_kind = f"{kind.title()}WebhookConfiguration"
    version = "admissionregistration.k8s.io/v1"
    namespace.apply(new(full_kind, namespace.name, version, webhooks=[hook]))
    try:
        yield
    finally:
        namespace.cluster.kubectl("delete", full_kind, namespace.name)
