{{- if .Values.connect.enabled }}
{{- $connect := .Values.connect }}{{ $name := print (include "troupe.name" .) "-connect" }}{{ $worker := list . "connect" }}
{{ include "troupe.account" (list . "-connect" "connect" $connect.serviceAccountAnnotations "") }}
---
apiVersion: v1
kind: Service
{{ include "troupe.metadata" (list . "-connect" "connect") }}
spec:
  selector: {{- include "troupe.selector" $worker | nindent 4 }}
  ports: [{name: rest, port: 8083, appProtocol: {{ include "troupe.scheme" . }}}]
---
apiVersion: apps/v1
kind: Deployment
{{ include "troupe.metadata" (list . "-connect" "connect") }}
spec:
  replicas: {{ if include "troupe.drill" . }}0{{ else }}{{ $connect.replicas }}{{ end }}
  selector:
    matchLabels: {{- include "troupe.selector" $worker | nindent 6 }}
  template:
    metadata: {{- include "troupe.podMetadata" (list . "connect" $connect) | nindent 6 }}
    spec:
      {{- include "troupe.podOf" (list . $connect) | nindent 6 }}
      serviceAccountName: {{ $name }}
      {{- with include "troupe.restoreGate" (list . "wait") }}
      initContainers: {{- . | nindent 8 }}
      {{- end }}
      containers:
        - name: worker
          {{- include "troupe.container" (list . $connect.resources) | nindent 10 }}
          args:
            - connect
            - worker
            - --bootstrap={{ include "troupe.bootstrap" . }}
            - --listen=:8083
            - --advertise=$(POD):8083
            {{- if include "troupe.hasLogins" . }}
            - --rest-kafka-logins
            {{- else }}
            - --rest-allow-anonymous
            {{- end }}
            - --rest-host={{ $name }},{{ $name }}.{{ .Release.Namespace }},{{ $name }}.{{ .Release.Namespace }}.svc,{{ include "troupe.connectHost" . }}
            {{- if .Values.tls.enabled }}
            - --rest-cert=/etc/troupe/tls/tls.crt
            - --rest-key=/etc/troupe/tls/tls.key
            {{- /* Converters need the CA to reach the schema registry. */}}
            - --allow-dir=/var/lib/troupe
            - --allow-dir=/etc/troupe/ca
            {{- end }}
            {{- if $connect.secrets }}
            - --secret-dir=/etc/troupe/secrets
            {{- end }}
            {{- include "troupe.clientArgs" (list . "troupe-connect") | nindent 12 }}
            {{- include "troupe.items" $connect.args | nindent 12 }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- include "troupe.clientEnv" (list . "connect-password") | nindent 12 }}
            {{- include "troupe.storeEnv" $connect | nindent 12 }}
          {{- with $connect.existingSecret }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          ports: [{name: rest, containerPort: 8083}]
          # There is no liveness probe: a worker waits for its brokers, and a restart would not bring them back.
          readinessProbe:
            exec: {command: [troupe, ready, --worker, "{{ include "troupe.scheme" . }}://localhost:8083"]}
            timeoutSeconds: 10
          volumeMounts:
            {{- include "troupe.clientMounts" . | nindent 12 }}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/troupe/tls, readOnly: true}
            {{- end }}
            {{- range $i, $secret := $connect.secrets }}
            - {name: secret-{{ $i }}, mountPath: "/etc/troupe/secrets/{{ $secret }}", readOnly: true}
            {{- end }}
            {{- include "troupe.tmpMount" $connect.volumeMounts | nindent 12 }}
            {{- include "troupe.items" $connect.volumeMounts | nindent 12 }}
      volumes:
        {{- include "troupe.clientVolumes" . | nindent 8 }}
        {{- include "troupe.restoreGateVolume" . | nindent 8 }}
        {{- if .Values.tls.enabled }}
        - {name: tls, secret: {secretName: {{ .Values.tls.existingSecret | default (print $name "-tls") | quote }}}}
        {{- end }}
        {{- range $i, $secret := $connect.secrets }}
        - {name: secret-{{ $i }}, secret: {secretName: {{ quote $secret }}}}
        {{- end }}
        {{- include "troupe.items" $connect.volumes | nindent 8 }}
{{- end }}
