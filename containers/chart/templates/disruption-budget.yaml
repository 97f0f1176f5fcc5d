apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "reknit.name" . }}
  labels: {{ include "reknit.labels" . }}
spec:
  # A shard with three replicas can spare only one, however many members there are.
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "reknit.selector" . }}
