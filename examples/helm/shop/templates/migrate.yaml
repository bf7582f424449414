---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job's image cannot change, so each release needs a new Job.
  name: migrate-{{ .Release.Revision }}
spec:
  # After a failure, golang-migrate refuses to run until somebody repairs the database.
  backoffLimit: 0
  template:
    metadata:
      labels: {app: migrate}
    spec:
      restartPolicy: Never
      initContainers:
        - name: precheck
          image: {{ .Values.precheck.image }}
          imagePullPolicy: IfNotPresent
          args: ["env(DB_HOST)#role=primary"]
          env: {{- include "shop.env" . | nindent 12 }}
          securityContext: {{ toJson .Values.securityContext }}
      containers:
        - name: migrate
          image: {{ .Values.image }}
          command: [sh, /app/migrate.sh]
          env:
            {{- include "shop.env" . | nindent 12 }}
            - name: DATABASE_URL
              value: mysql://$(DB_USER):$(DB_PASSWORD)@tcp($(DB_HOST):$(DB_PORT))/$(DB_NAME)
          securityContext: {{ toJson .Values.securityContext }}
