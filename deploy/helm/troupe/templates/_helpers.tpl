{{/* "helm upgrade --reuse-values" keeps the defaults of the old chart, so any value newer than 0.4.0 can be absent. */}}

{{/* The prefix of all names. It leaves room for suffixes within the 52 characters of a CronJob. */}}
{{- define "troupe.name" -}}
{{- $app := .Values.nameOverride | default "troupe" -}}
{{- $name := contains $app .Release.Name | ternary .Release.Name (print .Release.Name "-" $app) | replace "." "-" -}}
{{- if gt (len $name) 40 }}{{ $name = print (trunc 32 $name) (sha256sum $name | trunc 8) }}{{ end -}}
{{- .Values.fullnameOverride | default $name -}}
{{- end }}

{{/* The name of objects that have no namespace. */}}
{{- define "troupe.globalName" }}{{ include "troupe.name" . }}.{{ .Release.Namespace }}{{ end }}

{{- define "troupe.domain" }}{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}{{ end }}
{{- define "troupe.host" }}{{ include "troupe.name" . }}.{{ include "troupe.domain" . }}{{ end }}
{{- define "troupe.nodesDomain" }}{{ include "troupe.name" . }}-nodes.{{ include "troupe.domain" . }}{{ end }}
{{- define "troupe.connectHost" }}{{ include "troupe.name" . }}-connect.{{ include "troupe.domain" . }}{{ end }}
{{- define "troupe.proxyHost" }}{{ include "troupe.name" . }}-proxy.{{ include "troupe.domain" . }}{{ end }}
{{- define "troupe.scheme" }}{{ ternary "https" "http" .Values.tls.enabled }}{{ end }}
{{- define "troupe.registryScheme" -}}
{{- $protocol := get (include "troupe.logins" . | fromJson).given "registry.security.protocol" -}}
{{ $protocol | default (include "troupe.protocol" .) | hasSuffix "SSL" | ternary "https" "http" }}
{{- end }}
{{- define "troupe.protocol" }}{{ if .Values.auth.enabled }}SASL_{{ end }}{{ ternary "SSL" "PLAINTEXT" .Values.tls.enabled }}{{ end }}
{{- define "troupe.secret" }}{{ .Values.existingSecret | default (include "troupe.name" .) }}{{ end }}
{{- define "troupe.tlsSecret" }}{{ .Values.tls.existingSecret | default (print (include "troupe.name" .) "-tls") }}{{ end }}

{{/* Changes with the values and the chart, so that the operator is unready until they are rolled out. */}}
{{- define "troupe.release" }}{{ list (omit .Values "apply" "global") .Chart.Version .Chart.AppVersion | toJson | sha256sum | trunc 16 }}{{ end }}

{{/* (list ROOT PORT): the addresses of the first three nodes. Scaling does not change them, and so restarts no pod. */}}
{{- define "troupe.seeds" -}}
{{- $ := first . }}{{ $port := last . -}}
{{- range $i := until (int (min 3 $.Values.replicas)) -}}
{{ if $i }},{{ end }}{{ include "troupe.name" $ }}-{{ $i }}.{{ include "troupe.nodesDomain" $ }}:{{ $port }}
{{- end -}}
{{- end }}

{{/* The ports for clients by name, as YAML. */}}
{{- define "troupe.clientPorts" -}}
kafka: 9092
{{ if .Values.registry.enabled }}registry: 8081{{ end }}
{{ if .Values.nats.enabled }}nats: 4222{{ end }}
{{- end }}

{{/* (list ROOT COMPONENT) */}}
{{- define "troupe.selector" -}}
app.kubernetes.io/name: {{ (first .).Values.nameOverride | default "troupe" | quote }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ index . 1 }}
{{- end }}

{{/* (list ROOT SUFFIX COMPONENT [ANNOTATIONS [LABELS]]) */}}
{{- define "troupe.metadata" -}}
{{- $ := first . }}{{ $given := concat . (list dict dict) -}}
{{- $labels := dict "app.kubernetes.io/version" ($.Chart.AppVersion | replace "+" "_") }}{{ $annotations := dict -}}
{{- /* Argo CD can overwrite app.kubernetes.io/instance, so ServiceMonitors select by troupe/cluster. */ -}}
{{- $fixed := dict "app.kubernetes.io/managed-by" $.Release.Service "troupe/cluster" (include "troupe.name" $) -}}
{{- range list $.Values.commonLabels (include "troupe.selector" (list $ (index . 2)) | fromYaml) $fixed (index $given 4) }}
  {{- range $name, $value := . }}{{ $_ := set $labels $name $value }}{{ end }}
{{- end }}
{{- range list $.Values.commonAnnotations (index $given 3) }}
  {{- range $name, $value := . }}{{ $_ := set $annotations $name $value }}{{ end }}
{{- end -}}
metadata:
  name: {{ include "troupe.name" $ }}{{ index . 1 }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
  {{- with $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* The same for an object that has no namespace. */}}
{{- define "troupe.globalMetadata" -}}
{{- $metadata := omit (include "troupe.metadata" (list . "" "node") | fromYaml).metadata "namespace" -}}
metadata: {{- set $metadata "name" (include "troupe.globalName" .) | toYaml | nindent 2 }}
{{- end }}

{{/* (list ROOT SUFFIX COMPONENT ANNOTATIONS RULES): a service account, with a role if it has rules. */}}
{{- define "troupe.account" -}}
{{- $ := first . }}{{ $name := print (include "troupe.name" $) (index . 1) -}}
{{- $metadata := include "troupe.metadata" (slice . 0 4) -}}
apiVersion: v1
kind: ServiceAccount
{{ $metadata }}
automountServiceAccountToken: false
{{- with index . 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ $metadata }}
rules: {{- . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace | quote }}}]
{{- end }}
{{- end }}

