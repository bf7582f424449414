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
          env: &env
            - {name: DB_HOST, value: db}
            - {name: DB_PORT, value: "5432"}
            - {name: DB_USER, value: shop}
            - {name: DB_PASSWORD, value: hunter2hunter2}
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          env: *env
---
apiVersion: v1
kind: Service
metadata:
  name: db
spec:
  selector: {app: db}
  ports: [{name: main, port: 5432}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: db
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
          envFrom: [{secretRef: {name: db-accounts}}]
