{{/* The parts that a restore or a recovery adds to other templates. All are empty without those values. */}}

{{- define "troupe.recoveryOperatorArgs" -}}
{{- with (.Values.restore).name }}
- --restore={{ . }}
- --restore-whole={{ empty $.Values.restore.topics }}
{{- end }}
{{- with (.Values.recovery).name }}
- --recovery={{ . }}
- {{ $.Values.recovery.confirm | default "" | print "--recovery-confirm=" | quote }}
{{- end }}
{{- end }}

{{/* The last init container of a node. It reads the logs as a start does, so it has the node's resources. */}}
{{- define "troupe.recoveryContainer" -}}
{{- with (.Values.recovery).name -}}
- name: recover
  {{- include "troupe.container" (list $ $.Values.resources) | nindent 2 }}
  args:
    - kubernetes
    - recover
    - {{ include "troupe.name" $ }}
    - {{ quote . }}
    - --pod=$(POD)
    - --uid=$(POD_UID)
    - --config=/etc/troupe/node/troupe.properties
  env:
    - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
  volumeMounts:
    - {name: data, mountPath: /var/lib/troupe}
    - {name: config, mountPath: /etc/troupe/node}
    - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
{{- end }}
{{- end }}

{{/* (list ROOT MODE): an init container that passes once the restore has finished. MODE is "wait" or "fail". */}}
{{- define "troupe.restoreGate" -}}
{{- $ := first . }}{{ $mode := last . -}}
{{- with ($.Values.restore).name -}}
- name: await-restore
  {{- include "troupe.container" (list $ $.Values.rollout.resources) | nindent 2 }}
  args:
    - kubernetes
    - await-restore
    - {{ quote . }}
    - /etc/troupe/recovery
    - --no-wait={{ eq $mode "fail" }}
    - --bootstrap={{ include "troupe.bootstrap" $ }}
    {{- include "troupe.clientArgs" (list $ "admin") | nindent 4 }}
  {{- with include "troupe.clientEnv" (list $ "admin-password") }}
  env: {{- . | nindent 4 }}
  {{- end }}
  volumeMounts:
    {{- include "troupe.clientMounts" $ | nindent 4 }}
    - {name: recovery, mountPath: /etc/troupe/recovery, readOnly: true}
{{- end }}
{{- end }}

{{- define "troupe.restoreGateVolume" -}}
{{- if (.Values.restore).name }}- {name: recovery, configMap: {name: {{ include "troupe.name" . }}-recovery}}{{ end }}
{{- end }}

{{/* Not empty if the release only shows a plan, so that a job which needs the cluster would never end. */}}
{{- define "troupe.isPreview" -}}
{{- if and (.Values.restore).name (.Values.restore).dryRun }}true{{ end }}
{{- with (.Values.recovery).name }}
{{- if not (hasPrefix (print . "-") ($.Values.recovery.confirm | default "")) }}true{{ end }}
{{- end }}
{{- end }}

{{/* The name of the restore if the release is a drill, which must not write where the real cluster does. */}}
{{- define "troupe.drill" -}}
{{- if (.Values.restore).drill }}{{ .Values.restore.name }}{{ end }}
{{- end }}

{{/* A drill has its own store, below the real one. */}}
{{- define "troupe.tierURL" -}}
{{- $url := .Values.tieredStorage.url }}{{ $place := splitList "?" $url | first }}
{{- with include "troupe.drill" . }}{{ trimSuffix "/" $place }}/drills/{{ . }}{{ trimPrefix $place $url }}
{{- else }}{{ $url }}{{ end }}
{{- end }}
