apiVersion: apps/v1
kind: Deployment
metadata: {name: mailer}
spec:
  selector: {matchLabels: {app: mailer}}
  template:
    metadata: {labels: {app: mailer}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: smtp-credentials, secret: {secretName: mailer-login}}]
      containers:
        - name: mailer
          image: busybox:1.37
          command: [sh, -c, exec httpd -f -p 8000]
          volumeMounts: [{name: smtp-credentials, mountPath: /login}]
