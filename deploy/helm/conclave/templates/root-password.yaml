{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) -}}
{{- $name := include "conclave.rootSecret" . -}}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name -}}
{{- if and .Values.restoreFrom (not $kept) -}}
{{- fail "restoreFrom brings back the backup's users, whose root would not have a newly generated password; put root's password in a Secret and set auth.existingSecret" -}}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, and are of no use without the password.
    helm.sh/resource-policy: keep
# A tool that renders the chart without access to the cluster gets an error, and cannot overwrite the only copy.
immutable: true
data:
  password: {{ if $kept }}{{ quote $kept.data.password }}{{ else }}{{ randAlphaNum 32 | b64enc | quote }}{{ end }}
{{- end }}
