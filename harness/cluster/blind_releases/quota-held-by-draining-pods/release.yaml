# The release replaces the blue workers with green ones, but the blue pods fill the quota while they drain for 52 s.
# Green has no pods and reports "exceeded quota" until its controller's next retry, at about 85 s.
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker-blue}
spec:
  replicas: 0
  selector: {matchLabels: {app: worker-blue}}
  template:
    metadata: {labels: {app: worker-blue}}
    spec:
      terminationGracePeriodSeconds: 52
      containers:
      - name: worker
        image: busybox:1.37
        command: [sh, -c, 'httpd -f -p 8080']
        lifecycle: {preStop: {exec: {command: [sh, -c, 'sleep 48']}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker-green}
spec:
  replicas: 2
  selector: {matchLabels: {app: worker-green}}
  template:
    metadata: {labels: {app: worker-green}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: worker
        image: busybox:1.37
        command: [sh, -c, 'httpd -f -p 8080']
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
