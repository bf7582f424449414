---
# A pod that meets the Pod Security level "restricted". The gate reads its targets from a ConfigMap. The
# targets include a group and an HTTP endpoint that needs a token. The tests use the same memory limit.
apiVersion: v1
kind: ConfigMap
metadata:
  name: shop-targets
data:
  targets: |
    # One target per line. This is a comment.
    mysql-read.shop.svc:3306
    quorum(zk-0.zk.shop.svc:2181, zk-1.zk.shop.svc:2181, zk-2.zk.shop.svc:2181)#name=zookeeper
    https://api.shop.svc/healthz#json=status:UP#token-file=/run/secrets/api/token#ca=/run/secrets/api/ca.crt
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  # Set the timeout here, not in the gate. Kubernetes then reports a stuck rollout, and restarts nothing.
  progressDeadlineSeconds: 1200
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args: [--from, /needs/targets]
          resources:
            requests: {cpu: 10m, memory: 48Mi}
            limits: {memory: 48Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: needs, mountPath: /needs, readOnly: true}
            - {name: api-token, mountPath: /run/secrets/api, readOnly: true}
      containers:
        - name: shop
          image: shop:1 # your application
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      volumes:
        - name: needs
          configMap: {name: shop-targets}
        - name: api-token # with the keys token and ca.crt
          secret: {secretName: api-token}
