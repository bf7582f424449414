{{- /* After `helm upgrade --reuse-values`, an older release lacks the value `prometheusRule`. */ -}}
{{- $rule := .Values.prometheusRule | default dict -}}
{{- if $rule.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: service-precheck
  namespace: {{ $rule.namespace | default .Release.Namespace | quote }}
  {{- with $rule.labels }}
  labels: {{- toYaml . | nindent 4 }}
  {{- end }}
spec: {{- .Files.Get "files/alerts.yaml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
