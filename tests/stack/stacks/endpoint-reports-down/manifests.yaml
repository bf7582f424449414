---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["http://api/health.json#json=status:UP"]
      containers:
        - name: web
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: api-pages
data:
  health.json: "{\"status\": \"DEGRADED\"}"
---
apiVersion: v1
kind: Service
metadata:
  name: api
spec:
  selector: {app: api}
  ports: [{name: main, port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: files, configMap: {name: api-pages}}]
      containers:
        - name: api
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80 -h /www"]
          ports: [{name: main, containerPort: 80}]
          volumeMounts: [{name: files, mountPath: /www}]
          readinessProbe: {tcpSocket: {port: main}, periodSeconds: 3}
