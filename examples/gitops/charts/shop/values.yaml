image: mariadb:11.4
password: app-secret
# The annotations of the shop's pods.
podAnnotations: {}
resources:
  limits: {cpu: 200m, memory: 48Mi}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
