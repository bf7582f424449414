---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: consumer
spec:
  selector:
    matchLabels: {app: consumer}
  template:
    metadata:
      labels: {app: consumer}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["tcp://kafka-0.kafka:9092", "tcp://kafka-2.kafka:9092"]
      containers:
        - name: consumer
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: kafka
spec:
  clusterIP: None
  selector: {app: kafka}
  ports: [{name: main, port: 9092}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka
spec:
  serviceName: kafka
  replicas: 1
  selector:
    matchLabels: {app: kafka}
  template:
    metadata:
      labels: {app: kafka}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: kafka
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 9092"]
          ports: [{name: main, containerPort: 9092}]
