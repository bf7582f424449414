---
apiVersion: v1
kind: Pod
metadata:
  name: annotated
  annotations:
    service-precheck/wait-for: auto
spec:
  containers:
    - name: app
      # Your application. This one only prints a help text.
      image: service-precheck
      imagePullPolicy: IfNotPresent
      args: ["--help"]
      env:
        # In your application, this comes from a Secret.
        - {name: DATABASE_URL, value: "mysql://app:app-secret@database/shop"}
  restartPolicy: Never
