---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: registry.example/service-precheck:0.1.0
          args: ["mailer:25"]
      containers:
        - name: web
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Secret
metadata:
  name: smtp-login
stringData:
  username: "mailer"
  password: "s3cr3t-pigeon"
---
apiVersion: v1
kind: Service
metadata:
  name: mailer
spec:
  selector: {app: mailer}
  ports: [{name: main, port: 25}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mailer
spec:
  selector:
    matchLabels: {app: mailer}
  template:
    metadata:
      labels: {app: mailer}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: mailer
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 25"]
          ports: [{name: main, containerPort: 25}]
          env:
            - name: SMTP_PASSWORD
              valueFrom: {secretKeyRef: {name: smtp-login, key: smtp-password}}
