package producers

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	// refusalsMax is the largest number of producers whose refusals are kept. Beyond it, the older
	// half is forgotten.
	refusalsMax = 1024
	// refusalExpiry is how long a producer has to repeat a refused batch. If it gives up and goes
	// on without that batch, it gets OutOfOrderSequenceNumber from then on.
	refusalExpiry = 10 * time.Second
	// gapExpiry is Kafka's default for how long an idle transactional ID lasts.
	gapExpiry = 7 * 24 * time.Hour
)

// Refused has the batches of idempotent producers that a partition has refused. The zero value has
// none, and uses no memory.
//
// After a retriable error, the batches that were already in flight get the same code.
// OutOfOrderSequenceNumber would be wrong, because the producer made no error; librdkafka answers
// it with a new epoch, in which it repeats everything that it has in flight to any partition.
//
// After a full budget or stream, librdkafka aborts its transaction and continues behind the refused
// batch. OutOfOrderSequenceNumber would stall its next commit until that times out. With
// UnknownProducerID it aborts at once, and gets a new epoch.
type Refused struct{ byID map[int64]refusal }

// refusal describes the first batch that was refused.
type refusal struct {
	first   int32 // sequence
	epoch   int16
	code    message.Code
	message string
	until   time.Time
}

// Note records a refusal. It ignores the refusal of a batch that follows a refused one.
func (r *Refused) Note(b record.Batch, code message.Code, why string, now time.Time) {
	id := b.ProducerID()
	x := refusal{b.BaseSequence(), b.ProducerEpoch(), code, why, now.Add(refusalExpiry)}
	switch {
	case id < 0 || r.CheckFollowing(b, now).Code != message.OK:
		return
	case code == message.PolicyViolation && b.Attributes().Has(record.Transactional):
		x.code = message.UnknownProducerID
		x.message = "an earlier batch was refused: abort the transaction, and repeat it"
		x.until = now.Add(gapExpiry)
	case !retriable(code):
		return
	}
	r.MakeRoom(refusalsMax)
	if r.byID == nil {
		r.byID = map[int64]refusal{}
	}
	r.byID[id] = x
}

// MakeRoom keeps only the newest limit/2 refusals once there are limit. The batches that follow a
// refused one are already in flight, so the newest refusals matter most.
func (r *Refused) MakeRoom(limit int) {
	if len(r.byID) < limit {
		return
	}
	ids := slices.SortedFunc(maps.Keys(r.byID), func(a, b int64) int {
		return cmp.Or(r.byID[b].until.Compare(r.byID[a].until), cmp.Compare(b, a))
	})
	for _, id := range ids[limit/2:] {
		delete(r.byID, id)
	}
}

// Expire releases the memory of refusals that have expired.
func (r *Refused) Expire(now time.Time) {
	maps.DeleteFunc(r.byID, func(_ int64, x refusal) bool { return now.After(x.until) })
	if len(r.byID) == 0 {
		r.byID = nil
	}
}

// retriable reports whether a producer repeats a batch after this error.
func retriable(code message.Code) bool {
	return code == message.KafkaStorageError || code == message.NotEnoughReplicas || code == message.NotLeaderOrFollower ||
		code == message.ConcurrentTransactions
}

// CheckFollowing returns the refusal of a batch that follows a refused one, and the zero Verdict
// for every other batch.
func (r *Refused) CheckFollowing(b record.Batch, now time.Time) Verdict {
	x, known := r.byID[b.ProducerID()]
	if !known || x.epoch != b.ProducerEpoch() || now.After(x.until) {
		return Verdict{}
	}
	if ahead := (b.BaseSequence() - x.first) & math.MaxInt32; ahead == 0 || ahead > math.MaxInt32/2 {
		return Verdict{}
	}
	return Verdict{Code: x.code, Message: x.message}
}

// Appended forgets a producer's refusal after a successful append. A marker fills no gap.
func (r *Refused) Appended(b record.Batch) {
	if len(r.byID) == 0 {
		return
	}
	if b.Attributes().Has(record.Control) && r.byID[b.ProducerID()].code == message.UnknownProducerID {
		return
	}
	if delete(r.byID, b.ProducerID()); len(r.byID) == 0 {
		r.byID = nil
	}
}
