# A backup agent must share a node with the last replica of a StatefulSet, whose replicas start one by one with a 30 s pause.
# The agent is unschedulable for about 100 s, while every other existing pod is ready nearly all the time.
apiVersion: v1
kind: Service
metadata: {name: store}
spec: {clusterIP: None, selector: {app: store}, ports: [{port: 8080}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  serviceName: store
  replicas: 4
  minReadySeconds: 30
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: store
        image: busybox:1.37
        command: [sh, -c, 'httpd -f -p 8080']
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: backup-agent}
spec:
  selector: {matchLabels: {app: backup-agent}}
  template:
    metadata: {labels: {app: backup-agent}}
    spec:
      terminationGracePeriodSeconds: 1
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: store-3}}
      containers:
      - name: agent
        image: busybox:1.37
        command: [sh, -c, 'httpd -f -p 8080']
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
