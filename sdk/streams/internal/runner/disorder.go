package runner

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// The reasons why results can depend on when records are read. Each has the place of a topic.
const (
	overtaken task.Disorder = "records of %s have arrived after later ones of other partitions were processed: let its producers write " +
		"without delay, or use windows or JoinVersioned, which have a grace for that" + task.QuietTask
	farBehind task.Disorder = "a partition of %s has records more than a minute out of order: write it in the order of event time. If a stream " +
		"application writes it, upgrade that, and let this user read its topic APP-topology and describe its group and inputs" + task.QuietTask
	inLoop task.Disorder = "%s depends on an input of the task that reads it, so that input cannot wait for it: pass that input through " +
		"Repartition before the step in which they meet"
	unorderedWriter task.Disorder = "%s is written by a stream application that counts or joins records as they arrive: set Config.Ordered there"
	stoppedWriter   task.Disorder = "%s is written by a stream application that has input left and does not run, and is read without " +
		"waiting for it: start that application, or reset it if it is gone for good"
)

// Disorders has what a copy has noticed of results that depend on when their records are read. Any
// goroutine can use it.
type Disorders struct {
	// Records counts the records that are affected.
	Records atomic.Int64

	mu      sync.Mutex
	seen    map[disorder]bool
	reasons []string
}

type disorder struct {
	reason task.Disorder
	name   string
}

// Reasons returns each reason with its remedy.
func (d *Disorders) Reasons() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.reasons)
}

// noteDisorder logs a reason the first time that it applies to a topic or a store.
func (r *Runner) noteDisorder(reason task.Disorder, name string) {
	d := &r.Disorders
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.seen[disorder{reason, name}] {
		return
	}
	if d.seen == nil {
		d.seen = map[disorder]bool{}
	}
	d.seen[disorder{reason, name}] = true
	d.reasons = append(d.reasons, fmt.Sprintf(string(reason), name))
	r.warn("results can depend on when their records are read", "reason", d.reasons[len(d.reasons)-1])
}

// countDisorder is noteDisorder for one record.
func (r *Runner) countDisorder(reason task.Disorder, name string) {
	r.Disorders.Records.Add(1)
	r.noteDisorder(reason, name)
}

// checkOrder takes the record of a queue that the task has just processed.
func (a *activeTask) checkOrder(q *queue, r *kgo.Record) {
	in, turn := q.input, a.task.Cause()
	if len(in.peers) == 0 || turn == state.NoTime {
		return
	}
	at := turn
	if in.Repartition == nil && !a.task.HasOwnTimes(in.index) {
		at = r.Timestamp.UnixMilli() // the turns of another application never fall, whatever it writes
	}
	if reason := q.disorder(turn, at, min(a.keepingUp.passed, a.task.Time())); reason != "" {
		a.session.countDisorder(reason, in.Topic)
	}
	q.reached = max(q.reached, turn)
	in.reached = max(in.reached, turn)
}

// disorder returns why a record with a turn and a time is not where another run would have it, or
// nothing. Records that are a little out of order within their partition have the same place in
// each run. passed is how far the records of other partitions have moved the task's timers.
func (q *queue) disorder(turn, at, passed int64) task.Disorder {
	in := q.input
	ahead := slices.MaxFunc(in.peers, func(a, b *input) int { return cmp.Compare(a.reached, b.reached) })
	switch late := max(q.reached, turn) < ahead.reached; {
	case late && ahead.Lane != in.Lane:
		return inLoop
	case late && (ahead != in || in.sorts(q)), max(q.reached, turn) < passed:
		return overtaken
	case in.Need < graph.Lookup:
	case q.followed != nil && q.followed.Unordered:
		return unorderedWriter
	case at+task.DisorderMax < max(q.reached, ahead.reached):
		return farBehind
	}
	return ""
}
