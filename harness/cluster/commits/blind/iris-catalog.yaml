story: >-
  The overlay adds a team label to everything, selectors included. The API server refuses the new
  Deployment selector and Argo CD keeps retrying, while the old pods stay healthy and the changed
  Service no longer selects them.
healthy: false
cause: 'immutable'
follow: application/NAMESPACE
bootstrap: |
  apiVersion: argoproj.io/v1alpha1
  kind: Application
  metadata: {name: NAMESPACE, namespace: argocd}
  spec:
    project: default
    source: {repoURL: "REPOSITORY", targetRevision: main, path: overlays/prod}
    destination: {server: "https://kubernetes.default.svc", namespace: NAMESPACE}
    syncPolicy:
      automated: {prune: true, selfHeal: true}
before:
  base/kustomization.yaml: |
    resources: [catalog.yaml, service.yaml]
  base/catalog.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: catalog}
    spec:
      selector: {matchLabels: {app: catalog}}
      template:
        metadata: {labels: {app: catalog}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: catalog
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  base/service.yaml: |
    apiVersion: v1
    kind: Service
    metadata: {name: catalog}
    spec: {selector: {app: catalog}, ports: [{port: 8080}]}
  overlays/prod/kustomization.yaml: |
    resources: [../../base]
    replicas: [{name: catalog, count: 2}]
after:
  overlays/prod/kustomization.yaml: |
    resources: [../../base]
    replicas: [{name: catalog, count: 2}]
    labels: [{pairs: {team: retail}, includeSelectors: true}]
