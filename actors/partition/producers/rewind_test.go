package producers

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// anyHistory draws the batches and markers of three producers, with one offset each.
func anyHistory(t *rapid.T) (history []record.Batch) {
	var epochs [3]int16
	var sequences [3]int32
	for offset := range rapid.Int64Range(0, 60).Draw(t, "length") {
		id := rapid.Int64Range(0, 2).Draw(t, "producer")
		step := rapid.IntRange(0, 9).Draw(t, "step")
		if step == 9 {
			epochs[id]++
			sequences[id] = 0
		}
		b := transactional(id, epochs[id], sequences[id], 1, offset)
		switch {
		case id == 0:
			b = header(id, epochs[id], sequences[id], 1, offset)
		case step >= 8:
			history = append(history, marker(message.WriteTxnMarker{ProducerID: id, ProducerEpoch: epochs[id], CoordinatorEpoch: 4}, offset))
			continue
		}
		sequences[id]++
		history = append(history, b)
	}
	return history
}

func TestTheBatchesAfterARewindLeadToTheSameState(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		history, now := anyHistory(t), time.UnixMilli(1)
		end := int64(len(history))
		var whole Producers
		for _, b := range history {
			whole.Append(b, now)
		}
		offset := rapid.Int64Range(0, end).Draw(t, "offset")
		earlier := whole.Rewind(offset, end)
		tail, _, err := Decode(earlier.Snapshot(offset))
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range history[offset:] {
			tail.Append(b, now)
		}
		// Transactions that have ended may differ in their first offsets.
		whole, tail = whole.Rewind(end, end), tail.Rewind(end, end)
		if offset <= whole.LastStableOffset(end) && !bytes.Equal(whole.Snapshot(end), tail.Snapshot(end)) {
			t.Fatalf("%+v, want %+v", tail.Describe(), whole.Describe())
		}
	})
}

func TestKeepNewest(t *testing.T) {
	var p Producers
	p.Append(transactional(0, 0, 0, 1, 0), time.UnixMilli(0))
	for id := int64(1); id < 5; id++ {
		p.Append(header(id, 0, 0, 1, id), time.UnixMilli(id))
	}
	p.KeepNewest(2)
	if p.Len() != 3 || !p.Knows(0) || !p.Knows(3) || !p.Knows(4) {
		t.Errorf("%+v, want the open transaction and the last two", p.Describe())
	}
}
