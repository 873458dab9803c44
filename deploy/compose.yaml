# Three nodes and a connector worker, for development. They have no logins: keep their ports on 127.0.0.1.
#   echo "TROUPE_CLUSTER_SECRET=$(openssl rand -hex 32)" > deploy/.env
#   docker compose -f deploy/compose.yaml up --build --wait
# Clients on the host use localhost:9092, and other containers troupe-1:19092.
# The host also gets the console at 9644, the schema registry at 8081, NATS at 4222, and Kafka Connect's API at 8083.
name: troupe

x-container: &container
  build:
    context: ..
    dockerfile: deploy/Containerfile
  restart: unless-stopped
  stop_grace_period: 1m
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # It fits both nodes and workers. The image has the same check, but Podman's default format drops it.
  healthcheck:
    test: [CMD, /usr/bin/troupe, ready, --container, --start-wait=100s]
    interval: 2s
    timeout: 110s

x-settings: &settings
  TROUPE_LISTENERS: CONTAINERS://:19092,HOST://:9092
  TROUPE_LISTENER_SECURITY_PROTOCOL_MAP: CONTAINERS:PLAINTEXT,HOST:PLAINTEXT
  TROUPE_CLUSTER_LISTEN: ":6222"
  TROUPE_CLUSTER_BULK_LISTEN: ":6223"
  TROUPE_CLUSTER_JOIN: troupe-1:6222,troupe-2:6222,troupe-3:6222
  TROUPE_CLUSTER_SECRET: ${TROUPE_CLUSTER_SECRET:?write TROUPE_CLUSTER_SECRET=a long random text into deploy/.env}
  TROUPE_REGISTRY_LISTENER: ":8081"
  TROUPE_NATS_LISTENER: ":4222"
  TROUPE_CONSOLE_CONNECT_URL: http://connect:8083
  TROUPE_BOOTSTRAP_EXPECT: "3"
  TROUPE_DEFAULT_REPLICATION_FACTOR: "3"
  TROUPE_MIN_INSYNC_REPLICAS: "2"
  # Every program that reaches port 9644 can then use the console.
  TROUPE_CONSOLE_HOSTS: localhost
  # For the tools: docker compose exec troupe-1 troupe topic list
  TROUPE_BOOTSTRAP: localhost:19092

services:
  troupe-1:
    <<: *container
    environment:
      <<: *settings
      TROUPE_NODE_ID: "1"
      TROUPE_ADVERTISED_LISTENERS: CONTAINERS://troupe-1:19092,HOST://127.0.0.1:9092
      TROUPE_CLUSTER_ADVERTISE: troupe-1:6222
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9644:9644", "127.0.0.1:8081:8081", "127.0.0.1:4222:4222"]
    volumes: ["data-1:/var/lib/troupe"]

  troupe-2:
    <<: *container
    environment:
      <<: *settings
      TROUPE_NODE_ID: "2"
      TROUPE_ADVERTISED_LISTENERS: CONTAINERS://troupe-2:19092,HOST://127.0.0.1:9093
      TROUPE_CLUSTER_ADVERTISE: troupe-2:6222
    ports: ["127.0.0.1:9093:9092", "127.0.0.1:9645:9644", "127.0.0.1:18081:8081", "127.0.0.1:4223:4222"]
    volumes: ["data-2:/var/lib/troupe"]

  troupe-3:
    <<: *container
    environment:
      <<: *settings
      TROUPE_NODE_ID: "3"
      TROUPE_ADVERTISED_LISTENERS: CONTAINERS://troupe-3:19092,HOST://127.0.0.1:9094
      TROUPE_CLUSTER_ADVERTISE: troupe-3:6222
    ports: ["127.0.0.1:9094:9092", "127.0.0.1:9646:9644", "127.0.0.1:28081:8081", "127.0.0.1:4224:4222"]
    volumes: ["data-3:/var/lib/troupe"]

  connect:
    <<: *container
    command: [connect, worker, "--bootstrap=troupe-1:19092,troupe-2:19092,troupe-3:19092",
              "--listen=:8083", "--advertise=connect:8083", --rest-allow-anonymous, --rest-host=connect]
    depends_on:
      troupe-1: {condition: service_healthy}
      troupe-2: {condition: service_healthy}
      troupe-3: {condition: service_healthy}
    ports: ["127.0.0.1:8083:8083"]
    # File connectors read and write here.
    volumes: ["connect-files:/var/lib/troupe"]

volumes:
  connect-files:
  data-1:
  data-2:
  data-3:
