{{- if and .Values.enabled (not .Values.skipImageCheck) -}}
# The policy itself runs no pod. Without this hook, an image that cannot be pulled would pass the
# upgrade, and then block each new pod with a gate. Argo CD runs it as a PreSync hook.
apiVersion: batch/v1
kind: Job
metadata:
  name: service-precheck-image-check
  namespace: {{ .Release.Namespace | quote }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    # A failed Job stays until the next attempt, so that you can see why it has failed.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  # This deadline ends the Job if its pod is rejected or finds no node. It deletes the pod.
  activeDeadlineSeconds: 120
  # Helm does not remove a failed hook at a rollback or an uninstallation.
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      # A mesh's sidecar would keep the Job running.
      labels: {sidecar.istio.io/inject: "false"}
      annotations: {linkerd.io/inject: disabled}
    spec:
      # This deadline keeps the pod, so that `kubectl describe` shows the registry's error.
      activeDeadlineSeconds: 60
      restartPolicy: Never
      automountServiceAccountToken: false
      nodeSelector: {kubernetes.io/os: linux}
      {{- with .Values.pullSecret }}
      imagePullSecrets: [{name: {{ quote . }}}]
      {{- end }}
      containers:
        - name: image-check
          image: {{ .Values.image | quote }}
          imagePullPolicy: IfNotPresent
          args: [--version]
          # A ResourceQuota may require requests and limits.
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {cpu: 100m, memory: 64Mi}
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
{{- end }}
