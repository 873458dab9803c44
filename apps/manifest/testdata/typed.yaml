x-week: &week
  retention.ms: 604800000
  cleanup.policy: delete
topics:
  - name: orders
    partitions: "12"
    replicas: 3
    config:
      <<: *week
      cleanup.policy: [compact, delete]
      retention.bytes: null
---
---
topics:
  "0123":
queues:
  mail:
    partitions: 6
    replicas: -1
    config: {share.key.order.enable: yes}
    topicConfig: {retention.ms: 8.64e+07}
    paused: no
groups:
  - {name: workers, config: {share.auto.offset.reset: earliest}}
users:
  - {name: "User:anna", password: {env: ANNA}, mechanisms: scram-sha-512}
  - {name: Jörg Müller, password: {secret: joerg}}
  - {name: CN=billing, external: true}
acls:
  - {user: anna, allow: "Write, read", topic: [orders, mail]}
  - {user: anna, allow: read, topic: orders}
  - {user: "*", deny: DESCRIBE_CONFIGS, group: billing-, prefix: true, host: 192.0.2.7}
  - {principal: "Group:ops", allow: all, cluster: true}
  - {user: anna, allow: write, transactionalId: "*"}
  - {user: anna, allow: create-tokens, userResource: bob}
quotas:
  - {ip: "*", connections: 20}
  - {user: anna, clientId: "*", produce: 10MiB, consumer_byte_rate: 1e+06, cpu: 50%, mutations: 0.5}
registry: {compatibility: full-transitive}
schemas:
  - subject: orders-value
    compatibility: none
    normalize: true
    versions:
      - schema: {type: record, name: Order, fields: [{name: id, type: long, default: 0}]}
      - version: 3
        schema: |
          syntax = "proto3";

          import "a.proto";
        references: [{name: a.proto, subject: a, version: latest}]
        metadata: {properties: {owner: shop}}
  - {subject: orders-key, type: avro, schema: '"string"'}
connectors:
  - name: archive
    state: Paused
    config:
      name: archive
      connector.class: S3Sink
      topics: [orders, mail]
      pin: 0123
      answer: no
      release: 1.10
      flush.size: 1e+06
      table: ${topic}-${env:STAGE}
      key: {env: KEY}
