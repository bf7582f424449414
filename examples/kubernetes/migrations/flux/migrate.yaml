---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations:
    # A Job's image cannot change, so Flux must replace the Job.
    kustomize.toolkit.fluxcd.io/force: enabled
spec:
  # After a failure, golang-migrate refuses to run until somebody repairs the database.
  backoffLimit: 0
  template:
    metadata:
      labels: {app: migrate}
      annotations:
        # The Job waits only for the database, never for a migration or for the shop.
        service-precheck/wait-for: env(DATABASE_URL)#role=primary
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: migrate
          image: shop
          command: [sh, /app/migrate.sh]
          envFrom: [{secretRef: {name: database}}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
