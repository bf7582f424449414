"""Commands of kubectl, each with the target that does the same."""

TRANSLATIONS = [
    ("kubectl wait --for=condition=Ready pod/db-0", "kube://pod/db-0"),
    ("kubectl wait --for=condition=Ready pods -l app=web", "kube://pods#selector=app=web"),
    ("kubectl wait --for=condition=Ready pods --all -n shop", "kube://shop/pods#all"),
    ("kubectl wait --for=condition=Ready pods --all -A", "kube://pods#all-namespaces"),
    (
        "kubectl wait --for=condition=Available=True deployment/web",
        "kube://deployment/web#condition=Available",
    ),
    (
        "kubectl wait --for=condition=complete job/migrate --timeout=60s",
        "kube://job/migrate#timeout=60s",
    ),
    ("kubectl wait --for=condition=established crd --all", "kube://crd#all"),
    ("kubectl wait --for=create configmap/settings", "kube://configmap/settings#exists"),
    ("kubectl wait --for=delete pod/old", "kube://pod/old#absent"),
    (
        "kubectl wait --for=jsonpath='{.status.phase}'=Running pod/db-0",
        "kube://pod/db-0#jsonpath={.status.phase}=Running",
    ),
    (
        "kubectl wait --for=jsonpath='{.data.url}' configmap/settings",
        "kube://configmap/settings#jsonpath={.data.url}",
    ),
    ("kubectl rollout status deployment/web", "kube://deployment/web"),
    ("kubectl rollout status statefulset db -n shop", "kube://shop/statefulset/db"),
    ("kubectl rollout status daemonset/agent --timeout=5m", "kube://daemonset/agent#timeout=5m"),
]
