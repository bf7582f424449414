# The release ships an empty ConfigMap, which a CA injector fills after 50 s.
# A postStart hook that installs the CA fails with "No such file or directory" and gets the container killed, until the volume is refreshed and the back-off ends.
apiVersion: v1
kind: ConfigMap
metadata: {name: trusted-ca}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gateway}
spec:
  replicas: 2
  selector: {matchLabels: {app: gateway}}
  template:
    metadata: {labels: {app: gateway}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: ca, configMap: {name: trusted-ca}}]
      containers:
      - name: gateway
        image: busybox:1.37
        command: [sh, -c, 'httpd -f -p 8080']
        volumeMounts: [{name: ca, mountPath: /ca}]
        lifecycle: {postStart: {exec: {command: [sh, -c, 'cat /ca/ca.crt > /dev/null']}}}
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
