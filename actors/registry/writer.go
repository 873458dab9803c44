package registry

import (
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// writer decides and commits changes while this node leads the topic, one group at a time and in
// the order of their arrival. It repeats nothing: that is up to the forwarder.
//
//	ChangeSchemas ─▶ queued ─▶ group: SyncSchemas ─▶ decide ─▶ Append of each batch ─▶ answers
//
// The records reach the catalog through the log, like those of any other writer.
type writer struct {
	opts   Options
	queued []waitingChange
	// bytes is the cost of the queued changes and of the group.
	bytes int

	// request is what the group waits for; 0: there is no group.
	request stage.RequestID
	group   []waitingChange
	// outcomes are those of the group once it is decided, in its order.
	outcomes []outcome
	// batches are not committed yet. The first one is appended to partition on condition.
	batches   []record.Batch
	partition message.PartitionID
	condition message.AppendCondition
	// hasCommitted: one of the group's batches is committed.
	hasCommitted bool
}

type waitingChange struct {
	*message.ChangeSchemas
	from    stage.Caller
	arrived time.Time
}

const (
	queuedBytesMax = 2 * forwardedBytesMax
	groupMax       = 64
	// loadTimeout limits a sync, which may have to read the whole topic.
	loadTimeout   = time.Minute
	appendTimeout = 10 * time.Second
	decideCost    = time.Millisecond
	// deletionHold outlasts the age at which other nodes still take their catalog for recent.
	deletionHold = catalogview.RecentAge * 5 / 4
)

func (w *writer) addChange(c stage.Context, m *message.ChangeSchemas) {
	if w.bytes >= queuedBytesMax {
		c.Answer(c.Caller(), notWritten(tooManyChanges))
		return
	}
	w.bytes += len(m.Change) + changeOverhead
	w.queued = append(w.queued, waitingChange{m, c.Caller(), c.Now()})
	w.beginGroup(c)
}

// beginGroup begins with a sync. It proves responses current that need no record.
func (w *writer) beginGroup(c stage.Context) {
	if w.request != 0 || len(w.queued) == 0 {
		return
	}
	n := min(len(w.queued), groupMax)
	w.group = slices.Clone(w.queued[:n])
	w.queued = slices.Delete(w.queued, 0, n)
	w.request = c.Ask(c.Self(), &message.SyncSchemas{Use: true}, loadTimeout)
}

func (w *writer) receiveAnswer(c stage.Context) {
	w.request = 0
	switch m := c.Message().(type) {
	case *message.SchemasSynced:
		w.decideGroup(c, m.Problem)
	case *decisions:
		w.groupDecided(c, m)
	case *message.Appended:
		w.batchAppended(c, m)
	default:
		w.failGroup(c, noReplicas, len(w.batches) > 0)
	}
	w.beginGroup(c)
}

func (w *writer) decideGroup(c stage.Context, synced message.Problem) {
	t, p := findLed(c)
	view := catalogview.Of(c, c.Self().Node)
	switch {
	case synced.Code != message.OK:
		p = synced
	case t != nil && (view.Partition.Topic != t.ID || view.LeaderEpoch != t.Partitions[0].LeaderEpoch):
		p = newLeader
	}
	if p.Code != message.OK {
		w.failGroup(c, p, false)
		return
	}
	changes := w.dropOutdated(c, view.LeaderEpoch)
	w.partition = view.Partition
	w.condition = message.AppendCondition{LeaderEpoch: view.LeaderEpoch, LogEnd: view.Offset}
	img := imageOf(c)
	config := img.TopicConfig(t, img.Layers(c.Self().Node, w.opts.Static))
	d := &decider{rules: w.opts.Rules, editor: view.Catalog.Edit(), offset: view.Offset, millis: c.Now().UnixMilli(), mirror: mirrorOf(img),
		batchBytesMax: int(min(int64(config.MaxMessageBytes), config.SegmentBytes))}
	d.rules.LostMillis = lostMillis(img, t)
	d.rules.NowMillis = d.millis
	w.request = c.Offload(decideCost, func() any { return d.decideAll(changes) })
}

// lostMillis returns the time of the topic's last restore, failover or unclean election; 0 if it
// has had none.
func lostMillis(img *image.Image, t *image.Topic) int64 {
	marked, _ := strconv.ParseInt(img.Config(message.ResourceTopic, t.Name)[setting.RegistryLostAt], 10, 64)
	return max(marked, t.Partitions[0].Unclean.Last().Millis)
}

// dropOutdated refuses the changes that were sent for another leader epoch, or whose forwarder has
// given up. It returns the others.
func (w *writer) dropOutdated(c stage.Context, leaderEpoch int32) (changes [][]byte) {
	group := w.group
	w.group = nil
	for _, change := range group {
		switch {
		case change.LeaderEpoch != leaderEpoch:
			w.answerChange(c, change, outcome{answer: notWritten(newLeader)})
		case c.Now().Sub(change.arrived) > changePatience:
			w.answerChange(c, change, outcome{answer: notWritten(tooManyChanges)})
		default:
			w.group = append(w.group, change)
			changes = append(changes, change.Change)
		}
	}
	return changes
}

func (w *writer) groupDecided(c stage.Context, m *decisions) {
	w.queued = slices.Insert(w.queued, 0, w.group[len(m.outcomes):]...)
	w.group = w.group[:len(m.outcomes)]
	w.outcomes = m.outcomes
	w.batches = m.batches
	for _, o := range m.outcomes {
		if o.fault != nil {
			c.Log().Error("schema registry: a change could not be decided", "err", o.fault)
		}
	}
	// These were decided on committed records alone.
	for len(w.outcomes) > 0 && !w.outcomes[0].writes {
		w.answerChange(c, w.group[0], w.outcomes[0])
		w.group = w.group[1:]
		w.outcomes = w.outcomes[1:]
	}
	w.appendNext(c)
}

// appendNext appends the next batch, or answers the group if all are committed.
func (w *writer) appendNext(c stage.Context) {
	if len(w.batches) == 0 {
		w.endGroup(c)
		return
	}
	b, condition := w.batches[0], w.condition
	w.condition.LogEnd += int64(b.Count())
	request := &message.Append{Batch: b, Acks: -1, MaxTimestamp: b.MaxTimestamp(), If: &condition}
	w.request = c.Ask(message.PartitionAt(c.Self().Node, w.partition), request, appendTimeout)
}

func (w *writer) batchAppended(c stage.Context, m *message.Appended) {
	if m.Code != message.OK {
		w.failGroup(c, w.causeOf(c, m), w.hasCommitted || !m.Unwritten)
		return
	}
	w.hasCommitted = true
	w.batches = w.batches[1:]
	w.appendNext(c)
}

// causeOf explains why an append has failed.
func (w *writer) causeOf(c stage.Context, m *message.Appended) message.Problem {
	switch m.Code {
	case message.NotLeaderOrFollower, message.FencedLeaderEpoch:
		return newLeader
	case message.NotEnoughReplicas, message.NotEnoughReplicasAfterAppend:
		return noReplicas
	case message.OffsetOutOfRange:
	default:
		return problemf(m.Code, "node %d cannot write the topic _schemas: %s", c.Self().Node, m.Message)
	}
	if view := logOf(c, w.partition); view != nil && view.Bounds().LastStableOffset < view.Bounds().HighWatermark {
		return problemf(m.Code, "a producer has an open transaction in the topic _schemas, from offset %d on", view.Bounds().LastStableOffset)
	}
	return problemf(m.Code, "the topic _schemas has newer records: a producer keeps writing it, or its replicas are behind")
}

// failGroup answers the group with a cause. With written, its records may be in the log.
func (w *writer) failGroup(c stage.Context, p message.Problem, written bool) {
	outcomes := make([]outcome, len(w.group))
	for i := range outcomes {
		outcomes[i].answer = notWritten(p)
		if written && w.outcomes[i].writes {
			outcomes[i].answer = maybeWritten(p)
		}
	}
	w.outcomes = outcomes
	w.endGroup(c)
}

func (w *writer) endGroup(c stage.Context) {
	for i, change := range w.group {
		w.answerChange(c, change, w.outcomes[i])
	}
	*w = writer{opts: w.opts, queued: w.queued, bytes: w.bytes}
}

func (w *writer) answerChange(c stage.Context, change waitingChange, o outcome) {
	w.bytes -= len(change.Change) + changeOverhead
	if o.deletesVersions && imageOf(c).BrokerCount() > 1 {
		c.After(deletionHold, &delayedAnswer{change.from, o.answer})
		return
	}
	c.Answer(change.from, o.answer)
}
