---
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
  targetNamespace: shop
  prune: true
  wait: true
  interval: 10m
  retryInterval: 1m
  timeout: 15m
