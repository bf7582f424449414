story: >-
  The commit restarts a slow proxy and changes only the values file of the queue release; the
  chart keeps its version. The release stays Ready on the old values until the proxy is up, and
  Helm does not wait for the StatefulSet, whose pods then roll one by one.
healthy: true
follow: helmrelease/queue
bootstrap: |
  apiVersion: source.toolkit.fluxcd.io/v1
  kind: GitRepository
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, url: "REPOSITORY", ref: {branch: main}}
  ---
  apiVersion: kustomize.toolkit.fluxcd.io/v1
  kind: Kustomization
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, prune: true, path: ./clusters/home,
    sourceRef: {kind: GitRepository, name: flux-system}}
before:
  clusters/home/layers.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: infra, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./infra,
      wait: true, timeout: 5m,
      sourceRef: {kind: GitRepository, name: flux-system}}
    ---
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: apps, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./apps/queue,
      dependsOn: [{name: infra}],
      sourceRef: {kind: GitRepository, name: flux-system}}
  infra/proxy.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: proxy, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: proxy}}
      template:
        metadata: {labels: {app: proxy}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: proxy
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  apps/queue/kustomization.yaml: |
    resources: [release.yaml]
    namespace: NAMESPACE
    configMapGenerator: [{name: queue-values, files: [values.yaml]}]
    configurations: [kustomizeconfig.yaml]
  apps/queue/kustomizeconfig.yaml: |
    nameReference:
    - {kind: ConfigMap, version: v1, fieldSpecs: [{kind: HelmRelease, path: spec/valuesFrom/name}]}
  apps/queue/release.yaml: |
    apiVersion: helm.toolkit.fluxcd.io/v2
    kind: HelmRelease
    metadata: {name: queue, namespace: NAMESPACE}
    spec:
      interval: 10m
      chart: {spec: {chart: ./charts/queue, sourceRef: {kind: GitRepository, name: flux-system}}}
      upgrade: {disableWait: true}
      valuesFrom: [{kind: ConfigMap, name: queue-values}]
  apps/queue/values.yaml: |
    replaySeconds: 1
  charts/queue/Chart.yaml: |
    apiVersion: v2
    name: queue
    version: 1.0.0
  charts/queue/templates/queue.yaml: |
    apiVersion: v1
    kind: Service
    metadata: {name: queue}
    spec: {clusterIP: None, selector: {app: queue}, ports: [{port: 8080}]}
    ---
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: queue}
    spec:
      replicas: 2
      serviceName: queue
      selector: {matchLabels: {app: queue}}
      template:
        metadata: {labels: {app: queue}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: queue
            image: service-precheck.test/busybox:1
            command: [sh, -c]
            args:
            - |
              echo replaying journal; sleep {{ .Values.replaySeconds }}
              exec httpd -f -p 8080 -h /www
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
after:
  infra/proxy.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: proxy, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: proxy}}
      template:
        metadata: {labels: {app: proxy}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: proxy
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'sleep 15; exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  apps/queue/values.yaml: |
    replaySeconds: 20
