{{- $secrets := include "conclave.loginSecrets" . | fromYaml -}}
# Taking a lock through the Service needs TLS, a login and a committed write, and leaves no key behind. `health` then checks every member.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "conclave.fullname" . }}-test
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (include "conclave.toolLabels" . | fromYaml) .Values.podLabels | toJson }}
  annotations: {{ merge (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation") .Values.podAnnotations | toJson }}
spec:
  {{- include "conclave.podSettings" . | nindent 2 }}
  automountServiceAccountToken: false
  restartPolicy: Never
  activeDeadlineSeconds: 120
  containers:
    - name: test
      {{- include "conclave.containerSettings" . | nindent 6 }}
      {{- include "conclave.toolResources" . | nindent 6 }}
      command: [/usr/bin/conclavectl, lock, --wait, 30s, helm-test, --, /usr/bin/conclavectl, health]
      env:
        - {name: CONCLAVECTL_ENDPOINTS, value: "{{ include "conclave.serviceHost" . }}:7400"}
        - {name: CONCLAVECTL_TIMEOUT, value: 45s}
        {{- include "conclave.loginEnv" . | indent 8 }}
      volumeMounts: {{- include "conclave.secretMounts" $secrets | indent 8 }}
  volumes: {{- include "conclave.secretVolumes" $secrets | indent 4 }}
