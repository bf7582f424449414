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
          args: ["api:80"]
      containers:
        - name: web
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 80"]
          ports: [{name: main, containerPort: 80}]
---
apiVersion: v1
kind: Secret
metadata:
  name: api-database
stringData:
  url: "postgres://api:Tr0ub4dor-x9@pg.corp.example:5432/shop?sslmode=requir"
  token: "tk-51f0c2d9e7"
---
apiVersion: v1
kind: Service
metadata:
  name: api
spec:
  selector: {app: api}
  ports: [{name: main, port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: api
          image: busybox:1.37
          command: [sh, -c, "echo \"starting with API_TOKEN=$API_TOKEN\"; echo \"FATAL: invalid sslmode in $DATABASE_URL\" >&2; exit 1"]
          ports: [{name: main, containerPort: 80}]
          env:
            - name: DATABASE_URL
              valueFrom: {secretKeyRef: {name: api-database, key: url}}
            - name: API_TOKEN
              valueFrom: {secretKeyRef: {name: api-database, key: token}}
          readinessProbe: {tcpSocket: {port: main}, periodSeconds: 3}
