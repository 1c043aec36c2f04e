{{- if .Values.tls.certManager.issuerRef -}}
{{- $name := include "conclave.fullname" . -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.labels" . | nindent 4 }}
spec:
  secretName: {{ include "conclave.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  commonName: {{ $name }}-member
  dnsNames: {{ include "conclave.dnsNames" . }}
  duration: {{ quote .Values.tls.certManager.duration }}
  # Members present it to each other as clients, too.
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-client
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-client-tls
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  commonName: {{ $name }}-client
  duration: {{ quote .Values.tls.certManager.duration }}
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
{{- end }}
