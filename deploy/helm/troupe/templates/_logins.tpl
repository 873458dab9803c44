{{/*
The values "config" and "env" decide how clients log in. The chart's own pods always use SCRAM-SHA-512: on port 9092
while that accepts them, and otherwise on the listener PRIVATE. Every node with logins opens PRIVATE, so it is there
before a change closes 9092.
*/}}

{{- define "troupe.ownUsers" }}admin,troupe-connect,troupe-console,troupe-metrics{{ end }}

{{/* The name of a setting or of its variable, in one spelling. */}}
{{- define "troupe.settingKey" -}}
{{ regexReplaceAll "[_-]+" (regexReplaceAll "^(TROUPE|KAFKA_CFG|KAFKA)_" . "" | lower) "." }}
{{- end }}

{{/*
The facts about logins, as JSON:
  given       the settings in the values, by troupe.settingKey
  unknown     login settings whose values only the pod can read; the chart assumes their defaults
  isClosed    port 9092 would refuse the chart's pods, or give them no rights
  mechanisms  those of each listener with SASL
  followers   the ports that take the client certificates of port 9092
  settings    what the chart adds for all this
*/}}
{{- define "troupe.logins" -}}
{{- $v := .Values }}{{ $given := dict }}{{ $unknown := list }}{{ $settings := dict }}{{ $takesCertificates := false -}}
{{- range $name, $value := $v.config }}
  {{- if not (kindIs "invalid" $value) }}
    {{- $_ := set $given (include "troupe.settingKey" $name) (toString $value | trim) }}
  {{- end }}
{{- end }}
{{- range $v.env }}
  {{- if regexMatch "^(TROUPE|KAFKA)_" .name }}
    {{- $key := include "troupe.settingKey" .name }}{{ $value := .value | default "" | toString | trim }}
    {{- if and (regexMatch "(enabled.mechanisms|ssl.client.auth)$" $key) (or .valueFrom (contains "$(" $value)) }}
      {{- if not (hasKey $given $key) }}{{ $unknown = append $unknown $key }}{{ end }}
    {{- else }}
      {{- $_ := set $given $key $value }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $hasUserList := false }}
{{- range $key, $value := $given }}
  {{- if hasPrefix "listener.name.private." $key }}
    {{- fail (printf "%s cannot be set, because that listener is the chart's own" $key) }}
  {{- end }}
  {{- if and $v.tls.enabled (hasSuffix "ssl.client.auth" $key) (ne $value "none") }}{{ $takesCertificates = true }}{{ end }}
  {{- if regexMatch "^(listener.name.internal.*)?sasl.scram.allowed.users$" $key }}{{ $hasUserList = true }}{{ end }}
{{- end }}
{{- if and $takesCertificates (not (pick $given "ssl.truststore.location" "ssl.truststore.certificates")) }}
  {{- $_ := set $settings "ssl.truststore.location" "/etc/troupe/tls/ca.crt" }}
{{- end }}

{{- /* With SASL, only a listener's own ssl.client.auth counts. */}}
{{- $needsCertificate := dict }}
{{- range list "internal" "external" }}
  {{- $shared := ternary "" (get $given "ssl.client.auth") $v.auth.enabled }}
  {{- $mode := get $given (printf "listener.name.%s.ssl.client.auth" .) | default $shared | lower }}
  {{- $_ := set $needsCertificate . (and $v.tls.enabled (eq $mode "required")) }}
{{- end }}
{{- $hasACLs := or $v.auth.enabled (and $takesCertificates (not (empty (get $given "authorizer.class.name")))) }}
{{- $hasLogins := or $hasACLs $needsCertificate.internal }}

{{- $mechanisms := dict }}
{{- $shared := get $given "sasl.enabled.mechanisms" | default (ternary "SCRAM-SHA-512,SCRAM-SHA-256" "" $v.auth.enabled) }}
{{- $hasSASL := dict "internal" $v.auth.enabled "external" (and $v.auth.enabled $v.external.enabled)
  "nats" (and $v.auth.enabled $v.nats.enabled) "http" (or $hasACLs (and $hasLogins $v.serviceMonitor.enabled)) }}
{{- range $listener, $isOn := $hasSASL }}
  {{- if $isOn }}
    {{- $names := get $given (printf "listener.name.%s.sasl.enabled.mechanisms" $listener) | default $shared }}
    {{- $_ := set $mechanisms $listener (nospace $names | splitList "," | compact) }}
  {{- end }}
{{- end }}
{{- $public := $mechanisms.internal | default list }}{{ $needsMore := or $needsCertificate.internal $hasUserList }}
{{- $isClosed := and $hasLogins (or $needsMore (not (has "SCRAM-SHA-512" $public))) }}

