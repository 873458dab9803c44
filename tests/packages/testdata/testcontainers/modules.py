"""Starts the image with Python's module in both modes, and runs round-trip with its address."""

import subprocess

from testcontainers.community.kafka import KafkaContainer

with KafkaContainer("troupe-kafka") as kafka:
    subprocess.run(["round-trip", kafka.get_bootstrap_server()], check=True)
with KafkaContainer("troupe-kafka:8.0.0").with_kraft() as kafka:
    subprocess.run(["round-trip", kafka.get_bootstrap_server()], check=True)
