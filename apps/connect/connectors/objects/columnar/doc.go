// Package columnar writes Connect's records as Parquet, and reads them back. It is no stable API.
//
// # Writing
//
// With parquet.layout=native, all columns are optional and have these types:
//
//   - struct, array, map: group, LIST, MAP; JSON if it is recursive or deeper than 24 levels
//   - Kafka's and Debezium's dates, times and timestamps: DATE, TIME and TIMESTAMP, in their own
//     units; PostgreSQL's 24:00:00 stays a whole day, which some readers refuse
//   - Debezium's ZonedTimestamp: TIMESTAMP of microseconds in UTC; the infinities are ±(2⁶³−1); a
//     year outside ±290,000 is a bad record
//   - decimal: DECIMAL of its precision, or of 38 digits; exact text if its scale varies or is
//     negative, or with more than 76 digits
//   - JSON without a schema: for each object, the type that holds all values of a column exactly:
//     boolean, int64, double, string, list or group
//
// A schemaless column with mixed types becomes JSON, as does an object with more than 1,000
// different members. A column of only nulls becomes a string. Inferred types can therefore differ
// between objects. A schema can have up to 2,000 columns.
//
// With parquet.layout=avro, required fields are required columns, Debezium's times stay plain
// numbers or strings, and decimals are binary with a default precision of 64. Lists have two levels
// unless the schema has optional list items. The footer includes parquet.avro.schema. Empty structs
// and nesting beyond 24 levels are rejected.
//
// # Reading
//
// The source reads Parquet as structs with schemas:
//
//   - STRING, ENUM, JSON, UUID: string
//   - INTERVAL: ISO text, such as P1M2DT3.004S
//   - FLOAT16: float32
//   - unsigned integers: a signed type that holds them; a decimal for 64 bits
//   - DECIMAL, DATE, TIME, TIMESTAMP: Kafka's logical types, or Debezium's for microseconds,
//     nanoseconds and timestamps without a zone; one in UTC then has the parameter
//     parquet.isAdjustedToUTC, which the sink obeys
//   - INT96: a timestamp of microseconds; further digits are cut
//   - BSON, GEOMETRY, GEOGRAPHY, the parts of a VARIANT: their bytes, which JSON shows as base64
//
// It accepts up to 2,000 columns and a 16 MiB footer, and the largest pages of all columns can
// declare 512 MiB together. A page that decompresses to more than it declares makes the file
// unreadable; this check fetches each row group twice. LZO and the old LZ4 codec are refused. The
// encodings within a page (runs, deltas, dictionaries) are not bounded, so a crafted file can still
// exhaust a worker's memory.
package columnar
