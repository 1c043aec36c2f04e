{{/* Names and labels. Members store their names and addresses, so none of these may change between versions of the chart. */}}

{{- define "conclave.fullname" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-conclave" .Release.Name) (contains "conclave" .Release.Name)) -}}
{{- end -}}

{{/* The name of the headless Service. It resolves to all pods, ready or not, and each pod has a name below it. */}}
{{- define "conclave.peersHost" -}}
{{ include "conclave.fullname" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "conclave.serviceHost" -}}
{{ include "conclave.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The three StatefulSets, as YAML, by their component label. */}}
{{- define "conclave.sets" -}}
{{- $name := include "conclave.fullname" . -}}
member: {name: {{ quote $name }}, count: {{ int .Values.members }}, zones: {{ .Values.zones | default list | toJson }}}
spare: {name: {{ $name }}-spare, count: {{ int .Values.spares }}, zones: {{ .Values.spareZones | default .Values.zones | default list | toJson }}}
replica: {name: {{ $name }}-replica, count: {{ int .Values.replicas }}, zones: {{ .Values.replicaZones | default .Values.zones | default list | toJson }}}
{{- end -}}

{{/* The pods of one entry of conclave.sets, as a JSON list. A pod's name is its member's name. */}}
{{- define "conclave.pods" -}}
{{- $pods := list -}}
{{- range until (int .count) }}{{ $pods = append $pods (printf "%s-%d" $.name .) }}{{ end -}}
{{- toJson $pods -}}
{{- end -}}

{{- define "conclave.image" -}}
{{- with .Values.image -}}
{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end -}}
{{- end -}}

{{/* A token has at most 64 characters. */}}
{{- define "conclave.token" -}}
{{- $token := printf "%s.%s" (include "conclave.fullname" .) .Release.Namespace -}}
{{- if gt (len $token) 64 }}{{ trunc 47 $token }}-{{ sha256sum $token | trunc 16 }}{{ else }}{{ $token }}{{ end -}}
{{- end -}}

{{/* One release may hold several clusters, as subcharts. */}}
{{- define "conclave.clusterLabels" -}}
app.kubernetes.io/instance: {{ quote .Release.Name }}
conclave/cluster: {{ include "conclave.fullname" . | quote }}
{{- end -}}

{{/* Selects all pods that run conclaved. */}}
{{- define "conclave.serverLabels" -}}
app.kubernetes.io/name: conclave
{{ include "conclave.clusterLabels" . }}
{{- end -}}

{{/* Selects the pods of the hooks, the updater and the test, which the Services must not select. */}}
{{- define "conclave.toolLabels" -}}
app.kubernetes.io/name: conclavectl
{{ include "conclave.clusterLabels" . }}
{{- end -}}

{{/* For resources only: a version in a pod's labels would restart it, and in a claim template it would block upgrades. */}}
{{- define "conclave.labels" -}}
{{ include "conclave.serverLabels" . }}
app.kubernetes.io/version: {{ quote .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* Each source has a Secret of its own name, so that two of them never write to the same one. */}}
{{- define "conclave.tlsSecret" -}}
{{- $suffix := ternary "tls" "issued-tls" (empty .Values.tls.certManager.issuerRef) -}}
{{- .Values.tls.existingSecret | default (printf "%s-%s" (include "conclave.fullname" .) $suffix) -}}
{{- end -}}

{{- define "conclave.generatesCertificates" -}}
{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) (not .Values.tls.certManager.issuerRef) }}true{{ end -}}
{{- end -}}

{{- define "conclave.rootSecret" -}}
{{- .Values.auth.existingSecret | default (printf "%s-root" (include "conclave.fullname" .)) -}}
{{- end -}}

{{/* The names in the members' certificate, as a JSON list. The wildcard lets the cluster grow without a new certificate. */}}
{{- define "conclave.dnsNames" -}}
{{- $name := include "conclave.fullname" . -}}
{{- $peers := include "conclave.peersHost" . -}}
{{- $short := list $name (printf "%s.%s" $name .Release.Namespace) (printf "%s.%s.svc" $name .Release.Namespace) "localhost" -}}
{{- concat (list (printf "*.%s" $peers) $peers (include "conclave.serviceHost" .)) $short .Values.tls.extraDnsNames | toJson -}}
{{- end -}}

{{/* A value as a flag takes it. Helm reads numbers from files as floats, which would print as 1e+06. */}}
{{- define "conclave.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end -}}
{{- end -}}
