precheck:
  image: service-precheck
# The image of the shop, which also contains its migrations.
image: shop:1
# The image of the two stand-ins, the catalogue and the frontend.
standInImage: busybox:1.37
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
