{{- if .Values.hook.enabled -}}
{{- $name := printf "%s-declare" (include "conclave.fullname" .) -}}
{{- $events := include "conclave.hookEvents" . -}}
{{- $secrets := include "conclave.loginSecrets" . | fromYaml -}}
# This is a hook too, because the release's own resources still have their old contents when the Job runs.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.toolLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  cluster.toml: |
    {{- include "conclave.declaration" . | nindent 4 }}
---
# Declares the members, and waits until all others have left the cluster. Only then does Helm scale the StatefulSets.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.toolLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    checksum/declaration: {{ include "conclave.declaration" . | sha256sum | quote }}
spec:
  # The deadline deletes a running pod with its log. Attempts are therefore shorter, and one that failed shows what it waited for.
  activeDeadlineSeconds: {{ int .Values.hook.timeoutSeconds }}
  backoffLimit: 100
  # Exit code 2 is an invalid setting, which no retry repairs.
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {operator: In, values: [2]}
  template:
    metadata:
      labels: {{ merge (include "conclave.toolLabels" . | fromYaml) .Values.podLabels | toJson }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "conclave.podSettings" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: declare
          {{- include "conclave.containerSettings" . | nindent 10 }}
          {{- include "conclave.toolResources" . | nindent 10 }}
          command: [/usr/bin/conclavectl, cluster, apply, --wait, /etc/conclave/declaration/cluster.toml]
          env:
            - {name: CONCLAVECTL_ENDPOINTS, value: "{{ include "conclave.peersHost" . }}:7400"}
            - {name: CONCLAVECTL_TIMEOUT, value: {{ div .Values.hook.timeoutSeconds 2 | min 60 | max 1 }}s}
            {{- include "conclave.loginEnv" . | indent 12 }}
          volumeMounts:
            - {name: declaration, mountPath: /etc/conclave/declaration, readOnly: true}
            {{- include "conclave.secretMounts" $secrets | indent 12 }}
      volumes:
        - name: declaration
          configMap: {name: {{ $name }}}
        {{- include "conclave.secretVolumes" $secrets | indent 8 }}
{{- end }}
