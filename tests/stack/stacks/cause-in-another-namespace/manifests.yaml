---
apiVersion: v1
kind: Namespace
metadata:
  name: elsewhere
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["db.elsewhere.svc:5432"]
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: db
  namespace: elsewhere
spec:
  selector: {app: db}
  ports: [{name: main, port: 5432}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: db
  namespace: elsewhere
spec:
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: db
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 5432"]
          ports: [{name: main, containerPort: 5432}]
          envFrom: [{secretRef: {name: db-superuser}}]
