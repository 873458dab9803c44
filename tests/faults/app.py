"""Writes numbered records to each partition of a topic at a steady pace, and reads the topic in a group.
Timeouts and retries are librdkafka's defaults, unless a setting changes them for producer and consumer.
The producer stops when standard input ends. It prints:

    ack PARTITION OFFSET NUMBER NANOSECONDS     the offset is -1 if it is unknown
    got PARTITION OFFSET
    failed REASON
    flushed                                     all records are answered

usage: app.py BOOTSTRAP TOPIC PARTITIONS PRODUCER PACE_MS [NAME=VALUE...]
"""
import os
import struct
import sys
import threading
import time
from functools import partial

from confluent_kafka import Consumer, Producer

bootstrap, topic = sys.argv[1:3]
partitions, me, pace = map(int, sys.argv[3:6])
settings = {"bootstrap.servers": bootstrap, **dict(setting.split("=") for setting in sys.argv[6:])}


def report(line):
    os.write(1, f"{line}\n".encode())


def consume():
    consumer = Consumer({**settings, "group.id": f"{topic}-{me}", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        msg = consumer.poll(1)
        if msg is not None and not msg.error():
            report(f"got {msg.partition()} {msg.offset()}")


def answered(number, sent, err, msg):
    offset = -1 if err or msg.offset() is None else msg.offset()
    report(f"failed {err}" if err else f"ack {msg.partition()} {offset} {number} {time.monotonic_ns() - sent}")


threading.Thread(target=consume).start()
stdin = threading.Thread(target=sys.stdin.read)
stdin.start()
producer = Producer({**settings, "enable.idempotence": True})
number = 0
while stdin.is_alive():
    for p in range(partitions):
        value = struct.pack(">IIQ", me, p, number) + bytes(100)
        producer.produce(topic, value=value, partition=p, on_delivery=partial(answered, number, time.monotonic_ns()))
    number, due = number + 1, time.monotonic() + pace / 1000
    while (left := due - time.monotonic()) > 0:
        producer.poll(max(left, 0.001))
producer.flush()
report("flushed")
