story: >-
  The commit turns a shared ConfigMap into a generated one, which gives its name a hash, and
  updates the mailer. The mailer is in another Kustomization and still asks for the pruned plain
  name, so its new pod cannot start although every Flux object is Ready.
healthy: false
cause: 'smtp-settings.*(not found|not exist|missing)|(missing|no ConfigMap).*smtp-settings'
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
  spec: {interval: 10m, prune: true, path: ./clusters/prod,
    sourceRef: {kind: GitRepository, name: flux-system}}
before:
  clusters/prod/layers.yaml: |
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: settings, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./settings,
      wait: true,
      sourceRef: {kind: GitRepository, name: flux-system}}
    ---
    apiVersion: kustomize.toolkit.fluxcd.io/v1
    kind: Kustomization
    metadata: {name: apps, namespace: NAMESPACE}
    spec: {interval: 10m, prune: true, path: ./apps,
      dependsOn: [{name: settings}],
      sourceRef: {kind: GitRepository, name: flux-system}}
  settings/kustomization.yaml: |
    resources: [smtp.yaml]
  settings/smtp.yaml: |
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: smtp-settings, namespace: NAMESPACE}
    data: {SENDER: shop}
  apps/mailer.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: mailer, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: mailer}}
      template:
        metadata: {labels: {app: mailer}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: mailer
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            env: [{name: VERSION, value: v1}]
            envFrom: [{configMapRef: {name: smtp-settings}}]
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
  apps/site.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: site, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: site}}
      template:
        metadata: {labels: {app: site}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: site
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
after:
  settings/kustomization.yaml: |
    namespace: NAMESPACE
    configMapGenerator: [{name: smtp-settings, envs: [smtp.env]}]
  settings/smtp.yaml: null
  settings/smtp.env: |
    SENDER=shop
    RETRIES=3
  apps/mailer.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: mailer, namespace: NAMESPACE}
    spec:
      selector: {matchLabels: {app: mailer}}
      template:
        metadata: {labels: {app: mailer}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: www, emptyDir: {}}]
          containers:
          - name: mailer
            image: service-precheck.test/busybox:1
            command: [sh, -c, 'exec httpd -f -p 8080 -h /www']
            env: [{name: VERSION, value: v2}]
            envFrom: [{configMapRef: {name: smtp-settings}}]
            volumeMounts: [{name: www, mountPath: /www}]
            readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
