---
# The gate and the monitors read their targets from this variable, one per line.
apiVersion: v1
kind: ConfigMap
metadata:
  name: shop-needs
data:
  PRECHECK_TARGETS: |
    http://cache.namespace.svc/ready#name=cache
