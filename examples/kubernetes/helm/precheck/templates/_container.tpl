{{/*
The gate's init container. Takes a list of two: the chart's scope, and the values that the README lists.
*/}}
{{- define "precheck.container" -}}
{{- $scope := index . 0 -}}
{{- $gate := index . 1 | default dict -}}
{{- if not (kindIs "string" ($gate.image | default "")) -}}
{{- fail "precheck: image is not a text; write it as REPOSITORY:TAG" -}}
{{- end -}}
{{- range $key := list "targets" "args" "env" "envFrom" "volumeMounts" -}}
{{- if not (kindIs "slice" (get $gate $key | default list)) -}}
{{- fail (printf "precheck: %s is not a list; write each item on its own line, after a hyphen" $key) -}}
{{- end -}}
{{- end -}}
{{- $targets := list -}}
{{- range $at, $_ := $gate.targets -}}
{{- if not (kindIs "string" .) -}}
{{- fail (printf "precheck: item %d of targets is not a text; write it in quotes, as in \"cache:80\"" (add1 $at)) -}}
{{- end -}}
{{- $target := tpl . $scope | trim -}}
{{- if not $target -}}
{{- fail (printf "precheck: the target %q is empty; set its value, or add the target only if you need it, as the chart's README shows" .) -}}
{{- end -}}
{{- $targets = append $targets $target -}}
{{- end -}}
{{- if not $targets -}}
{{- fail "precheck: targets is empty; list at least one target, or remove the gate" -}}
{{- end -}}
- name: {{ tpl ($gate.name | default "precheck" | toString) $scope | required "precheck: name is empty; set its value" | quote }}
  image: {{ tpl ($gate.image | default "service-precheck") $scope | required "precheck: image is empty; set its value" | quote }}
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
    {{- include "precheck.expanded" (list $scope .) | fromJsonArray | toYaml | nindent 4 }}
  {{- end }}
  {{- with $gate.envFrom }}
  envFrom:
    {{- include "precheck.expanded" (list $scope .) | fromJsonArray | toYaml | nindent 4 }}
  {{- end }}
  {{- with $gate.volumeMounts }}
  volumeMounts:
    {{- include "precheck.expanded" (list $scope .) | fromJsonArray | toYaml | nindent 4 }}
  {{- end }}
  resources:
    {{- $gate.resources | default (include "precheck.resources" . | fromYaml) | toYaml | nindent 4 }}
  securityContext:
    {{- $gate.securityContext | default (include "precheck.securityContext" . | fromYaml) | toYaml | nindent 4 }}
{{- end }}

{{/*
A value as JSON, with the templates in its texts expanded. Each text is expanded on its own, because the result may contain
quotes. Takes a list of two: the chart's scope, and the value.
*/}}
{{- define "precheck.expanded" -}}
{{- $scope := index . 0 -}}
{{- $value := index . 1 -}}
{{- if kindIs "string" $value -}}
{{ tpl $value $scope | toJson }}
{{- else if kindIs "slice" $value -}}
[{{ range $at, $item := $value }}{{ if $at }},{{ end }}{{ include "precheck.expanded" (list $scope $item) }}{{ end }}]
{{- else if kindIs "map" $value -}}
{ {{- range $at, $key := keys $value }}{{ if $at }},{{ end }}{{ toJson $key }}:{{ include "precheck.expanded" (list $scope (get $value $key)) }}{{ end -}} }
{{- else -}}
{{ toJson $value }}
{{- end -}}
{{- end }}

{{- define "precheck.resources" -}}
requests: {cpu: 10m, memory: 48Mi}
limits: {memory: 48Mi}
{{- end }}

{{- define "precheck.securityContext" -}}
runAsNonRoot: true
runAsUser: 65532
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
seccompProfile: {type: RuntimeDefault}
{{- end }}
