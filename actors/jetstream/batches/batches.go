// Package batches decides about the batches that NATS clients publish to a stream.
//
// The messages of an atomic batch become visible together or not at all (Atomics). Those of a fast
// batch are stored one by one, and acknowledged many at a time (Fasts). Both are state machines:
// they get a message and the time, and return what the stream's actor has to do.
package batches

import "time"

// Key identifies an atomic or fast batch. The owner is empty without access control.
type Key struct{ Owner, ID string }

// These limits are those of nats-server.
const (
	idMax = 64
	// timeout is how long a batch waits for its next message.
	timeout = 10 * time.Second
)
