apiVersion: apps/v1
kind: Deployment
metadata: {name: prices}
spec:
  selector: {matchLabels: {app: prices}}
  template:
    metadata: {labels: {app: prices}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: prices
          image: busybox:1.37
          command: [sh, -c, exec httpd -f -p 8000]
---
apiVersion: v1
kind: Service
metadata: {name: prices-api}
spec:
  selector: {app: price}
  ports: [{name: http, port: 80, targetPort: 8000}]
