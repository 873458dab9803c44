// Package validation decides whether records fit the schemas that their topic requires. The
// listener for Kafka clients and JetStream streams share it.
//
//	Syncs.Plan ─▶ (sync) ─▶ Validator.NewCheck ─▶ Check.Batch or Check.Records ─▶ Verdict
//	     ▲                                                                           │
//	     └──────────────────────────────── NeedsSync ────────────────────────────────┘
//
// A check begins on the actor, and gives up with TooHeavy before it does much work there.
//
// # Records
//
// A record names its schema by its first bytes, or by the header __key_schema_id or
// __value_schema_id, which takes precedence. Soft-deleted versions and aliases are accepted. Only
// the topic's context is searched.
//
// A record's name is the full name of its Avro type or Protobuf message, or the title of its JSON
// Schema. Plain JSON needs TopicNameStrategy, and is checked against a new version within a second.
//
// A schema is accepted as soon as any node has answered its registration. A permanent deletion
// takes effect within a second.
//
// Validation of the payload refuses one that a serializer has encrypted as a whole. With acks=0, a
// refusal closes the connection, and the node logs the reason. While _schemas has no leader, each
// connection waits once, for up to 5 s, before its records with known schemas are accepted.
//
// With access control, a refusal describes the schema of another topic only to a producer that may
// describe that topic.
//
// # Messages of NATS clients
//
// A message's schema header is URL-encoded. It is stored in binary, as Kafka's clients read it, and
// NATS clients get it escaped.
//
// Publishes, puts in a bucket and the chunks of objects are checked. Other operations have these
// rules:
//
//   - The refusal of a publish without a reply, or of a republish from another stream, is counted,
//     and logged once a minute.
//   - An atomic batch is checked at its commit, and refused as a whole with the message's number.
//     The messages of a fast batch are checked one by one.
//   - The deletion or purge of a key (no data, and KV-Operation is DEL or PURGE) is a tombstone, so
//     only its key is checked. Markers that the stream writes are exempt.
//   - A schedule is a record itself, and needs a valid value. Each message that it publishes is
//     checked, and tried again every 10 s.
//   - Counters are refused because the stream writes their values itself.
//   - A mirror or source waits until the schema is registered or the setting lowered, and shows the
//     reason in the stream's info. It skips only the messages that its origin removes meanwhile.
package validation
