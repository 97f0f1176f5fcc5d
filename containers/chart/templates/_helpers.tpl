{{- define "reknit.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- define "reknit.selector" -}}
{ app.kubernetes.io/name: reknit, app.kubernetes.io/instance: {{ quote .Release.Name }} }
{{- end }}

{{- define "reknit.labels" -}}
{{ merge (include "reknit.selector" . | fromYaml) (.Values.commonLabels | default dict) | toJson }}
{{- end }}

{{- define "reknit.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (ternary (include "reknit.name" $) "" (.create | default false)) }}{{ end }}
{{- end }}

{{- define "reknit.domain" -}}
{{ include "reknit.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* A rollout restarts the pods from the highest down, and does not look at those below. So no ready pod may lie above one that is down. */}}
{{- define "reknit.refuseUnsafeRollout" -}}
{{- $down := list }}
{{- range until (int .Values.replicas) }}
{{- $name := printf "%s-%d" (include "reknit.name" $) . }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $name }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if not $isReady }}
{{- $down = append $down $name }}
{{- else if $down }}
{{- fail (printf "this upgrade would restart %s while %s is not ready, which may cost the quorum. Wait for that pod, or add --set updateStrategy=OnDelete and delete the pods yourself, that one first" $name (first $down)) }}
{{- end }}
{{- end }}
{{- end }}
