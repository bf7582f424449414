apiVersion: v1
kind: Service
metadata: {name: locks}
spec: {selector: {app: locks}, ports: [{port: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: locks}
spec:
  selector: {matchLabels: {app: locks}}
  template:
    metadata: {labels: {app: locks}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, emptyDir: {}}]
      containers:
      - name: locks
        image: busybox:1.37
        command:
        - sh
        - -c
        - |
          echo held > /data/lease
          (sleep 88; echo free > /data/lease) &
          httpd -f -p 8080 -h /data
        volumeMounts: [{name: data, mountPath: /data}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
