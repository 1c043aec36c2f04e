{{/*
The options of conclaved that are the same for all pods, as variables. A change restarts the pods, so nothing here may depend on the
number of members, or on whether this is an install or an upgrade; configmap.yaml has those options.
*/}}
{{- define "conclave.serverEnv" -}}
{{- $name := include "conclave.fullname" . -}}
{{- $peers := include "conclave.peersHost" . -}}
{{- $sizes := include "conclave.sizes" . | fromYaml -}}
{{- $any := ternary "[::]" "0.0.0.0" .Values.ipv6 -}}
- name: CONCLAVED_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
# Empty unless Kubernetes has copied the label from the node.
- name: CONCLAVED_ZONE
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
{{- if .Values.readNodeZone }}
- name: CONCLAVED_KUBERNETES_NODE
  valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
{{- end }}
- {name: CONCLAVED_DATA_DIR, value: /data/member}
- {name: CONCLAVED_CLUSTER_TOKEN, value: {{ include "conclave.token" . | quote }}}
- {name: CONCLAVED_LISTEN_CLIENT, value: "{{ $any }}:7400"}
- {name: CONCLAVED_LISTEN_PEER, value: "{{ $any }}:7401"}
- {name: CONCLAVED_LISTEN_HTTP, value: "{{ $any }}:2379"}
- {name: CONCLAVED_LISTEN_METRICS, value: "{{ $any }}:2381"}
- {name: CONCLAVED_ADVERTISE_CLIENT, value: "$(CONCLAVED_NAME).{{ $peers }}:7400"}
- {name: CONCLAVED_ADVERTISE_PEER, value: "$(CONCLAVED_NAME).{{ $peers }}:7401"}
- {name: CONCLAVED_ADVERTISE_HTTP, value: "$(CONCLAVED_NAME).{{ $peers }}:2379"}
- {name: CONCLAVED_QUOTA_BYTES, value: {{ $sizes.quota }}}
- {name: CONCLAVED_HISTORY_BYTES, value: {{ $sizes.history }}}
{{- if .Values.tls.enabled }}
- {name: CONCLAVED_CERT_FILE, value: /etc/conclave/tls/tls.crt}
- {name: CONCLAVED_KEY_FILE, value: /etc/conclave/tls/tls.key}
{{- if or .Values.tls.clientCertAuth .Values.auth.enabled }}
- {name: CONCLAVED_TRUSTED_CA_FILE, value: /etc/conclave/tls/ca.crt}
{{- else }}
# With a CA for clients, a member would demand a certificate or a password. Without one, a member that joins verifies the others with
# OpenSSL's default authorities. The bucket still needs the public ones.
- {name: SSL_CERT_FILE, value: /etc/conclave/tls/ca.crt}
{{- if not .Values.backup.caSecret }}
- {name: AWS_CA_BUNDLE, value: /etc/ssl/certs/ca-certificates.crt}
{{- end }}
{{- end }}
{{- if .Values.tls.clientCertAuth }}
- {name: CONCLAVED_CLIENT_CERT_AUTH, value: "true"}
{{- end }}
- {name: CONCLAVED_PEER_CERT_FILE, value: /etc/conclave/tls/tls.crt}
- {name: CONCLAVED_PEER_KEY_FILE, value: /etc/conclave/tls/tls.key}
- {name: CONCLAVED_PEER_TRUSTED_CA_FILE, value: /etc/conclave/tls/ca.crt}
# The same authority signs the clients' certificates, which must not open the peer port. All pods share one certificate.
- {name: CONCLAVED_PEER_CERT_ALLOWED_HOSTNAME, value: "{{ $name }}-0.{{ $peers }}"}
{{- end }}
{{- if .Values.auth.enabled }}
- {name: CONCLAVED_ROOT_PASSWORD_FILE, value: /etc/conclave/root/password}
{{- end }}
{{- with .Values.backup }}
{{- if .to }}
- {name: CONCLAVED_BACKUP_TO, value: {{ quote .to }}}
- {name: CONCLAVED_BACKUP_COPY_EVERY, value: {{ quote .copyEvery }}}
- {name: CONCLAVED_BACKUP_KEEP, value: {{ quote .keep }}}
{{- end }}
{{- if .endpoint }}
- {name: CONCLAVED_BACKUP_ENDPOINT, value: {{ quote .endpoint }}}
{{- end }}
{{- if .keySecret }}
- {name: CONCLAVED_BACKUP_KEY_FILE, value: /etc/conclave/backup-key/key}
{{- end }}
{{- if .region }}
- {name: AWS_REGION, value: {{ quote .region }}}
{{- end }}
{{- if .caSecret }}
- {name: AWS_CA_BUNDLE, value: /etc/conclave/backup-ca/ca.crt}
{{- end }}
{{- end }}
{{- end -}}

{{/* The value `options`, as a JSON list of flags. Flags take precedence over variables, and conclaved refuses one that it does not know. */}}
{{- define "conclave.extraFlags" -}}
{{- $flags := list -}}
{{- range $option, $value := .Values.options -}}
  {{- if not (kindIs "bool" $value) -}}
    {{- $flags = append $flags (printf "--%s=%s" $option (include "conclave.text" $value)) -}}
  {{- else if $value -}}
    {{- $flags = append $flags (printf "--%s" $option) -}}
  {{- end -}}
{{- end -}}
{{- toJson $flags -}}
{{- end -}}
