services:
  kafka:
    image: troupe-kafka
    user: "1001"
    ports: ["127.0.0.1:9092:9092"]
    environment:
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_LISTENERS: CLIENT://:9092,CONTROLLER://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: CLIENT://127.0.0.1:9092
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@kafka:9093
      KAFKA_CLIENT_USERS: anna,ben
      KAFKA_CLIENT_PASSWORDS: a1,b2
    healthcheck:
      test: nc -z localhost 9092 && sleep 1
