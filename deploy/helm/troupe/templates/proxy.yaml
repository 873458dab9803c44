{{- /* The section is missing or incomplete after "helm upgrade --reuse-values". */}}
{{- if (.Values.proxy).enabled }}
{{- $proxy := .Values.proxy }}{{ $pods := list . "proxy" }}{{ $name := print (include "troupe.name" .) "-proxy" }}
{{- $inNamespace := print $name "." .Release.Namespace }}
{{- $hosts := list $name $inNamespace (print $inNamespace ".svc") (include "troupe.proxyHost" .) }}
{{- $scheme := include "troupe.scheme" . }}
apiVersion: v1
kind: Service
{{ include "troupe.metadata" (list . "-proxy" "proxy") }}
spec:
  selector: {{- include "troupe.selector" $pods | nindent 4 }}
  ports: [{name: rest, port: 8082, appProtocol: {{ $scheme }}}]
---
apiVersion: apps/v1
kind: Deployment
{{ include "troupe.metadata" (list . "-proxy" "proxy") }}
spec:
  replicas: {{ dig "replicas" 2 $proxy }}
  selector:
    matchLabels: {{- include "troupe.selector" $pods | nindent 6 }}
  template:
    metadata: {{- include "troupe.podMetadata" (list . "proxy" $proxy) | nindent 6 }}
    spec:
      {{- include "troupe.podOf" (list . $proxy) | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 90
      containers:
        - name: proxy
          {{- include "troupe.container" (list . ($proxy.resources | default dict)) | nindent 10 }}
          args:
            - proxy
            - --listen=:8082
            - --hosts={{ concat $hosts ($proxy.hosts | default list) | join "," }}
            - --stop-delay=5s
            # Callers log in at the listener for clients, never at the chart's private one.
            - --bootstrap={{ include "troupe.host" . }}:9092
            {{- if .Values.registry.enabled }}
            - --registry={{ include "troupe.registryScheme" . }}://{{ include "troupe.host" . }}:8081
            {{- if eq $scheme (include "troupe.registryScheme" .) }}
            - --registry-login
            {{- end }}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - --https-cert=/etc/troupe/tls/tls.crt
            - --https-key=/etc/troupe/tls/tls.key
            {{- end }}
            {{- include "troupe.clientArgs" (list . "") | nindent 12 }}
            {{- include "troupe.items" $proxy.args | nindent 12 }}
          ports: [{name: rest, containerPort: 8082}]
          livenessProbe: {httpGet: {path: /healthz, port: rest, scheme: {{ upper $scheme }}}, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /readyz, port: rest, scheme: {{ upper $scheme }}}, timeoutSeconds: 6}
          volumeMounts:
            {{- include "troupe.clientMounts" . | nindent 12 }}
            {{- include "troupe.tmpMount" list | nindent 12 }}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/troupe/tls, readOnly: true}
            {{- end }}
      volumes:
        {{- include "troupe.clientVolumes" . | nindent 8 }}
        {{- if .Values.tls.enabled }}
        - {name: tls, secret: {secretName: {{ .Values.tls.existingSecret | default (print $name "-tls") | quote }}}}
        {{- end }}
{{- end }}
