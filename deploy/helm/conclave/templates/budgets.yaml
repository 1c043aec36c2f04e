{{- range $component, $set := include "conclave.sets" . | fromYaml }}
{{- if $set.count }}
---
# Each StatefulSet has its own budget, so that a spare or a replica that is down does not block the eviction of a voter.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $set.name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "conclave.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "conclave.serverLabels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
{{- end }}
{{- end }}
