story: >-
  A tenant team updates its portal and adds a ResourceQuota to its own folder. Its service account
  is only a namespace admin and may not write quotas, so nothing is applied, while the parent
  Kustomizations and the old pod stay Ready.
layout: fluxcd/flux2-multi-tenancy
healthy: false
cause: '[Ff]orbidden|cannot (patch|create) resource'
follow: kustomization/tenants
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
  clusters/production/tenants.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: tenants, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./tenants/production,
      sourceRef: {kind: GitRepository, name: flux-system}}
  tenants/base/dev-team/kustomization.yaml: |
    resources: [rbac.yaml, sync.yaml]
  tenants/base/dev-team/rbac.yaml: |
    apiVersion: v1
    kind: Namespace
    metadata: {name: NAMESPACE-apps}
    ---
    apiVersion: v1
    kind: ServiceAccount
    metadata: {name: dev-team, namespace: NAMESPACE}
    ---
    apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata: {name: dev-team, namespace: NAMESPACE-apps}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: admin}
    subjects: [{kind: ServiceAccount, name: dev-team, namespace: NAMESPACE}]
  tenants/base/dev-team/sync.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: dev-team, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./dev-team/base,
      serviceAccountName: dev-team, retryInterval: 30s, targetNamespace: NAMESPACE-apps,
      sourceRef: {kind: GitRepository, name: flux-system}}
  tenants/production/kustomization.yaml: |
    resources: [../base/dev-team]
    patches: [{path: dev-team-patch.yaml}]
  tenants/production/dev-team-patch.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: dev-team, namespace: NAMESPACE}
    spec: {path: ./dev-team/production}
  dev-team/base/kustomization.yaml: |
    resources: [portal.yaml]
  dev-team/base/portal.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: portal}
    spec:
      selector: {matchLabels: {app: portal}}
      template:
        metadata: {labels: {app: portal}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: portal
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            envFrom: [{configMapRef: {name: portal}}]
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  dev-team/production/kustomization.yaml: |
    resources: [../base]
    configMapGenerator: [{name: portal, literals: [THEME=light]}]
after:
  dev-team/production/kustomization.yaml: |
    resources: [../base, quota.yaml]
    configMapGenerator: [{name: portal, literals: [THEME=dark]}]
  dev-team/production/quota.yaml: |
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: team-quota}
    spec: {hard: {pods: "10"}}
