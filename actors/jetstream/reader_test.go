package jetstream

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Consumers and clients that read in order get the messages after the first one with few reads.
func TestReadsAhead(t *testing.T) {
	get := output{send: func(stage.Context, *Record) {}}
	for name, one := range map[string]struct {
		output output
		want   [3]int
	}{
		"a consumer": {output{}, [3]int{single, followBytes, single}},
		"a client":   {get, [3]int{single, oneBatch, single}},
	} {
		d := reader{}
		for i, sequence := range []uint64{500, 501, 90_000} {
			one.output.sequence = sequence
			d.outputs = []output{one.output}
			if got := d.readBytes(sequence); got != one.want[i] {
				t.Errorf("%s at %d: %d, want %d", name, sequence, got, one.want[i])
			}
			d.single = sequence
		}
	}
}

// Scattered messages are read one by one, and all in one job.
func TestScatteredMessagesAreReadAlone(t *testing.T) {
	d := reader{recent: []Record{{Offset: 99_999}}}
	queue := func(sequences ...uint64) {
		d.outputs = nil
		for _, sequence := range sequences {
			d.outputs = append(d.outputs, output{sequence: sequence})
		}
	}
	queue(500, 0, 70_000, 100_000, 20)
	if got := d.singles(); d.readBytes(500) != single || !slices.Equal(got, []uint64{500, 70_000, 20}) {
		t.Errorf("%d bytes are read for each of %v", d.readBytes(500), got)
	}
	queue(500, 0, 510)
	if got := d.readBytes(500); got != followBytes {
		t.Errorf("%d bytes are read for messages near each other", got)
	}
}

// JSON has no years after 9999, and the reply of a delivery no negative numbers.
func TestTimestampsAreLimited(t *testing.T) {
	for timestamp, want := range map[int64]int{-1: 1970, math.MinInt64: 1970, 1_700_000_000_000: 2023, 1_700_000_000_000_000: 2262} {
		r, v := Record{}, converter{definition: &config.Definition{}}
		v.fill(&r, &record.Record{Timestamp: timestamp})
		if got := time.Unix(0, r.Time*1e6).UTC().Year(); got != want {
			t.Errorf("%d is in the year %d, want %d", timestamp, got, want)
		}
	}
}

func TestMessagesAreKeptOnlyWhileTheStreamIsRead(t *testing.T) {
	const messages = 20
	var d reader
	r := Record{Data: make([]byte, 2*unreadBytesMax/messages)}
	for range messages {
		d.keep(&r)
		r.Offset++
	}
	if d.find(uint64(r.Offset)) != nil || d.recentBytes != 0 {
		t.Errorf("%d bytes are kept without a reader", d.recentBytes)
	}
	for range messages {
		d.keep(&r)
		r.Offset++
		if d.find(uint64(r.Offset)) == nil {
			t.Fatalf("message %d is not kept for a reader", r.Offset)
		}
	}
}
