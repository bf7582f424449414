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
          args: ["reports:8080"]
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: reports
spec:
  selector: {app: reports}
  ports: [{name: main, port: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: reports
spec:
  selector:
    matchLabels: {app: reports}
  template:
    metadata:
      labels: {app: reports}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: reports
          image: busybox:1.37
          command: [sh, -c, "echo warming up, this takes two minutes; sleep 120; httpd -f -p 8080"]
          ports: [{name: main, containerPort: 8080}]
          livenessProbe: {tcpSocket: {port: main}, initialDelaySeconds: 4, periodSeconds: 3, failureThreshold: 2}
          readinessProbe: {tcpSocket: {port: main}, periodSeconds: 3}
