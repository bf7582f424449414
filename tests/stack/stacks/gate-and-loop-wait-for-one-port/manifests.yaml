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
        command: [sh, -c, 'mkdir -p /tmp/w; echo ok >/tmp/w/index.html; exec httpd -f -p 127.0.0.1:5432 -h /tmp/w']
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
      - name: precheck
        image: registry.example/service-precheck:0.1.0
        args: ['db:5432']
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart}
spec:
  replicas: 1
  selector:
    matchLabels: {app: cart}
  template:
    metadata:
      labels: {app: cart}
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
      - name: wait
        image: busybox:1.37
        command: [sh, -c, until nc -w 1 db 5432 </dev/null; do echo waiting for db; sleep 2; done]
