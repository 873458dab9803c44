// Package datafile writes and reads the Parquet files of Iceberg tables. It is no stable API.
//
// The Parquet library supplies the file's structures, the run-length encoder and the codecs. Pages
// are assembled here, so that an open file costs a hundred bytes for each column, and no count in
// a file decides what a reader allocates.
//
// A column gets no bounds where engines disagree on the order: with NaN, and with most sets of
// UUIDs.
//
// # Table properties
//
// New and merged files follow these properties:
//
//   - write.parquet.compression-codec: "zstd" by default, or "snappy", "gzip", "lz4", "brotli" or
//     "uncompressed".
//   - write.parquet.compression-level: For zstd, gzip and brotli. The default is 1, and 5 for gzip.
//   - write.parquet.row-group-size-bytes: 16 MiB by default. A row group also ends at 500,000 rows.
//   - write.parquet.page-size-bytes: 256 KiB by default, and up to 16 MiB.
//   - write.parquet.page-row-limit: 20,000 by default.
//   - write.parquet.dict-size-bytes: 1 MiB by default, and up to 16 MiB.
//   - write.delete.parquet.*: The same properties for delete files.
//   - write.metadata.metrics.default: By default truncate(16) for the first 100 columns, or "none",
//     "counts" or "full".
//   - write.metadata.metrics.column.NAME: The same for one column.
package datafile
