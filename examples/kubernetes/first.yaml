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
      args: ["auto"]
      env:
        # The same variables as in the application.
        - {name: DATABASE_URL, value: "mysql://app:app-secret@database/shop"}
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
