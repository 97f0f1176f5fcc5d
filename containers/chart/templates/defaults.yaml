{{- if and .Values.extraEnvFrom (include "reknit.defaultRetention" .) }}
# The chart cannot look into extraEnvFrom, and a flag would override it. So the default comes before it in the container's envFrom.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "reknit.name" . }}-defaults
  labels: {{ include "reknit.labels" . }}
data:
  ETCD_AUTO_COMPACTION_RETENTION: {{ include "reknit.defaultRetention" . }}
{{- end }}
