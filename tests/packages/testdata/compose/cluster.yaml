x-node: &node
  KAFKA_CFG_PROCESS_ROLES: controller,broker
  KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9099,2@kafka2:9099,3@kafka3:9099
  KAFKA_CFG_LISTENERS: HOST://:9092,INSIDE://:19092,CONTROLLER://:9099
  KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INSIDE:PLAINTEXT
  KAFKA_CFG_DEFAULT_REPLICATION_FACTOR: 3
services:
  kafka1:
    image: troupe-kafka
    ports: ["127.0.0.1:9092:9092"]
    environment:
      <<: *node
      KAFKA_CFG_NODE_ID: 1
      KAFKA_CFG_ADVERTISED_LISTENERS: HOST://127.0.0.1:9092,INSIDE://kafka1:19092
    volumes: ["data1:/bitnami"]
  kafka2:
    image: troupe-kafka
    ports: ["127.0.0.1:9093:9092"]
    environment:
      <<: *node
      KAFKA_CFG_NODE_ID: 2
      KAFKA_CFG_ADVERTISED_LISTENERS: HOST://127.0.0.1:9093,INSIDE://kafka2:19092
    volumes: ["data2:/bitnami"]
  kafka3:
    image: troupe-kafka
    ports: ["127.0.0.1:9094:9092"]
    environment:
      <<: *node
      KAFKA_CFG_NODE_ID: 3
      KAFKA_CFG_ADVERTISED_LISTENERS: HOST://127.0.0.1:9094,INSIDE://kafka3:19092
    volumes: ["data3:/bitnami"]
volumes: {data1: {}, data2: {}, data3: {}}
