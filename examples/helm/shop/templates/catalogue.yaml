---
apiVersion: v1
kind: Service
metadata:
  name: catalogue
spec:
  selector: {app: catalogue}
  ports: [{port: 80, targetPort: 8000}]
---
# A stand-in for an application that needs the database.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: catalogue
spec:
  selector:
    matchLabels: {app: catalogue}
  template:
    metadata:
      labels: {app: catalogue}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: precheck
          image: {{ .Values.precheck.image }}
          imagePullPolicy: IfNotPresent
          args: ["auto"]
          env: {{- include "shop.env" . | nindent 12 }}
          securityContext: {{ toJson .Values.securityContext }}
      containers:
        - name: catalogue
          image: {{ .Values.standInImage }}
          command: [sh, -c, echo ok >/dev/shm/healthz && exec httpd -f -p 8000 -h /dev/shm]
          env: {{- include "shop.env" . | nindent 12 }}
          securityContext: {{ toJson .Values.securityContext }}
