name: logs
connector.class: IcebergSink
topics: ${env:TOPIC}
iceberg.catalog.warehouse: lake
iceberg.tables: ops.logs
iceberg.tables.default-column-types: time:timestamptz
iceberg.tables.default-partition-by: day(time)
# Otherwise one bad line would stop the table for all hosts.
errors.tolerance: all
errors.deadletterqueue.topic.name: ${env:TOPIC}.dead-letters
errors.deadletterqueue.context.headers.enable: true
