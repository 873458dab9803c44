{{- /* Combinations of values that cannot work, or that would leave something unprotected. The schema checks single values. */ -}}
{{- $v := .Values }}{{ $logins := include "troupe.logins" . | fromJson }}
{{- if regexMatch `^([0-9]+\.|[0-9]{16})` (toJson $v.image.tag) }}
{{- fail "image.tag is a number that YAML may have changed, as 1.10 becomes 1.1: quote it" }}
{{- end }}
{{- if not (regexMatch "^[a-z]" (include "troupe.name" .)) }}
{{- fail "the names of Services must start with a letter: choose another release name, or set fullnameOverride" }}
{{- end }}
{{- if eq (int $v.replicas) 2 }}
{{- fail "replicas cannot be 2, because stopping either node would stop the cluster: use 1, or 3 and more" }}
{{- end }}
{{- if and $v.tls.enabled (eq (not $v.tls.existingSecret) (not $v.tls.certManager.enabled)) }}
{{- fail "tls.enabled needs exactly one of tls.existingSecret and tls.certManager.enabled" }}
{{- end }}
{{- if and (not $v.tls.enabled) (or $v.tls.existingSecret $v.tls.certManager.enabled $v.external.tlsSecret
  $v.console.clientCertificate ($v.apply).clientCertificate) }}
{{- fail "a certificate is configured, but nothing would be encrypted: set tls.enabled=true" }}
{{- end }}
{{- if or (and $v.auth.users (not $v.auth.enabled)) (and $v.auth.superUsers (not $logins.hasACLs)) }}
{{- fail "users are configured, but nobody would have to log in: set auth.enabled=true" }}
{{- end }}
{{- $names := include "troupe.ownUsers" . | splitList "," }}
{{- range $v.auth.users }}
{{- if has .name $names }}{{ fail (printf "auth.users: the name %s is listed twice, or is reserved for the chart" .name) }}{{ end }}
{{- $names = append $names .name }}
{{- end }}
{{- if $v.external.enabled }}
{{- if not (or $v.auth.enabled $logins.needsCertificate.external $v.external.allowAnonymous) }}
{{- fail "external.enabled would let anybody in: set auth.enabled=true, or external.allowAnonymous=true" }}
{{- end }}
{{- if and $v.tls.enabled (not $v.external.domain) }}
{{- fail "external access with TLS needs external.domain, so that the certificate can name the nodes" }}
{{- end }}
{{- range $name, $value := pick $v.external "sourceRanges" "loadBalancerClass" }}
{{- if and $value (ne $v.external.type "LoadBalancer") }}
{{- fail (printf "external.%s only works with external.type=LoadBalancer" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $v.tieredStorage.enabled (not $v.tieredStorage.url) }}
{{- fail "tieredStorage.enabled needs tieredStorage.url" }}
{{- end }}
{{- if and $v.backup.enabled (eq (not $v.backup.url) (not $v.backup.existingClaim)) }}
{{- fail "backup.enabled needs exactly one of backup.url and backup.existingClaim" }}
{{- end }}
{{- if and $v.console.clientCertificate (not $v.console.config.oidc) }}
{{- fail "console.clientCertificate would be shared by all visitors, so it needs console.config.oidc" }}
{{- end }}
{{- if and ($v.proxy).enabled (or $logins.needsCertificate.internal (and $logins.hasLogins (not $v.auth.enabled))) }}
{{- fail "proxy.enabled does not work with client certificates, because the proxy can pass on only passwords and tokens" }}
{{- end }}
{{- if $v.console.ingress.enabled }}
{{- if not (and $v.console.enabled $v.console.ingress.host) }}
{{- fail "console.ingress.enabled needs console.enabled=true and console.ingress.host" }}
{{- end }}
{{- if not (or $logins.hasLogins $v.console.config.oidc $v.console.ingress.allowAnonymous) }}
{{- fail "the console's Ingress would let anybody in: set auth.enabled=true, console.config.oidc or console.ingress.allowAnonymous=true" }}
{{- end }}
{{- else if and $v.console.enabled $v.console.config.oidc (not $v.console.config.url) }}
{{- fail "console.config.oidc needs the console's public address: set console.ingress or console.config.url" }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "troupe.name" .) }}
{{- if ne (dig "spec" "template" "metadata" "annotations" "troupe/drill" "" .) (include "troupe.drill" $) }}
{{- fail "restore.drill and a drill's restore.name cannot change: install each drill as a new release, and uninstall it" }}
{{- end }}
{{- $before := dig "spec" "template" "metadata" "annotations" "troupe/security" "" . }}
{{- if and (ne $before (include "troupe.protocol" $)) (gt (dig "status" "readyReplicas" 0 . | int) 1) (not $v.rollout.allowFullRestart) }}
{{- fail "switching TLS or SASL restarts all nodes together, and clients need new settings: confirm with rollout.allowFullRestart=true" }}
{{- end }}
{{- end }}
