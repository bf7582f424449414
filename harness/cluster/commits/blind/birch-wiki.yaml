story: >-
  The commit adds a database, its user Secret and a wiki that takes variables from that Secret but
  has no dependsOn. The wiki Kustomization fails with "not found" until the Secret exists, and
  then succeeds on its own retry.
layout: onedr0p/cluster-template
healthy: true
follow: kustomization/cluster-apps
bootstrap: |
  apiVersion: source.toolkit.fluxcd.io/v1
  kind: GitRepository
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, url: "REPOSITORY", ref: {branch: main}}
  ---
  apiVersion: kustomize.toolkit.fluxcd.io/v1
  kind: Kustomization
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, prune: true, path: ./kubernetes/flux/cluster,
    sourceRef: {kind: GitRepository, name: flux-system}}
before:
  kubernetes/flux/cluster/ks.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: cluster-meta, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./kubernetes/flux/meta,
      wait: true,
      sourceRef: {kind: GitRepository, name: flux-system}}
    ---
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: cluster-apps, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./kubernetes/apps,
      wait: false, retryInterval: 30s, dependsOn: [{name: cluster-meta}],
      sourceRef: {kind: GitRepository, name: flux-system}}
  kubernetes/flux/meta/settings.yaml: |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: cluster-settings, namespace: NAMESPACE}
    data: {TIMEZONE: UTC}
  kubernetes/apps/default/kustomization.yaml: |
    resources: [echo/ks.yaml]
  kubernetes/apps/default/echo/ks.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: echo, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./kubernetes/apps/default/echo/app,
      wait: false,
      sourceRef: {kind: GitRepository, name: flux-system}}
  kubernetes/apps/default/echo/app/echo.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: echo, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: echo}}
      template:
        metadata: {labels: {app: echo}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: echo
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
after:
  kubernetes/apps/default/kustomization.yaml: |
    resources: [echo/ks.yaml, db/ks.yaml, wiki/ks.yaml]
  kubernetes/apps/default/db/ks.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: db, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./kubernetes/apps/default/db/app,
      wait: true, timeout: 5m,
      sourceRef: {kind: GitRepository, name: flux-system}}
    ---
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: db-users, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./kubernetes/apps/default/db/users,
      dependsOn: [{name: db}],
      sourceRef: {kind: GitRepository, name: flux-system}}
  kubernetes/apps/default/db/app/db.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: db, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: db
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'sleep 20; exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  kubernetes/apps/default/db/users/wiki.yaml: |
    apiVersion: v1
    kind: Secret
    metadata: {name: wiki-db, namespace: NAMESPACE}
    stringData: {DB_USER: wiki}
  kubernetes/apps/default/wiki/ks.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: wiki, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./kubernetes/apps/default/wiki/app,
      wait: false, retryInterval: 20s,
      postBuild: {substituteFrom: [{kind: Secret, name: wiki-db}]},
      sourceRef: {kind: GitRepository, name: flux-system}}
  kubernetes/apps/default/wiki/app/wiki.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: wiki, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: wiki}}
      template:
        metadata: {labels: {app: wiki}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: wiki
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'sleep 8; exec httpd -f -p 8080 -h /www']
            env: [{name: DB_USER, value: "${DB_USER}"}]
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
