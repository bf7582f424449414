story: >-
  The commit adds a cache that loads for 40 seconds and makes the orders service need it at start.
  The new orders pod exits several times and goes into CrashLoopBackOff, then comes up once the
  cache answers.
healthy: true
follow: kustomization/apps
bootstrap: |
  apiVersion: source.toolkit.fluxcd.io/v1
  kind: GitRepository
  metadata: {name: flux-system, namespace: NAMESPACE}
  spec: {interval: 10m, url: "REPOSITORY", ref: {branch: main}}
  ---
  apiVersion: kustomize.toolkit.fluxcd.io/v1
  kind: Kustomization
  metadata: {name: apps, namespace: NAMESPACE}
  spec: {interval: 10m, prune: true, path: ./apps,
    sourceRef: {kind: GitRepository, name: flux-system}}
before:
  apps/orders.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: orders, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: orders}}
      template:
        metadata: {labels: {app: orders}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: orders
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
after:
  apps/cache.yaml: |
    apiVersion: v1
    kind: Service
    metadata: {name: cache, namespace: NAMESPACE}
    spec: {selector: {app: cache}, ports: [{port: 8080}]}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: cache, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: cache}}
      template:
        metadata: {labels: {app: cache}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: cache
            image: service-precheck.test/busybox:1
            command: [sh, -c]
            args:
            - |
              echo loading snapshot; sleep 40; echo ok > /www/ping
              exec httpd -f -p 8080 -h /www
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  apps/orders.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: orders, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: orders}}
      template:
        metadata: {labels: {app: orders}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: orders
            image: service-precheck.test/busybox:1
            command: [sh, -c]
            args:
            - |
              wget -q -O /dev/null http://cache:8080/ping ||
                { echo "FATAL: cannot connect to cache:8080"; exit 1; }
              exec httpd -f -p 8080 -h /www
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
