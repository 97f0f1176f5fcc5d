{{- if .Values.rolloutPolicy }}
{{- $name := printf "%s.%s.reknit-rollout" (include "reknit.name" .) .Release.Namespace }}
# The StatefulSet controller deletes pods instead of evicting them, so the disruption budget does not hold it. This policy does.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{ include "reknit.labels" . }}
spec:
  paramKind: { apiVersion: policy/v1, kind: PodDisruptionBudget }
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    objectSelector:
      matchLabels: {{ include "reknit.selector" . }}
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE] }
  matchConditions:
    - name: by-the-controller
      expression: request.userInfo.username in ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']
    - name: of-a-ready-pod
      expression: has(oldObject.status.conditions) && oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  validations:
    - expression: params.status.disruptionsAllowed > 0
      message: another member is not ready, so the rollout waits
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{ include "reknit.labels" . }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  paramRef:
    name: {{ include "reknit.name" . }}
    namespace: {{ quote .Release.Namespace }}
    parameterNotFoundAction: Allow
{{- end }}
