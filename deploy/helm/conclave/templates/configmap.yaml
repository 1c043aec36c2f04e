{{- $peers := include "conclave.peersHost" . -}}
{{- $members := list -}}
{{- range include "conclave.pods" (include "conclave.sets" . | fromYaml).member | fromJsonArray -}}
{{- $members = append $members (printf "%s=%s.%s:7401" . . $peers) -}}
{{- end -}}
{{- $standbys := list -}}
{{- range $component := list "spare" "replica" -}}
{{- range include "conclave.pods" (get (include "conclave.sets" $ | fromYaml) $component) | fromJsonArray -}}
{{- $standbys = append $standbys (printf "%s=%s.%s:7401" . . $peers) -}}
{{- end -}}
{{- end -}}
# The options that count only when a member starts. They are not in the pod template, so a change restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "conclave.fullname" . | quote }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.labels" . | nindent 4 }}
data:
  CONCLAVED_MEMBERS: {{ join "," $members | quote }}
  {{- with $standbys }}
  CONCLAVED_STANDBY_MEMBERS: {{ slice . 0 (min 9 (len .)) | join "," | quote }}
  {{- end }}
  {{- with .Values.restoreFrom }}
  CONCLAVED_RESTORE_FROM: {{ quote . }}
  {{- end }}
  {{- if .Values.recovery.from }}
  CONCLAVED_RECOVER_FROM: {{ include "conclave.survivor" . | quote }}
  CONCLAVED_RECOVERY_ID: {{ include "conclave.text" .Values.recovery.id | quote }}
  {{- end }}