{{- define "troupe.annotateRule" -}}
- {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ include "troupe.name" . }}], verbs: [get, patch]}
{{- end }}

{{/*
(list ROOT VALUES): the fields of every pod. VALUES are those of its component. The variables of service links would
begin with TROUPE_, like settings.
*/}}
{{- define "troupe.podOf" -}}
{{- $ := first . }}{{ $own := last . | default dict -}}
enableServiceLinks: false
securityContext: {{- include "troupe.securityContext" $ | nindent 2 }}
{{- range $field := list "nodeSelector" "tolerations" "priorityClassName" "affinity" }}
{{- with get $own $field | default (index $.Values $field) }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- with $.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The bytes in a quantity such as 2Gi. */}}
{{- define "troupe.bytes" -}}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) -}}
{{- mulf (toString . | trimSuffix $unit) (get $units $unit | default 1) -}}
{{- end }}

{{/* Resources with a memory limit, by which a node sizes its heap. */}}
{{- define "troupe.resources" -}}
{{- $resources := . | default dict | deepCopy -}}
{{- with dig "requests" "memory" "" $resources -}}
{{- $limit := (merge $resources (dict "limits" (dict "memory" .))).limits.memory -}}
{{- if gt (include "troupe.bytes" . | float64) (include "troupe.bytes" $limit | float64) -}}
{{- fail (printf "resources: requests.memory (%v) is above limits.memory (%v): set both" . $limit) -}}
{{- end -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end }}

{{/* (list ROOT RESOURCES): the fields of every container. */}}
{{- define "troupe.container" -}}
{{- $ := first . -}}
{{- $image := $.Values.image }}{{ $tag := $image.tag | default $.Chart.AppVersion -}}
{{- /* toJson keeps a tag such as 20270101 out of scientific notation. */ -}}
{{- if regexMatch "^[0-9]" (toJson $image.tag) }}{{ $tag = toJson $image.tag }}{{ end -}}
image: "{{ $image.repository }}:{{ $tag }}{{ with $image.digest }}@{{ . }}{{ end }}"
imagePullPolicy: {{ $.Values.image.pullPolicy }}
resources: {{- include "troupe.resources" (last .) | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The elements of a list from the values, to continue a list of a template. */}}
{{- define "troupe.items" }}{{ with . }}{{ toYaml . }}{{ end }}{{ end }}

{{/* (list ROOT USER): the flags with which a command logs in. The next three templates belong to them. */}}
{{- define "troupe.clientArgs" -}}
{{- $ := first . -}}
{{ if $.Values.tls.enabled }}- --ca=/etc/troupe/ca/ca.crt{{ end }}
{{ if and (include "troupe.hasLogins" $) (last .) }}- --user={{ last . }}{{ end }}
{{- end }}

{{/* (list ROOT KEY) */}}
{{- define "troupe.clientEnv" -}}
{{- if include "troupe.hasLogins" (first .) -}}
- name: TROUPE_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ include "troupe.secret" (first .) | quote }}, key: {{ last . }}}}
{{- end }}
{{- end }}

{{/* (MOUNTS of the values): a temporary directory for commands such as table diff, unless the values have one. */}}
{{- define "troupe.tmpMount" -}}
{{- $paths := list }}{{ range . }}{{ $paths = append $paths (clean .mountPath) }}{{ end -}}
{{ if not (has "/tmp" $paths) }}- {name: troupe-tmp, mountPath: /tmp}{{ end }}
{{- end }}

{{- define "troupe.clientMounts" -}}
- {name: work, mountPath: /var/lib/troupe}
{{- if .Values.tls.enabled }}
- {name: ca, mountPath: /etc/troupe/ca, readOnly: true}
{{- end }}
{{- end }}

{{- define "troupe.clientVolumes" -}}
- {name: work, emptyDir: {}}
- {name: troupe-tmp, emptyDir: {}}
{{- if .Values.tls.enabled }}
- name: ca
  secret: {secretName: {{ include "troupe.tlsSecret" . | quote }}, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
{{- end }}
