{{- define "service-precheck.namespaceSelector" -}}
{{- if not .Values.enabled -}}
{matchExpressions: [{key: kubernetes.io/metadata.name, operator: DoesNotExist}]}
{{- else if .Values.namespaces -}}
{matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: {{ toJson .Values.namespaces }}}]}
{{- else -}}
{}
{{- end -}}
{{- end -}}

{{- /*
With a cluster, Helm, Flux and Argo CD list each of its kinds, and so also v1/Pod.
`helm template` lists no kinds. Only then does the value `beta` decide, so that an old
`beta: true` does not keep a release on the beta API.
*/ -}}
{{- define "service-precheck.apiVersion" -}}
{{- $apis := .Capabilities.APIVersions -}}
{{- if $apis.Has "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy" -}}
admissionregistration.k8s.io/v1
{{- else if $apis.Has "admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy" -}}
admissionregistration.k8s.io/v1beta1
{{- else if $apis.Has "v1/Pod" -}}
{{- fail "this cluster has no MutatingAdmissionPolicy, which needs Kubernetes 1.36, or the beta API of 1.34 or 1.35; use the kustomize Component in deploy/component instead" -}}
{{- else -}}
admissionregistration.k8s.io/{{ ternary "v1beta1" "v1" .Values.beta }}
{{- end -}}
{{- end -}}
