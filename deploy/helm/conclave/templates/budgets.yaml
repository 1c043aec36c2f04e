{{- $name := include "conclave.fullname" . -}}
{{- /* Any member or spare may vote at this moment, so they share one budget. Replicas never do. */ -}}
{{- $budgets := dict $name (list "member" "spare") -}}
{{- if .Values.replicas }}{{ $_ := set $budgets (print $name "-replica") (list "replica") }}{{ end -}}
{{- range $budget, $components := $budgets }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $budget }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "conclave.labels" $ | nindent 4 }}
spec:
  # Not maxUnavailable, which leaves a StatefulSet out of its count while that has no pod.
  minAvailable: {{ sub (ternary (add $.Values.members $.Values.spares) $.Values.replicas (eq $budget $name)) 1 }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "conclave.serverLabels" $ | nindent 6 }}
    matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: {{ toJson $components }}}]
{{- end }}
