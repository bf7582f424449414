apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  replicas: 1
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: app
        image: busybox:1.37
        command: [sh, -c, mkdir -p /tmp/w; echo ok >/tmp/w/index.html; exec httpd -f -p 80 -h /tmp/w]
        lifecycle:
          postStart:
            exec:
              command: [sh, -c, echo cannot register; exit 7]
        readinessProbe:
          tcpSocket: {port: 80}
          periodSeconds: 5
