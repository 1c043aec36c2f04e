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

{{/* Changes whenever a client that is set up from the new values may be unable to log in to members that run with the old ones. */}}
{{- define "conclave.credentialsChecksum" -}}
{{- list .Values.tls.enabled (include "conclave.tlsSecret" .) .Values.tls.generated.serial .Values.auth | toJson | sha256sum -}}
{{- end -}}

{{/* CONCLAVED_RECOVER_FROM. It has the address, because a spare or a replica is not in CONCLAVED_MEMBERS. */}}
{{- define "conclave.survivor" -}}
{{- with .Values.recovery.from }}{{ . }}={{ . }}.{{ include "conclave.peersHost" $ }}:7401{{ end -}}
{{- end -}}

{{/*
The events at which the hook runs. Before an upgrade it needs a majority that accepts the new credentials, so it is left out of an
upgrade that may be there to bring one back. Such an upgrade must leave the declaration as it is. After new credentials it runs
afterwards, so that wrong ones fail the upgrade.
*/}}
{{- define "conclave.hookEvents" -}}
{{- $name := include "conclave.fullname" . -}}
{{- $skip := false -}}
{{- $afterwards := false -}}
{{- $installed := and .Release.IsUpgrade (lookup "v1" "ConfigMap" .Release.Namespace $name) -}}
{{- if $installed -}}
  {{- $before := $installed.metadata.annotations | default dict -}}
  {{- $checksum := include "conclave.declaration" . | sha256sum -}}
  {{- $sameDeclaration := eq (get $before "checksum/declaration") $checksum -}}
  {{- $reason := "" -}}
  {{- if ne (get $before "checksum/credentials") (include "conclave.credentialsChecksum" .) -}}
    {{- $reason = "tls or auth" -}}
    {{- $afterwards = true -}}
  {{- else if and .Values.restoreFrom (ne .Values.restoreFrom (get $installed.data "CONCLAVED_RESTORE_FROM")) -}}
    {{- $reason = "restoreFrom" -}}
  {{- else if .Values.recovery.from -}}
    {{- $sameSurvivor := eq (include "conclave.survivor" .) (get $installed.data "CONCLAVED_RECOVER_FROM") -}}
    {{- $sameId := eq (include "conclave.text" .Values.recovery.id) (get $installed.data "CONCLAVED_RECOVERY_ID") -}}
    {{- if not (and $sameSurvivor $sameId) }}{{ $reason = "recovery" }}{{ end -}}
  {{- end -}}
  {{- if and $reason (not $sameDeclaration) -}}
    {{- fail (printf "this upgrade changes %s, and also members, spares, replicas or cluster settings; change %s first, and the rest in a second upgrade" $reason $reason) -}}
  {{- end -}}
  {{- $voters := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- $down := and $voters (le (mul 2 (dig "status" "readyReplicas" 0 $voters)) (int64 $voters.spec.replicas)) -}}
  {{- /* A Job that was left behind may have applied another declaration, and only a new run takes that back. */ -}}
  {{- $job := lookup "batch/v1" "Job" .Release.Namespace (printf "%s-declare" $name) -}}
  {{- $sameAsJob := eq (dig "metadata" "annotations" "checksum/declaration" $checksum $job) $checksum -}}
  {{- $skip = or $reason (and $down $sameDeclaration $sameAsJob) -}}
{{- end -}}
post-install,pre-rollback{{ if not $skip }},pre-upgrade{{ end }}{{ if $afterwards }},post-upgrade{{ end }}
{{- end -}}
