"""The driver of librdkafka, through confluent-kafka. main.go describes its roles and its output."""
import signal
import sys
import threading

from confluent_kafka import AcknowledgeType, Consumer, KafkaException, Producer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource

role, bootstrap, name = sys.argv[1:]
settings = {"bootstrap.servers": bootstrap}
stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())


def report(key, error):
    print(f"error {error}" if error else f"ack {key}")


def handle(record):
    if record.error():
        return report(None, record.error())
    print("record", record.value().decode())
    if record.value() == b"busy":
        sys.stdin.read()


def produce():
    producer = Producer(settings, on_delivery=lambda error, record: report(record.key().decode(), error))

    def send():
        for key, value, timestamp in map(str.split, sys.stdin):
            producer.produce(name, None if value == "-" else value, key, timestamp=int(timestamp))

    sender = threading.Thread(target=send)
    sender.start()
    while sender.is_alive():
        producer.poll(0.2)
    producer.flush()


def alter():
    admin, topic = AdminClient(settings), ConfigResource("topic", name, {"max.message.bytes": "5000000"})
    try:
        report(name, admin.alter_configs([topic])[topic].result())
    except KafkaException as error:
        report(name, error)


def work():
    explicit = {"share.acknowledgement.mode": "explicit"} if role == "fail" else {}
    with ShareConsumer(settings | {"group.id": name} | explicit) as consumer:
        consumer.subscribe([name])
        while not stopping.is_set():
            for record in consumer.poll(0.5):
                handle(record)
                if explicit:
                    consumer.acknowledge(record, AcknowledgeType.RELEASE)


def consume():
    refresh = {"topic.metadata.refresh.interval.ms": 5000} if role in ("watch", "match") else {}
    consumer = Consumer(settings | {"group.id": name} | refresh)  # It needs a group.id even to assign.
    if role == "assign":
        consumer.assign([TopicPartition(name, 0)])
    else:
        consumer.subscribe([f"^{name}.*" if role == "match" else name])
    while not stopping.is_set():
        if (record := consumer.poll(0.5)) is not None:
            handle(record)
    consumer.close()


{"produce": produce, "alter": alter, "work": work, "fail": work}.get(role, consume)()
