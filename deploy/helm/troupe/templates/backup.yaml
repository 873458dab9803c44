{{- /* (list ROOT COMMAND): a container that runs a command on the backups. It ends within the arguments. */ -}}
{{- define "troupe.backupContainer" -}}
{{- $ := first . }}{{ $backup := $.Values.backup -}}
- name: {{ last . }}
  {{- include "troupe.container" (list $ $backup.resources) | nindent 2 }}
  {{- with print (include "troupe.clientEnv" (list $ "admin-password")) "\n" (include "troupe.storeEnv" $backup) | trim }}
  env: {{- . | nindent 4 }}
  {{- end }}
  {{- with $backup.existingSecret }}
  envFrom: [{secretRef: {name: {{ quote . }}}}]
  {{- end }}
  volumeMounts:
    {{- include "troupe.clientMounts" $ | nindent 4 }}
    {{- if $backup.existingClaim }}
    - {name: backups, mountPath: /backups}
    {{- end }}
    {{- include "troupe.tmpMount" $backup.volumeMounts | nindent 4 }}
    {{- include "troupe.items" $backup.volumeMounts | nindent 4 }}
  args:
    - backup
    - {{ last . }}
    - {{ $backup.url | default (print "/backups/" (include "troupe.name" $)) | quote }}
    {{- range $flag, $value := pick $backup "endpoint" "region" }}
    {{- if $value }}
    - {{ printf "--%s=%s" $flag $value | quote }}
    {{- end }}
    {{- end }}
{{- end }}

{{- if and .Values.backup.enabled (not (include "troupe.drill" .)) }}
{{- $backup := .Values.backup }}
{{ include "troupe.account" (list . "-backup" "backup" $backup.serviceAccountAnnotations "") }}
---
apiVersion: batch/v1
kind: CronJob
{{ include "troupe.metadata" (list . "-backup" "backup") }}
spec:
  schedule: {{ quote $backup.schedule }}
  timeZone: {{ quote $backup.timeZone }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata: {{- include "troupe.podMetadata" (list . "backup" $backup) | nindent 10 }}
        spec:
          {{- include "troupe.podOf" (list . $backup) | nindent 10 }}
          serviceAccountName: {{ include "troupe.name" . }}-backup
          restartPolicy: Never
          {{- /* As an init container, the backup must succeed before anything is pruned. */}}
          {{- $gate := include "troupe.restoreGate" (list . "fail") }}
          {{- if or $gate $backup.keep }}
          initContainers: {{- $gate | nindent 12 }}
          {{- end }}
          {{- if not $backup.keep }}
          containers:
          {{- end }}
            {{- include "troupe.backupContainer" (list . "create") | nindent 12 }}
                - --bootstrap={{ include "troupe.bootstrap" . }}
                {{- include "troupe.clientArgs" (list . "admin") | nindent 16 }}
                {{- include "troupe.items" $backup.args | nindent 16 }}
          {{- if $backup.keep }}
          containers:
            {{- include "troupe.backupContainer" (list . "prune") | nindent 12 }}
                - --keep={{ int $backup.keep }}
          {{- end }}
          volumes:
            {{- include "troupe.clientVolumes" . | nindent 12 }}
            {{- include "troupe.restoreGateVolume" . | nindent 12 }}
            {{- include "troupe.items" $backup.volumes | nindent 12 }}
            {{- with $backup.existingClaim }}
            - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
            {{- end }}
{{- end }}
