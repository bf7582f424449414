---
# A first try: a pod that waits for a service that does not exist yet.
#
#     kubectl apply -f first.yaml
#     kubectl logs first -c precheck --follow     # it waits for "cache"
#     kubectl create service clusterip cache --tcp=80
#
# As soon as the service exists, its name resolves, and the application starts.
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
      # The application. Here the same image prints its help text and ends.
      image: service-precheck
      imagePullPolicy: IfNotPresent
      args: ["--help"]
  restartPolicy: Never
