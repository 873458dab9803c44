package consumer

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
)

// definition is what is stored of a consumer when it is created or changed.
type definition struct {
	Created time.Time             `json:"created"`
	Config  server.ConsumerConfig `json:"config"`
}

// Definition returns the consumer's configuration as it is stored.
func (k *Consumer) Definition() string {
	b, err := json.Marshal(definition{k.Created, k.Config})
	if err != nil {
		panic(err) // it was read from JSON
	}
	return string(b)
}

// Progress returns what was delivered and acknowledged, as it is stored. All numbers are uvarints:
//
//	next, delivered (consumer, stream), ack floor (consumer, stream)
//	number of starts, each minus the one before
//	number of unacknowledged messages, each: stream sequence minus the one before,
//	  consumer sequence, times delivered
//	number of exceeded messages, each: stream sequence minus the one before, times
//
// With parts, the three lists are empty. The generation and the length of a range follow.
func (k *Consumer) Progress() string {
	b := appendNumbers(nil, k.next, k.delivered.Consumer, k.delivered.Stream, k.ackFloor.Consumer, k.ackFloor.Stream)
	if k.parts.generation == 0 {
		return string(k.trackedIn(0, math.MaxUint64).encode(b))
	}
	return string(appendNumbers(tracked{}.encode(b), k.parts.generation, k.parts.sequences))
}

func appendNumbers(b []byte, values ...uint64) []byte {
	for _, v := range values {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

// tracked are messages about which a consumer knows more than its position shows, each in order.
type tracked struct {
	starts   []uint64
	unacked  []*unacked
	exceeded []Exceeded
}

// trackedIn returns those from a stream sequence on and before another.
func (k *Consumer) trackedIn(from, to uint64) (t tracked) {
	first, _ := slices.BinarySearch(k.starts, from)
	end, _ := slices.BinarySearch(k.starts, to)
	t.starts = k.starts[first:end]
	t.unacked = make([]*unacked, 0, min(uint64(k.unacked.len()), to-from))
	k.unacked.bySequence.Ascend(from, func(sequence uint64, u *unacked) bool {
		if sequence < to {
			t.unacked = append(t.unacked, u)
		}
		return sequence < to
	})
	if uint64(len(k.exceeded)) > to-from {
		for sequence := from; sequence < to; sequence++ {
			if times, ok := k.exceeded[sequence]; ok {
				t.exceeded = append(t.exceeded, Exceeded{sequence, times})
			}
		}
		return t
	}
	for sequence, times := range k.exceeded {
		if from <= sequence && sequence < to {
			t.exceeded = append(t.exceeded, Exceeded{sequence, times})
		}
	}
	slices.SortFunc(t.exceeded, func(a, b Exceeded) int { return cmp.Compare(a.Sequence, b.Sequence) })
	return t
}

func (t tracked) empty() bool { return len(t.starts)+len(t.unacked)+len(t.exceeded) == 0 }

func (t tracked) encode(b []byte) []byte {
	b = appendNumbers(slices.Grow(b, 32+8*len(t.unacked)), uint64(len(t.starts)))
	before := uint64(0)
	for _, sequence := range t.starts {
		b = appendNumbers(b, sequence-before)
		before = sequence
	}
	b = appendNumbers(b, uint64(len(t.unacked)))
	before = 0
	for _, u := range t.unacked {
		b = appendNumbers(b, u.sequence-before, u.consumer, uint64(u.times))
		before = u.sequence
	}
	b = appendNumbers(b, uint64(len(t.exceeded)))
	before = 0
	for _, e := range t.exceeded {
		b = appendNumbers(b, e.Sequence-before, uint64(e.Times))
		before = e.Sequence
	}
	return b
}

// numbers reads uvarints. bad is set once one is missing.
type numbers struct {
	rest []byte
	bad  bool
}

func (r *numbers) take() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.bad = true
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

var errProgress = errors.New("a consumer's progress cannot be read")

// Stored is what is stored of a consumer. Parts may have some that HasPart does not report.
type Stored struct {
	Definition, Progress string
	Parts                map[string]string
}

// Restore returns a consumer as it was stored. Its unacknowledged messages are delivered again when
// their time is over, counted from now, or after the delay that a client has asked for.
func Restore(stream string, stored Stored, now time.Time, x *index.Index) (*Consumer, error) {
	var d definition
	if err := json.Unmarshal([]byte(stored.Definition), &d); err != nil {
		return nil, err
	}
	k := New(stream, d.Config, now, x, false)
	k.Created = d.Created
	if stored.Progress == "" {
		return k, nil
	}
	r := numbers{rest: []byte(stored.Progress)}
	k.next = r.take()
	k.delivered = Position{r.take(), r.take()}
	k.ackFloor = Position{r.take(), r.take()}
	k.starts = nil
	k.restoreTracked(&r, now)
	if len(r.rest) > 0 && !r.bad {
		k.beginParts(r.take(), r.take())
		r.bad = r.bad || k.parts.generation == 0 || k.parts.sequences == 0
	}
	for name, value := range stored.Parts {
		if r.bad {
			break
		}
		if key, ok := k.parts.key(name); ok {
			r.rest = []byte(value)
			k.restoreTracked(&r, now)
			k.restoreDelays(&r)
			k.parts.stored[key] = true
			k.unacked.changed[key] = true // it may have messages that were left out
		}
	}
	if r.bad {
		return nil, errProgress
	}
	slices.Sort(k.starts)
	k.recount()
	return k, nil
}

// Rewind moves a restored consumer back to the last sequence that an unclean election or a recovery
// has kept, if it is beyond. It would skip the messages that have the later sequences now.
func (k *Consumer) Rewind(last uint64) (moved bool) {
	next := max(last+1, k.Config.OptStartSeq)
	if k.next <= next {
		return false
	}
	k.next = next
	k.delivered.Stream = min(k.delivered.Stream, next-1)
	k.ackFloor.Stream = min(k.ackFloor.Stream, next-1)
	lost := k.trackedIn(next, math.MaxUint64)
	k.starts = k.starts[:len(k.starts)-len(lost.starts)]
	for _, u := range lost.unacked {
		k.unacked.remove(u.sequence)
	}
	for _, e := range lost.exceeded {
		delete(k.exceeded, e.Sequence)
	}
	k.recount()
	return true
}

// restoreTracked reads what tracked.encode has written. A part can be newer than the progress, if a
// failure came between the two. Its deliveries after those of the progress are then undone. Starts
// are not removed from their part, so they count only after the last delivery.
func (k *Consumer) restoreTracked(r *numbers, now time.Time) {
	// delivered reports whether a message exists and was delivered. It keeps one to start with.
	delivered := func(sequence uint64) bool {
		if !k.messages.Has(sequence) {
			return false
		}
		if k.delivered.Stream < sequence && sequence < k.next {
			k.starts = append(k.starts, sequence)
		}
		return sequence <= k.delivered.Stream
	}
	for n, sequence := r.take(), uint64(0); n > 0 && !r.bad; n-- {
		sequence += r.take()
		delivered(sequence)
	}
	for n, sequence := r.take(), uint64(0); n > 0 && !r.bad; n-- {
		sequence += r.take()
		consumer, times := r.take(), int(r.take())
		if delivered(sequence) {
			k.unacked.delivered(sequence, consumer, times, now.Add(ackWait(&k.Config, times)))
		}
	}
	for n, sequence := r.take(), uint64(0); n > 0 && !r.bad; n-- {
		sequence += r.take()
		times := int(r.take())
		if delivered(sequence) {
			k.exceeded[sequence] = times
		}
	}
}
