{{- /* "go generate ./deploy/monitoring" writes the files. */}}
{{- with .Values.prometheusRule }}
{{- if .enabled }}
{{- $values := . }}{{ $unknown := .disabled | default list }}{{ $file := $.Files.Get "files/alerts.yaml" | fromYaml }}
{{- $job := printf `job="troupe/%s"` (include "troupe.globalName" $) }}
{{- $workers := printf `job="%s-connect",namespace=%q` (include "troupe.name" $) $.Release.Namespace }}
{{- range $group := $file.groups }}
  {{- $rules := list }}
  {{- range .rules }}
    {{- /* Each release watches only its own nodes, or two releases would both raise every alert. */}}
    {{- if $.Values.serviceMonitor.enabled }}
      {{- $own := ternary $workers $job (contains "troupe_connect_" .expr) }}
      {{- $scoped := regexReplaceAll `\b(up|(troupe|process)_\w+)\b` .expr (print "${1}{" $own "}") }}
      {{- $_ := set . "expr" (replace "}{" "," $scoped) }}
    {{- end }}
    {{- $_ := mergeOverwrite .labels (dict "namespace" $.Release.Namespace) ($values.alertLabels | default dict) }}
    {{- if not (has .alert ($values.disabled | default list)) }}{{ $rules = append $rules . }}{{ end }}
    {{- $unknown = without $unknown .alert }}
  {{- end }}
  {{- $_ := set $group "rules" $rules }}
{{- end }}
{{- with $unknown }}{{ fail (printf "prometheusRule.disabled: there is no alert %s" (first .)) }}{{ end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "troupe.metadata" (list $ "" "node" dict (.labels | default $.Values.serviceMonitor.labels)) }}
spec: {{- toYaml $file | nindent 2 }}
{{- end }}
{{- end }}
{{- with .Values.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
{{- $labels := .labels | default (dict "grafana_dashboard" "1") }}
{{- $object := include "troupe.metadata" (list $ "-dashboard" "node" .annotations $labels) | fromYaml }}
{{- with .namespace }}{{ $_ := set $object.metadata "namespace" . }}{{ end }}
{{ toYaml $object }}
data:
  troupe.json: | {{- $.Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
