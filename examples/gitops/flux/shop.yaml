---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: shop
  namespace: shop
  labels: {service-precheck/inject: "true"}
spec:
  interval: 10m
  timeout: 15m
  chart:
    spec:
      chart: ./charts/shop
      sourceRef: {kind: GitRepository, name: flux-system, namespace: flux-system}
  postRenderers:
    - kustomize:
        patches:
          - target: {kind: Deployment, name: shop}
            patch: |
              kind: Deployment
              metadata:
                name: shop
                labels: {service-precheck/inject: "true"}
              spec:
                template:
                  metadata:
                    annotations:
                      service-precheck/wait-for: auto
