"""Books payments. librdkafka's auto-commit can run ahead of the work (librdkafka#1122).

usage: ledger.py faulty|fixed
"""

import json
import os
import sqlite3
import sys
import time

from confluent_kafka import Consumer, KafkaException

fixed = sys.argv[1] == "fixed"
db = sqlite3.connect("service.db", isolation_level=None)
db.execute("pragma synchronous = off")
db.execute("create table if not exists results (id primary key, cents)")
consumer = Consumer({
    "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
    "group.id": "service",
    "enable.auto.offset.store": not fixed,
})
consumer.subscribe(["payments"])
while True:
    message = consumer.poll(1.0)
    if message is None:
        continue
    if message.error():
        raise KafkaException(message.error())
    payment = json.loads(message.value())
    time.sleep(0.02)
    db.execute("insert or ignore into results values (:id, :cents)", payment)
    if fixed:
        consumer.store_offsets(message)
