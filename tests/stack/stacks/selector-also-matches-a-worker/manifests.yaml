---
apiVersion: v1
kind: Service
metadata:
  name: api
spec:
  selector: {app: store}
  ports: [{name: main, port: 80, targetPort: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  selector:
    matchLabels: {app: store, role: api}
  template:
    metadata:
      labels: {app: store, role: api}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: api
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 8080"]
          ports: [{name: main, containerPort: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: worker
spec:
  selector:
    matchLabels: {app: store, role: worker}
  template:
    metadata:
      labels: {app: store, role: worker}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: worker
          image: busybox:1.37
          command: [sleep, "1000000"]
