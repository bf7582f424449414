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
          args: ["127.0.0.1:5432#timeout=1h#on-timeout=start"]
      containers:
        - name: web
          image: busybox:1.37
          command: [sleep, "1000000"]
        - name: proxy
          image: busybox:1.37
          command: [sh, -c, "httpd -f -p 127.0.0.1:5432"]
