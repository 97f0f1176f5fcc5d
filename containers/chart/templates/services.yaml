apiVersion: v1
kind: Service
metadata:
  name: {{ include "reknit.name" . }}
  labels: {{ include "reknit.labels" . }}
spec:
  selector: {{ include "reknit.selector" . }}
  ports:
    - { name: client, port: 2379, targetPort: client }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "reknit.name" . }}-peers
  labels: {{ include "reknit.labels" . }}
spec:
  clusterIP: None
  # A member becomes ready only after its peers have reached it.
  publishNotReadyAddresses: true
  selector: {{ include "reknit.selector" . }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: metrics, port: 2381, targetPort: metrics }
