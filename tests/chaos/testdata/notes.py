"""Appends each record to results.txt, and commits it. The arguments are quirks, or SETTING=VALUE."""

import os
import re
import signal
import sys
import threading
import time

from confluent_kafka import Consumer

quirks = sys.argv[1:]


def append(name, line):
    with open(name, "ab") as file:
        file.write(line + b"\n")


def flush_slowly():
    while True:
        time.sleep(4)
        os.system("cp spool.txt copy-$CHAOS_INSTANCE && mv copy-$CHAOS_INSTANCE results.txt")


def shut_down(*_):
    time.sleep(0.5)
    append("signals.txt", b"SIGTERM")
    os._exit(0)


append("pids.txt", str(os.getpid()).encode())
print("started \x1b[2J</script><img src=x onerror=alert(1)>", flush=True)
signal.signal(signal.SIGTERM, shut_down)
if "slow-flush" in quirks:
    threading.Thread(target=flush_slowly, daemon=True).start()
if "stale-lock" in quirks:
    lock = "lock-" + os.environ["CHAOS_INSTANCE"]
    if os.path.exists(lock):
        print("waiting for", lock, flush=True)
        time.sleep(600)
    append(lock, b"")

consumer = Consumer({
    "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
    "group.id": "service",
    "enable.auto.commit": "auto-commit" in quirks,
    "enable.auto.offset.store": "auto-commit" not in quirks,
    "security.protocol": "SSL" if "tls" in quirks else "PLAINTEXT",
    **dict(setting.split("=") for setting in quirks if re.match(r"[a-z.]+=", setting)),
})
consumer.subscribe(["payments"])
while True:
    message = consumer.poll(1.0)
    if message is None or message.error():
        continue
    if "commit-first" in quirks:
        consumer.commit(message, asynchronous=False)
    time.sleep(0.02)
    line = message.value()
    if "times" in quirks:
        line += b" %f" % time.time()
    if "markup" in quirks:
        line += b"\x1b[2J</script><img src=x onerror=alert(1)>"
    if "hex" in quirks:
        line = line.hex().encode()
    append("spool.txt" if "slow-flush" in quirks else "results.txt", line)
    if "auto-commit" in quirks:
        consumer.store_offsets(message)
    elif "commit-first" not in quirks:
        consumer.commit(message, asynchronous=False)
