apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  replicas: 1
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: app
        image: busybox:1.37
        command: [sh, -c, mkdir -p /tmp/w; echo ok >/tmp/w/index.html; exec httpd -f -p 5432 -h /tmp/w]
        readinessProbe:
          tcpSocket: {port: 5432}
          periodSeconds: 5
        env:
        - name: P
          valueFrom:
            secretKeyRef: {name: db, key: p}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports:
  - {port: 5432, targetPort: 5432}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 1
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: app
        image: busybox:1.37
        command: [sh, -c, mkdir -p /tmp/w; echo ok >/tmp/w/index.html; exec httpd -f -p 80 -h /tmp/w]
        readinessProbe:
          tcpSocket: {port: 80}
          periodSeconds: 5
      initContainers:
      - name: migrate
        image: busybox:1.37
        command: [sh, -c, nc -w 1 $DB_HOST 5432 </dev/null]
        env:
        - {name: DB_HOST, value: db}
