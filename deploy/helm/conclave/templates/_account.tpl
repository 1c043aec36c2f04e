{{/*
The service account of conclave-kubernetes, with its rights. Takes a list of the chart's context, a name, the annotations, and whether
it is the updater, which restarts pods, or a hook, which finds the zones of volumes.
*/}}
{{- define "conclave.toolAccount" -}}
{{- $name := index . 1 -}}
{{- $annotations := index . 2 -}}
{{- $isUpdater := index . 3 -}}
{{- with first . -}}
{{- $metadata := dict "name" $name "namespace" .Release.Namespace "labels" (include "conclave.toolLabels" . | fromYaml) "annotations" $annotations -}}
{{- /* All pods that the schema allows, because a hook meets those of other values. */ -}}
{{- $pods := list -}}
{{- $sets := list -}}
{{- range $component, $set := include "conclave.sets" . | fromYaml -}}
  {{- $sets = append $sets $set.name -}}
  {{- $most := get (dict "member" 7 "spare" 16 "replica" 32) $component -}}
  {{- $pods = concat $pods (include "conclave.pods" (set $set "count" $most) | fromJsonArray) -}}
{{- end -}}
{{- $subjects := list (dict "kind" "ServiceAccount" "name" $name "namespace" .Release.Namespace) -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{ toJson $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ toJson $metadata }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  {{- if and $isUpdater .Values.allowDowntime }}
  - {apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ toJson $pods }}}
  {{- end }}
  {{- if $isUpdater }}
  - {apiGroups: [apps], resources: [deployments], verbs: [get], resourceNames: [{{ include "conclave.fullname" . }}-fleetlock]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }}}
  {{- else }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, delete], resourceNames: {{ toJson $sets }}}
  {{- /* The hook of the image 0.6.0, which image.tag may keep, fails unless it can see that this budget does not exist. */}}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get], resourceNames: [{{ include "conclave.fullname" . }}-spare]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: {{ toJson $subjects }}
{{- if and .Values.readNodeZone (not $isUpdater) }}
{{- $global := set (omit $metadata "namespace") "name" (printf "conclave:%s:%s" .Release.Namespace $name) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{ toJson $global }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{ toJson $global }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $global.name }}}
subjects: {{ toJson $subjects }}
{{- end }}
{{- end -}}
{{- end -}}
