---
# An Application without a gate, for docs/guides/argo-cd.md.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: shop
  namespace: argocd
spec:
  project: default
  source: {repoURL: "https://git.example/shop.git", path: charts/shop}
  destination: {server: "https://kubernetes.default.svc", namespace: shop}
