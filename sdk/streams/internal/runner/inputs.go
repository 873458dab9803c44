package runner

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
)

// input has the fetched records of one of a task's partitions.
type input struct {
	*graph.Input
	// index is the input's place in its part.
	index        int
	subscription link.Subscription
	progress     *progress
	// records are not processed yet. next is the offset after them.
	records []*kgo.Record
	next    int64
	// position is the offset below which all is processed.
	position int64
	// headTime is the event time of the first record, if timed is true.
	headTime int64
	timed    bool
	// caughtUp is true if the broker had nothing more that is committed at the time answered. open is
	// true if it had more behind an open transaction.
	caughtUp, open bool
	answered       time.Time
	// ends has the high watermarks from next on that responses have reported.
	ends []seenEnd
	// complete is a time before which nothing was written that is not delivered. An open transaction
	// holds it back.
	complete time.Time
}

// seenEnd is a high watermark of a log. It was not passed before asOf, and was reached by at.
type seenEnd struct {
	offset   int64
	asOf, at time.Time
}

// noteEnd raises complete, and keeps a time by which the records of a delivery were written in
// ends[0]. The earliest one lets a backlog pass without a wait for each fetch.
func (in *input) noteEnd(d *link.Delivery) {
	const endsMax = 64
	if d.Jump != nil {
		in.ends = nil
	}
	if n := len(in.ends); n > 0 && d.HighWatermark == in.ends[n-1].offset {
		in.ends[n-1].asOf = d.AsOf
	} else if n == 0 || d.HighWatermark > in.ends[n-1].offset {
		in.ends = append(in.ends[:min(n, endsMax-1)], seenEnd{d.HighWatermark, d.AsOf, d.Arrived})
	}
	for _, e := range in.ends {
		if e.offset <= d.Next {
			in.complete = e.asOf
		}
	}
	if d.HighWatermark <= d.Next { // that of a new leader can be below an earlier one
		in.complete = d.AsOf
	}
	for len(in.ends) > 1 && in.ends[0].offset < d.Next {
		in.ends = in.ends[1:]
	}
}

// fill takes deliveries until there is a record. jumped is called if records were skipped or come
// again.
func (in *input) fill(jumped func(*input, error)) error {
	for len(in.records) == 0 {
		d := in.subscription.Take()
		if d == nil {
			return nil
		}
		if d.Err != nil {
			return d.Err
		}
		if d.Jump != nil {
			jumped(in, d.Jump)
		}
		in.progress.raiseEnd(in.Topic, d.HighWatermark)
		in.records = d.Records
		in.next = d.Next
		in.caughtUp = d.CaughtUp
		in.open = d.HighWatermark > d.Next
		in.answered = d.AsOf
		in.noteEnd(d)
		if len(in.records) == 0 {
			in.position = d.Next
		}
	}
	return nil
}

// pop passes the first record.
func (in *input) pop() {
	in.position = in.records[0].Offset + 1
	in.records[0] = nil
	in.records = in.records[1:]
	in.timed = false
	if len(in.records) == 0 {
		in.position = in.next
	}
}

// choose returns the input whose first record has the smallest event time. It returns nil if there
// is none, or until each empty input is known to have had no record when that one was written:
// otherwise joins would depend on the timing of fetches and commits.
func choose(inputs []*input, timeOf func(int, *kgo.Record) int64) (chosen *input) {
	if len(inputs) == 1 && len(inputs[0].records) > 0 {
		return inputs[0]
	}
	for _, in := range inputs {
		if len(in.records) == 0 && !in.caughtUp {
			return nil
		}
		if len(in.records) == 0 {
			continue
		}
		if !in.timed {
			in.headTime = timeOf(in.index, in.records[0])
			in.timed = true
		}
		if chosen == nil || in.headTime < chosen.headTime {
			chosen = in
		}
	}
	for _, in := range inputs {
		if chosen != nil && len(in.records) == 0 && in.complete.Before(chosen.ends[0].at) {
			return nil
		}
	}
	return chosen
}

// silenceMax is the longest time between two responses that counts as idle. A longer one is an
// outage.
const silenceMax = 2 * time.Second

// idleness measures for how long a task's partitions are known to have had no records.
type idleness struct {
	// from is the stream time at the last record.
	from int64
	// confirmed is the last time at which all inputs were empty. It is zero after a record.
	confirmed time.Time
	length    time.Duration
}

// observe takes the state of inputs that have no records.
func (i *idleness) observe(inputs []*input, streamTime int64) {
	confirmed := inputs[0].answered
	for _, in := range inputs {
		if !in.caughtUp || in.open || len(in.records) > 0 {
			*i = idleness{}
			return
		}
		if in.answered.Before(confirmed) {
			confirmed = in.answered
		}
	}
	if i.confirmed.IsZero() {
		i.from = streamTime
	} else if passed := confirmed.Sub(i.confirmed); passed <= silenceMax {
		i.length += passed
	}
	i.confirmed = confirmed
}
