services:
  kafka:
    image: troupe-kafka
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["./server.properties:/mnt/shared/config/server.properties:ro"]
    command:
      - sh
      - -ec
      - |
        kafka-storage format -t $$(kafka-storage random-uuid) -c /etc/kafka/kafka.properties \
          --add-scram 'SCRAM-SHA-512=[name=admin,password=secret]'
        exec /etc/kafka/docker/run
    healthcheck:
      test: nc -z localhost 9092 && sleep 1
