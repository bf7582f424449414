---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
spec:
  selector:
    matchLabels: {app: worker}
  template:
    metadata:
      labels: {app: worker}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: worker
          image: busybox:1.37
          command: [sh, -c, "nc -w 2 \"$BROKER\" 5672 </dev/null || { echo \"FATAL: dial tcp $BROKER:5672: connect: connection refused\" >&2; exit 1; }; sleep 1000000"]
          ports: [{name: main, containerPort: 80}]
          envFrom: [{configMapRef: {name: worker-settings}}]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: worker-settings
data:
  BROKER: "rabbitmq"
---
apiVersion: v1
kind: Service
metadata:
  name: rabbitmq
spec:
  selector: {app: rabbitmq}
  ports: [{name: main, port: 5672}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rabbitmq
spec:
  selector:
    matchLabels: {app: rabbitmq}
  template:
    metadata:
      labels: {app: rabbitmq}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: rabbitmq
          image: registry.invalid/rabbitmq:4.0
          command: [sh, -c, "httpd -f -p 5672"]
          ports: [{name: main, containerPort: 5672}]
