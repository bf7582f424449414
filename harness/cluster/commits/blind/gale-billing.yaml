story: >-
  The staging overlay sets a log level that the billing service does not know, so the new pod
  crashes. Helm times out after a minute and rolls back, which leaves only healthy pods with the
  old values.
layout: fluxcd/flux2-kustomize-helm-example
healthy: false
cause: 'unknown log level'
follow: kustomization/apps
bootstrap: |
  apiVersion: source.toolkit.fluxcd.io/v1
  kind: GitRepository
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, url: "REPOSITORY", ref: {branch: main}}
  ---
  apiVersion: kustomize.toolkit.fluxcd.io/v1
  kind: Kustomization
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, prune: true, path: ./clusters/staging,
    sourceRef: {kind: GitRepository, name: flux-system}}
before:
  clusters/staging/infrastructure.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: infra-configs, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./infrastructure/configs,
      wait: true,
      sourceRef: {kind: GitRepository, name: flux-system}}
  clusters/staging/apps.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: apps, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./apps/staging,
      wait: true, timeout: 5m, dependsOn: [{name: infra-configs}],
      sourceRef: {kind: GitRepository, name: flux-system}}
  infrastructure/configs/defaults.yaml: |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: defaults, namespace: NAMESPACE}
    data: {values.yaml: "logLevel: info"}
  apps/base/billing/kustomization.yaml: |
    resources: [release.yaml]
  apps/base/billing/release.yaml: |
    apiVersion: helm.toolkit.fluxcd.io/v2
    kind: HelmRelease
    metadata: {name: billing, namespace: NAMESPACE}
    spec:
      interval: 10m
      chart: {spec: {chart: ./charts/billing, sourceRef: {kind: GitRepository, name: flux-system}}}
      timeout: 1m
      upgrade: {remediation: {retries: 1, remediateLastFailure: true}}
      valuesFrom: [{kind: ConfigMap, name: defaults}]
  apps/staging/kustomization.yaml: |
    resources: [../base/billing]
    patches: [{path: billing-values.yaml}]
  apps/staging/billing-values.yaml: |
    apiVersion: helm.toolkit.fluxcd.io/v2
    kind: HelmRelease
    metadata: {name: billing, namespace: NAMESPACE}
    spec: {values: {logLevel: debug}}
  charts/billing/Chart.yaml: |
    apiVersion: v2
    name: billing
    version: 1.0.0
  charts/billing/templates/billing.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: billing}
    spec:
      selector: {matchLabels: {app: billing}}
      template:
        metadata: {labels: {app: billing}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: billing
            image: service-precheck.test/busybox:1
            command: [sh, -c]
            args:
            - |
              case "$LEVEL" in debug|info|warn|error) ;;
                *) echo "config error: unknown log level $LEVEL"; exit 2;; esac
              exec httpd -f -p 8080 -h /www
            env: [{name: LEVEL, value: "{{ .Values.logLevel }}"}]
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
after:
  apps/staging/billing-values.yaml: |
    apiVersion: helm.toolkit.fluxcd.io/v2
    kind: HelmRelease
    metadata: {name: billing, namespace: NAMESPACE}
    spec: {values: {logLevel: warning}}
