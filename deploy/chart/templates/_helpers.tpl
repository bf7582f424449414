{{- define "service-precheck.namespaceSelector" -}}
{{- if not .Values.enabled -}}
{matchExpressions: [{key: kubernetes.io/metadata.name, operator: DoesNotExist}]}
{{- else if .Values.namespaces -}}
{matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: {{ toJson .Values.namespaces }}}]}
{{- else -}}
{}
{{- end -}}
{{- end -}}
