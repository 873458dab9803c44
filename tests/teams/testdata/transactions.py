"""Runs one transaction over three partitions for each line of input, and prints how it ended."""

import sys

from confluent_kafka import KafkaException, Producer

producer = Producer({"bootstrap.servers": sys.argv[1], "transactional.id": "pay", "log_level": 0})
producer.init_transactions()
for _ in sys.stdin:
    producer.begin_transaction()
    for partition in range(3):
        producer.produce("pay.in", bytes(1000), partition=partition)
    try:
        producer.commit_transaction()
        print("committed", flush=True)
    except KafkaException as failure:
        producer.abort_transaction()
        print(failure.args[0].name(), flush=True)
