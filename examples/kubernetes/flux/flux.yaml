---
# Flux applies a folder of a git repository and keeps it applied. The Kustomization is Ready when every
# workload is. Until the timeout, Flux reports progress. After it, Flux reports a failure and restarts
# nothing.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: shop
spec:
  interval: 1m
  url: https://git.example/shop.git
  ref: {branch: main}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: shop
spec:
  sourceRef: {kind: GitRepository, name: shop}
  path: ./
  targetNamespace: namespace
  prune: true
  wait: true
  interval: 10m
  retryInterval: 1m
  timeout: 15m
