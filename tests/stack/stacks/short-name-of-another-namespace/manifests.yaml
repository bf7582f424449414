---
apiVersion: v1
kind: Namespace
metadata:
  name: elsewhere
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cart
spec:
  selector:
    matchLabels: {app: cart}
  template:
    metadata:
      labels: {app: cart}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["redis:6379"]
      containers:
        - name: cart
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: redis
  namespace: elsewhere
spec:
  selector: {app: redis}
  ports: [{name: main, port: 6379}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis
  namespace: elsewhere
spec:
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: redis
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 6379"]
          ports: [{name: main, containerPort: 6379}]
