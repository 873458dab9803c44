{{- if .Values.console.enabled }}
{{- $console := .Values.console }}{{ $ingress := $console.ingress }}{{ $pods := list . "console" }}
{{- $config := deepCopy $console.config }}
{{- if $ingress.enabled }}
{{- $_ := merge $config (dict "url" (printf "%s://%s%s" $ingress.scheme $ingress.host (trimSuffix "/" $ingress.path))) }}
{{- end }}
{{- $own := set (deepCopy $console) "fixedAnnotations" (dict "troupe/config" (toYaml $config | sha256sum)) }}
apiVersion: v1
kind: ConfigMap
{{ include "troupe.metadata" (list . "-console" "console") }}
data:
  console.yaml: | {{- toYaml $config | nindent 4 }}
---
apiVersion: v1
kind: Service
{{ include "troupe.metadata" (list . "-console" "console") }}
spec:
  selector: {{- include "troupe.selector" $pods | nindent 4 }}
  ports: [{name: http, port: 9645, appProtocol: http}]
---
apiVersion: apps/v1
kind: Deployment
{{ include "troupe.metadata" (list . "-console" "console") }}
spec:
  # Sessions are kept in memory, so there is one pod.
  replicas: 1
  selector:
    matchLabels: {{- include "troupe.selector" $pods | nindent 6 }}
  template:
    metadata: {{- include "troupe.podMetadata" (list . "console" $own) | nindent 6 }}
    spec:
      {{- include "troupe.podOf" (list . $own) | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: console
          {{- include "troupe.container" (list . $console.resources) | nindent 10 }}
          args:
            - console
            - --listen=:9645
            - --config=/etc/troupe/console/console.yaml
            {{- if not $config.clusters }}
            - --name={{ .Release.Name }}
            - --bootstrap={{ include "troupe.bootstrap" . }}
            {{- if .Values.registry.enabled }}
            - --registry={{ include "troupe.registryScheme" . }}://{{ include "troupe.host" . }}:8081
            {{- end }}
            {{- if .Values.nats.enabled }}
            - --nats={{ ternary "tls" "nats" .Values.tls.enabled }}://{{ include "troupe.host" . }}:4222
            {{- end }}
            {{- if .Values.connect.enabled }}
            - --connect={{ include "troupe.scheme" . }}://{{ include "troupe.connectHost" . }}:8083
            {{- if .Values.tls.enabled }}
            - --connect-ca=/etc/troupe/ca/ca.crt
            {{- end }}
            {{- end }}
            {{- include "troupe.clientArgs" (list . (empty $config.oidc | ternary "" "troupe-console")) | nindent 12 }}
            {{- include "troupe.certificateArgs" $console.clientCertificate | nindent 12 }}
            {{- end }}
            {{- include "troupe.items" $console.args | nindent 12 }}
          env:
            {{- if $config.oidc }}
            {{- include "troupe.clientEnv" (list . "console-password") | nindent 12 }}
            {{- end }}
            {{- with $console.oidcSecret }}
            - name: TROUPE_OIDC_CLIENT_SECRET
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: client-secret}}
            {{- end }}
            {{- include "troupe.items" $console.env | nindent 12 }}
          ports: [{name: http, containerPort: 9645}]
          livenessProbe: {httpGet: {path: /healthz, port: http}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /healthz, port: http}, timeoutSeconds: 5, periodSeconds: 5}
          volumeMounts:
            - {name: config, mountPath: /etc/troupe/console, readOnly: true}
            {{- include "troupe.clientMounts" . | nindent 12 }}
            {{- include "troupe.certificateMount" $console.clientCertificate | nindent 12 }}
            {{- include "troupe.tmpMount" $console.volumeMounts | nindent 12 }}
            {{- include "troupe.items" $console.volumeMounts | nindent 12 }}
      volumes:
        - {name: config, configMap: {name: {{ include "troupe.name" . }}-console}}
        {{- include "troupe.clientVolumes" . | nindent 8 }}
        {{- include "troupe.certificateVolume" $console.clientCertificate | nindent 8 }}
        {{- include "troupe.items" $console.volumes | nindent 8 }}
{{- if $ingress.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
{{ include "troupe.metadata" (list . "-console" "console" $ingress.annotations) }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $ingress.tlsSecret }}
  tls: [{hosts: [{{ quote $ingress.host }}], secretName: {{ quote . }}}]
  {{- end }}
  rules:
    - host: {{ quote $ingress.host }}
      http:
        paths:
          - path: {{ quote $ingress.path }}
            pathType: Prefix
            backend: {service: {name: {{ include "troupe.name" . }}-console, port: {name: http}}}
{{- end }}
{{- end }}
