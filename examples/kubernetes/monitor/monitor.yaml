---
# A standalone monitor. To see its status page, run this command and open http://localhost:8081/:
#
#     kubectl port-forward deployment/monitor 8081
apiVersion: apps/v1
kind: Deployment
metadata:
  name: monitor
spec:
  selector:
    matchLabels: {app: monitor}
  template:
    metadata:
      labels: {app: monitor}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: monitor
          image: service-precheck
          imagePullPolicy: IfNotPresent
          command: [precheck, monitor]
          envFrom:
            - configMapRef: {name: shop-needs}
          ports: [{name: monitor, containerPort: 8081}]
          # Not /readyz: you need the status page most while a dependency is down.
          readinessProbe:
            httpGet: {path: /livez, port: monitor}
          resources:
            requests: {cpu: 10m, memory: 48Mi}
            limits: {memory: 48Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
