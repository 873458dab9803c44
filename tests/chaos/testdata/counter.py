"""Counts the payments of each account. Without deduplication, a redelivery counts twice.

usage: counter.py faulty|fixed
"""

import json
import os
import sqlite3
import sys
import time

from confluent_kafka import Consumer, KafkaException

fixed = sys.argv[1] == "fixed"
db = sqlite3.connect("service.db")
db.execute("pragma synchronous = off")
db.execute("create table if not exists results (account primary key, payments)")
db.execute("create table if not exists seen (id primary key)")
consumer = Consumer({
    "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
    "group.id": "service",
    "enable.auto.commit": False,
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
    with db:
        if not fixed or db.execute("insert or ignore into seen values (:id)", payment).rowcount:
            db.execute(
                "insert into results values (:account, 1) on conflict do update set payments = payments + 1",
                payment,
            )
    consumer.commit(message, asynchronous=False)
