services:
  kafka:
    image: troupe-kafka
    ports: ["127.0.0.1:9092:9092"]
    environment:
      CLUSTER_ID: 4L6g3nShT-eMCtK--X86sw
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: HOST://:9092,INSIDE://:19092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: HOST://127.0.0.1:9092,INSIDE://kafka:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
    volumes: ["data:/var/lib/kafka/data"]
    healthcheck:
      test: nc -z localhost 9092 && ./opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:19092 --list
  init:
    image: troupe-kafka
    depends_on:
      kafka: {condition: service_healthy}
    entrypoint: [/bin/bash, -ec]
    command:
      - |
        cub kafka-ready -b kafka:19092 1 30
        kafka-topics --bootstrap-server kafka:19092 --create --if-not-exists --topic greetings --partitions 1
        echo first | /opt/bitnami/kafka/bin/kafka-console-producer.sh --bootstrap-server kafka:19092 --topic greetings
volumes:
  data:
