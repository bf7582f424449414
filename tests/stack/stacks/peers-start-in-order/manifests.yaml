---
apiVersion: v1
kind: Service
metadata:
  name: zk
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: zk}
  ports: [{name: main, port: 2888}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zk
spec:
  serviceName: zk
  replicas: 3
  selector:
    matchLabels: {app: zk}
  template:
    metadata:
      labels: {app: zk}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["zk-0.zk", "zk-1.zk", "zk-2.zk"]
      containers:
        - name: zk
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 2888"]
          ports: [{name: main, containerPort: 2888}]
