---
# A pod that waits for the wrong port, for trying `precheck lint` together with shop.yaml.
apiVersion: v1
kind: Pod
metadata:
  name: report
spec:
  initContainers:
    - name: wait
      image: busybox:1.37
      command: [sh, -c, "until nc -z db 5433; do sleep 1; done"]
  containers:
    - name: report
      image: report:1
