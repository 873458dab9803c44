package consumer

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// parts is how a consumer is stored that tracks many messages: those to start with, unacknowledged
// ones and exceeded ones. Each part has a range of stream sequences. So an acknowledgement stores
// one part, and no value exceeds a record.
//
// Few messages are stored with the progress instead. Parts would leave a key in the compacted topic
// for each range that the consumer has passed. Only parts have the delays of negative
// acknowledgements: earlier releases ignore what follows a part's lists, but not a progress's.
type parts struct {
	// generation is in the names of the parts; 0: there are none. The progress names it, so a new
	// set of parts counts only when all of them are stored.
	generation uint64
	// sequences is the length of a range.
	sequences uint64
	// stored are the ranges whose parts may be stored.
	stored map[uint64]bool
	// dropped are the names of earlier generations that are still to be deleted.
	dropped []string
	// last is the generation before this one.
	last uint64
	// delayedAt is the last time at which a message was known to be delayed.
	delayedAt time.Time
}

// partsAfterDelay is how long parts stay after the last delay, so that the next one finds them.
const partsAfterDelay = time.Minute

// DefaultPartSequences is the usual length of a part's range. A consumer has parts from twice as
// many messages on, and until it has half as many.
const DefaultPartSequences = 1024

const partNameFormat = "%x.%x"

func (p *parts) name(key uint64) string { return fmt.Sprintf(partNameFormat, p.generation, key) }

// key returns the range of a part. ok is false unless the part is of this generation.
func (p *parts) key(name string) (key uint64, ok bool) {
	var generation uint64
	_, err := fmt.Sscanf(name, partNameFormat, &generation, &key)
	return key, err == nil && p.generation > 0 && name == p.name(key) && key < ^uint64(0)/p.sequences
}

// ChangedParts returns the names of the parts that are to be stored or deleted with the next
// Progress. New parts get ranges of so many sequences.
func (k *Consumer) ChangedParts(now time.Time, sequences uint64) []string {
	p := &k.parts
	switch tracked := uint64(len(k.starts) + k.unacked.len() + len(k.exceeded)); {
	case p.generation > 0 && tracked <= sequences/2 && k.unacked.delayed == 0 && now.Sub(p.delayedAt) > partsAfterDelay:
		k.endParts()
	case p.generation == 0 && (tracked >= 2*sequences || k.unacked.delayed > 0):
		k.beginParts(max(uint64(now.UnixNano()), p.last+1), sequences)
		k.touchAll()
	}
	if k.unacked.delayed > 0 {
		p.delayedAt = now
	}
	names := p.dropped
	p.dropped = nil
	for key := range k.unacked.changed {
		has := !k.trackedIn(key*p.sequences, (key+1)*p.sequences).empty()
		if has || p.stored[key] {
			names = append(names, p.name(key))
		}
		if has {
			p.stored[key] = true
		} else {
			delete(p.stored, key)
		}
	}
	if len(k.unacked.changed) > 0 { // a cleared map would keep its size, and the cost of a listing
		k.unacked.changed = map[uint64]bool{}
	}
	return names
}

func (k *Consumer) beginParts(generation, sequences uint64) {
	k.parts = parts{generation: generation, sequences: sequences, stored: map[uint64]bool{}, dropped: k.parts.dropped}
	k.unacked.changed = map[uint64]bool{}
	k.unacked.partSequences = sequences
}

func (k *Consumer) touchAll() {
	for _, sequence := range slices.Concat(k.starts, k.unacked.bySequence.Keys(), slices.Collect(maps.Keys(k.exceeded))) {
		k.unacked.touch(sequence)
	}
}

func (k *Consumer) endParts() {
	k.parts = parts{dropped: k.Parts(), last: max(k.parts.generation, k.parts.last)}
	k.unacked.changed = nil
}

// Parts returns the names of all parts that may be stored.
func (k *Consumer) Parts() []string {
	names := k.parts.dropped
	for key := range k.parts.stored {
		names = append(names, k.parts.name(key))
	}
	return names
}

// HasPart reports whether a stored part is still needed.
func (k *Consumer) HasPart(name string) bool {
	key, ok := k.parts.key(name)
	return ok && k.parts.stored[key]
}

// Part returns a part that HasPart reports, as it is stored: the lists of Progress, and then for
// each delayed message its stream sequence and when it is due, in milliseconds since 1970.
func (k *Consumer) Part(name string) string {
	key, _ := k.parts.key(name)
	t := k.trackedIn(key*k.parts.sequences, (key+1)*k.parts.sequences)
	b := t.encode(nil)
	for _, u := range t.unacked {
		if u.delayed {
			b = appendNumbers(b, u.sequence, uint64(u.due.UnixMilli()+1)) // not before its time
		}
	}
	return string(b)
}

// restoreDelays reads what follows the lists of a part.
func (k *Consumer) restoreDelays(r *numbers) {
	for len(r.rest) > 0 && !r.bad {
		sequence, due := r.take(), r.take()
		if u := k.unacked.get(sequence); u != nil {
			k.unacked.delay(u, time.UnixMilli(int64(due)))
		}
	}
}
