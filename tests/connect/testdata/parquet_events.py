"""Prints "OP ID REV" for each change event in the Parquet files of a directory. A deletion has the REV 0."""

import pathlib
import sys

import pyarrow.parquet

for path in pathlib.Path(sys.argv[1]).iterdir():
    events = pyarrow.parquet.ParquetFile(path).read(columns=["op", "before.id", "after.id", "after.rev"])
    for event in events.to_pylist():
        row = event["after"] or event["before"]
        print(event["op"], row["id"], row.get("rev", 0))
