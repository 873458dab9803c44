package capture

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// requests has the reasons for new generations that do not come from the database. Those of sinks,
// operators and the task arrive on other goroutines.
type requests struct {
	// first is the committed place in their topic.
	first int64
	// offsets has the place after the answered requests, until a batch takes it.
	offsets []connect.Offset
	// holds has the tables that a failed reading has stopped.
	holds map[*SyncedTable]*hold

	mutex   sync.Mutex
	waiting []tablesync.Request
	next    int64
	// outcomes are in the order in which the task has reported them.
	outcomes []outcome
}

// ReadRequests runs in a goroutine of its own, until ctx ends.
func (s *Sync) ReadRequests(ctx context.Context) error {
	const interval, waitingMax, bytesMax = 500 * time.Millisecond, 10_000, 8 << 10
	q, topic := &s.requests, tablesync.RequestTopic(s.task.Group)
	for from := q.first; delay.For(ctx, interval); {
		var read []tablesync.Request
		next, err := s.task.ReadTopic(ctx, topic, from, func(value []byte) {
			var r tablesync.Request
			if len(value) <= bytesMax && json.Unmarshal(value, &r) == nil {
				read = append(read[max(len(read)-waitingMax, 0):], r) // sinks repeat their requests
			}
		})
		if errors.Is(err, connect.ErrNoTopic) {
			from = 0
			continue
		}
		if err != nil {
			return fmt.Errorf("reading %s: %w", topic, err)
		}
		from = next
		q.mutex.Lock()
		q.waiting = append(q.waiting[max(len(q.waiting)-waitingMax, 0):], read...)
		q.next = next
		q.mutex.Unlock()
	}
	return context.Cause(ctx)
}

// AnswerRequests handles the requests so far. It is cheap, and a source calls it at least every
// second.
func (s *Sync) AnswerRequests() {
	const probesMax = 300
	q := &s.requests
	q.mutex.Lock()
	waiting, next, outcomes := q.waiting, q.next, q.outcomes
	q.waiting = nil
	q.outcomes = nil
	q.mutex.Unlock()
	for _, o := range outcomes {
		s.applyOutcome(o)
	}
	s.retryHeld()
	if len(waiting) == 0 {
		return
	}
	q.offsets = []connect.Offset{{Partition: s.partitionOf(""), Position: connect.Fields{"request": next}}}
	var probes []string
	for _, r := range waiting {
		if r.Probe != "" {
			probes = append(probes[max(len(probes)-probesMax, 0):], text.Clip(r.Probe, 40))
		}
		if t := s.tables[r.Topic]; t != nil && (r.After == 0 || t.Generation <= r.After) {
			s.readAgain(t, r)
		}
	}
	if probes == nil {
		return
	}
	for _, t := range s.Tables() {
		s.mark(t, tablesync.Marker{Kind: tablesync.Notice, Probes: probes})
	}
}

func (s *Sync) readAgain(t *SyncedTable, r tablesync.Request) {
	const generationMax = 1 << 52
	t.Floor = max(t.Floor, min(r.After, generationMax))
	s.changed[t] = true
	isReleased := r.After == 0 && s.IsHeld(t) // a sink asks again and again
	if isReleased {
		delete(s.requests.holds, t)
	}
	if t.TakesEvents() || isReleased {
		s.Outdate(t, cmp.Or(text.Clip(r.Cause, 600), "an operator has asked for it"))
	}
}
