"""Reads Iceberg tables with DuckDB and pyiceberg, one for each line of its input."""

import datetime
import functools
import importlib.resources
import json
import math
import pathlib
import sys
import traceback
from typing import Any

import duckdb
import pyarrow as pa

PROPERTIES: dict[str, str] = json.loads(sys.argv[1])
Filters = list[dict[str, Any]]


def normal(value: Any, kind: pa.DataType) -> Any:
    """Returns a value in the normal form of tests/servers."""
    if value is None or isinstance(value, (int, str)):
        return value
    if pa.types.is_struct(kind):
        return {f.name: normal(value[f.name], f.type) for f in kind}
    if pa.types.is_map(kind):
        return {normal(k, kind.key_type): normal(v, kind.item_type) for k, v in value}
    if isinstance(value, list):
        return [normal(v, kind.value_type) for v in value]
    if isinstance(value, float):
        return value if math.isfinite(value) else json.dumps(value)
    if isinstance(value, bytes):
        return value.hex()
    if isinstance(value, (datetime.datetime, datetime.time)):
        return value.isoformat(timespec="microseconds").replace("+00:00", "Z")
    return format(value, "f") if pa.types.is_decimal(kind) else str(value)


def literal(value: Any) -> str:
    return "'" + value.replace("'", "''") + "'" if isinstance(value, str) else json.dumps(value)


@functools.cache
def database() -> duckdb.DuckDBPyConnection:
    db = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
    for name in ("avro", "httpfs", "iceberg"):
        package = pathlib.Path(str(importlib.resources.files("duckdb_extension_" + name)))
        db.load_extension(str(next(package.rglob("*.duckdb_extension"))))
    db.execute("SET TimeZone='UTC'; SET enable_progress_bar=false; SET enable_external_file_cache=false")
    if "s3.endpoint" in PROPERTIES:
        key, secret = literal(PROPERTIES["s3.access-key-id"]), literal(PROPERTIES["s3.secret-access-key"])
        host = literal(PROPERTIES["s3.endpoint"].removeprefix("http://"))
        db.execute(f"CREATE SECRET (TYPE s3, KEY_ID {key}, SECRET {secret}, ENDPOINT {host}, "
                   "REGION 'us-east-1', URL_STYLE 'path', USE_SSL false)")
    return db


def query(sql: str, _: Filters) -> pa.Table:
    return database().execute(sql).to_arrow_table()


def read_duckdb(location: str, filters: Filters) -> pa.Table:
    conditions = ["true"]
    for f in filters:
        test = {"null": "IS NULL", "notnull": "IS NOT NULL"}.get(f["Op"], f["Op"] + " " + literal(f["Value"]))
        conditions.append('"' + f["Column"].replace(".", '"."') + '" ' + test)
    return query(f"FROM iceberg_scan({literal(location)}) WHERE " + " AND ".join(conditions), [])


def read_pyiceberg(location: str, filters: Filters) -> pa.Table:
    # The import takes a second, which tests of DuckDB alone need not spend.
    from pyiceberg import expressions as e
    from pyiceberg.table import StaticTable

    comparisons = {"=": e.EqualTo, "!=": e.NotEqualTo, "<": e.LessThan, "<=": e.LessThanOrEqual,
                   ">": e.GreaterThan, ">=": e.GreaterThanOrEqual}
    condition: e.BooleanExpression = e.AlwaysTrue()
    for f in filters:
        condition &= e.IsNull(f["Column"]) if f["Op"] == "null" else e.NotNull(f["Column"])
        if f["Op"] not in ("null", "notnull"):
            condition &= comparisons[f["Op"]](f["Column"], f["Value"])
    return StaticTable.from_metadata(location, PROPERTIES).scan(row_filter=condition).to_arrow()


def main() -> None:
    commands = {"sql": query, "DuckDB": read_duckdb, "pyiceberg": read_pyiceberg}
    for line in sys.stdin:
        request = json.loads(line)
        try:
            table = commands[request["command"]](request["table"], request["arguments"][0] or [])
            kind = pa.struct(table.schema)
            response = json.dumps({"rows": [normal(row, kind) for row in table.to_pylist()]})
        except Exception:
            response = json.dumps({"error": traceback.format_exc()})
        print(response, flush=True)


main()
