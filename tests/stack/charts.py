"""The chart `web`, whose gate needs a Secret's key, a volume and a sidecar."""

from __future__ import annotations

from tests.stack.builders import Json
from tests.stack.test_suggest import new, server

_PASSWORD = {"secretKeyRef": {"name": "login", "key": "password"}}
_CONTAINER = {
    "name": "web",
    "image": "web",
    "env": [
        {"name": "DB_PASSWORD", "valueFrom": _PASSWORD},
        {"name": "DB_URL", "value": "postgres://app:$(DB_PASSWORD)@db/shop"},
        {"name": "PGSSLROOTCERT", "value": "/keys/cache"},
        {"name": "REDIS_HOST", "value": "cache"},
    ],
    "resources": {"requests": {"cpu": "50m"}, "limits": {"cpu": 1}},
    "volumeMounts": [{"name": "files", "mountPath": "/keys/cache", "subPath": "word"}],
}
_FILES = {"secretName": "cache", "items": [{"key": "word", "path": "word"}]}
POD = {
    "initContainers": [{"name": "proxy", "image": "proxy", "restartPolicy": "Always"}],
    "containers": [_CONTAINER],
    "volumes": [{"name": "files", "secret": _FILES}],
}
_SERVERS = [
    *server(
        "db", "postgres", 5432, POSTGRES_USER="app", POSTGRES_DB="shop", POSTGRES_PASSWORD=_PASSWORD
    ),
    *server("cache", "redis", 6379, REDIS_PASSWORD="hunter2"),
    new("Secret", "cache", stringData={"word": "hunter2"}),
]


def client(kind: str = "Deployment", **metadata: object) -> Json:
    """Return a workload that uses both servers of the chart."""
    spec: Json = {"template": {"metadata": {"labels": {"app": "web"}}, "spec": POD}}
    if kind == "CronJob":
        spec = {"jobTemplate": {"spec": spec}}
    version = "batch/v1" if kind.endswith("Job") else "apps/v1"
    return new(kind, "", apiVersion=version, metadata={"name": "web"} | metadata, spec=spec)


def chart_with(*objects: Json) -> dict[str, list[Json]]:
    """Return the files of a repository with the chart, which has its servers and these objects."""
    return {
        "charts/web/Chart.yaml": [{"apiVersion": "v2", "name": "web", "version": "1.0.0"}],
        "charts/web/templates/all.yaml": [*_SERVERS, *objects],
    }


def application(chart: str, namespace: str = "default") -> Json:
    """Return an Application of Argo CD for a chart in the repository."""
    spec = {
        "source": {"repoURL": "https://git.example/shop.git", "path": f"charts/{chart}"},
        "destination": {"server": "https://kubernetes.default.svc", "namespace": namespace},
    }
    return new("Application", chart, apiVersion="argoproj.io/v1alpha1", spec=spec)
