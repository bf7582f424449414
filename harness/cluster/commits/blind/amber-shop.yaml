story: >-
  The commit upgrades a gateway that needs 25 seconds to start and raises the shop version in the
  production overlay. The apps layer waits behind two dependencies, then Helm runs a 15 second
  migration and rolls the shop.
layout: fluxcd/flux2-kustomize-helm-example
healthy: true
follow: kustomization/flux-system
bootstrap: |
  apiVersion: source.toolkit.fluxcd.io/v1
  kind: GitRepository
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, url: "REPOSITORY", ref: {branch: main}}
  ---
  apiVersion: kustomize.toolkit.fluxcd.io/v1
  kind: Kustomization
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, prune: true, path: ./clusters/production,
    sourceRef: {kind: GitRepository, name: flux-system}}
before:
  clusters/production/infrastructure.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: infra-controllers, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./infrastructure/controllers,
      wait: true, timeout: 5m,
      sourceRef: {kind: GitRepository, name: flux-system}}
    ---
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: infra-configs, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./infrastructure/configs,
      dependsOn: [{name: infra-controllers}],
      sourceRef: {kind: GitRepository, name: flux-system}}
  clusters/production/apps.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: apps, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./apps/production,
      wait: true, timeout: 5m, dependsOn: [{name: infra-configs}],
      sourceRef: {kind: GitRepository, name: flux-system}}
  infrastructure/controllers/gateway.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: gateway, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: gateway}}
      template:
        metadata: {labels: {app: gateway}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: gateway
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  infrastructure/configs/routes.yaml: |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: routes, namespace: NAMESPACE}
    data: {default: shop}
  apps/base/shop/kustomization.yaml: |
    resources: [release.yaml]
  apps/base/shop/release.yaml: |
    apiVersion: helm.toolkit.fluxcd.io/v2
    kind: HelmRelease
    metadata: {name: shop, namespace: NAMESPACE}
    spec:
      interval: 10m
      chart: {spec: {chart: ./charts/shop, sourceRef: {kind: GitRepository, name: flux-system}}}
  apps/production/kustomization.yaml: |
    resources: [../base/shop]
    patches: [{path: shop-values.yaml}]
  apps/production/shop-values.yaml: |
    apiVersion: helm.toolkit.fluxcd.io/v2
    kind: HelmRelease
    metadata: {name: shop, namespace: NAMESPACE}
    spec: {values: {version: v1}}
  charts/shop/Chart.yaml: |
    apiVersion: v2
    name: shop
    version: 1.0.0
  charts/shop/templates/shop.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      selector: {matchLabels: {app: shop}}
      template:
        metadata: {labels: {app: shop}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: shop
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            env: [{name: VERSION, value: "{{ .Values.version }}"}]
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  charts/shop/templates/migrate.yaml: |
    apiVersion: batch/v1
    kind: Job
    metadata:
      name: migrate
      annotations:
        helm.sh/hook: pre-upgrade
        helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 1
          containers:
          - name: migrate
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'echo migrating; sleep 15']
after:
  infrastructure/controllers/gateway.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: gateway, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: gateway}}
      template:
        metadata: {labels: {app: gateway}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: gateway
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'sleep 25; exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  apps/production/shop-values.yaml: |
    apiVersion: helm.toolkit.fluxcd.io/v2
    kind: HelmRelease
    metadata: {name: shop, namespace: NAMESPACE}
    spec: {values: {version: v2}}
