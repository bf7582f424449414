"""The baseline of the speed benchmark on public repositories."""

from pathlib import Path

import pytest

from bench.repositories.speed import compare
from tests.helpers.process import need_cached

FILES = {
    "charts/web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "charts/web/templates/service.yaml": """
apiVersion: v1
kind: Service
metadata:
  name: {{ required "a name" .Values.name }}
""",
    "repo/clusters/home/apps.yaml": """
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps, namespace: flux-system}
spec:
  path: apps
  sourceRef: {kind: GitRepository, name: flux-system}
""",
    "repo/apps/kustomization.yaml": "{namespace: shop, resources: [release.yaml, argo.yaml]}",
    "repo/apps/argo.yaml": """
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: blog}
spec:
  destination: {name: in-cluster, namespace: blog}
  source:
    repoURL: https://charts.example.com
    chart: web
    targetRevision: 1.0.0
    helm: {valuesObject: {name: blog}}
""",
    "repo/apps/release.yaml": """
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web}
spec:
  chart:
    spec: {chart: web, version: 1.0.0, sourceRef: {kind: HelmRepository, name: charts}}
  values: {name: web}
  postRenderers:
    - kustomize: {images: [{name: web, newTag: v2}]}
""",
    "repo/unused/kustomization.yaml": "{namespace: old, resources: [service.yaml]}",
    "repo/unused/service.yaml": "apiVersion: v1\nkind: Service\nmetadata: {name: old}",
}


@pytest.mark.system
def test_baseline_has_no_extra_calls(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A post-renderer and an unused folder cost us a call each, and the baseline none."""
    need_cached("kustomize")
    monkeypatch.setenv("PATH", str(Path(need_cached("helm")).parent))
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    ours, plain = compare(tmp_path / "repo", tmp_path / "charts")
    assert ours.calls == {"kustomize": 3, "helm": 2}
    assert plain.calls == {"kustomize": 1, "helm": 2}
