{{- /* (list ROOT NAME WORDS): a container whose command reads the backups. It ends within the arguments. */ -}}
{{- define "troupe.restoreContainer" -}}
{{- $ := first . }}{{ $backup := deepCopy $.Values.backup -}}
{{- $_ := set $backup "url" (coalesce $.Values.restore.url $backup.url (print "/backups/" (include "troupe.name" $))) -}}
{{- $root := dict "Values" (set (omit $.Values "backup") "backup" $backup) "Release" $.Release "Chart" $.Chart -}}
{{- $container := include "troupe.backupContainer" (list $root (index . 1)) | fromYamlArray | first -}}
- {{ omit $container "args" | toYaml | indent 2 | trim }}
  args: {{- concat (last .) (slice $container.args 2) | toYaml | nindent 4 }}
{{- end }}

{{- define "troupe.restoreRequest" -}}
{{- $restore := .Values.restore -}}
{{ list ($restore.url | default "") ($restore.id | default "") ($restore.topics | default list) | toJson | sha256sum | trunc 8 }}
{{- end }}

{{- define "troupe.restorePod" -}}
{{- $name := include "troupe.name" . }}{{ $restore := .Values.restore }}{{ $backup := .Values.backup -}}
metadata: {{- include "troupe.podMetadata" (list . "restore" $backup) | nindent 2 }}
spec:
  {{- include "troupe.podOf" (list . $backup) | nindent 2 }}
  # A cloud grants its workload identity to this account by name.
  serviceAccountName: {{ $name }}-backup
  automountServiceAccountToken: true
  restartPolicy: OnFailure
  {{- if $restore.dryRun }}
  initContainers: {{- include "troupe.restoreContainer" (list . "list" (list "backup" "list")) | nindent 4 }}
  {{- end }}
  containers:
    {{- include "troupe.restoreContainer" (list . "restore" (list "kubernetes" "restore" $name $restore.name)) | nindent 4 }}
        - --request={{ include "troupe.restoreRequest" . }}
        - --nodes={{ .Values.replicas }}
        - --dry-run={{ $restore.dryRun | default false }}
        - {{ $restore.id | default "latest" | print "--id=" | quote }}
        {{- range $restore.topics }}
        - {{ print "--topic=" . | quote }}
        {{- end }}
        - --bootstrap={{ include "troupe.bootstrap" . }}
        {{- include "troupe.clientArgs" (list . "admin") | nindent 8 }}
        {{- include "troupe.items" $restore.args | nindent 8 }}
  volumes:
    {{- include "troupe.clientVolumes" . | nindent 4 }}
    {{- include "troupe.items" $backup.volumes | nindent 4 }}
    {{- with $backup.existingClaim }}
    - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
    {{- end }}
{{- end }}

{{- $restore := .Values.restore | default dict }}{{ $backup := .Values.backup }}
{{- if and (not $restore.name) (or $restore.id $restore.topics $restore.url $restore.dryRun $restore.drill) }}
{{- fail "nothing would be restored: set restore.name, or remove all of restore" }}
{{- end }}
{{- if $restore.name }}
{{- if not (or $restore.url $backup.url $backup.existingClaim) }}
{{- fail "restore.name needs backup.url, backup.existingClaim or restore.url" }}
{{- end }}
{{- /* The values of a lost cluster and those of a running one look the same, so the user has to say which they are. */}}
{{- $isNewCluster := or (not $restore.topics) .Release.IsInstall }}
{{- $writesOutside := or $backup.enabled .Values.connect.enabled .Values.tieredStorage.enabled }}
{{- $isDecided := or $restore.drill $restore.dryRun (eq ($restore.confirm | default "") $restore.name) }}
{{- if and $isNewCluster $writesOutside (not $isDecided) }}
{{- fail (print "this cluster would write to the backups, sinks and tier in its values: if no other cluster uses them, "
  "set restore.confirm=" $restore.name ", and otherwise restore.drill=true") }}
{{- end }}
{{- range $setting := list "remote.storage.url" "remote.storage.take.over.from" }}
{{- if and $restore.drill (get ($.Values.config | default dict) $setting) }}
{{- fail (printf "a drill must not use the real cluster's tier: remove %s from config" $setting) }}
{{- end }}
{{- end }}
{{- $progress := lookup "v1" "ConfigMap" .Release.Namespace (print (include "troupe.name" .) "-recovery") }}
{{- $finished := (dig "data" (print "restore." $restore.name) "{}" $progress | fromJson).request }}
{{- if and $finished (ne $finished (include "troupe.restoreRequest" .)) }}
{{- fail (printf "the restore %s has already run, with another backup or other topics: change restore.name" $restore.name) }}
{{- end }}
{{- if or $restore.drill (not $backup.enabled) }}
{{ include "troupe.account" (list . "-backup" "backup" $backup.serviceAccountAnnotations "") }}
---
{{- end }}
{{- /* It is no hook, which Helm would start only when the workers are ready. A Job cannot change, so its name does. */}}
{{- $pod := include "troupe.restorePod" . }}
apiVersion: batch/v1
kind: Job
{{ include "troupe.metadata" (list . (sha256sum $pod | trunc 8 | print "-restore-") "restore") }}
spec:
  # Each attempt continues the last one. Kubernetes would delete the log with a job that gives up.
  backoffLimit: 1000000
  template: {{- $pod | nindent 4 }}
{{- end }}
