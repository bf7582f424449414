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
          args: ["quorum(tcp://zk-0.zk:2181, tcp://zk-1.zk:2181, tcp://zk-2.zk:2181)", "orders:80"]
      containers:
        - name: shop
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: zk
spec:
  clusterIP: None
  selector: {app: zk}
  ports: [{name: main, port: 2181}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zk
spec:
  serviceName: zk
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: zk}
  template:
    metadata:
      labels: {app: zk}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: zk
          image: busybox:1.37
          command: [sh, -c, "case $HOSTNAME in zk-2) echo \"FATAL: corrupt snapshot\" >&2; exit 14;; esac; httpd -f -p 2181"]
          ports: [{name: main, containerPort: 2181}]
          readinessProbe: {tcpSocket: {port: main}, periodSeconds: 3}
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
      priorityClassName: business-critical
      containers:
        - name: orders
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
