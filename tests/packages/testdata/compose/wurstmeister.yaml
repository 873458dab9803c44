services:
  kafka:
    image: troupe-kafka
    ports: ["9092"]
    environment:
      HOSTNAME_COMMAND: echo 127.0.0.1
      KAFKA_BROKER_ID: -1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_CREATE_TOPICS: users:3:1:compact,audit:1:1
    volumes: ["data:/kafka", "/run/docker.sock:/var/run/docker.sock"]
volumes:
  data:
