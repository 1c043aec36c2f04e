{{- if (.Values.fleetLock).enabled -}}
{{- $fullname := include "conclave.fullname" . -}}
{{- $name := print $fullname "-fleetlock" -}}
{{- $labels := set (include "conclave.clusterLabels" . | fromYaml) "app.kubernetes.io/name" "locksmith-fleetlock" -}}
{{- $metadata := dict "name" $name "namespace" .Release.Namespace "labels" $labels | toJson -}}
{{- if and .Values.tls.existingSecret (not .Values.fleetLock.tlsSecret) -}}
{{- fail "FleetLock must not have the members' certificate; put a client certificate into a Secret, and set fleetLock.tlsSecret" -}}
{{- end -}}
{{- $certificate := .Values.fleetLock.tlsSecret | default (print $fullname "-client-tls") -}}
{{- $own := dict "tls" (ternary $certificate "" .Values.tls.enabled) "fleetlock" (ternary (.Values.fleetLock.passwordSecret | default $name) "" .Values.auth.enabled) -}}
{{- $all := merge (dict) $own (include "conclave.loginSecrets" . | fromYaml) -}}
{{- $endpoints := dict "name" "CONCLAVE_ENDPOINTS" "value" (print (include "conclave.serviceHost" .) ":7400") | toJson -}}
{{- $annotations := merge (dict) .Values.podAnnotations -}}
{{- if and .Values.auth.enabled (not .Values.fleetLock.passwordSecret) }}
{{- $password := lookup "v1" "Secret" .Release.Namespace $name | dig "data" "password" (randAlphaNum 32 | b64enc) }}
{{- /* `helm template` makes a new one each time, which the next pod sets. */}}
{{- $_ := set $annotations "checksum/password" (sha256sum $password) }}
apiVersion: v1
kind: Secret
metadata: {{ $metadata }}
data:
  password: {{ quote $password }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata: {{ $metadata }}
spec:
  {{- with .Values.fleetLock.clusterIP }}
  clusterIP: {{ quote . }}
  {{- end }}
  selector: {{ toJson $labels }}
  ports: [{name: http, port: 7430, targetPort: http, appProtocol: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {{ $metadata }}
spec:
  # Clients repeat their requests, and the slots are in the cluster, so nothing is lost while its own node reboots.
  replicas: 1
  selector: {matchLabels: {{ toJson $labels }}}
  template:
    metadata:
      labels: {{ merge (dict) $labels .Values.podLabels | toJson }}
      annotations: {{ toJson $annotations }}
    spec:
      {{- include "conclave.podSettings" . | nindent 6 }}
      automountServiceAccountToken: false
      {{- if .Values.auth.enabled }}
      # Only this container has root's password.
      initContainers:
        - name: add-user
          {{- include "conclave.containerSettings" . | nindent 10 }}
          {{- include "conclave.toolResources" . | nindent 10 }}
          command: [/usr/bin/conclave-kubernetes, --timeout=2m, fleetlock-user, /etc/conclave/fleetlock/password]
          env:
            - {{ $endpoints }}
            {{- include "conclave.loginEnv" . | indent 12 }}
          volumeMounts: {{- include "conclave.secretMounts" $all | indent 12 }}
      {{- end }}
      containers:
        - name: fleetlock
          {{- include "conclave.containerSettings" . | nindent 10 }}
          {{- include "conclave.toolResources" . | replace "64Mi" "256Mi" | nindent 10 }}
          command: [/usr/bin/locksmith-fleetlock, --members-anywhere, "--listen={{ ternary "[::]" "0.0.0.0" .Values.ipv6 }}:7430"]
          env:
            - {{ $endpoints }}
            {{- include "conclave.loginEnv" . | replace "value: root}" "value: fleetlock}" | replace "/root/" "/fleetlock/" | indent 12 }}
          ports: [{name: http, containerPort: 7430}]
          livenessProbe: {httpGet: {path: /livez, port: http}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2, timeoutSeconds: 3}
          volumeMounts: {{- include "conclave.secretMounts" $own | indent 12 }}
      volumes: {{- include "conclave.secretVolumes" $all | indent 8 }}
{{- end }}
