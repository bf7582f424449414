apiVersion: v1
kind: ResourceQuota
metadata: {name: team}
spec: {hard: {pods: "2"}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker-blue}
spec:
  replicas: 2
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
