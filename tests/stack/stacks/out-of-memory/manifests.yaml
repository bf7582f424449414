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
          args: ["catalog:80"]
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: catalog
spec:
  selector: {app: catalog}
  ports: [{name: main, port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: catalog
spec:
  selector:
    matchLabels: {app: catalog}
  template:
    metadata:
      labels: {app: catalog}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: catalog
          image: busybox:1.37
          command: [sh, -c, "echo loading the index; sleep 2; x=0123456789abcdef; n=; while [ ${#n} -lt 21 ]; do x=$x$x; n=$n.; done; httpd -f -p 80; echo stopped"]
          ports: [{name: main, containerPort: 80}]
          resources: {limits: {memory: 16Mi}}
          readinessProbe: {tcpSocket: {port: main}, periodSeconds: 3}
