apiVersion: apps/v1
kind: Deployment
metadata:
  name: any
spec:
  template:
    spec:
      initContainers:
        - name: precheck
          image: service-precheck
          imagePullPolicy: IfNotPresent
          env:
            - name: PRECHECK_TARGETS
              value: replaced by the content of the file targets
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
