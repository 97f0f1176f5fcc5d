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
{{- range until (int (include "reknit.replicas" .)) }}
{{- $name := printf "%s-%d" (include "reknit.name" $) . }}
{{- if not (include "reknit.isReady" (lookup "v1" "Pod" $.Release.Namespace $name)) }}
{{- $down = append $down $name }}
{{- else if $down }}
{{- fail (printf "this upgrade would restart %s while %s is not ready, which may cost the quorum. Wait for that pod, or add --set updateStrategy=OnDelete and delete the pods yourself, that one first" $name (first $down)) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "reknit.replicas" -}}
{{ kindIs "invalid" .Values.replicas | ternary 3 .Values.replicas }}
{{- end }}

{{/* It is empty if the values set a retention, or count it in revisions. */}}
{{- define "reknit.defaultRetention" -}}
{{- $given := toJson (list .Values.flags .Values.extraEnv) }}
{{- if not (regexMatch "(?i)auto.compaction.(retention|mode(=|\",\"|\",\"value\":\")revision)" $given) }}1h{{ end }}
{{- end }}

{{/* A removed member is never ready. Any other pod may still be a member, so only a number that was given on purpose may drop it. */}}
{{- define "reknit.refuseShrinking" -}}
{{- $name := include "reknit.name" . }}
{{- $replicas := int (include "reknit.replicas" .) }}
{{- $listed := dig "data" "members" "" (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-members" $name)) }}
{{- $before := ternary (len (splitList "," $listed)) 0 (ne $listed "") }}
{{- $isGiven := not (kindIs "invalid" .Values.replicas) }}
{{- range untilStep $replicas $before 1 }}
{{- $pod := printf "%s-%d" $name . }}
{{- if or (not $isGiven) (include "reknit.isReady" (lookup "v1" "Pod" $.Release.Namespace $pod)) }}
{{- fail (printf "this upgrade would go from %d pods to %d while %s may still be a member, which would leave its vote missing. Add --reuse-values or --set replicas=%d. To shrink, remove the members first, wait until their pods are not ready, and set replicas; see docs/containers.md" $before $replicas $pod $before) }}
{{- end }}
{{- end }}
{{- $claim := printf "data-%s-%d" $name $replicas }}
{{- if and (not $isGiven) (eq $before 0) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) }}
{{- fail (printf "the claim %s shows that this store had more than %d members. Give their present number with --set replicas=N" $claim $replicas) }}
{{- end }}
{{- end }}

{{- define "reknit.isReady" -}}
{{- range dig "status" "conditions" list . }}
{{- if and (eq .type "Ready") (eq .status "True") (not $.metadata.deletionTimestamp) }}yes{{ end }}
{{- end }}
{{- end }}
