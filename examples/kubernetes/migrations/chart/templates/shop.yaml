---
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
      annotations:
        # The files come from the pod's own image, so each version waits for its own schema.
        service-precheck/wait-for: |
          auto
          env(DATABASE_URL)#migration-dir=/app-image/app/migrations
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      securityContext: {runAsNonRoot: true, runAsUser: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: shop
          image: {{ .Values.image | quote }}
          command: [sh, /app/shop.sh]
          envFrom: [{secretRef: {name: database}}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          readinessProbe:
            exec: {command: [test, -e, /tmp/ready]}
            periodSeconds: 1
