{{- if .Values.hook.enabled -}}
{{- $fullname := include "conclave.fullname" . -}}
{{- $name := print $fullname "-declare" -}}
{{- $before := "pre-upgrade,pre-rollback" -}}
{{- $after := "post-install,post-upgrade,post-rollback" -}}
{{- $hook := dict "helm.sh/hook-weight" "-1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" -}}
{{- $secrets := include "conclave.allSecrets" . | fromYaml -}}
# These are hooks too, because the release's own resources still have their old contents when the first Job runs.
{{ include "conclave.toolAccount" (list . $name (merge (dict "helm.sh/hook" $before) $hook) false) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.toolLabels" . | nindent 4 }}
  annotations: {{ merge (dict "helm.sh/hook" (print $before "," $after)) $hook | toJson }}
data:
  cluster.toml: |
    {{- include "conclave.declaration" . | nindent 4 }}
{{- range $isFirst := list true false }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ ternary $name (print $fullname "-verify") $isFirst }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.toolLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ ternary $before $after $isFirst }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- if $isFirst }}
  # For a pod that cannot start. One that runs gives up earlier, and so keeps its log.
  activeDeadlineSeconds: {{ add .Values.hook.timeoutSeconds 15 }}
  {{- end }}
  backoffLimit: 0
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions: [{type: DisruptionTarget, status: "True"}]
  template:
    metadata:
      labels: {{ merge (include "conclave.toolLabels" . | fromYaml) (.Values.hook.podLabels | default dict) .Values.podLabels | toJson }}
      annotations: {{ merge (dict) (.Values.hook.podAnnotations | default dict) .Values.podAnnotations | toJson }}
    spec:
      {{- include "conclave.podSettings" . | nindent 6 }}
      serviceAccountName: {{ ternary $name (print $fullname "-updater") $isFirst }}
      restartPolicy: Never
      containers:
        - name: hook
          {{- include "conclave.containerSettings" . | nindent 10 }}
          {{- include "conclave.toolResources" . | nindent 10 }}
          command: [/usr/bin/conclave-kubernetes, {{ ternary "prepare" "verify" $isFirst }}, {{ include "conclave.hookValues" . | quote }}]
          {{- with and $isFirst .Values.backup.credentialsSecret }}
          envFrom: [{secretRef: {name: {{ quote . }}, optional: true}}]
          {{- end }}
          env:
            {{- /* With these, conclaved can check the value `options`. */}}
            {{- include "conclave.serverEnv" . | nindent 12 }}
            {{- include "conclave.loginEnv" . | indent 12 }}
            {{- range .Values.extraEnv }}
            {{- if hasKey . "value" }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
          volumeMounts:
            - {name: declaration, mountPath: /etc/conclave/declaration, readOnly: true}
            {{- include "conclave.secretMounts" $secrets | indent 12 }}
      volumes:
        - name: declaration
          configMap: {name: {{ $name }}}
        {{- include "conclave.secretVolumes" $secrets | replace "}" (printf ", optional: %t}" $isFirst) | indent 8 }}
{{- end }}
{{- end }}
{{- end }}
