{{- $name := include "conclave.fullname" . -}}
{{- /*
A selector cannot change, those of chart 0.2.0 lack conclave/cluster, and `helm template` cannot see which chart made a set. So only a new
cluster under an alias has it. A StatefulSet manages only the pods that bear its name, so a wider selector takes none from another.
*/ -}}
{{- $exact := ne .Chart.Name "conclave" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}{{ $exact = hasKey .spec.selector.matchLabels "conclave/cluster" }}{{ end -}}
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
  # Kubernetes would update all sets at once, and whether or not another member is down. updater.yaml does it instead.
  updateStrategy: {type: OnDelete}
  minReadySeconds: {{ int .Values.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{ ternary $labels (omit $labels "conclave/cluster") $exact | toJson }}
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
