apiVersion: v1
kind: List
items:
  - apiVersion: kafka.strimzi.io/v1beta2
    kind: KafkaTopic
    metadata:
      name: shop-orders
      resourceVersion: "17"
      labels: {strimzi.io/cluster: shop}
    spec:
      topicName: Shop_Orders
      partitions: 3
      replicas: 2
      config:
        retention.ms: "7200000"
    status: {topicName: Shop_Orders}
  - apiVersion: kafka.strimzi.io/v1alpha1
    kind: KafkaTopic
    metadata: {name: defaults}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: billing}
spec:
  authentication: {type: tls-external}
  authorization:
    type: simple
    acls:
      - resource: {type: topic, name: Shop_, patternType: prefix}
        operations: [DescribeConfigs, Read]
      - resource: {type: transactionalId, name: pay}
        operation: Write
        type: deny
        host: 192.0.2.7
      - resource: {type: cluster, name: "*", patternType: prefix}
        operation: IdempotentWrite
  quotas: {producerByteRate: 1048576, consumerByteRate: 2097152, requestPercentage: 55, controllerMutationRate: 1.5}
---
apiVersion: kafka.strimzi.io/v1beta1
kind: KafkaUser
metadata: {name: generated}
spec:
  authentication: {type: scram-sha-512}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: oauth}
spec: {}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata:
  name: lines
  labels: {strimzi.io/cluster: workers}
spec:
  class: FileStreamSink
  tasksMax: 2
  pause: true
  autoRestart: {enabled: true}
  config:
    name: other
    tasks.max: 5
    file: ${file:/etc/a.properties:path}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: {name: stopped}
spec: {class: FileStreamSink, pause: true, state: stopped}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: {name: usual}
spec: {class: FileStreamSink}
