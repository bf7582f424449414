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
          # The application itself. If it stops answering, only this replica leaves.
          args: ["http://127.0.0.1:8000/#name=shop#interval=2s#on-lost=leave"]
          envFrom:
            - configMapRef: {name: shop-needs}
          ports: [{name: monitor, containerPort: 8081}]
          readinessProbe:
            httpGet: {path: /readyz, port: monitor}
            periodSeconds: 2
          resources:
            requests: {cpu: 10m, memory: 48Mi}
            limits: {memory: 48Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      containers:
        # The application. It needs no probes of its own.
        - name: shop
          image: busybox:1.37
          command: [sh, -c, echo hello >/served/index.html && exec httpd -f -p 8000 -h /served]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: served, mountPath: /served}
      volumes:
        - name: served
          emptyDir: {}
