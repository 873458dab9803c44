package runner

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// input has the fetched records of one of a task's partitions.
type input struct {
	*graph.Input
	// index is the input's place in its part.
	index        int
	subscription link.Subscription
	// queues has the records that are not processed yet, in the order of their writers. waiting counts
	// them, and next is the offset after them.
	queues  []*queue
	waiting int
	next    int64
	// resumed has the records that were waiting at the task's start.
	resumed waiting
	// jumped is a delivery that goes back in the log. It waits until the queues are empty.
	jumped *link.Delivery
	// writers are those that looks follow. trail has the looks whose ends are not fetched yet.
	writers []*writer
	trail   trail
	// unstamped is true if the records without a stamp are those of one of several writers.
	unstamped bool
	// strangerAt is when a record of an unknown writer has last begun a queue.
	strangerAt time.Time
	// peers are those of Input.Peers.
	peers []*input
	// reached is the largest turn so far. resumedAt is that of the task's last owner, or 0.
	reached, resumedAt int64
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

// queueOf returns the queue of a writer.
func (in *input) queueOf(w task.Writer) *queue {
	i, found := slices.BinarySearchFunc(in.queues, w, func(q *queue, w task.Writer) int { return compareWriters(q.writer, w) })
	if !found {
		in.queues = slices.Insert(in.queues, i, &queue{input: in, writer: w, reached: in.resumedAt})
	}
	return in.queues[i]
}

// follow takes the writers of a new chain.
func (in *input) follow(c *chain) {
	if !in.Sorted {
		return
	}
	in.writers = c.writers[in.Topic]
	in.unstamped = len(in.writers) > 1 && slices.ContainsFunc(in.writers, func(w *writer) bool { return w.alone })
	for _, q := range in.queues {
		q.followed = nil
	}
	for _, w := range in.writers {
		in.queueOf(w.id).followed = w
	}
}

// sorts reports whether the records of a queue can change places with those of other queues.
func (in *input) sorts(q *queue) bool {
	return q.followed != nil || in.unstamped && q.writer == task.Writer{}
}

// pass gives the queues the promises of the last look whose end of a partition is fetched.
func (in *input) pass(partition int32) {
	if in.trail.pass(func(k *look) bool { return in.next >= k.ends[topicPartition{in.Topic, partition}] }) {
		for _, q := range in.queues {
			q.promise = in.trail.passed.promises[outlet{in.Topic, q.writer}]
		}
	}
}

// fetch takes the next delivery of an input, and reports whether there was one.
func (a *activeTask) fetch(in *input) (took bool, err error) {
	d := in.jumped
	if d == nil {
		d = in.subscription.Take()
	}
	if d == nil {
		return false, nil
	}
	if d.Err != nil {
		return false, d.Err
	}
	if d.Jump != nil && in.Repartition != nil {
		return false, a.gapAt(in, d)
	}
	if errors.Is(d.Jump, sdk.ErrLogReplaced) {
		if in.waiting > 0 {
			in.jumped = d
			return true, nil
		}
		in.resumed = waiting{}
	}
	in.jumped = nil
	if d.Jump != nil {
		a.session.log(kgo.LogLevelError, "an input is not what the task has read so far", "task", a.id,
			"err", fmt.Errorf("%s/%d: %w", in.Topic, a.id.Partition, d.Jump))
	}
	a.progress.raiseEnd(in.Topic, d.HighWatermark)
	in.next = d.Next
	in.caughtUp = d.CaughtUp
	in.open = d.HighWatermark > d.Next
	in.answered = d.AsOf
	in.noteEnd(d)
	in.pass(a.id.Partition)
	if len(d.Records) == 0 {
		return true, nil
	}
	if err := a.shelve(in); err != nil {
		return false, err
	}
	a.distribute(in, d.Records)
	return true, nil
}

// shelve packs the records that are left of an input's last delivery.
func (a *activeTask) shelve(in *input) error {
	if in.waiting > 0 && !a.sorting {
		a.sorting = true
		a.session.sorting.Add(1)
	}
	for _, q := range in.queues {
		if err := a.shelf.pack(q); err != nil {
			return err
		}
	}
	return nil
}

// distribute adds records to the queues of their writers.
func (a *activeTask) distribute(in *input, records []*kgo.Record) {
	for len(records) > 0 {
		w, count, done := task.Writer{}, len(records), false
		if in.Sorted || in.resumed.read > 0 {
			w, _ = a.task.StampOf(in.index, records[0])
			done = in.resumed.processed(w, records[0].Offset)
			if end := slices.IndexFunc(records[1:], func(r *kgo.Record) bool {
				other, _ := a.task.StampOf(in.index, r)
				return other != w || in.resumed.processed(w, r.Offset) != done
			}); end >= 0 {
				count = 1 + end
			}
		}
		if !done {
			known := len(in.queues)
			q := in.queueOf(w)
			if len(in.queues) > known && in.Repartition == nil && w != (task.Writer{}) {
				in.strangerAt = time.Now()
			}
			q.runs = append(q.runs, run{first: records[0].Offset, written: in.ends[0].at, records: records[:count], fetched: true})
			in.waiting += count
		}
		records = records[count:]
	}
}

// pop passes the first record of a queue.
func (q *queue) pop() {
	r := &q.runs[0]
	r.records = r.records[1:]
	q.timed = false
	q.input.waiting--
	if len(r.records) > 0 {
		r.first = r.records[0].Offset
		return
	}
	*r = run{}
	q.runs = q.runs[1:]
}

// position returns the offset below which all is processed.
func (in *input) position() int64 {
	position := in.next
	for _, q := range in.queues {
		if !q.empty() {
			position = min(position, q.runs[0].first)
		}
	}
	return position
}

// snapshot returns the records that wait. Its read is the position if no later record is processed.
func (in *input) snapshot() waiting {
	if len(in.queues) <= 1 && in.position() >= in.resumed.read {
		return waiting{read: in.position()}
	}
	w := waiting{read: max(in.next, in.resumed.read), heads: map[task.Writer]int64{}}
	for writer, head := range in.resumed.heads {
		if in.next < in.resumed.read {
			w.heads[writer] = max(head, in.next)
		}
	}
	for _, q := range in.queues {
		if !q.empty() {
			w.heads[q.writer] = q.runs[0].first
		}
	}
	return w
}

// fetchedAllBefore reports whether an empty input is known to have had no further record at a time.
// Without that, joins would depend on the timing of fetches and commits. The writers of a sorted
// repartition promise more.
func (in *input) fetchedAllBefore(at time.Time) bool {
	return in.Repartition != nil && in.Sorted || in.caughtUp && !in.complete.Before(at)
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
		if !in.caughtUp || in.open || in.waiting > 0 {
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
