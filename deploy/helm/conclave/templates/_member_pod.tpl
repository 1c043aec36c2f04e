{{/* The pod template of a StatefulSet. Takes a list of the chart's context and the component: member, spare or replica. */}}
{{- define "conclave.memberPod" -}}
{{- $component := last . -}}
{{- with first . -}}
{{- $name := include "conclave.fullname" . -}}
{{- $secrets := omit (include "conclave.allSecrets" . | fromYaml) "backup-credentials" -}}
{{- $roleFlags := dict "member" list "spare" (list "--standby") "replica" (list "--replica") -}}
{{- $set := get (include "conclave.sets" . | fromYaml) $component -}}
{{- $labels := set (include "conclave.serverLabels" . | fromYaml) "app.kubernetes.io/component" $component -}}
metadata:
  labels: {{ merge (dict) $labels .Values.podLabels | toJson }}
  {{- /* A new id restarts the pods of a healthy cluster. That uses it up, so it cannot take effect in a later outage. */}}
  {{- $recovery := ternary (dict "conclave/recovery-id" (include "conclave.text" .Values.recovery.id)) (dict) (not (empty .Values.recovery.from)) }}
  {{- with merge $recovery .Values.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- include "conclave.podSettings" . | nindent 2 }}
  serviceAccountName: {{ quote $name }}
  automountServiceAccountToken: {{ .Values.readNodeZone }}
  terminationGracePeriodSeconds: {{ add .Values.preStopSeconds 60 }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      labelSelector: {matchLabels: {{ toJson $labels }}}
      {{- if eq .Values.zoneSpread "required" }}
      whenUnsatisfiable: DoNotSchedule
      {{- with $set.zones }}
      # A zone that has no node yet counts too, so that an autoscaler adds one.
      minDomains: {{ len . }}
      {{- end }}
      {{- else }}
      whenUnsatisfiable: ScheduleAnyway
      {{- end }}
  affinity:
    {{- with $set.zones }}
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: {{ toJson . }}}]
    {{- end }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {{ include "conclave.serverLabels" . | fromYaml | toJson }}}
        {{- if ne $component "replica" }}
        # Only a spare in a zone without voters can make up for the loss of a zone.
        - weight: 100
          podAffinityTerm:
            topologyKey: topology.kubernetes.io/zone
            labelSelector:
              matchLabels: {{ include "conclave.serverLabels" . | fromYaml | toJson }}
              matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [member, spare]}]
        {{- end }}
  containers:
    - name: conclaved
      {{- include "conclave.containerSettings" . | nindent 6 }}
      command: [/usr/bin/conclaved]
      {{- with concat (get $roleFlags $component) (include "conclave.extraFlags" . | fromJsonArray) }}
      args: {{ toJson . }}
      {{- end }}
      envFrom:
        - configMapRef: {name: {{ quote $name }}}
        {{- with .Values.backup.credentialsSecret }}
        - secretRef: {name: {{ quote . }}}
        {{- end }}
      env:
        {{- include "conclave.serverEnv" . | nindent 8 }}
        {{- /* Not in the ConfigMap: a change must reach the running members, which are the survivors of a later loss. */}}
        {{- with .Values.recoverAfter }}
        - {name: CONCLAVED_RECOVER_AFTER, value: {{ quote . }}}
        {{- end }}
        # `kubectl exec POD -- conclavectl` asks this pod's own member, on loopback.
        {{- include "conclave.loginEnv" . | indent 8 }}
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      ports:
        - {name: client, containerPort: 7400}
        - {name: peer, containerPort: 7401}
        - {name: http, containerPort: 2379}
        - {name: metrics, containerPort: 2381}
      # /livez answers from the first moment, also while the member waits for others, restores or loads its data.
      startupProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 1
        timeoutSeconds: 5
        failureThreshold: 120
      livenessProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      # /readyz waits up to 2 s for a leader.
      readinessProbe:
        httpGet: {path: /readyz, port: metrics}
        periodSeconds: 2
        timeoutSeconds: 3
        failureThreshold: 3
      {{- with .Values.preStopSeconds }}
      lifecycle:
        preStop:
          sleep: {seconds: {{ int . }}}
      {{- end }}
      resources:
        requests: {cpu: {{ toJson .Values.cpu }}, memory: {{ toJson .Values.memory }}}
        limits: {memory: {{ toJson .Values.memory }}{{ with .Values.cpuLimit }}, cpu: {{ toJson . }}{{ end }}}
      volumeMounts:
        - {name: data, mountPath: /data}
        {{- include "conclave.secretMounts" $secrets | indent 8 }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    {{- include "conclave.secretVolumes" $secrets | indent 4 }}
    {{- range .Values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end -}}
{{- end -}}
