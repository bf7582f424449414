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
          args: ["api:80"]
      containers:
        - name: web
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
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
      initContainers:
        - name: sql-proxy
          image: busybox:1.37
          command: [sh, -c, "echo 'no credentials, retrying' >&2; sleep 1000000"]
          restartPolicy: Always
          startupProbe: {tcpSocket: {port: 5432}, periodSeconds: 3, failureThreshold: 3}
      containers:
        - name: api
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
