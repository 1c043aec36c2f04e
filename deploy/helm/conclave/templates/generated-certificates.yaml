{{- if include "conclave.generatesCertificates" . -}}
{{- $name := include "conclave.fullname" . -}}
{{- $keptAuthority := lookup "v1" "Secret" .Release.Namespace (printf "%s-ca" $name) -}}
{{- $authority := "" -}}
{{- if $keptAuthority -}}
  {{- $authority = buildCustomCert (get $keptAuthority.data "tls.crt") (get $keptAuthority.data "tls.key") -}}
{{- else if lookup "v1" "Secret" .Release.Namespace (printf "%s-tls" $name) -}}
  {{- fail (printf "the Secret %s-tls exists, but its authority %s-ca does not; set tls.existingSecret=%s-tls to keep the certificate" $name $name $name) -}}
{{- else -}}
  {{- $authority = genCA (printf "%s-ca" $name) 7300 -}}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-ca
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "conclave.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
immutable: true
data:
  tls.crt: {{ b64enc $authority.Cert }}
  tls.key: {{ b64enc $authority.Key }}
{{- $members := dict "secret" "tls" "subject" "member" "hosts" (include "conclave.dnsNames" . | fromJsonArray) }}
{{- $clients := dict "secret" "client-tls" "subject" "client" "hosts" list }}
{{- range list $members $clients }}
{{- $secret := printf "%s-%s" $name .secret }}
{{- $kept := lookup "v1" "Secret" $.Release.Namespace $secret }}
{{- $request := list $authority.Cert .hosts $.Values.tls.generated | toJson | sha256sum }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "conclave.labels" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    # The certificate is issued again only when this changes.
    checksum/request: {{ quote $request }}
type: kubernetes.io/tls
data:
  {{- if eq (dig "metadata" "annotations" "checksum/request" "" $kept) $request }}
  {{- toYaml $kept.data | nindent 2 }}
  {{- else }}
  {{- $issued := genSignedCert (printf "%s-%s" $name .subject) nil .hosts (int $.Values.tls.generated.days) $authority }}
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $issued.Cert }}
  tls.key: {{ b64enc $issued.Key }}
  {{- end }}
{{- end }}
{{- end }}
