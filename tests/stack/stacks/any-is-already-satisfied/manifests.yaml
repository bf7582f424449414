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
          args: ["any(cache-a:6379, cache-b:6379)", "orders:80"]
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: cache-a
spec:
  selector: {app: cache-a}
  ports: [{name: main, port: 6379}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cache-a
spec:
  selector:
    matchLabels: {app: cache-a}
  template:
    metadata:
      labels: {app: cache-a}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: cache-a
          image: registry.invalid/cache:7
          command: [sh, -c, "httpd -f -p 6379"]
          ports: [{name: main, containerPort: 6379}]
---
apiVersion: v1
kind: Service
metadata:
  name: cache-b
spec:
  selector: {app: cache-b}
  ports: [{name: main, port: 6379}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cache-b
spec:
  selector:
    matchLabels: {app: cache-b}
  template:
    metadata:
      labels: {app: cache-b}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: cache-b
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 6379"]
          ports: [{name: main, containerPort: 6379}]
---
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector: {app: orders}
  ports: [{name: main, port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: orders
          image: "registry.invalid/orders:${TAG}"
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
