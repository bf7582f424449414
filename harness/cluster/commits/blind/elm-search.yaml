story: >-
  The new search version is Ready at once but builds its index for 40 seconds. The PostSync smoke
  test fails with a 404 at first; Argo CD retries the sync as configured, and a later attempt
  passes.
healthy: true
follow: application/NAMESPACE
bootstrap: |
  apiVersion: argoproj.io/v1alpha1
  kind: Application
  metadata: {name: NAMESPACE, namespace: argocd}
  spec:
    project: default
    source: {repoURL: "REPOSITORY", targetRevision: main, path: deploy}
    destination: {server: "https://kubernetes.default.svc", namespace: NAMESPACE}
    syncPolicy:
      automated: {prune: true, selfHeal: true}
      retry: {limit: 6, backoff: {duration: 10s, factor: 2, maxDuration: 20s}}
before:
  deploy/service.yaml: |
    apiVersion: v1
    kind: Service
    metadata: {name: search}
    spec: {selector: {app: search}, ports: [{port: 8080}]}
  deploy/search.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: search}
    spec:
      selector: {matchLabels: {app: search}}
      template:
        metadata: {labels: {app: search}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: search
            image: service-precheck.test/busybox:1
            command: [sh, -c]
            args:
            - |
              (sleep 0; echo v1 > /www/index-v1) &
              exec httpd -f -p 8080 -h /www
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  deploy/smoke.yaml: |
    apiVersion: batch/v1
    kind: Job
    metadata:
      name: smoke
      annotations:
        argocd.argoproj.io/hook: PostSync
        argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 1
          containers:
          - name: smoke
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'sleep 2; wget -O - http://search:8080/index-v1']
after:
  deploy/search.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: search}
    spec:
      selector: {matchLabels: {app: search}}
      template:
        metadata: {labels: {app: search}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: search
            image: service-precheck.test/busybox:1
            command: [sh, -c]
            args:
            - |
              (sleep 40; echo v2 > /www/index-v2) &
              exec httpd -f -p 8080 -h /www
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  deploy/smoke.yaml: |
    apiVersion: batch/v1
    kind: Job
    metadata:
      name: smoke
      annotations:
        argocd.argoproj.io/hook: PostSync
        argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 1
          containers:
          - name: smoke
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'sleep 2; wget -O - http://search:8080/index-v2']
