# Three nodes on three machines, for Kubernetes 1.28 or newer. The Helm chart in deploy/helm/troupe can do more.
# Set both images and the size of the volumes, then:
#   kubectl create secret generic troupe --from-literal=cluster-secret="$(openssl rand -hex 32)"
#   kubectl apply -f deploy/kubernetes.yaml
# Clients use troupe-bootstrap:9092. The nodes have no logins: only the network policy keeps strangers out.
apiVersion: v1
kind: Service
metadata:
  name: troupe
  labels: {app.kubernetes.io/name: troupe}
spec:
  clusterIP: None
  # Nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: troupe}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka, appProtocol: tcp}
    - {name: http, port: 9644, targetPort: http, appProtocol: http}
    - {name: cluster, port: 6222, targetPort: cluster, appProtocol: tcp}
    - {name: bulk, port: 6223, targetPort: bulk, appProtocol: tcp}
---
apiVersion: v1
kind: Service
metadata:
  name: troupe-bootstrap
  labels: {app.kubernetes.io/name: troupe}
spec:
  selector: {app.kubernetes.io/name: troupe}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka, appProtocol: tcp}
---
apiVersion: v1
kind: Service
metadata:
  name: troupe-console
  labels: {app.kubernetes.io/name: troupe}
spec:
  # A session is valid only on the node that has started it.
  sessionAffinity: ClientIP
  selector: {app.kubernetes.io/name: troupe}
  ports:
    - {name: console, port: 9644, targetPort: http, appProtocol: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: troupe
  labels: {app.kubernetes.io/name: troupe}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: troupe}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: troupe
  labels: {app.kubernetes.io/name: troupe}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: troupe}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: troupe}
      ports: [{port: 6222}, {port: 6223}]
    - from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels: {troupe-client: "true"}
      ports: [{port: 9092}, {port: 9644}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: troupe
  labels: {app.kubernetes.io/name: troupe}
spec:
  serviceName: troupe
  replicas: 3
  # No node is ready before a majority runs.
  podManagementPolicy: Parallel
  # A rolling update would stop a pod while another is down. The operator below restarts them when that stops no writes.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: troupe}
  template:
    metadata:
      labels: {app.kubernetes.io/name: troupe}
    spec:
      automountServiceAccountToken: false
      # The variables of the services would begin with TROUPE_, like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: troupe}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: troupe}
      containers:
        - name: troupe
          # No image is published: build deploy/Containerfile, and push it to your registry. A short
          # name would pull a stranger's image.
          image: registry.invalid/troupe:VERSION
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: TROUPE_NODE_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            # Kubernetes copies this label from the machine from 1.35 on. Without it a node has no rack.
            - name: TROUPE_BROKER_RACK
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: TROUPE_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: troupe, key: cluster-secret}}
            - {name: TROUPE_LISTENERS, value: "PLAINTEXT://:9092"}
            - {name: TROUPE_ADVERTISED_LISTENERS, value: "PLAINTEXT://$(POD).troupe.$(NAMESPACE).svc:9092"}
            - {name: TROUPE_HTTP_LISTENER, value: ":9644"}
            - {name: TROUPE_CLUSTER_LISTEN, value: ":6222"}
            - {name: TROUPE_CLUSTER_BULK_LISTEN, value: ":6223"}
            - {name: TROUPE_CLUSTER_ADVERTISE, value: "$(POD).troupe.$(NAMESPACE).svc:6222"}
            - name: TROUPE_CLUSTER_JOIN
              value: troupe-0.troupe.$(NAMESPACE).svc:6222,troupe-1.troupe.$(NAMESPACE).svc:6222,troupe-2.troupe.$(NAMESPACE).svc:6222
            # This stays 3 with more replicas.
            - {name: TROUPE_BOOTSTRAP_EXPECT, value: "3"}
            - {name: TROUPE_DEFAULT_REPLICATION_FACTOR, value: "3"}
            - {name: TROUPE_MIN_INSYNC_REPLICAS, value: "2"}
            - {name: TROUPE_LOG_FORMAT, value: json}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: http, containerPort: 9644}
            - {name: cluster, containerPort: 6222}
            - {name: bulk, containerPort: 6223}
          # /healthz also answers while the node recovers its data, so no startup probe is needed.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            # A node with a full disk stays in the Service, for consumers and for the commands that free it.
            httpGet: {path: "/readyz?exclude=disk-space", port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/troupe}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: troupe-operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: troupe-operator}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [troupe], verbs: [get, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list, delete]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: troupe-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: troupe-operator}
subjects: [{kind: ServiceAccount, name: troupe-operator}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: troupe-operator}
spec:
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: troupe-operator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: troupe-operator}
    spec:
      serviceAccountName: troupe-operator
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: operator
          image: registry.invalid/troupe:VERSION
          args:
            - kubernetes
            - operate
            - troupe
            - --bootstrap=troupe-0.troupe.$(NAMESPACE).svc:9092,troupe-1.troupe.$(NAMESPACE).svc:9092,troupe-2.troupe.$(NAMESPACE).svc:9092
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          ports: [{name: probes, containerPort: 9646}]
          livenessProbe:
            httpGet: {path: /healthz, port: probes}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
