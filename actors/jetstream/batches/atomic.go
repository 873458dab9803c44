package batches

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/record"
)

// The limits of nats-server, and one for the memory of a stream's open batches.
const (
	atomicMessagesMax = 1000
	atomicOpenMax     = 50
	atomicBytesMax    = 64 << 20
)

// Atomic is a batch whose messages become visible together or not at all. They wait in memory
// until the client commits the batch, and then go into one record batch of the log.
type Atomic[M any] struct {
	Key
	Messages []M
	// Bytes is the most that the messages take in a record batch.
	Bytes int
	// Marked is set if the batch was committed by a message that is not part of it.
	Marked bool
	// last is the batch sequence of the last message that arrived.
	last uint64
	// due is when the batch is abandoned, unless another message arrives.
	due time.Time
}

// Atomics are the atomic batches of a stream that are not committed yet. M is a message, which is
// kept but not read. The zero value has no batches.
type Atomics[M any] struct {
	// open is ordered by the time at which the batches are due.
	open []*Atomic[M]
	// bytes is the sum of their Bytes.
	bytes int
}

// AtomicPart describes a message of an atomic batch.
type AtomicPart struct {
	Key
	// Sequence is the value of the header Nats-Batch-Sequence.
	Sequence string
	// Commit is the value of the header Nats-Batch-Commit.
	Commit string
	// Commits is set if the message has that header.
	Commits bool
	// Unsupported is set if the message requires a higher level of JetStream's API.
	Unsupported bool
	// Bytes is the most that the message takes in a record batch.
	Bytes int
}

// isMarker reports whether the message only commits the batch, and is not part of it.
func (p *AtomicPart) isMarker() bool { return p.Commit == "eob" }

// count returns the number of messages up to this one, which has the given batch sequence.
func (p *AtomicPart) count(sequence uint64) uint64 {
	if p.isMarker() {
		return sequence - 1
	}
	return sequence
}

// AtomicConfig is what the configuration of a stream allows for atomic batches.
type AtomicConfig struct {
	Allowed bool
	// MaxMessageBytes is the topic's limit for a record batch.
	MaxMessageBytes int
	// IsFull is set while the node has no memory for open batches to grow.
	IsFull bool
}

// AtomicEffects are the result of a message. The zero value means that it waits in its batch.
type AtomicEffects[M any] struct {
	// Refusal is the error for the client.
	Refusal *server.ApiError
	// Abandoned is the reason for an advisory that precedes the refusal; empty: there is none.
	Abandoned server.BatchAbandonReason
	// Committed is the batch that the message has completed. It has at least one message.
	Committed *Atomic[M]
}

// abandonReasons are the errors of messages after which the batch is reported as abandoned.
var abandonReasons = map[server.ErrorIdentifier]server.BatchAbandonReason{
	server.JSRequiredApiLevelErr:             server.BatchRequirementsNotMet,
	server.JSAtomicPublishIncompleteBatchErr: server.BatchIncomplete,
	server.JSAtomicPublishTooLargeBatchErrF:  server.BatchLarge,
	server.JSStreamStoreFailedF:              server.BatchLarge,
}

// Add adds a message to its batch. A batch is given up if a message cannot be its next one.
func (a *Atomics[M]) Add(part *AtomicPart, m M, c AtomicConfig, now time.Time) AtomicEffects[M] {
	sequence, err := strconv.ParseUint(part.Sequence, 10, 64)
	switch {
	case !c.Allowed:
		return AtomicEffects[M]{Refusal: server.NewJSAtomicPublishDisabledError()}
	case len(part.ID) > idMax:
		return AtomicEffects[M]{Refusal: server.NewJSAtomicPublishInvalidBatchIDError()}
	case err != nil:
		return AtomicEffects[M]{Refusal: server.NewJSAtomicPublishMissingSeqError()}
	}
	b, refusal := a.detach(part, sequence)
	if refusal != nil {
		return AtomicEffects[M]{Refusal: refusal}
	}
	if refusal := a.checkPart(b, part, sequence, c); refusal != nil {
		return AtomicEffects[M]{Refusal: refusal, Abandoned: abandonReasons[server.ErrorIdentifier(refusal.ErrCode)]}
	}
	b.last = sequence
	if !part.isMarker() {
		b.Messages = append(b.Messages, m)
		b.Bytes += part.Bytes
	}
	if part.Commits {
		b.Marked = part.isMarker()
		return AtomicEffects[M]{Committed: b}
	}
	b.due = now.Add(timeout)
	a.open = append(a.open, b)
	a.bytes += b.Bytes
	return AtomicEffects[M]{}
}

// detach removes a message's batch from the open ones and returns it. A first message gets a new
// batch.
func (a *Atomics[M]) detach(part *AtomicPart, sequence uint64) (*Atomic[M], *server.ApiError) {
	i := slices.IndexFunc(a.open, func(b *Atomic[M]) bool { return b.Key == part.Key })
	switch {
	case i >= 0:
		return a.remove(i), nil
	case sequence != 1 && part.count(sequence) > atomicMessagesMax:
		return nil, server.NewJSAtomicPublishTooLargeBatchError(atomicMessagesMax)
	case sequence != 1:
		return nil, server.NewJSAtomicPublishIncompleteBatchError()
	case len(a.open) >= atomicOpenMax:
		return nil, server.NewJSAtomicPublishTooManyInflightError()
	}
	return &Atomic[M]{Key: part.Key}, nil
}

func (a *Atomics[M]) remove(i int) *Atomic[M] {
	b := a.open[i]
	a.open = slices.Delete(a.open, i, i+1)
	a.bytes -= b.Bytes
	return b
}

// checkPart returns why a message cannot be the next of its batch.
func (a *Atomics[M]) checkPart(b *Atomic[M], part *AtomicPart, sequence uint64, c AtomicConfig) *server.ApiError {
	switch {
	case part.Commits && !part.isMarker() && part.Commit != "1":
		return server.NewJSAtomicPublishInvalidBatchCommitError()
	case part.Unsupported:
		return server.NewJSRequiredApiLevelError()
	case sequence != b.last+1, part.isMarker() && len(b.Messages) == 0:
		return server.NewJSAtomicPublishIncompleteBatchError()
	case part.count(sequence) > atomicMessagesMax:
		return server.NewJSAtomicPublishTooLargeBatchError(atomicMessagesMax)
	case record.HeaderSize+b.Bytes+part.Bytes > c.MaxMessageBytes:
		return server.NewJSStreamStoreFailedError(errors.New("the batch is larger than max.message.bytes"))
	case a.bytes+b.Bytes+part.Bytes > atomicBytesMax, c.IsFull && !part.Commits:
		return server.NewJSAtomicPublishTooManyInflightError()
	}
	return nil
}

// Bytes returns the size of the open batches, with some more bytes for each message.
func (a *Atomics[M]) Bytes(overhead int) int {
	bytes := a.bytes
	for _, b := range a.open {
		bytes += overhead * len(b.Messages)
	}
	return bytes
}

// Due is when the next batch is abandoned; zero: there is none.
func (a *Atomics[M]) Due() time.Time {
	if len(a.open) == 0 {
		return time.Time{}
	}
	return a.open[0].due
}

// Expire gives up the batches whose clients have sent nothing for too long, and returns their ids.
func (a *Atomics[M]) Expire(now time.Time) (ids []string) {
	for len(a.open) > 0 && !now.Before(a.open[0].due) {
		ids = append(ids, a.remove(0).ID)
	}
	return ids
}
