---
apiVersion: v1
kind: Pod
metadata:
  name: annotated
  annotations:
    service-precheck/wait-for: |
      cache
spec:
  containers:
    - name: app
      # Your application. This one only prints a help text.
      image: service-precheck
      imagePullPolicy: IfNotPresent
      args: ["--help"]
  restartPolicy: Never
