{{- $apply := .Values.apply | default dict }}{{ $sections := dict }}
{{- range $section, $content := pick $apply "topics" "queues" "groups" "users" "acls" "quotas" "budgets" "registry" "schemas" "connectors" }}
{{- if $content }}{{ $_ := set $sections $section $content }}{{ end }}
{{- end }}
{{- if and (or $sections $apply.files) (not (include "troupe.isPreview" .)) (not (include "troupe.drill" .)) }}
{{- if and (.Values.restore).name (or $apply.allowDataLoss (has "--yes" ($apply.args | default list))) }}
{{- fail "apply.allowDataLoss could delete restored records: turn it off, or remove restore once it has finished" }}
{{- end }}
{{- $logins := include "troupe.logins" . | fromJson }}
{{- $managed := include "troupe.ownUsers" . | splitList "," }}
{{- range .Values.auth.users }}{{ $managed = append $managed .name }}{{ end }}

{{- /* The operator would undo any change to its users. */}}
{{- $named := list }}
{{- range $key, $user := $apply.users }}{{ $named = append $named (($user).name | default $key) }}{{ end }}
{{- range $apply.acls }}{{ $named = append $named (.user | default .principal) }}{{ end }}
{{- range $named }}
{{- if has (toString . | trimPrefix "User:") $managed }}
{{- fail (printf "apply: the user %s is reserved for the chart, or is in auth.users: keep a user and its ACLs in one place" .) }}
{{- end }}
{{- end }}
{{- if and (or $apply.users $apply.acls) (not $logins.hasACLs) }}
{{- fail "apply has users or ACLs, but nothing would enforce them: set auth.enabled=true" }}
{{- end }}
{{- if and $apply.connectors (not .Values.connect.enabled) }}{{ fail "apply.connectors needs connect.enabled=true" }}{{ end }}
{{- if and (or $apply.schemas $apply.registry) .Values.auth.enabled (not .Values.tls.enabled) }}
{{- fail "apply.schemas and apply.registry need tls.enabled=true with logins, because the registry gets no password in clear text" }}
{{- end }}
{{- $reachesRegistry := and .Values.registry.enabled (or $apply.clientCertificate (not $logins.needsCertificate.internal)
  (hasKey $logins.given "registry.security.protocol")) }}
{{- if and (or $apply.schemas $apply.registry) (not $reachesRegistry) }}
{{- fail "apply.schemas and apply.registry need registry.enabled=true, and with ssl.client.auth also apply.clientCertificate" }}
{{- end }}

{{- $secrets := $apply.secrets | default list }}
{{- range regexFindAll `\{("key":"[^"]*",)?("literal":[^,]+,)?"secret":"[^"]+"\}` (toJson $sections) -1 }}
{{- $secrets = append $secrets (fromJson .).secret }}
{{- end }}
{{- $secrets = uniq $secrets }}

{{- /* A Job cannot change, so one that is not a hook gets a new name. */}}
{{- $suffix := "-apply" }}
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation"
  "helm.sh/hook-output-log-policy" "hook-failed" }}
{{- if eq (toString $apply.hook) "false" }}
{{- $hook = dict }}
{{- $suffix = list .Values .Chart.Version .Release.Revision | toJson | sha256sum | trunc 8 | print "-apply-" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
{{ include "troupe.metadata" (list . "-apply" "apply") }}
data:
  {{- with $sections }}
  values.yaml: {{ toYaml . | toJson }}
  {{- end }}
  {{- range $file, $content := $apply.files }}
  {{ quote $file }}: {{ toJson $content }}
  {{- end }}
---
apiVersion: batch/v1
kind: Job
{{ include "troupe.metadata" (list . $suffix "apply" $hook) }}
spec:
  backoffLimit: 2
  {{- if $hook }}
  ttlSecondsAfterFinished: 86400
  {{- end }}
  template:
    metadata: {{- include "troupe.podMetadata" (list . "apply" $apply) | nindent 6 }}
    spec:
      {{- include "troupe.podOf" (list . $apply) | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      {{- with include "troupe.restoreGate" (list . "wait") }}
      initContainers: {{- . | nindent 8 }}
      {{- end }}
      containers:
        - name: apply
          {{- include "troupe.container" (list . .Values.rollout.resources) | nindent 10 }}
          args:
            - apply
            - -f=/etc/troupe/apply
            - --wait=10m
            - --bootstrap={{ include "troupe.bootstrap" . }}
            {{- include "troupe.clientArgs" (list . "admin") | nindent 12 }}
            {{- include "troupe.certificateArgs" $apply.clientCertificate | nindent 12 }}
            {{- if $secrets }}
            - --secrets-dir=/etc/troupe/secrets
            {{- end }}
            {{- if $reachesRegistry }}
            - --registry={{ include "troupe.registryScheme" . }}://{{ include "troupe.host" . }}:8081
            {{- end }}
            {{- if and .Values.connect.enabled .Values.connect.replicas }}
            - --connect={{ include "troupe.scheme" . }}://{{ include "troupe.connectHost" . }}:8083
            {{- if .Values.tls.enabled }}
            - --connect-ca=/etc/troupe/ca/ca.crt
            {{- end }}
            {{- if $logins.hasLogins }}
            - --connect-user=admin
            {{- end }}
            {{- end }}
            {{- with $apply.prune }}
            - --prune
            {{- range . }}
            - {{ print "--scope=" . | quote }}
            {{- end }}
            {{- end }}
            {{- if or $apply.prune (has "--prune" ($apply.args | default list)) }}
            - --exclude=topic:troupe-connect-*
            {{- range (.Values.restore).topics }}
            - {{ splitList "=" . | last | print "--exclude=topic:" | quote }}
            {{- end }}
            {{- range $managed }}
            - --exclude=user:{{ . }}
            {{- end }}
            {{- end }}
            {{- if $apply.allowDataLoss }}
            - --yes
            {{- end }}
            {{- include "troupe.items" $apply.args | nindent 12 }}
          env:
            {{- if $logins.hasLogins }}
            {{- include "troupe.clientEnv" (list . "admin-password") | nindent 12 }}
            - {name: TROUPE_CONNECT_PASSWORD, value: $(TROUPE_PASSWORD)}
            {{- end }}
            {{- include "troupe.items" $apply.env | nindent 12 }}
          volumeMounts:
            - {name: files, mountPath: /etc/troupe/apply, readOnly: true}
            {{- include "troupe.clientMounts" . | nindent 12 }}
            {{- include "troupe.certificateMount" $apply.clientCertificate | nindent 12 }}
            {{- range $i, $secret := $secrets }}
            - {name: secret-{{ $i }}, mountPath: "/etc/troupe/secrets/{{ $secret }}", readOnly: true}
            {{- end }}
      volumes:
        - {name: files, configMap: {name: {{ include "troupe.name" . }}-apply}}
        {{- include "troupe.clientVolumes" . | nindent 8 }}
        {{- include "troupe.certificateVolume" $apply.clientCertificate | nindent 8 }}
        {{- include "troupe.restoreGateVolume" . | nindent 8 }}
        {{- range $i, $secret := $secrets }}
        - {name: secret-{{ $i }}, secret: {secretName: {{ quote $secret }}}}
        {{- end }}
{{- end }}
