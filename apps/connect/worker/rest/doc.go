// Package rest serves Kafka Connect's REST API for a worker. It has no stable API.
//
// [Listen] takes the port, whose address becomes the worker's name. [Server.Serve] then answers.
//
// The manual lists the routes. These additions serve Troupe's own commands:
//
//   - PUT /takeover/validate takes the "config" and "offsets" of a Java connector, and returns
//     "problems", "warnings", "differences" and the converted "offsets". It changes nothing.
//     "topics" lists Java's active topics. For a connector on other brokers, other_cluster is their
//     cluster ID; the worker then checks its mirror.
//   - PUT /connectors/NAME/config/compare takes settings, and names those that differ
//     from the stored ones, secrets included. It needs the right to change connectors.
//   - A plugin has "aliases". Each full Java name is also listed as a plugin, with alias_of.
//
// # Differences from Java
//
//   - A wrong request gets 400 or 404 where Java has 500: broken JSON, an unknown field, the
//     restart of an unknown connector.
//   - No request is forwarded, and none fails during a rebalance. "forward" has no effect, and
//     Java's internal routes are missing.
//   - A worker has one log. It gets the most detailed level of all loggers. scope=cluster changes
//     only the worker that answers, and is refused if tasks run at several.
//
// # Logins
//
// Without logins, the Host must be an IP address, "localhost", the machine's name, or a name in
// --listen or --rest-host, which keeps out DNS rebinding. With logins it is checked only if
// --rest-host is given. Web pages of other origins are always refused.
//
// The file of users has plain passwords or bcrypt's hashes. Other hashes that have a prefix are
// refused, and so are references.
//
// The brokers see the worker's address in a Kafka user's login, not the user's. With
// --rest-kafka-logins, the worker does not start if its brokers take no passwords. A name in the
// file of users is not tried at the brokers. With Kafka users, that file may be empty.
//
// Changed files take effect with the next request, or for TLS from the next connection. While
// certificate and key do not fit, the last pair is used. While the file of users or of authorities
// is wrong, all logins fail, and the log has the cause.
//
// # Limits
//
//   - Body: 1 MiB, or 16 MiB of offsets, within 30 seconds.
//   - Work on a request: 90 seconds. A change continues if the client leaves.
//   - Requests in progress: 32 readings and 16 changes. Others wait up to 30 seconds, and then get
//     503.
//   - Connections: 512, and 256 from one address.
//   - Failed logins of one address: 10 for a name and then one in 4 seconds; 60 for all names and
//     then one a second. Beyond that, the response is 429.
package rest
