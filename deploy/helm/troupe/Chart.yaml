apiVersion: v2
name: troupe
description: Kafka-compatible event streaming, with a schema registry, NATS, connectors and a web console
type: application
version: 0.8.0-dev
appVersion: 0.8.0-dev
kubeVersion: ">=1.28.0-0"
home: https://github.com/troupe-broker/troupe
keywords: [kafka, nats, streaming]
