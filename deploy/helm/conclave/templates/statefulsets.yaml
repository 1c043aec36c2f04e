{{- $name := include "conclave.fullname" . -}}
{{- range $component, $set := include "conclave.sets" . | fromYaml }}
{{- if $set.count }}
{{- with $ }}
{{- $labels := set (include "conclave.serverLabels" . | fromYaml) "app.kubernetes.io/component" $component }}
{{- $pod := include "conclave.memberPod" (list . $component) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $set.name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "conclave.labels" . | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  annotations:
    # The next upgrade compares this to see whether it restarts the pods.
    checksum/pod: {{ sha256sum $pod | quote }}
spec:
  replicas: {{ $set.count }}
  serviceName: {{ $name }}-peers
  # No pod is ready without a majority, so none can wait for the one before it.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{ toJson $labels }}
  template: {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.volume.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ toJson .Values.volume.size }}}
{{- end }}
{{- end }}
{{- end }}
