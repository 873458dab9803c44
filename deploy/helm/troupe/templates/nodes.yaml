{{- $name := include "troupe.name" . }}{{ $node := list . "node" }}{{ $external := .Values.external -}}
{{- $logins := include "troupe.logins" . | fromJson }}{{ $host := print "$(POD)." (include "troupe.nodesDomain" .) -}}
{{- $fixed := dict "troupe/config" (include "troupe.properties" . | sha256sum) "troupe/security" (include "troupe.protocol" .) -}}
{{- if $logins.hasLogins }}{{ $_ := set $fixed "troupe/private-listener" (ternary "required" "optional" $logins.isClosed) }}{{ end -}}
{{- with include "troupe.drill" . }}{{ $_ := set $fixed "troupe/drill" . }}{{ end -}}
{{- $own := set (pick .Values "podAnnotations" "serviceAccountAnnotations" "env") "fixedAnnotations" $fixed -}}
{{- if .Values.tieredStorage.enabled }}{{ $_ := merge $own .Values.tieredStorage }}{{ end -}}
apiVersion: v1
kind: ConfigMap
{{ include "troupe.metadata" (list . "" "node") }}
data:
  troupe.properties: | {{- include "troupe.properties" . | trim | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "troupe.metadata" (list . "" "node") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "troupe.selector" $node | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
{{- $annotations := dict "troupe/release" (include "troupe.release" .) "troupe/interrupt-topics" (join "," .Values.rollout.interruptTopics)
  "troupe/allow-full-restart" (toString .Values.rollout.allowFullRestart) }}
{{ include "troupe.metadata" (list . "" "node" $annotations) }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # Pods start together, because no node is ready without a majority.
  podManagementPolicy: Parallel
  # Kubernetes stops no pod for an update. The operator does, when that stops no writes.
  updateStrategy: {type: OnDelete}
  minReadySeconds: {{ .Values.rollout.minReadySeconds }}
  selector:
    matchLabels: {{- include "troupe.selector" $node | nindent 6 }}
  template:
    metadata: {{- include "troupe.podMetadata" (list . "node" $own) | nindent 6 }}
    spec:
      {{- include "troupe.podOf" (list . $own) | nindent 6 }}
      serviceAccountName: {{ $name }}
      terminationGracePeriodSeconds: 120
      topologySpreadConstraints:
        - topologyKey: {{ .Values.rackAwareness.label }}
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.rackAwareness.whenUnsatisfiable }}
          labelSelector:
            matchLabels: {{- include "troupe.selector" $node | nindent 14 }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "troupe.selector" $node | fromYaml)) }}
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinity "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 12 }}
          {{- end }}
      initContainers:
        # Adds node.id, broker.rack and advertised.listeners. Only this container has a token for the Kubernetes API.
        - name: configure
          {{- include "troupe.container" (list . .Values.rollout.resources) | nindent 10 }}
          args:
            - kubernetes
            - configure
            - /etc/troupe/common/troupe.properties
            - /etc/troupe/node/troupe.properties
            - --pod=$(POD)
            - --machine=$(MACHINE)
            - --founders={{ min 3 .Values.replicas }}
            - --advertise=INTERNAL://{{ $host }}:9092{{ if $logins.hasLogins }},PRIVATE://{{ $host }}:9093{{ end }}
            {{- if .Values.rackAwareness.enabled }}
            - --rack-label={{ .Values.rackAwareness.label }}
            {{- end }}
            {{- if $external.enabled }}
            - --external-service=$(POD)-external
            {{- with $external.domain }}
            - --external-host=$(POD).{{ . }}
            {{- end }}
            {{- end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          volumeMounts:
            - {name: common, mountPath: /etc/troupe/common, readOnly: true}
            - {name: config, mountPath: /etc/troupe/node}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        {{- include "troupe.recoveryContainer" . | nindent 8 }}
      containers:
        - name: troupe
          {{- include "troupe.container" (list . .Values.resources) | nindent 10 }}
          args: [server, --config=/etc/troupe/node/troupe.properties]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: TROUPE_CLUSTER_ADVERTISE, value: "{{ $host }}:6222"}
            - name: TROUPE_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ include "troupe.secret" . | quote }}, key: cluster-secret}}
            {{- include "troupe.identityEnv" $own | nindent 12 }}
            {{- include "troupe.nodeEnv" . | trim | nindent 12 }}
          {{- if and .Values.tieredStorage.enabled .Values.tieredStorage.existingSecret }}
          envFrom: [{secretRef: {name: {{ quote .Values.tieredStorage.existingSecret }}}}]
          {{- end }}
          ports:
            {{- range $port, $number := include "troupe.clientPorts" . | fromYaml }}
            - {name: {{ $port }}, containerPort: {{ $number }}}
            {{- end }}
            {{- if $external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
            {{- if $logins.hasLogins }}
            - {name: private, containerPort: 9093}
            {{- end }}
            - {name: metrics, containerPort: 9644}
            - {name: cluster, containerPort: 6222}
            - {name: bulk, containerPort: 6223}
            - {name: nats-cluster, containerPort: 6224}
          # /healthz also answers while the node recovers its data, so no startup probe is needed.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics, scheme: {{ include "troupe.scheme" . | upper }}}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            # A node with a full disk stays in the Service, for consumers and for the commands that free it.
            httpGet: {path: "/readyz?exclude=disk-space", port: metrics, scheme: {{ include "troupe.scheme" . | upper }}}
            periodSeconds: 3
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /var/lib/troupe}
            - {name: config, mountPath: /etc/troupe/node, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/troupe/tls, readOnly: true}
            {{- end }}
            {{- if and $external.enabled $external.tlsSecret }}
            - {name: external-tls, mountPath: /etc/troupe/external-tls, readOnly: true}
            {{- end }}
            {{- include "troupe.tmpMount" .Values.volumeMounts | nindent 12 }}
            {{- include "troupe.items" .Values.volumeMounts | nindent 12 }}
      volumes:
        - {name: common, configMap: {name: {{ $name }}}}
        - {name: config, emptyDir: {}}
        - {name: troupe-tmp, emptyDir: {}}
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
        {{- if .Values.tls.enabled }}
        - {name: tls, secret: {secretName: {{ include "troupe.tlsSecret" . | quote }}}}
        {{- end }}
        {{- if and $external.enabled $external.tlsSecret }}
        - {name: external-tls, secret: {secretName: {{ quote $external.tlsSecret }}}}
        {{- end }}
        {{- include "troupe.items" .Values.volumes | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
