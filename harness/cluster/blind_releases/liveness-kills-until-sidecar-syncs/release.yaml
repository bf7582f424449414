# A search server listens only once a sidecar in the same pod has copied its index, which takes 90 s on first start.
# Until then its liveness probe keeps killing it (exit 137, CrashLoopBackOff), while the sidecar is still starting.
apiVersion: apps/v1
kind: Deployment
metadata: {name: search}
spec:
  selector: {matchLabels: {app: search}}
  template:
    metadata: {labels: {app: search}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: index, emptyDir: {}}]
      containers:
      - name: server
        image: busybox:1.37
        command: [sh, -c, 'until test -f /index/complete; do sleep 1; done; httpd -f -p 8080']
        volumeMounts: [{name: index, mountPath: /index}]
        livenessProbe: {tcpSocket: {port: 8080}, initialDelaySeconds: 3, periodSeconds: 2, failureThreshold: 3}
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
      - name: index-sync
        image: busybox:1.37
        command: [sh, -c, 'echo copying index; sleep 90; touch /index/complete; while true; do sleep 3600; done']
        volumeMounts: [{name: index, mountPath: /index}]
        readinessProbe: {exec: {command: [sh, -c, 'test -f /index/complete']}, periodSeconds: 2}
