{{/*
The gate's init container. Takes a list of two: the chart's scope, and the values that the README lists.
*/}}
{{- define "precheck.container" -}}
{{- $scope := index . 0 -}}
{{- $gate := index . 1 | default dict -}}
{{- $targets := list -}}
{{- range $gate.targets -}}
{{- $target := tpl . $scope | trim -}}
{{- if $target -}}
{{- $targets = append $targets $target -}}
{{- else if not (regexMatch "^\\s*{{-?\\s*if " .) -}}
{{- fail (printf "precheck: the target %q is empty; set its value, or put the target into an if" .) -}}
{{- end -}}
{{- end -}}
{{- if not $targets -}}
{{- fail "precheck: targets is empty; list at least one target, or remove the gate" -}}
{{- end -}}
- name: {{ $gate.name | default "precheck" }}
  image: {{ $gate.image | default "service-precheck" }}
  imagePullPolicy: {{ $gate.imagePullPolicy | default "IfNotPresent" }}
  args:
    {{- range $gate.args }}
    - {{ . | quote }}
    {{- end }}
    {{- range $targets }}
    - {{ . | quote }}
    {{- end }}
  {{- with $gate.env }}
  env:
    {{- tpl (toYaml .) $scope | nindent 4 }}
  {{- end }}
  {{- with $gate.envFrom }}
  envFrom:
    {{- tpl (toYaml .) $scope | nindent 4 }}
  {{- end }}
  {{- with $gate.volumeMounts }}
  volumeMounts:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  resources:
    {{- $gate.resources | default (include "precheck.resources" . | fromYaml) | toYaml | nindent 4 }}
  securityContext:
    {{- $gate.securityContext | default (include "precheck.securityContext" . | fromYaml) | toYaml | nindent 4 }}
{{- end }}

{{- define "precheck.resources" -}}
requests: {cpu: 10m, memory: 16Mi}
limits: {memory: 16Mi}
{{- end }}

{{- define "precheck.securityContext" -}}
runAsNonRoot: true
runAsUser: 65532
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
seccompProfile: {type: RuntimeDefault}
{{- end }}