{{- /* Users of the console and of the workers' API log in at PRIVATE, with the passwords that are enough for 9092. */}}
{{- if $hasLogins }}
  {{- $private := list "SCRAM-SHA-512" }}
  {{- if and $isClosed (not $needsMore) }}{{ $private = concat $private (without $public "OAUTHBEARER") }}{{ end }}
  {{- $_ := set $mechanisms "private" $private }}
  {{- $_ = set $settings "listener.name.private.sasl.enabled.mechanisms" (join "," $private) }}
{{- end }}
{{- $copiesRegistry := and $isClosed $v.registry.enabled (not (hasKey $given "registry.security.protocol")) }}
{{- if $copiesRegistry }}
  {{- $_ := set $settings "registry.security.protocol" (include "troupe.protocol" .) }}
  {{- with $public }}
    {{- $_ = set $mechanisms "registry" . }}
    {{- $_ = set $settings "listener.name.registry.sasl.enabled.mechanisms" (join "," .) }}
  {{- end }}
{{- end }}

{{- /* Wherever the chart adds SCRAM, only its own users can use it. */}}
{{- $limited := ternary (list "private") list $isClosed }}
{{- range $listener, $names := pick $mechanisms "http" "nats" "registry" }}
  {{- $key := printf "listener.name.%s.sasl.enabled.mechanisms" $listener }}
  {{- if not (or (hasKey $given $key) (join "," $names | contains "SCRAM")) }}
    {{- $_ := set $settings $key (append $names "SCRAM-SHA-512" | join ",") }}
    {{- $limited = append $limited $listener }}
  {{- end }}
{{- end }}
{{- range $limited }}
  {{- $_ := set $settings (printf "listener.name.%s.scram-sha-512.sasl.scram.allowed.users" .) (include "troupe.ownUsers" $) }}
{{- end }}
{{- if and $isClosed $takesCertificates $hasSASL.http }}
  {{- $_ := set $settings "listener.name.http.ssl.client.auth" "requested" }}
{{- end }}

{{- /* NATS, and metrics without a password, need the certificate that port 9092 needs by its own setting. */}}
{{- $followers := list }}
{{- if and $needsCertificate.internal (hasKey $given "listener.name.internal.ssl.client.auth") }}
  {{- range $listener, $follows := dict "nats" $v.nats.enabled "http" (not $hasSASL.http) }}
    {{- $key := printf "listener.name.%s.ssl.client.auth" $listener }}
    {{- if and $follows (not (hasKey $given $key)) }}
      {{- $_ := set $settings $key "required" }}{{ $followers = append $followers $listener }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $lackPlainUsers := list }}
{{- range $listener, $names := $mechanisms }}
  {{- $prefix := printf "listener.name.%s." $listener }}
  {{- $own := pick $given (print $prefix "plain.sasl.jaas.config") (print $prefix "sasl.jaas.config") }}
  {{- if and (has "PLAIN" $names) (not $own) (not (get $given "opts" | contains "login.config")) }}
    {{- $lackPlainUsers = append $lackPlainUsers $listener }}
  {{- end }}
{{- end }}
{{- if and $isClosed (hasKey $given "listener.name.internal.sasl.jaas.config") }}
  {{- fail "listener.name.internal.sasl.jaas.config must name its mechanism, as in listener.name.internal.plain.sasl.jaas.config" }}
{{- end }}
{{- dict "given" $given "settings" $settings "mechanisms" $mechanisms "hasLogins" $hasLogins "hasACLs" $hasACLs
  "isClosed" $isClosed "needsCertificate" $needsCertificate "takesCertificates" $takesCertificates
  "copiesRegistry" $copiesRegistry "lackPlainUsers" $lackPlainUsers "unknown" $unknown
  "followers" $followers | toJson }}
{{- end }}

{{/* Not empty if the chart's pods log in. */}}
{{- define "troupe.hasLogins" }}{{ if (include "troupe.logins" . | fromJson).hasLogins }}true{{ end }}{{ end }}

