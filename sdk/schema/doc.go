// Package schema has codecs for typed topics and streams that keep their schemas in a registry. It
// works with every registry that has Confluent's API, and reads and writes Confluent's format of
// records.
//
//	registry, err := schema.Connect(ctx, "http://localhost:8081")
//	orders := sdk.NewTopic(client, "orders", schema.Avro[Order](registry))
//
// The Go type gives the schema. The first record that is written registers it in the subject
// TOPIC-value, and Register does that earlier. A record is read with the schema that it was written
// with, so a type can read the records of its earlier and later versions. Reading registers
// nothing. OneOf joins codecs for a topic with several types of events.
//
// While the registry is down, codecs go on with the schemas that they have. A record that needs
// another one waits: it is neither skipped nor sent to the dead letters.
//
// Pass a codec on as it is. Its functions Encode and Decode can be called or wrapped, but then they
// know no topic and no headers: Encode needs the option Subject or RecordNameStrategy.
//
// The packages below this one are no stable API.
//
// # Limits
//
// A struct with only unexported fields is rejected unless it marshals itself. So is a value with a
// string that is not UTF-8. A number that a float would round is neither read nor written, unless
// the codec has the option AllowRounding. A float holds a number if it prints with the same digits.
//
// Avro records are resolved one at a time. So after a change of the type, only those records fail
// that have a null, a union branch or an enum symbol that the reader's type lacks. The error names
// the field and the fix.
//
// A codec finds the schema ID at the start of a record or in its header. It cannot decode a record
// of another format, nor any of these:
//
//   - A record whose items could take 512 MiB, counting each as the largest item in the Go type.
//   - An Avro record with more values than one million plus 16 per byte.
//   - A JSON record with more items in an array than the Go array has.
//   - A JSON record that would set a field through a property that differs only in case from one in
//     its schema.
//
// # Stream processing
//
// Stores and repartition topics hold plain JSON or Protobuf, and each Avro row carries its own
// compressed schema (49 bytes for three fields), so both older and newer versions of the type can
// read it. A map without a schema is stored with the Go types of its values. A OneOf row also
// records its case.
//
// The bytes of a key with a schema change with each version, so stream applications compare such
// keys by value. To switch to plain keys, use Encoded(sdk.JSON[K](), values).Repartition(name)
// after From.
package schema
