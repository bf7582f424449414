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
        - name: wait-for-backend
          image: busybox:1.37
          command: [sh, -c, "until nc -w 1 \"$BACKEND_HOST\" \"$BACKEND_PORT\" </dev/null; do echo not yet; sleep 3; done"]
          env: [{name: BACKEND_HOST, value: orders}, {name: BACKEND_PORT, value: "8080"}]
      containers:
        - name: web
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector: {app: orders}
  ports: [{name: main, port: 8080}]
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
      initContainers:
        - name: wait-for-database
          image: busybox:1.37
          command: [sh, -c, "until nc -w 1 \"$DB_HOST\" \"$DB_PORT\" </dev/null; do echo not yet; sleep 3; done"]
          env: [{name: DB_HOST, value: mariadb}, {name: DB_PORT, value: "3306"}]
      containers:
        - name: orders
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 8080"]
          ports: [{name: main, containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata:
  name: mariadb
spec:
  selector: {app: mariadb}
  ports: [{name: main, port: 3306}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mariadb
spec:
  selector:
    matchLabels: {app: mariadb}
  template:
    metadata:
      labels: {app: mariadb}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: mariadb
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 3306"]
          ports: [{name: main, containerPort: 3306}]
          envFrom: [{configMapRef: {name: mariadb-tuning}}]
