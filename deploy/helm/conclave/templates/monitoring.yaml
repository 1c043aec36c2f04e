{{- $name := include "conclave.fullname" . -}}
{{- if .Values.monitoring.prometheus.enabled }}
{{- $labels := merge (dict) .Values.monitoring.prometheus.labels (include "conclave.labels" . | fromYaml) | toJson }}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{- include "conclave.serverLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        - {action: replace, targetLabel: component, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]}
{{- /* Each rule is limited to this release's job, or every release would raise the alerts of all the others too. */}}
{{- $rules := .Files.Get "files/conclave.rules.yml" | fromYaml }}
{{- range $rules.groups }}
  {{- range .rules }}
    {{- $selector := printf "job=%q" $job }}
    {{- /* A pod that is gone or Pending is no target, so it has no `up`. */}}
    {{- if eq (get . "alert") "ConclaveMemberMissing" }}
      {{- $_ := set . "expr" (printf "%s or count by (job) (up{}) < %d" .expr (add $.Values.members $.Values.spares $.Values.replicas)) }}
    {{- end }}
    {{- $expression := regexReplaceAll `job="conclave",? *` .expr "" }}
    {{- $expression = regexReplaceAll `\b(conclave_\w+)([^\w{]|$)` $expression "${1}{}${2}" }}
    {{- $expression = $expression | replace "{" (printf "{%s," $selector) | replace ",}" "}" }}
    {{- $_ := set . "expr" $expression }}
    {{- $_ := set . "labels" (merge (dict "namespace" $.Release.Namespace "job" $job) .labels) }}
  {{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec: {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (dict) .Values.monitoring.dashboard.labels (include "conclave.labels" . | fromYaml) | toJson }}
data:
  conclave.json: {{ .Files.Get "files/conclave.json" | toJson }}
{{- end }}
