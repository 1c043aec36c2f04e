{{- if .Values.networkPolicy.enabled -}}
{{- $servers := include "conclave.serverLabels" . | fromYaml | toJson -}}
# Only incoming connections are limited: the chart cannot know the addresses of DNS, the API server and the bucket.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "conclave.fullname" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.labels" . | nindent 4 }}
spec:
  podSelector: {matchLabels: {{ $servers }}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7401}]
      from:
        - podSelector: {matchLabels: {{ $servers }}}
    # A member joins through the client port. The hook of any chart version is admitted, because it runs under the policy of the previous revision.
    - ports: [{port: 7400}, {port: 2379}]
      from:
        - podSelector: {matchLabels: {{ $servers }}}
        - podSelector: {matchLabels: {{ omit (include "conclave.toolLabels" . | fromYaml) "conclave/cluster" | toJson }}}
        {{- if (.Values.fleetLock).enabled }}
        - podSelector: {matchLabels: {{ set (fromJson $servers) "app.kubernetes.io/name" "locksmith-fleetlock" | toJson }}}
        {{- end }}
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
    {{- /* A rule with an empty `from` would admit everybody. */}}
    {{- with .Values.networkPolicy.metrics }}
    - ports: [{port: 2381}]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
