---
# An application with a monitor as its sidecar, which answers the readiness probes of the pod.
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: 8000}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # The gate: the application starts when its dependencies are ready.
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          envFrom:
            - configMapRef: {name: shop-needs}
          resources:
            requests: {cpu: 10m, memory: 48Mi}
            limits: {memory: 48Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
        # The monitor: it runs as long as the pod, because of this restartPolicy. Keep it last.
        - name: monitor
          image: service-precheck
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command: [precheck, monitor]
          # The application itself.
          args: ["http://127.0.0.1:8000/#name=shop#interval=2s"]
          envFrom:
            - configMapRef: {name: shop-needs}
          ports: [{name: monitor, containerPort: 8081}]
          readinessProbe:
            httpGet: {path: /readyz, port: monitor}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 10m, memory: 48Mi}
            limits: {memory: 48Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      containers:
        # The application. After a restart, it gets no requests until it listens.
        - name: shop
          image: busybox:1.37
          command: [sh, -c, echo hello >/served/index.html && exec httpd -f -p 8000 -h /served]
          startupProbe:
            tcpSocket: {port: 8000}
            periodSeconds: 2
            failureThreshold: 1000000
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: served, mountPath: /served}
      volumes:
        - name: served
          emptyDir: {}
