"""A worker that prints its jobs a second, without the first fifth of them. It fails if a job is repeated.

Its arguments are a broker, a topic, a group, the number of jobs, the milliseconds for each, max.poll.records,
and the longest wait of a fetch.
"""
import sys
import time

from confluent_kafka import AcknowledgeType, ShareConsumer


def main(broker, topic, group, *numbers):
    jobs, millis, records, wait = map(int, numbers)
    done, began = 0, None
    with ShareConsumer({"bootstrap.servers": broker, "group.id": group, "share.acknowledgement.mode": "explicit",
                        "max.poll.records": records, "fetch.wait.max.ms": wait, "check.crcs": True,
                        "log_level": 3}) as consumer:
        consumer.subscribe([topic])
        while done < jobs:
            for job in consumer.poll(1):
                if job.error() or job.delivery_count() != 1:
                    sys.exit(f"offset {job.offset()}: {job.error() or 'repeated'}")
                if millis:
                    time.sleep(millis / 1000)
                consumer.acknowledge(job, AcknowledgeType.ACCEPT)
                done += 1
                if done == jobs // 5:
                    began = time.monotonic()
            consumer.commit_sync()
        print((done - jobs // 5) / (time.monotonic() - began))


main(*sys.argv[1:])
