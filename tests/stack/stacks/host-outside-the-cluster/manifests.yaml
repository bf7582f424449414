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
          args: ["billing:80"]
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: billing
spec:
  selector: {app: billing}
  ports: [{name: main, port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
spec:
  selector:
    matchLabels: {app: billing}
  template:
    metadata:
      labels: {app: billing}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["api.payments.invalid:443"]
      containers:
        - name: billing
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
