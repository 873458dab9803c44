// Package cli has the commands "run" and "worker", which troupe shares with programs that have
// connectors of their own. It is no stable API: see package program.
//
// # The end of a run
//
// The command "run" writes progress and failures to standard error, and ends with a summary, also
// with --json. At Ctrl-C or SIGTERM, its tasks get 5 seconds to commit. With --until-idle, it ends
// once no record was copied for that long, and the sinks have read their topics to the end or a
// sink is failed.
//
// # Properties of a Java worker
//
//   - bootstrap.servers, security.protocol, ssl.*, sasl.*, client.id, client.rack: the connection
//     to the brokers; with producer., consumer. or admin. they must have the same value
//   - group.id, session.timeout.ms, producer.compression.type, key.converter*, value.converter*:
//     obeyed
//   - "listeners" (one), rest.host.name, rest.port, rest.advertised.*: --listen and --advertise
//   - *.storage.*, plugin.path, offset.flush.* and other tuning: ignored, with a line in the log
//   - any other, such as rest.extension.classes or listeners.https.*: refused by name
//
// A file whose *.storage.topic is one of this group's own topics is refused, since the formats
// differ.
//
// # Protected directories
//
// A worker refuses an --allow-dir that holds a --secret-dir, or the key, users or client authority
// of its REST port. If the working directory holds one, it is not allowed. The REST port's key and
// users cannot be in a --secret-dir either.
package cli
