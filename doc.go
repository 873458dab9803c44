// Package troupe is an event-streaming broker in one binary, built from supervised actors. It has
// Kafka's log format and wire protocol.
//
// The command is cmd/troupe. Go programs may rely on these packages, which later releases do not
// break:
//
//   - sdk, sdk/admin, sdk/embed, sdk/chaos, sdk/streams and sdk/schema;
//   - sdk/connect, with its packages worker, builtin, program and connecttest;
//   - sdk/vitals, as far as its types appear in sdk/admin;
//   - node, as far as examples/embedded uses it;
//   - sim, as far as examples/simulate uses it.
//
// api.txt lists their names. Everything else may change at any time. ARCHITECTURE.md describes the
// packages.
package troupe