{{/* Not empty if the chart's console has rules that the nodes' own consoles would bypass. */}}
{{- define "troupe.consoleHasRules" -}}
{{- if .Values.console.enabled }}
  {{- $config := .Values.console.config }}
  {{- if or $config.oidc (has "--read-only" .Values.console.args) }}true{{ end }}
  {{- range prepend ($config.clusters | default list) $config }}
    {{- if or .roles .masks (get . "read-only") }}true{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The port and the address at which they reach the cluster. */}}
{{- define "troupe.ownPort" }}{{ ternary 9093 9092 (include "troupe.logins" . | fromJson).isClosed }}{{ end }}
{{- define "troupe.bootstrap" }}{{ include "troupe.host" . }}:{{ include "troupe.ownPort" . }}{{ end }}

{{/* (list LOGINS NAME): the names under which other listeners need a setting or variable of INTERNAL, as JSON. */}}
{{- define "troupe.copies" -}}
{{- $logins := first . }}{{ $name := last . }}{{ $listeners := list }}{{ $copies := list }}
{{- $key := include "troupe.settingKey" $name }}{{ $base := trimPrefix "listener.name.internal." $key }}
{{- if and (ne $key $base) (not (regexMatch "^(max.conn|sasl.enabled)" $base)) }}
  {{- if eq $base "plain.sasl.jaas.config" }}{{ $listeners = without $logins.lackPlainUsers "internal" }}{{ end }}
  {{- if $logins.copiesRegistry }}{{ $listeners = append $listeners "registry" }}{{ end }}
  {{- if and $logins.hasLogins (regexMatch "(reauth.ms|enabled.protocols|cipher.suites)$" $base) }}
    {{- $listeners = append $listeners "private" }}
  {{- end }}
  {{- if and (hasKey $logins.settings "listener.name.http.ssl.client.auth") (hasPrefix "ssl.truststore." $base) }}
    {{- $listeners = append $listeners "http" }}
  {{- end }}
  {{- if regexMatch "^ssl.(truststore|principal)" $base }}{{ $listeners = concat $listeners $logins.followers }}{{ end }}
{{- end }}
{{- range uniq $listeners }}
  {{- if not (hasKey $logins.given (printf "listener.name.%s.%s" . $base)) }}
    {{- $copies = append $copies ($name | replace "internal" . | replace "INTERNAL" (upper .)) }}
  {{- end }}
{{- end }}
{{- toJson $copies }}
{{- end }}

{{/* The nodes' variables with passwords, and the value "env". */}}
{{- define "troupe.nodeEnv" -}}
{{- $logins := include "troupe.logins" . | fromJson }}
{{- if $logins.hasLogins }}
- name: ADMIN_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ include "troupe.secret" . | quote }}, key: admin-password}}
- name: TROUPE_SASL_JAAS_CONFIG
  value: org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="$(ADMIN_PASSWORD)";
{{- end }}
{{- if and $logins.lackPlainUsers (not (hasKey $logins.given "listener.name.internal.plain.sasl.jaas.config")) }}
{{- $module := `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="$(ADMIN_PASSWORD)"` }}
{{- range $i, $user := .Values.auth.users }}
{{- $module = printf `%s user_%s="$(PASSWORD_%d)"` $module .name $i }}
- name: PASSWORD_{{ $i }}
  valueFrom: {secretKeyRef: {name: {{ include "troupe.userSecret" (list $ .) | quote }}, key: password}}
{{- end }}
{{- range $logins.lackPlainUsers }}
- {name: TROUPE_LISTENER_NAME_{{ upper . }}_PLAIN_SASL_JAAS_CONFIG, value: {{ print $module ";" | quote }}}
{{- end }}
{{- end }}
{{- range $variable := .Values.env }}
{{- range prepend (include "troupe.copies" (list $logins .name) | fromJsonArray) .name }}
- {{ set (deepCopy $variable) "name" . | toJson }}
{{- end }}
{{- end }}
{{- end }}

{{/* SECRET: the flags, the mount and the volume of a client certificate; nothing without a name. */}}
{{- define "troupe.certificateArgs" -}}
{{- if . -}}
- --cert=/etc/troupe/client/tls.crt
- --key=/etc/troupe/client/tls.key
{{- end }}
{{- end }}
{{- define "troupe.certificateMount" }}{{ if . }}- {name: client, mountPath: /etc/troupe/client, readOnly: true}{{ end }}{{ end }}
{{- define "troupe.certificateVolume" }}{{ with . }}- {name: client, secret: {secretName: {{ quote . }}}}{{ end }}{{ end }}
