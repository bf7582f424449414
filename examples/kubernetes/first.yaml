---
apiVersion: v1
kind: Pod
metadata:
  name: first
spec:
  initContainers:
    - name: precheck
      image: service-precheck
      imagePullPolicy: IfNotPresent
      args: ["cache"]
  containers:
    - name: app
      # Your application. This one only prints a help text.
      image: service-precheck
      imagePullPolicy: IfNotPresent
      args: ["--help"]
  restartPolicy: Never
