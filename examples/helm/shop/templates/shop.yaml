---
# The shop crashes if its tables or columns are missing.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: copy-migrations
          image: {{ .Values.image }}
          command: [cp, -Rf, /app/migrations/., /migrations]
          volumeMounts: [{name: migrations, mountPath: /migrations}]
          securityContext: {{ toJson .Values.securityContext }}
        - name: precheck
          image: {{ .Values.precheck.image }}
          imagePullPolicy: IfNotPresent
          args: ["env(DB_HOST)#migration-dir=/migrations"]
          env: {{- include "shop.env" . | nindent 12 }}
          volumeMounts: [{name: migrations, mountPath: /migrations}]
          securityContext: {{ toJson .Values.securityContext }}
      volumes:
        - {name: migrations, emptyDir: {}}
      containers:
        - name: shop
          image: {{ .Values.image }}
          command: [sh, /app/shop.sh]
          env: {{- include "shop.env" . | nindent 12 }}
          securityContext: {{ toJson .Values.securityContext }}
          readinessProbe:
            exec: {command: [test, -e, /tmp/ready]}
            periodSeconds: 1
