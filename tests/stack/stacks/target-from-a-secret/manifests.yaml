---
apiVersion: v1
kind: Secret
metadata:
  name: shop-database
stringData:
  url: "postgresql://shop:c0rrect-h0rse@ledger:5432/shop"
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
          args: ["$(DATABASE_URL)"]
          env:
            - name: DATABASE_URL
              valueFrom: {secretKeyRef: {name: shop-database, key: url}}
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: ledger
spec:
  selector: {app: ledger}
  ports: [{name: main, port: 5432}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ledger
spec:
  selector:
    matchLabels: {app: ledger}
  template:
    metadata:
      labels: {app: ledger}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: ledger
          image: registry.invalid/postgres:17.2
          command: [sh, -c, "httpd -f -p 5432"]
          ports: [{name: main, containerPort: 5432}]
