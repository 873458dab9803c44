{{- define "troupe.operatorRules" -}}
{{- $pods := list }}{{ range until (int .Values.replicas) }}{{ $pods = append $pods (printf "%s-%d" (include "troupe.name" $) .) }}{{ end -}}
{{ include "troupe.annotateRule" . }}
- {apiGroups: [""], resources: [pods], verbs: [list]}
- {apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [delete]}
- {apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create]}
{{- end }}

{{- $name := include "troupe.name" . }}{{ $users := include "troupe.users" . | fromYamlArray -}}
{{- $logins := include "troupe.logins" . | fromJson -}}
{{ include "troupe.account" (list . "-operator" "operator" dict (include "troupe.operatorRules" .)) }}
{{- if $logins.hasLogins }}
{{- $listed := list }}
{{- range $users }}
{{- $listed = append $listed (dict "name" .name "acls" (ternary .acls list $logins.hasACLs) "passwordFile" (printf "/etc/troupe/users/%s.password" .name)) }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
{{ include "troupe.metadata" (list . "-users" "operator") }}
data:
  users.json: | {{- toPrettyJson $listed | nindent 4 }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "troupe.metadata" (list . "-operator" "operator") }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  # The operator is ready when all nodes are up to date, which can take long.
  progressDeadlineSeconds: 86400
  selector:
    matchLabels: {{- include "troupe.selector" (list . "operator") | nindent 6 }}
  template:
    metadata: {{- include "troupe.podMetadata" (list . "operator" .Values.rollout) | nindent 6 }}
    spec:
      {{- include "troupe.podOf" (list . .Values.rollout) | nindent 6 }}
      serviceAccountName: {{ $name }}-operator
      automountServiceAccountToken: true
      containers:
        - name: operator
          {{- include "troupe.container" (list . .Values.rollout.resources) | nindent 10 }}
          args:
            - kubernetes
            - operate
            - {{ $name }}
            - --release={{ include "troupe.release" . }}
            - --bootstrap=$(TROUPE_BOOTSTRAP)
            {{- if $logins.hasLogins }}
            - --users=/etc/troupe/users/users.json
            {{- end }}
            {{- include "troupe.clientArgs" (list . "admin") | nindent 12 }}
            {{- include "troupe.recoveryOperatorArgs" . | nindent 12 }}
          env:
            - {name: TROUPE_BOOTSTRAP, value: {{ include "troupe.seeds" (list . (include "troupe.ownPort" .)) | quote }}}
            {{- include "troupe.clientEnv" (list . "admin-password") | nindent 12 }}
            {{- if and .Values.tls.enabled (not $logins.hasLogins) }}
            # For nodes that still require client certificates.
            - name: TROUPE_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ include "troupe.secret" . | quote }}, key: admin-password, optional: true}}
            {{- end }}
          ports: [{name: probes, containerPort: 9646}]
          livenessProbe: {httpGet: {path: /healthz, port: probes}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /readyz, port: probes}, timeoutSeconds: 5, periodSeconds: 3}
          volumeMounts:
            {{- include "troupe.clientMounts" . | nindent 12 }}
            {{- include "troupe.tmpMount" list | nindent 12 }}
            {{- if $logins.hasLogins }}
            - {name: users, mountPath: /etc/troupe/users, readOnly: true}
            {{- end }}
      volumes:
        {{- include "troupe.clientVolumes" . | nindent 8 }}
        {{- if $logins.hasLogins }}
        - name: users
          projected:
            sources:
              - configMap: {name: {{ $name }}-users}
              {{- /* The operator reports a missing password, and does its other work. */}}
              {{- range $users }}
              - secret: {name: {{ quote .secret }}, optional: true, items: [{key: {{ .key }}, path: "{{ .name }}.password"}]}
              {{- end }}
        {{- end }}
