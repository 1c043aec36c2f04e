{{/* The cluster settings, as the TOML file that `conclavectl cluster apply` takes. JSON's strings, numbers and lists are TOML's too. */}}
{{- define "conclave.declaration" -}}
{{- $sets := include "conclave.sets" . | fromYaml -}}
members = {{ include "conclave.pods" $sets.member }}
spare-members = {{ include "conclave.pods" $sets.spare }}
replica-members = {{ include "conclave.pods" $sets.replica }}
spares = {{ int .Values.spares }}
replace-after = {{ toJson .Values.replaceAfter }}
{{- with .Values.leaderZone }}
leader-zone = {{ toJson . }}
{{- end }}
{{- range $key, $value := .Values.settings }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end -}}

{{/* CONCLAVED_RECOVER_FROM. It has the address, because a spare or a replica is not in CONCLAVED_MEMBERS. */}}
{{- define "conclave.survivor" -}}
{{- with .Values.recovery.from }}{{ . }}={{ . }}.{{ include "conclave.peersHost" $ }}:7401{{ end -}}
{{- end -}}

{{/* What conclave-kubernetes needs to find the pods, as JSON. */}}
{{- define "conclave.release" -}}
{{- dict "name" (include "conclave.fullname" .) "namespace" .Release.Namespace "instance" .Release.Name "allowDowntime" (not (not .Values.allowDowntime)) | toJson -}}
{{- end -}}

{{/* The same, with the values that the hooks compare with the cluster. */}}
{{- define "conclave.hookValues" -}}
{{- $all := pick .Values "zoneSpread" "readNodeZone" "allowEmptyZones" "nodeSelector" "minReadySeconds" | merge (include "conclave.release" . | fromJson) -}}
{{- $sets := list -}}
{{- range $component := list "member" "spare" "replica" -}}
  {{- $set := get (include "conclave.sets" $ | fromYaml) $component -}}
  {{- $sets = append $sets (set $set "checksum" (include "conclave.memberPod" (list $ $component) | sha256sum)) -}}
{{- end -}}
{{- $files := dict -}}
{{- $keys := dict "tls" "tls.key" "root" "password" "backup-key" "key" "backup-ca" "ca.crt" "backup-credentials" "AWS_ACCESS_KEY_ID" -}}
{{- range $directory, $secret := include "conclave.allSecrets" . | fromYaml -}}
  {{- if $secret }}{{ $_ := set $files (printf "/etc/conclave/%s/%s" $directory (get $keys $directory)) $secret }}{{ end -}}
{{- end -}}
{{- $check := concat (list "conclaved" "--formats") (include "conclave.extraFlags" . | fromJsonArray) -}}
{{- $more := dict "sets" $sets "secretFiles" $files "checkOptions" $check "declaration" "/etc/conclave/declaration/cluster.toml" -}}
{{- $peers := include "conclave.peersHost" . -}}
{{- $_ := set $more "hosts" (list (printf "%s-0.%s" $all.name $peers) $peers (include "conclave.serviceHost" .)) -}}
{{- $_ := set $more "bucket" (pick .Values.backup "to" "endpoint" "credentialsSecret") -}}
{{- $_ := set $more "fleetLock" (not (not (.Values.fleetLock).enabled)) -}}
{{- dict "auth" .Values.auth.enabled "backup" (not (empty .Values.backup.to)) "timeoutSeconds" .Values.hook.timeoutSeconds | merge $all $more | toJson -}}
{{- end -}}
