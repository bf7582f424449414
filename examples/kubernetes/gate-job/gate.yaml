---
# This Job is complete when all its targets are ready. Flux, Argo CD and Helm can wait for that.
apiVersion: batch/v1
kind: Job
metadata:
  name: dependencies
  annotations:
    # A Job's pod template is immutable. With these annotations, Flux and Argo CD replace the Job.
    kustomize.toolkit.fluxcd.io/force: enabled
    argocd.argoproj.io/sync-options: Force=true,Replace=true
    # The targets are not in these manifests, so precheck lint need not look for them.
    service-precheck/ignore: missing
spec:
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      containers:
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          args: ["http://cache/ready"]
          resources:
            requests: {cpu: 10m, memory: 48Mi}
            limits: {memory: 48Mi}
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
