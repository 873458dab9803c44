"""Sends a receipt for each payment. flush() does not report that a send has failed.

usage: receipts.py faulty|fixed|dead-letters|retry-topic
"""

import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer

mode = sys.argv[1]
servers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({
    **servers,
    "group.id": "service",
    "enable.auto.offset.store": False,
    "auto.offset.reset": "earliest",
})
producer = Producer({**servers, "enable.idempotence": True, "linger.ms": 0})


def check(error, record):
    if error and mode in ("dead-letters", "retry-topic"):
        producer.produce("failed", key=record.key(), value=record.value())
    elif error and mode == "fixed":
        raise KafkaException(error)


def send(message):
    producer.produce("receipts", key=message.key(), value=message.value(), on_delivery=check)
    producer.flush()
    consumer.store_offsets(message)


consumer.subscribe(["payments", "failed"] if mode == "retry-topic" else ["payments"])
while True:
    message = consumer.poll(1.0)
    if message is None:
        continue
    if message.error():
        raise KafkaException(message.error())
    if message.topic() == "failed":
        threading.Timer(15, send, [message]).start()
        continue
    time.sleep(0.02)
    send(message)
