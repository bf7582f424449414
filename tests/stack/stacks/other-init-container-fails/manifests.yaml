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
          args: ["wiki:80"]
      containers:
        - name: web
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: wiki
spec:
  selector: {app: wiki}
  ports: [{name: main, port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: wiki
spec:
  selector:
    matchLabels: {app: wiki}
  template:
    metadata:
      labels: {app: wiki}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["tcp://postgres:5432"]
        - name: fix-permissions
          image: busybox:1.37
          command: [sh, -c, "echo 'chown: /data/uploads: Operation not permitted' >&2; exit 1"]
      containers:
        - name: wiki
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: postgres
spec:
  selector: {app: postgres}
  ports: [{name: main, port: 5432}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: postgres
spec:
  selector:
    matchLabels: {app: postgres}
  template:
    metadata:
      labels: {app: postgres}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: postgres
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 5432"]
          ports: [{name: main, containerPort: 5432}]
