"""Measures single workers for a table of docs/design/performance.md.

backlog  the guide's worker on three nodes with the backlog on one. It is compared with a single node, and with
         a topic of one partition on the three nodes, which has the same cost of replication and no empty node.
batch    the bytes that a Go worker reads for one batch of 5,000 jobs.

The clients are those of .ci/install. The environment is that of brokers.py.
"""
import argparse
import itertools
import os
import pathlib
import re
import statistics
import subprocess
import tempfile

from brokers import PORT, ROOT, Brokers, build, tool

SUITES = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache")) / "troupe-suites"
SOURCES = ROOT / "tests/queues/testdata"
JOINING = ["group.share.min.heartbeat.interval.ms=1000", "group.share.heartbeat.interval.ms=1000"]
names = (f"jobs-{n}" for n in itertools.count())


def run(*command, text=""):
    return subprocess.run(list(map(str, command)), input=text, check=True, stdout=subprocess.PIPE, text=True).stdout


def troupe(brokers, *args, text=""):
    run(os.environ["TROUPE_BIN"], *args, "-b", brokers.bootstrap, text=text)


def new_queue(brokers, partitions):
    name = next(names)
    troupe(brokers, "queue", "create", name, "--partitions", partitions)
    return name


def worker(client):
    if client == "Java":
        jars = (SUITES / "kafka-tools-4.4.0/classpath").read_text().strip().split(":")
        classpath = ":".join(jar for jar in jars if not jar.endswith("-test.jar"))  # those turn on the debug log
        return ["java", "-cp", classpath, SOURCES / "TimedWorker.java"]
    return [SUITES / "registry-python-2.16.2/venv/bin/python", SOURCES / "timed_worker.py"]


def rate(brokers, partitions, millis, o):
    name, jobs = new_queue(brokers, partitions), max(3000 // (millis + 1) // 50, 1) * 50
    troupe(brokers, "produce", name, "--partition", 0, text="".join(f"job {i}\n" for i in range(jobs)))
    out = run(*worker(o.client), brokers.bootstrap, name, name, jobs, millis, o.records, 500)
    return float(re.search(r"^[\d.]+$", out, re.M)[0])


def spread(values, form):
    return f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})"


def row(nodes, about, own, name, beside):
    ratios = spread([a / b for a, b in zip(own, beside, strict=True)], ".2f")
    print(f"| {nodes} | {about} | {spread(own, ',.0f')} | {name}: {spread(beside, ',.0f')} | {ratios} |", flush=True)


def backlog(one, o, _):
    os.environ["PORT"] = str(int(PORT) + 100)
    with Brokers("troupe", JOINING, nodes=3) as three:
        for millis in map(int, o.job_ms.split(",")):
            rounds = [[rate(*place, millis, o) for place in ((three, 3), (one, 3), (three, 1))]
                      for _ in range(o.rounds)]
            own, node, partition = zip(*rounds, strict=True)
            about = f"{o.client} worker, backlog on one node: jobs of {millis} ms a second"
            row(3, about, own, "one node", node)
            row(3, about, own, "one partition", partition)


def batch(one, o, work):
    program = tool("large-batch", work)
    rounds = [map(int, run(program, one.bootstrap, new_queue(one, 1)).split()) for _ in range(o.rounds)]
    size, read = zip(*rounds, strict=True)
    row(1, "bytes that a Go worker reads for 5,000 jobs", read, "their batch", size)


def main():
    rows = {"backlog": backlog, "batch": batch}
    flags = argparse.ArgumentParser("queues workers", description=__doc__,
                                    formatter_class=argparse.RawDescriptionHelpFormatter)
    flags.add_argument("row", nargs="?", choices=rows, help="both by default")
    flags.add_argument("--rounds", type=int, default=3)
    flags.add_argument("--client", choices=["Python", "Java"], default="Python")
    flags.add_argument("--job-ms", default="0,5", help="how long a job takes, for each row (0,5)")
    flags.add_argument("--records", type=int, default=10, help="max.poll.records (10)")
    o = flags.parse_args()
    with tempfile.TemporaryDirectory() as work:
        os.environ["TROUPE_BIN"] = os.environ.get("TROUPE_BIN") or build("./cmd/troupe", work)
        print("| nodes | measurement | Troupe | beside | ratio |\n|---|---|---|---|---|")
        with Brokers("troupe", JOINING) as one:
            for name in [o.row] if o.row else rows:
                rows[name](one, o, work)


main()
