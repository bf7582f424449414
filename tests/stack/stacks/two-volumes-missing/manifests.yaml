apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  replicas: 1
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: app
        image: busybox:1.37
        command: [sh, -c, mkdir -p /tmp/w; echo ok >/tmp/w/index.html; exec httpd -f -p 80 -h /tmp/w]
        volumeMounts:
        - {name: a, mountPath: /a}
        - {name: b, mountPath: /b}
        readinessProbe:
          tcpSocket: {port: 80}
          periodSeconds: 5
      volumes:
      - name: a
        secret: {secretName: tls}
      - name: b
        configMap: {name: conf}
