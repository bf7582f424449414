---
apiVersion: v1
kind: Service
metadata:
  name: etcd
spec:
  clusterIP: None
  selector: {app: etcd}
  ports: [{name: main, port: 2380}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  serviceName: etcd
  replicas: 2
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: etcd}
  template:
    metadata:
      labels: {app: etcd}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["etcd-0.etcd", "etcd-1.etcd"]
      containers:
        - name: etcd
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 2380"]
          ports: [{name: main, containerPort: 2380}]
