apiVersion: apps/v1
kind: Deployment
metadata: {name: cache}
spec:
  replicas: 0
  selector:
    matchLabels: {app: cache}
  template:
    metadata:
      labels: {app: cache}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: app
        image: busybox:1.37
        command: [sh, -c, mkdir -p /tmp/w; echo ok >/tmp/w/index.html; exec httpd -f -p 80 -h /tmp/w]
        readinessProbe:
          tcpSocket: {port: 80}
          periodSeconds: 5
---
apiVersion: v1
kind: Service
metadata: {name: cache}
spec:
  selector: {app: cache}
  ports:
  - {port: 6379, targetPort: 6379}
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
        command: [sh, -c, 'echo "WARN could not connect to cache:6379, continuing without cache"; echo "loading /etc/shop.yaml"; echo "FATAL: invalid config: unknown
            field timeot"; exit 1']
