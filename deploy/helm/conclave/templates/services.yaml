{{- $name := include "conclave.fullname" . -}}
{{- /* A mesh would take the name http for HTTP/1.1 without TLS, but the port serves gRPC too. */ -}}
{{- $etcd := ternary "https" "tcp" .Values.tls.enabled -}}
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
    - {name: client, port: 7400, targetPort: client, appProtocol: tcp}
    - {name: peer, port: 7401, targetPort: peer, appProtocol: tcp}
    - {name: http, port: 2379, targetPort: http, appProtocol: {{ $etcd }}}
    - {name: metrics, port: 2381, targetPort: metrics, appProtocol: http}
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
    - {name: client, port: 7400, targetPort: client, appProtocol: tcp}
    - {name: http, port: 2379, targetPort: http, appProtocol: {{ $etcd }}}
