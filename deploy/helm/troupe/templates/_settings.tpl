{{/* The settings that the chart's other objects rely on, as YAML. The value "config" cannot change them. */}}
{{- define "troupe.fixedSettings" -}}
{{- $protocol := include "troupe.protocol" . }}{{ $external := .Values.external.enabled -}}
{{- $logins := include "troupe.logins" . | fromJson }}{{ $withSASL := trimPrefix "SASL_" $protocol | print "SASL_" -}}
listeners: INTERNAL://:9092{{ if $external }},EXTERNAL://:9094{{ end }}{{ if $logins.hasLogins }},PRIVATE://:9093{{ end }}
listener.security.protocol.map: INTERNAL:{{ $protocol }}{{ if $external }},EXTERNAL:{{ $protocol }}{{ end }}
{{- if $logins.hasLogins }},PRIVATE:{{ $withSASL }}{{ end }}
http.listener: ":9644"
http.security.protocol: {{ hasKey $logins.mechanisms "http" | ternary $withSASL $protocol }}
cluster.listen: ":6222"
cluster.bulk.listen: ":6223"
cluster.join: {{ include "troupe.seeds" (list . 6222) }}
{{- if .Values.registry.enabled }}
registry.listener: ":8081"
{{- end }}
{{- if .Values.nats.enabled }}
nats.listener: ":4222"
nats.cluster.listen: ":6224"
nats.security.protocol: {{ $protocol }}
{{- end }}
{{- if .Values.tls.enabled }}
ssl.keystore.location: /etc/troupe/tls
cluster.tls.certificate: /etc/troupe/tls/tls.crt
cluster.tls.key: /etc/troupe/tls/tls.key
cluster.tls.authority: /etc/troupe/tls/ca.crt
{{- end }}
{{- if and $external .Values.external.tlsSecret }}
listener.name.external.ssl.keystore.location: /etc/troupe/external-tls
{{- end }}
{{- if .Values.tieredStorage.enabled }}
{{- range $name, $value := set (pick .Values.tieredStorage "endpoint" "region") "url" (include "troupe.tierURL" .) }}
{{ if $value }}remote.storage.{{ $name }}: {{ quote $value }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The properties file that all nodes share. */}}
{{- define "troupe.properties" -}}
{{- $settings := include "troupe.fixedSettings" . | fromYaml -}}
{{- $reserved := concat (keys $settings) (list "node.id" "broker.id" "advertised.listeners" "cluster.advertise" "cluster.secret"
  "bootstrap.expect" "log.dir" "log.dirs" "sasl.jaas.config") -}}
{{- if .Values.rackAwareness.enabled }}{{ $reserved = append $reserved "broker.rack" }}{{ end -}}
{{- $logins := include "troupe.logins" . | fromJson -}}
{{- $_ := merge $settings $logins.settings (dict "auto.balance.enable" true "log.format" "json") -}}
{{- if .Values.auth.enabled }}{{ $_ = set $settings "sasl.enabled.mechanisms" "SCRAM-SHA-512,SCRAM-SHA-256" }}{{ end -}}
{{- if and (include "troupe.consoleHasRules" .) (not (hasKey $logins.given "console.enabled")) -}}
{{- $_ = set $settings "console.enabled" false -}}
{{- end -}}
{{- range $name, $value := .Values.config -}}
{{- if and (has $name $reserved) (or (not $value) (ne (toString $value) (get $settings $name))) -}}
{{- fail (printf "config cannot set %s, because the chart derives it from other values" $name) -}}
{{- end -}}
{{- if and (not (kindIs "string" $value)) (ge (toString $value | trimPrefix "-" | float64) 9007199254740992.0) -}}
{{- fail (printf "config: Helm would round the large number in %s: quote it, or use --set-string" $name) -}}
{{- end -}}
{{- if not (kindIs "invalid" $value) -}}
{{- range append (include "troupe.copies" (list $logins $name) | fromJsonArray) $name }}{{ $_ = set $settings . $value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if $logins.hasACLs -}}
{{- $_ = set $settings "authorizer.class.name" (get $settings "authorizer.class.name" | trim | default "acl") -}}
{{- $superUsers := list (prepend .Values.auth.superUsers "User:admin" | join ";User:") (get $settings "super.users") -}}
{{- $_ = set $settings "super.users" (compact $superUsers | join ";") -}}
{{- else if get $settings "authorizer.class.name" -}}
{{- fail "config: authorizer.class.name needs logins: set auth.enabled=true, or ssl.client.auth with tls.enabled=true" -}}
{{- end -}}
{{- range $name, $value := $settings -}}
{{- /* toJson keeps a large number out of scientific notation. */ -}}
{{ $name }}={{ kindIs "string" $value | ternary $value (toJson $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{ end -}}
{{- end }}
