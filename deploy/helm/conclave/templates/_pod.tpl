{{/* The parts that the members' pods share with all others. */}}

{{- define "conclave.podSettings" -}}
# A Service named conclave or conclaved would inject variables that the programs take for options.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
  fsGroupChangePolicy: OnRootMismatch
  {{- range $key, $value := .Values.podSecurityContext }}
  {{- if not (kindIs "invalid" $value) }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end -}}

{{- define "conclave.containerSettings" -}}
image: {{ include "conclave.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* The Secrets that conclavectl needs, as YAML: the name of the directory in /etc/conclave, and that of the Secret or "". */}}
{{- define "conclave.loginSecrets" -}}
tls: {{ ternary (include "conclave.tlsSecret" .) "" .Values.tls.enabled | quote }}
root: {{ ternary (include "conclave.rootSecret" .) "" .Values.auth.enabled | quote }}
{{- end -}}

{{- define "conclave.allSecrets" -}}
{{ include "conclave.loginSecrets" . }}
backup-key: {{ quote .Values.backup.keySecret }}
backup-ca: {{ quote .Values.backup.caSecret }}
backup-credentials: {{ quote .Values.backup.credentialsSecret }}
{{- end -}}

{{/* These two take such a map. A Secret is mounted whole, because the kubelet does not update a subPath. */}}
{{- define "conclave.secretVolumes" -}}
{{- range $directory, $secret := . }}
{{- if $secret }}
- name: {{ $directory }}
  secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
{{- end }}
{{- end }}
{{- end -}}

{{- define "conclave.secretMounts" -}}
{{- range $directory, $secret := . }}
{{- if $secret }}
- {name: {{ $directory }}, mountPath: /etc/conclave/{{ $directory }}, readOnly: true}
{{- end }}
{{- end }}
{{- end -}}

{{/* The variables with which the image's programs log in as root. */}}
{{- define "conclave.loginEnv" -}}
{{- if .Values.tls.enabled }}
- {name: CONCLAVE_SERVER_NAME, value: {{ include "conclave.peersHost" . }}}
- {name: CONCLAVE_CACERT, value: /etc/conclave/tls/ca.crt}
- {name: CONCLAVE_CERT, value: /etc/conclave/tls/tls.crt}
- {name: CONCLAVE_KEY, value: /etc/conclave/tls/tls.key}
{{- end }}
{{- if .Values.auth.enabled }}
- {name: CONCLAVE_USER, value: root}
- {name: CONCLAVE_PASSWORD_FILE, value: /etc/conclave/root/password}
{{- end }}
{{- end -}}

{{- define "conclave.toolResources" -}}
resources:
  requests: {cpu: 10m, memory: 64Mi}
  limits: {memory: 64Mi{{ with .Values.cpuLimit }}, cpu: {{ toJson . }}{{ end }}}
{{- end -}}
