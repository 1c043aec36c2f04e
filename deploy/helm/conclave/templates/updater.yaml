{{- $name := printf "%s-updater" (include "conclave.fullname" .) -}}
{{- $labels := set (include "conclave.toolLabels" . | fromYaml) "app.kubernetes.io/component" "updater" -}}
{{- $secrets := include "conclave.loginSecrets" . | fromYaml -}}
{{ include "conclave.toolAccount" (list . $name dict true) }}
---
# Restarts outdated pods one at a time, while all other members serve. The cluster does not depend on it for anything else.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  # Two may run for a moment. They choose the same pod, and the disruption budget admits one eviction.
  replicas: 1
  selector: {matchLabels: {{ toJson $labels }}}
  template:
    metadata:
      labels: {{ merge (dict) $labels .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "conclave.podSettings" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      containers:
        - name: updater
          {{- include "conclave.containerSettings" . | nindent 10 }}
          {{- include "conclave.toolResources" . | nindent 10 }}
          command: [/usr/bin/conclave-kubernetes, update, {{ include "conclave.release" . | quote }}]
          env: {{- include "conclave.loginEnv" . | indent 12 }}
          volumeMounts: {{- include "conclave.secretMounts" $secrets | indent 12 }}
      volumes: {{- include "conclave.secretVolumes" $secrets | indent 8 }}
