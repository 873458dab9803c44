// Package objects has a sink and a source for objects in S3, Azure Blob Storage, Google Cloud
// Storage or a directory. It is no stable API.
//
// # Stores and credentials
//
// A directory refuses encryption, ACLs and tags. s3.proxy.url applies to S3 and STS.
//
// The worker's keys and role are only used with Amazon's endpoints, and with those in the worker's
// AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL_STS. They never pass through
// s3.proxy.url as plain HTTP.
//
// A role is assumed whenever s3.credentials.provider.sts.role.arn is set, and its session is
// renewed before it expires. The worker's AWS_ENDPOINT_URL_STS is the default endpoint for that,
// and s3.region or us-east-1 the region.
//
// On Azure and Google, a connector without credentials uses the worker's, from the same variables
// as a broker. It does not look for gcloud's login in the home directory. A service principal uses
// the worker's AZURE_AUTHORITY_HOST. A connector cannot obtain the worker's credentials:
//
//   - Azure's go only to https://ACCOUNT.blob.core.windows.net, or to the endpoint in the worker's
//     AZURE_STORAGE_SERVICE_ENDPOINT or connection string. They never pass through
//     azblob.proxy.url.
//   - Google's go only to https://storage.googleapis.com, or to the worker's STORAGE_EMULATOR_HOST.
//     Other endpoints get anonymous requests.
//   - A connector's own Google key must have the type service_account or authorized_user, with a
//     token_uri at Google or at its endpoint. The file for workload identity federation
//     (external_account) can read files and run programs, so it must be the worker's
//     GOOGLE_APPLICATION_CREDENTIALS.
//
// Under Confluent's and Aiven's classes, the worker's AWS_ENDPOINT_URL is the default endpoint.
// Aiven's take its aws.* settings for the bucket, keys, encryption and role.
//
// # Exactly once
//
// Before uploading, a task commits which offsets go to which keys, and in which format. After a
// crash, the next task writes the missing objects from that plan, even if the clock or the
// configuration has changed. A fenced task can only write the same objects. In a directory, a file
// gets its name once it is complete and synced.
//
// Objects are never overwritten. If a name is taken, because the topic was recreated or the offsets
// were reset, the new object gets a random suffix, which the status and the log report. The
// metadata troupe-writer ("troupewriter" on Azure and Google; for files, the attribute
// user.troupe.writer) keeps a recovering task from mistaking another connector's object for its
// own.
//
// Objects that are written after a crash lack records that compaction or retention has removed
// meanwhile. They use the current converter and transforms, and a record that no longer fits is
// rejected.
//
// # Names
//
// After routing, an object's directory has the new topic and the file name has the original one, so
// merged topics cannot collide.
//
// Field values are escaped as in Hive, so ../x stays one name, and null becomes
// __HIVE_DEFAULT_PARTITION__. A record is rejected if it lacks a partition field, if a name would
// exceed 240 bytes, or if the format cannot hold it.
//
// On Azure and Google, a record is also rejected if its object's key, with the prefix, would exceed
// 1,000 bytes. On Azure, the key also cannot end in a dot or have more than 60 directories.
//
// # Formats
//
// In CSV and Parquet, a value that is not a struct or an object goes into a column named "value".
// Package columnar describes Parquet.
//
// In CSV, schemaless records add columns as they arrive. Nested values are JSON, null is an empty
// cell, and an empty string is "". csv.escape.formulas puts an apostrophe before text that begins
// with =, +, -, @, a tab or a line break, unless it is a number.
//
// In Avro, characters that names cannot have are replaced, and schemaless values use Confluent's
// record Anything. The sink refuses the codecs bzip2 and xz. The source reads the sink's codecs and
// bzip2. A file's header can be up to 4 MiB, a block 64 MiB after decompression, and a record
// record.max.bytes. Recursive schemas other than Anything are refused.
//
// With json.decimal.format, decimals are written as by JsonConverter, so those of a variable scale
// stay structs. In the objects with headers, values are text, or base64 with ByteArrayConverter as
// header.converter. s3.object.tagging needs s3:PutObjectTagging.
//
// With schema.compatibility, the versions of two schemas decide which is older. If the versions are
// equal or missing, a record is only projected when it loses no field. Any record that isn't
// projected starts a new object.
//
// # Finding changes
//
// Slow listings extend the source's pause to four times the faster of the last two, up to 30 s. The
// next listing comes by the time a file has settled.
//
// An offset holds the number of records read and their hash. After a restart or a change, the
// source scans the object from the start and continues after those records if they are the same.
// Touching a file therefore repeats nothing, and appending adds only the new records.
//
// New objects are read in key order, and tasks share them by a hash of the key. The source skips
// names that begin with "." or "~$", or end in "~", .tmp, .part, .partial, .filepart or
// .crdownload. It also skips _temporary, _SUCCESS and links to directories.
//
// A file with a new creation time is read again. Bucket objects, files overwritten in place and
// files without a creation time count as changed, and the log reports the known records that are
// skipped.
//
// At objects.max (100,000 for each task), the offsets of missing objects are deleted. If more
// objects than that still exist, the task fails. Offsets outside the prefix and expressions are
// kept and don't count.
//
// # Reading objects
//
// A JSON array of objects yields one record per element, except in an object named by a sink. A
// gzip object is verified before its first record, so one over 4 MiB is fetched twice. Other
// whole-file compressions, such as bzip2 and zstd, are refused.
//
// An ambiguous CSV separator or header is never skipped, even with errors.tolerance=all. Numeric
// column names, even in the sink's own files, need csv.header.line=1.
//
// # Confluent's sink
//
// io.confluent.connect.s3.S3SinkConnector follows Java in these points:
//
//   - With flush.size there is no default schedule. rotate.interval.ms needs a time-based
//     partitioner. A schema change rotates the whole partition, in JSON too.
//   - Field values in directories are not escaped, and null is "null".
//   - Any plain number in timestamp.field is milliseconds, and ISO text without a zone is UTC.
//
// It still differs from Java in these:
//
//   - Keys never have a leading or doubled slash. A field value that would cause one, or that has
//     ".." or a control character, is escaped.
//   - Debezium's dates, microseconds and nanoseconds in timestamp.field are read in their own
//     units.
//   - Projection drops no field between schemas of equal versions, and a record without headers is
//     not an error.
//   - Enums stay enums with enhanced.avro.schema.support=false, and schemaless JSON keeps the order
//     of its members.
//
// # Confluent's source
//
// io.confluent.connect.s3.source.S3SourceConnector supports csv.separator.char and csv.skip.lines.
// Its other CSV options, value.schema, filename.regex, directory.delim and
// file.metadata.headers.enable must keep their defaults. It writes no topic of parse errors.
//
// # Times of records
//
// The timestamp field can hold milliseconds (also as 13 digits of text), ISO text, or a logical
// date or timestamp, whose unit may come from the header __troupe.unit.FIELD. A CDC delete uses the
// field in "before", or else the record's timestamp.
//
// A text in another format needs timestamp.format, and is in "timezone" unless it has a zone.
//
// # Aiven's sink
//
// io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector has Aiven's formats and writes
// tombstones too. It compresses with gzip by default, except for Parquet. file.name.template takes
// {{topic}}, {{partition}}, {{start_offset}}, {{key}}, :padding=true, and {{timestamp:unit=yyyy}}
// with MM, "dd" or HH. file.name.timestamp.source=EVENT uses the record's time there. aws.s3.prefix
// replaces the template with Aiven's older, padded names.
//
// format.output.type is "csv", "json", "jsonl", "avro" or "parquet", and file.compression.type is
// "gzip", "snappy", "zstd" or "none". format.output.fields takes any of "key", "value", "offset",
// "timestamp" and "headers". CSV has values in base64, unless
// format.output.fields.value.encoding=none.
//
// {{start_offset}} is always the object's own first offset, and a leading slash is dropped. In Avro
// and Parquet, headers are always a map of strings or bytes, and a map value stays one column
// without the envelope.
//
// A template with {{key}} but no {{start_offset}} keeps the latest record of each key, and is the
// one case in which objects are overwritten. Delivery is then at least once, and a task that
// freezes during an upload can overwrite its successor's newer object.
//
// # Aiven's source
//
// io.aiven.kafka.connect.s3.source.S3SourceConnector reads the objects under aws.s3.prefix and
// after native.start.key that match file.name.template. The name gives the partition and, unless
// "topic" is set, the topic. The object's key becomes the record key. input.format is "jsonl",
// "avro", "parquet", or by default "bytes" in chunks of transformer.max.buffer.size.
//
// # Java classes for Azure and Google
//
// Each class behaves like the same vendor's S3 class, with these differences:
//
//   - io.confluent.connect.gcs.GcsSinkConnector and io.confluent.connect.gcs.GcsSourceConnector:
//     None.
//   - io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector and
//     io.confluent.connect.azure.blob.storage.AzureBlobStorageSourceConnector: The container
//     defaults to "default".
//   - io.aiven.kafka.connect.gcs.GcsSinkConnector: file.name.prefix goes before the template,
//     compression defaults to "none", and gcs.object.content.encoding sets the objects'
//     Content-Encoding.
//   - io.aiven.kafka.connect.azure.sink.AzureBlobSinkConnector: The same prefix and compression.
//     The store is azure.storage.connection.string and azure.storage.container.name.
//   - io.aiven.kafka.connect.azure.source.AzureBlobSourceConnector: The same store settings, and
//     the prefix is azure.blob.prefix.
//
// Confluent's classes are closed source, so Troupe follows their published settings and assumes the
// S3 connector's file contents. Without a package, GcsSinkConnector means Confluent's class. Part
// sizes, retries and timeouts are ignored, and custom credential providers are refused.
package objects
