"""The handler for the guide's worker. fleet_test.go describes its jobs and its output."""
import os
import time


def report(event, name):
    print(event, name, time.time_ns() // 1000, flush=True)


def run(job):
    name, millis = job.split()
    report("begin", name)
    if name.startswith("kills"):
        os._exit(9)
    if name.startswith("raises") or time.time() < os.path.getmtime("outage"):
        report("failed", name)
        raise RuntimeError("the database is away")
    try:
        time.sleep(int(millis) / 1000)
    except SystemExit:
        report("interrupted", name)
        raise
    report("done", name)
