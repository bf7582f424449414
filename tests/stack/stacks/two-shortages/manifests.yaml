apiVersion: apps/v1
kind: Deployment
metadata: {name: render}
spec:
  selector: {matchLabels: {app: render}}
  template:
    metadata: {labels: {app: render}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: render
          image: busybox:1.37
          command: [sh, -c, exec httpd -f -p 8000]
          resources: {limits: {cpu: 500, vendor.test/card: 1}}
