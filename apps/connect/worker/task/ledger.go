package task

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// ledger has the places of a sink task in its partitions, and commits them with the dead letters.
type ledger struct {
	*run
	// cluster is stored with each progress.
	cluster string
	// replacesRows is set once the sink has asked for the order of keys.
	replacesRows bool
	topics       layout
	leaders      leaderCache
	places       map[connect.Partition]*place
	// letters are written by the next commit, and skipped counts the bad records since the last.
	letters []*kgo.Record
	skipped int
	spans   sinkSpans
	// hasAdvanced is set once a commit has moved an offset. A sink can hold all its records back.
	hasAdvanced bool
	// missedDelete is the error for a tombstone that the sink has left out. It fails every commit.
	missedDelete error
}

// place is the state of one partition.
type place struct {
	progress state.Progress
	// isStored is set if progress is committed.
	isStored bool
	// read is the offset after the last record that was fetched.
	read int64
	// start and end are those of the log when the task was opened. [ledger.lowerEnds] lowers end.
	start, end int64
	// highWatermark is from the latest fetch with records.
	highWatermark int64
	// comparedAt counts the consumer's interruptions before the log was last compared.
	comparedAt int64
	backlog    backlog
	// isEnded is set if the record at read fails the task.
	isEnded bool
	// stop is the place before the first record that the sink has got but not taken, or nil.
	stop *mark
}

// mark is the Next and the Checksum of a checkpoint.
type mark struct {
	next     int64
	checksum uint32
}

// mark returns the place after all records that were read, unless the sink has stopped earlier.
func (at *place) mark() mark {
	if at.stop != nil {
		return *at.stop
	}
	if last := at.progress.Last; last.Offset+1 == at.read {
		return mark{at.read, last.Checksum}
	}
	return mark{next: at.read}
}

// openLedger finds where each partition continues, and commits that if it is new. A sink thus sees
// only lineages that outlast a crash.
func openLedger(ctx context.Context, u *run, topics layout) (*ledger, error) {
	// A topic that is being restored has its group's offsets before it has bounds.
	bounds, err := topics.loadBounds(ctx, u.env.Cluster, u.env.Cluster.Admin.ListEndOffsets)
	if err != nil {
		return nil, err
	}
	offsets, err := u.env.Offsets.Sink(ctx, u.id.Connector, u.plan.Group)
	if err != nil {
		return nil, err
	}
	l := &ledger{run: u, topics: topics, spans: sinkSpans{}, places: map[connect.Partition]*place{}}
	l.cluster = u.clusterID
	own := slices.DeleteFunc(offsets.Partitions(), u.isForeign)
	hasRun := u.hasOpened || slices.ContainsFunc(own, func(p connect.Partition) bool {
		stored, _ := offsets.Stored(p)
		return stored.Version == u.connector.Version()
	})
	logs, doubtful := map[connect.Partition]state.Log{}, map[connect.Partition]state.Last{}
	partitions := slices.DeleteFunc(topics.partitions(), u.isForeign)
	setbacks, err := l.findSetbacks(partitions, offsets)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		start, end, err := bounds.of(p)
		if err != nil {
			return nil, err
		}
		logs[p] = state.Log{Topic: topics[p.Topic].ID, Start: start, End: end, MayBeRestored: true, HasRun: hasRun, Lineage: rand.Text()}
		if v := setbacks.decide(p, logs[p]); v.NeedsLast {
			doubtful[p] = v.Progress.Last
		}
	}
	matches, err := l.compare(u.ctx, doubtful)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		log := logs[p]
		log.MayBeRestored = matches[p] != matchOther
		if err := l.addPlace(p, log, setbacks.decide(p, log)); err != nil {
			return nil, err
		}
	}
	l.noteGone(own, offsets)
	l.reportLosses()
	// Each request has a deadline of its own, since their number grows with the partitions.
	if err := l.checkHistory(u.ctx); err != nil {
		return nil, err
	}
	return l, l.commit(u.ctx, nil)
}

// addPlace follows a verdict, and logs the losses that it has found.
func (l *ledger) addPlace(p connect.Partition, log state.Log, v state.Verdict) error {
	if v.Reason == state.Stray {
		return strayError(l.plan.Group, p, v.Progress.Next)
	}
	if v.Deleted > 0 {
		l.warnDeleted(p, 0, v.Deleted)
	}
	if v.Gap.Cause != "" {
		l.warnGap(p, v.Gap)
	}
	at := &place{progress: v.Progress, isStored: v.IsCommitted, read: v.Progress.Next, start: log.Start, end: log.End,
		backlog: backlog{retention: usualDeleteRetention}}
	if version := l.connector.Version(); at.progress.Version != version {
		at.progress.Version = version
		at.progress.Read = at.progress.Next
		at.isStored = false
	}
	at.isStored = at.isStored && at.progress.Cluster == l.cluster
	at.progress.Cluster = l.cluster
	l.places[p] = at
	return nil
}

