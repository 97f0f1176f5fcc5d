{{- $labels := include "reknit.labels" . }}
{{- $strategy := .Values.updateStrategy | default "RollingUpdate" }}
{{- /* Scaling restarts no pod. Any other change is taken for one that does. */}}
{{- $checksum := list .Chart.Version (omit .Values "replicas" "rolloutPolicy") | toJson | sha256sum }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "reknit.name" .) }}
{{- if and .Release.IsUpgrade (eq $strategy "RollingUpdate") (ne $checksum (dig "metadata" "annotations" "checksum/values" "" $installed)) }}
{{- include "reknit.refuseUnsafeRollout" . }}
{{- end }}
{{- $host := printf "$(POD_NAME).%s" (include "reknit.domain" .) }}
{{- $listen := .Values.listenAddress }}
{{- if and (contains ":" $listen) (not (hasPrefix "[" $listen)) }}{{ $listen = printf "[%s]" $listen }}{{ end }}
{{- $retention := include "reknit.defaultRetention" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "reknit.name" . }}
  labels: {{ $labels }}
  annotations: { checksum/values: {{ quote $checksum }} }
spec:
  replicas: {{ include "reknit.replicas" . }}
  serviceName: {{ include "reknit.name" . }}-peers
  # The first start needs all members. Updates still take one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ $strategy }}
    rollingUpdate: {{ ternary "null" "{ partition: 0 }" (eq $strategy "OnDelete") }}
  minReadySeconds: 5
  selector:
    matchLabels: {{ include "reknit.selector" . }}
  template:
    metadata:
      labels: {{ merge (fromJson $labels) (.Values.podLabels | default dict) | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- with include "reknit.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      # The variables of a Service named etcd would be taken for flags.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
        {{- with .Values.podSecurityContext }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      topologySpreadConstraints:
        {{- if .Values.zones }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{ include "reknit.selector" . }}
        # The first three remain after scaling down, so a replaced one should not join another of them.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "reknit.selector" . }}
            matchExpressions:
              - { key: apps.kubernetes.io/pod-index, operator: In, values: ["0", "1", "2"] }
        {{- end }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "reknit.selector" . }}
      containers:
        - name: member
          image: {{ quote .Values.image }}
          args:
            - node
            - --self-heal
            - --name=$(POD_NAME)
            - --initial-cluster=$(MEMBERS)
            - --data-dir=/var/lib/reknit/{{ .Values.storage.directory }}
            - --advertise-client-urls=https://{{ $host }}:2379
            - --listen-client-urls=https://{{ $listen }}:2379
            - --listen-peer-urls=https://{{ $listen }}:2380
            - --listen-metrics-urls=http://{{ $listen }}:2381
            - --secret-file=/etc/reknit/cluster/secret
            {{- range list "" "peer-" }}
            - --{{ . }}cert-file=/etc/reknit/tls/tls.crt
            - --{{ . }}key-file=/etc/reknit/tls/tls.key
            - --{{ . }}trusted-ca-file=/etc/reknit/tls/ca.crt
            - --{{ . }}client-cert-auth
            {{- end }}
            # DNS learns the address of a new pod late. Peers also prove the secret.
            - --peer-skip-client-san-verification
            {{- with .Values.backup }}
            {{- $to := . }}
            {{- if kindIs "map" . }}{{ $to = toString .to }}{{ end }}
            {{- $volumes := ternary "^/var/lib/reknit(/|$)" "^(/var/lib/reknit|/backup)(/|$)" (empty $.Values.backupClaim) }}
            {{- if and (hasPrefix "/" $to) (not (regexMatch $volumes $to)) }}
            {{- fail (printf "the backup folder %s is on no lasting volume: set backupClaim and choose a folder below /backup, or name a bucket" $to) }}
            {{- end }}
            - {{ printf "--continuous-backup=%s" (toJson .) | quote }}
            {{- end }}
            {{- if and $retention (not .Values.extraEnvFrom) }}
            - --auto-compaction-retention={{ $retention }}
            {{- end }}
            {{- range .Values.flags }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: MEMBERS
              valueFrom:
                configMapKeyRef: { name: {{ include "reknit.name" . }}-members, key: members }
            # It is a variable, because an older image would refuse the flag.
            - { name: ETCD_DIRECTORY_RECORD, value: {{ eq .Values.storage.directory "member" | ternary "follow" "write" }} }
            {{- if .Values.zones }}
            - name: ETCD_FAILURE_DOMAIN
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
            {{- end }}
            # These are for the commands of  kubectl exec .
            - { name: REKNIT_ENDPOINTS, value: "https://{{ $host }}:2379" }
            - { name: REKNIT_SECRET_FILE, value: /etc/reknit/cluster/secret }
            - { name: ETCDCTL_CACERT, value: /etc/reknit/tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /etc/reknit/tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /etc/reknit/tls/tls.key }
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom:
            {{- if $retention }}
            - configMapRef: { name: {{ include "reknit.name" $ }}-defaults }
            {{- end }}
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # It passes once the data are loaded, and never gives up: a restart would help no member that waits or loads.
          startupProbe:
            httpGet: { port: metrics, path: /livez/serializable_read }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1000000000
          # It fails only for a process that hangs, and needs neither data nor peers.
          livenessProbe:
            httpGet: { port: metrics, path: "/livez?exclude=serializable_read" }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
          readinessProbe:
            httpGet: { port: metrics, path: /readyz }
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.resources }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/reknit }
            - { name: tmp, mountPath: /tmp }
            - { name: tls, mountPath: /etc/reknit/tls, readOnly: true }
            - { name: cluster, mountPath: /etc/reknit/cluster, readOnly: true }
            {{- if .Values.backupSecret }}
            - { name: backup-secret, mountPath: /etc/reknit/backup, readOnly: true }
            {{- end }}
            {{- if .Values.backupClaim }}
            - { name: backup, mountPath: /backup }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: tls
          secret: { secretName: {{ .Values.tlsSecret | default (printf "%s-tls" (include "reknit.name" .)) }} }
        - name: cluster
          secret: { secretName: {{ .Values.clusterSecret | default (printf "%s-secret" (include "reknit.name" .)) }} }
        {{- with .Values.backupSecret }}
        - name: backup-secret
          secret: { secretName: {{ . }} }
        {{- end }}
        {{- with .Values.backupClaim }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ . }} }
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
