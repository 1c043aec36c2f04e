{{- define "conclave.testContainer" -}}
{{ include "conclave.containerSettings" . }}
{{ include "conclave.toolResources" . }}
env:
  - {name: CONCLAVECTL_ENDPOINTS, value: "{{ include "conclave.serviceHost" . }}:7400"}
  - {name: CONCLAVECTL_TIMEOUT, value: 45s}
  {{- include "conclave.loginEnv" . | indent 2 }}
volumeMounts: {{- include "conclave.loginSecrets" . | fromYaml | include "conclave.secretMounts" | indent 2 }}
{{- end -}}

{{- $isOpen := not (or .Values.auth.enabled (and .Values.tls.enabled .Values.tls.clientCertAuth)) -}}
{{- $secrets := include "conclave.loginSecrets" . | fromYaml -}}
# Taking a lock through the Service needs TLS, a login and a committed write, and leaves no key behind. `doctor` then checks every member.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "conclave.fullname" . }}-test
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (include "conclave.toolLabels" . | fromYaml) (.Values.hook.podLabels | default dict) .Values.podLabels | toJson }}
  annotations: {{ merge (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" "helm.sh/hook-output-log-policy" "hook-failed") (.Values.hook.podAnnotations | default dict) .Values.podAnnotations | toJson }}
spec:
  {{- include "conclave.podSettings" . | nindent 2 }}
  automountServiceAccountToken: false
  restartPolicy: Never
  activeDeadlineSeconds: 120
  {{- if .Values.auth.enabled }}
  # While access control is off, any login succeeds, so a cluster that lacks root would pass the other check.
  initContainers:
    - name: root-exists
      command: [/usr/bin/conclavectl, user, show, root]
      {{- include "conclave.testContainer" . | nindent 6 }}
  {{- end }}
  containers:
    - name: test
      command: [/usr/bin/conclavectl, lock, --wait, 30s, helm-test, --, /usr/bin/conclavectl, doctor]
      # The chart does not know how many zones there are. The log names the risks that it finds.
      args: [--accept=zone-at-risk{{ if not .Values.backup.to }}, --accept=no-backup{{ end }}{{ if $isOpen }}, --accept=open-access{{ end }}]
      {{- include "conclave.testContainer" . | nindent 6 }}
  volumes: {{- include "conclave.secretVolumes" $secrets | indent 4 }}