// checkpoints returns the marks of all places.
func (l *ledger) checkpoints() connect.Checkpoints {
	all := make(connect.Checkpoints, len(l.places))
	for p, at := range l.places {
		m := at.mark()
		all[p] = connect.Checkpoint{Next: m.next, Checksum: m.checksum, State: string(at.progress.State),
			Lineage: at.progress.Lineage}
	}
	return all
}

// otherSinks is the function OtherSinks of the sink's task.
func (l *ledger) otherSinks() map[string]connect.Checkpoints {
	all := map[string]connect.Checkpoints{}
	l.env.Offsets.EachSink(func(name string, p connect.Partition, other state.Progress) {
		if name == l.id.Connector || l.places[p] == nil || other.TopicID != l.topics[p.Topic].ID {
			return
		}
		if all[name] == nil {
			all[name] = connect.Checkpoints{}
		}
		all[name][p] = connect.Checkpoint{Next: other.Next, State: string(other.State), Lineage: other.Lineage}
	})
	return all
}

// seek returns where reading begins, after the sink has lowered the checkpoints that it wants.
func (l *ledger) seek(wanted connect.Checkpoints) (map[string]map[int32]kgo.Offset, error) {
	for p, at := range l.places {
		if c, ok := wanted[p]; ok {
			at.read = max(min(at.read, c.Next), 0)
		}
	}
	if err := l.checkEnds(l.work); err != nil {
		return nil, err
	}
	all := map[string]map[int32]kgo.Offset{}
	for p, at := range l.places {
		at.backlog.begin(at.progress, at.read)
		if at.read < at.start {
			l.warnDeleted(p, at.read, at.start)
			at.progress.Lost += at.start - at.read
			at.read = at.start
		}
		if all[p.Topic] == nil {
			all[p.Topic] = map[int32]kgo.Offset{}
		}
		all[p.Topic][p.Number] = kgo.NoResetOffset().At(at.read)
	}
	l.reportLosses()
	return all, nil
}

// confirm is commit that also writes unchanged checkpoints, and so fails for a fenced task.
func (l *ledger) confirm(ctx context.Context, c connect.Checkpoints) error {
	l.confirmations.Add(1)
	for p := range c {
		if at := l.places[p]; at != nil {
			at.isStored = false
		}
	}
	return l.commit(ctx, c)
}

// commit writes the dead letters so far, and the checkpoints that have changed.
func (l *ledger) commit(ctx context.Context, c connect.Checkpoints) error {
	if l.missedDelete != nil {
		return l.missedDelete
	}
	changed := state.GroupOffsets{Group: l.plan.Group, Offsets: map[connect.Partition]state.Progress{}}
	records := l.letters
	for p, at := range l.places {
		next := at.progress
		if checkpoint, ok := c[p]; ok {
			if checkpoint.Next < 0 || checkpoint.Next > max(at.read, next.Next) {
				return fmt.Errorf("the sink commits offset %d of %s, but has got the records only up to %d", checkpoint.Next, p, at.read)
			}
			next.Next = checkpoint.Next
			next.State = []byte(checkpoint.State)
		}
		if !at.isStored || next.Next != at.progress.Next || !slices.Equal(next.State, at.progress.State) ||
			l.skipped > 0 && at.read > next.Read || at.backlog.isDue(next) {
			next.CaughtUp = cmp.Or(at.backlog.caughtUp, next.CaughtUp)
			next.Read = max(next.Read, at.read)
			changed.Offsets[p] = next
			records = append(records, l.env.Offsets.ProgressRecord(l.id.Connector, p, &next))
		}
	}
	if len(records) > 0 {
		if err := l.producer.Write(ctx, changed, records...); err != nil {
			return err
		}
	}
	for p, progress := range changed.Offsets {
		l.hasAdvanced = l.hasAdvanced || progress.Next > l.places[p].progress.Next
		l.places[p].progress = progress
		l.places[p].isStored = true
	}
	l.report.count(0, l.skipped)
	l.letters = nil
	l.skipped = 0
	return nil
}
