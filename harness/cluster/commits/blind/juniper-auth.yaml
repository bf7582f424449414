story: >-
  The production values make the signer run as a normal user, but its key file is readable by root
  only. The sync succeeds; the init container of the new pod keeps failing while the old pod still
  serves.
healthy: false
cause: '[Pp]ermission denied'
follow: application/NAMESPACE
bootstrap: |
  apiVersion: argoproj.io/v1alpha1
  kind: Application
  metadata: {name: NAMESPACE, namespace: argocd}
  spec:
    project: default
    source: {repoURL: "REPOSITORY", targetRevision: main, path: charts/auth,
      helm: {releaseName: auth, valueFiles: [values-prod.yaml]}}
    destination: {server: "https://kubernetes.default.svc", namespace: NAMESPACE}
    syncPolicy:
      automated: {prune: true, selfHeal: true}
before:
  charts/auth/Chart.yaml: |
    apiVersion: v2
    name: auth
    version: 1.0.0
  charts/auth/values.yaml: |
    runAsUser: 0
    replicas: 1
  charts/auth/values-prod.yaml: |
    replicas: 2
  charts/auth/templates/key.yaml: |
    apiVersion: v1
    kind: Secret
    metadata: {name: signing-key}
    data: {signing.key: {{ "only-a-test" | b64enc | quote }} }
  charts/auth/templates/signer.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: signer}
    spec:
      replicas: {{ .Values.replicas }}
      selector: {matchLabels: {app: signer}}
      template:
        metadata: {labels: {app: signer}}
        spec:
          terminationGracePeriodSeconds: 1
          securityContext:
            runAsUser: {{ .Values.runAsUser }}
          initContainers:
          - name: fingerprint
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'wc -c /keys/signing.key > /www/fingerprint']
            volumeMounts: [{name: key, mountPath: /keys}, {name: www, mountPath: /www}]
          volumes: [{name: www, emptyDir: {}},
            {name: key, secret: {secretName: signing-key, defaultMode: 256}}]
          containers:
          - name: signer
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
after:
  charts/auth/values-prod.yaml: |
    replicas: 2
    runAsUser: 1000
