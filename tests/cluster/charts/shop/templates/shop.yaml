---
# This application crashes unless it can use its database.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "{{ .Release.Name }}"
spec:
  selector:
    matchLabels: {app: "{{ .Release.Name }}"}
  template:
    metadata:
      labels: {app: "{{ .Release.Name }}"}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: shop
          image: debian:12
          command: [sh, -ec]
          args:
            - |
              mariadb --no-defaults -h "$DB_HOST" -u "$DB_USER" -p"$DB_PASSWORD" "$DB_NAME" -e 'SELECT 1'
              echo connected
              exec sleep infinity
          env:
            - {name: DB_HOST, value: database}
            - {name: DB_NAME, value: shop}
            - {name: DB_USER, value: app}
            - name: DB_PASSWORD
              valueFrom: {secretKeyRef: {name: login, key: password}}
