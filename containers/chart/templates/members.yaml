{{- $replicas := int (include "reknit.replicas" .) }}
{{- if lt $replicas 3 }}
{{- fail "replicas must be at least 3, because a member heals from a majority of the others" }}
{{- end }}
{{- include "reknit.refuseShrinking" . }}
{{- $members := list }}
{{- range until $replicas }}
{{- $name := printf "%s-%d" (include "reknit.name" $) . }}
{{- $members = append $members (printf "%s=https://%s.%s:2380" $name $name (include "reknit.domain" $)) }}
{{- end }}
# The list is not part of the pod template. So scaling restarts no pod, and every container starts with the present list.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "reknit.name" . }}-members
  labels: {{ include "reknit.labels" . }}
data:
  members: {{ join "," $members | quote }}
