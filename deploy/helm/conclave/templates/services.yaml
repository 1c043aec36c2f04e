{{- $name := include "conclave.fullname" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Members must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: {{- include "conclave.serverLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 7400, targetPort: client}
    - {name: peer, port: 7401, targetPort: peer}
    - {name: http, port: 2379, targetPort: http}
    - {name: metrics, port: 2381, targetPort: metrics}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "conclave.serverLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 7400, targetPort: client}
    - {name: http, port: 2379, targetPort: http}
