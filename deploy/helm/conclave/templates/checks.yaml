{{/* Refuses values that cannot work, with the reason. values.schema.json checks the types, and _sizes.tpl the sizes. */}}
{{- $name := include "conclave.fullname" . -}}
{{- $sets := include "conclave.sets" . | fromYaml -}}
{{- $members := int .Values.members -}}

{{- if gt (len $name) 44 -}}
{{- fail (printf "the name %q has %d characters, but with more than 44 Kubernetes cannot label the pods; use a shorter release name or set fullnameOverride" $name (len $name)) -}}
{{- end -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q cannot name a Service, which starts with a letter and has only a-z, 0-9 and '-'; use another release name or set fullnameOverride" $name) -}}
{{- end -}}

{{/* Helm gives all subcharts of a release the same .Release, and would let the resources of one overwrite those of another. */}}
{{- if hasKey .Release (print "conclave/" $name) -}}
{{- fail (printf "two clusters of this release have the name %q; give each its own fullnameOverride" $name) -}}
{{- end -}}
{{- $_ := set .Release (print "conclave/" $name) true -}}

{{- if and (ne .Values.service.type "ClusterIP") .Values.networkPolicy.enabled (not (contains `"ipBlock"` (toJson .Values.networkPolicy.clients))) -}}
{{- fail (printf "service.type is %s, but the network policy admits no client from outside; add {ipBlock: {cidr: ...}} to networkPolicy.clients" .Values.service.type) -}}
{{- end -}}
{{- with .Values.cpuLimit -}}
  {{- if lt (include "conclave.millicores" . | int) (include "conclave.millicores" $.Values.cpu | int | max 10) -}}
    {{- fail "cpuLimit is below the request, cpu; raise it" -}}
  {{- end -}}
{{- end -}}

{{- if eq (mod $members 2) 0 -}}
{{- fail (printf "members is %d, but an even number survives no more failures than %d members do; use an odd number, and spares or replicas for further pods" $members (sub $members 1)) -}}
{{- end -}}
{{- if and (eq $members 1) .Values.spares -}}
{{- fail "spares need at least 3 members, because only a majority can give a spare the vote" -}}
{{- end -}}
{{- if and .Values.leaderZone .Values.zones (not (has .Values.leaderZone .Values.zones)) -}}
{{- fail (printf "leaderZone is %q, which is not among the zones (%s)" .Values.leaderZone (join ", " .Values.zones)) -}}
{{- end -}}

{{- if and .Values.tls.existingSecret .Values.tls.certManager.issuerRef -}}
{{- fail "tls.existingSecret and tls.certManager.issuerRef are both set; choose one source of certificates" -}}
{{- end -}}
{{- if and (not .Values.tls.enabled) (or .Values.tls.existingSecret .Values.tls.certManager.issuerRef) -}}
{{- fail "tls.enabled is false, so the certificates of tls.existingSecret or tls.certManager would not be used; remove them or enable TLS" -}}
{{- end -}}
{{- if and (not .Values.auth.enabled) .Values.auth.existingSecret -}}
{{- fail "auth.enabled is false, so auth.existingSecret would not be used; remove it or enable access control" -}}
{{- end -}}

{{- with .Values.backup -}}
{{- if and (or .endpoint .credentialsSecret .keySecret .caSecret) (not .to) (not $.Values.restoreFrom) -}}
{{- fail "backup has an endpoint or Secrets but no location, so nothing would be backed up; set backup.to" -}}
{{- end -}}
{{- end -}}
{{- range $value, $location := dict "backup.to" .Values.backup.to "restoreFrom" .Values.restoreFrom -}}
  {{- $reachable := or (not $location) (hasPrefix "s3://" $location) (and (eq $value "restoreFrom") (hasPrefix "/data/" $location)) -}}
  {{- range $.Values.extraVolumeMounts -}}
    {{- if hasPrefix (printf "%s/" (clean .mountPath)) (printf "%s/" (clean $location)) }}{{ $reachable = true }}{{ end -}}
  {{- end -}}
  {{- if not $reachable -}}
    {{- fail (printf "%s is %q, which is neither s3://BUCKET/PREFIX nor a path on a shared volume from extraVolumeMounts" $value $location) -}}
  {{- end -}}
{{- end -}}

{{- with .Values.recovery.from -}}
  {{- $pods := list -}}
  {{- range $sets }}{{ $pods = concat $pods (include "conclave.pods" . | fromJsonArray) }}{{ end -}}
  {{- if not (has . $pods) -}}
    {{- fail (printf "recovery.from is %q, which is not a pod of this release (%s); name the survivor, or clear it if the recovery is over" . (join ", " $pods)) -}}
  {{- end -}}
{{- end -}}

{{- $ownOptions := `^(name|data-dir|members|standby-members|initial-cluster|cluster-token|join|standby|replica|discovery.*|listen-.*|advertise-.*|zone|kubernetes-node|(peer-)?(cert|key|trusted-ca)-file|client-cert-auth|root-password-file|backup-.*|restore-from|recover-from|recover-after|recovery-id|as-etcd)$` -}}
{{- range $option, $_ := .Values.options -}}
  {{- if regexMatch $ownOptions $option -}}
    {{- fail (printf "options.%s cannot be set, because the chart derives how members are named, found, secured and backed up from its other values" $option) -}}
  {{- end -}}
{{- end -}}
{{- range $key, $value := .Values.settings -}}
  {{- /* Only this setting clears the alarm backup-missing of a cluster that is to have no backup any more. */ -}}
  {{- $endsBackup := and (eq $key "backup-to") (eq (toString $value) "off") (not $.Values.backup.to) -}}
  {{- if and (not $endsBackup) (regexMatch `^(members|spare-members|replica-members|voters|spares|replace-after|leader-zone|backup-.*)$` $key) -}}
    {{- fail (printf "settings.%s cannot be set; use the values members, spares, replicas, replaceAfter, leaderZone and backup" $key) -}}
  {{- end -}}
{{- end -}}

{{/* Kubernetes would refuse a changed claim template only after the hook has run, and leave the upgrade half done. */}}
{{- range $sets -}}
  {{- $installed := and .count (lookup "apps/v1" "StatefulSet" $.Release.Namespace .name) -}}
  {{- if $installed -}}
    {{- $claim := (first $installed.spec.volumeClaimTemplates).spec -}}
    {{- $size := $claim.resources.requests.storage -}}
    {{- $sameSize := eq (include "conclave.mebibytes" (list "the claim's size" $size)) (include "conclave.mebibytes" (list "volume.size" $.Values.volume.size)) -}}
    {{- if not (and $sameSize (eq (get $claim "storageClassName") $.Values.volume.storageClass)) -}}
      {{- fail (printf "the StatefulSet %s has volumes of %s, and Kubernetes cannot change their size or class in it; enlarge the claims, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again (docs/operate/kubernetes.md#enlarge-the-volumes)" .name $size .name) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- $voters := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if and .Values.restoreFrom (not .Values.backup.to) (dig "status" "readyReplicas" 0 $voters) -}}
{{- fail "the cluster runs without a backup, so after a loss of all volumes restoreFrom would bring back an old state; clear restoreFrom, or set backup.to" -}}
{{- end -}}

{{/* What a running cluster cannot change. The hook checks the rest, because it can ask the members. */}}
{{- with $voters -}}
  {{- $installed := dig "metadata" "labels" "app.kubernetes.io/version" "" . -}}
  {{- if regexMatch `^0\.[1-5]\.` $installed -}}
    {{- fail (printf "the release has chart %s, whose members cannot run beside this version's; upgrade to chart 0.6.0 first" $installed) -}}
  {{- end -}}
  {{- $env := dict -}}
  {{- range (first .spec.template.spec.containers).env }}{{ $_ := set $env .name .value }}{{ end -}}
  {{- if ne (hasKey $env "CONCLAVED_PEER_CERT_FILE") $.Values.tls.enabled -}}
    {{- fail "tls.enabled cannot change in a rolling update, because members with and without TLS cannot connect; uninstall the release, which keeps its volumes, and install it with the new value" -}}
  {{- end -}}
  {{- if not (hasSuffix (printf ".%s:7401" (include "conclave.peersHost" $)) $env.CONCLAVED_ADVERTISE_PEER) -}}
    {{- fail "clusterDomain cannot change, because the members have stored their addresses; keep it, or restore a backup into a new release" -}}
  {{- end -}}
  {{- if and $.Values.auth.enabled (not $.Values.auth.existingSecret) (not (hasKey $env "CONCLAVED_ROOT_PASSWORD_FILE")) -}}
    {{- fail "auth.enabled does not turn on access control in a cluster that exists; turn it on first, and name root's password in auth.existingSecret (docs/operate/kubernetes.md#credentials)" -}}
  {{- end -}}
{{- else -}}
  {{- /* Subcharts without an alias cannot be told apart. */ -}}
  {{- range and .Release.IsUpgrade (or .Chart.IsRoot (ne .Chart.Name "conclave")) (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items | default list -}}
    {{- $labels := .metadata.labels | default dict -}}
    {{- if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (regexMatch (printf `^%s-[0-9]+\.` $.Chart.Name) (get $labels "helm.sh/chart")) -}}
      {{- fail (printf "the name cannot change to %s, which would be a new, empty cluster; set fullnameOverride=%s" $name (trimSuffix "-peers" .spec.serviceName)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- if not .Values.hook.enabled -}}
  {{- range list $sets.member $sets.spare -}}
    {{- if gt (lookup "apps/v1" "StatefulSet" $.Release.Namespace .name | dig "spec" "replicas" 0 | int) (int .count) -}}
      {{- fail "without the hook, pods would be deleted while they may still vote; set hook.enabled=true to remove members or spares" -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
