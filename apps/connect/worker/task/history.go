package task

import (
	"context"
	"fmt"
	"hash/crc32"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A restored log has the topic ID of the original, and can have its leader epochs. Only a record
// shows that it is another one, so a sink keeps a checksum of the last that it has read.

// probesMax bounds the partitions that are compared at once.
const probesMax = 8

var castagnoli = sync.OnceValue(func() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) })

// checksumOf is part of the stored format, and never 0.
func checksumOf(r *kgo.Record) uint32 {
	table := castagnoli()
	return max(crc32.Update(crc32.Update(uint32(r.Timestamp.UnixMilli()), table, r.Key), table, r.Value), 1)
}

// match is the result of comparing a record with the log.
type match int

const (
	// matchExpired: the log starts after the record, or it was not compared.
	matchExpired match = iota
	matchCompacted
	matchSame
	// matchOther: the log has another record at its offset, or ends before it.
	matchOther
)

// compare looks for a record in each of some partitions. Without a checksum, any record at the
// offset counts as the same.
func (l *ledger) compare(ctx context.Context, wanted map[connect.Partition]state.Last) (map[connect.Partition]match, error) {
	var mu sync.Mutex
	matches := map[connect.Partition]match{}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(probesMax)
	for p, last := range wanted {
		group.Go(func() error {
			found, err := l.probe(ctx, p, last.Offset, 1)
			mu.Lock()
			defer mu.Unlock()
			matches[p] = found.match(last)
			return err
		})
	}
	return matches, group.Wait()
}

func (f probed) match(last state.Last) match {
	switch {
	case f.isBefore:
		return matchExpired
	case f.isAfter:
		return matchOther
	case f.count == 0:
		return matchCompacted
	case last.Checksum == 0 || last.Checksum == f.checksum:
		return matchSame
	}
	return matchOther
}

// checkHistory fails if a log is another one than the sink has read. It leaves one that ends before
// its place to [ledger.checkEnds], since the sink may still lower that place.
func (l *ledger) checkHistory(ctx context.Context) error {
	wanted := map[connect.Partition]state.Last{}
	for p, at := range l.places {
		if isRefusal(at.progress.Gap) {
			return l.replacedError(p)
		}
		if at.progress.Last.Checksum != 0 && at.progress.Last.Offset >= at.start {
			wanted[p] = at.progress.Last
		}
	}
	matches, err := l.compare(ctx, wanted)
	if err != nil {
		return err
	}
	// The leader epochs of a cluster that was restored say nothing about a record that it has.
	isProven := func(p connect.Partition) bool {
		return matches[p] == matchSame && wanted[p].Offset+1 >= l.places[p].read
	}
	if err := l.lowerEnds(ctx, isProven); err != nil {
		return err
	}
	for p, at := range l.places {
		if at.read > at.end {
			delete(matches, p)
		} else if matches[p] != matchSame && at.isPastCommonEnd(at.progress.ReadEnd()) {
			matches[p] = matchOther
		}
	}
	return l.refuseReplaced(ctx, matches, causeReplaced)
}

// commonEnd returns an offset below which a log that has gone back is the one that was read.
func (at *place) commonEnd() (int64, bool) {
	if gap := at.progress.Gap; gap.Cause == causeWentBack && at.progress.Epoch == nil {
		return gap.From, at.progress.Last.Checksum != 0 // an operator may set an offset past the end
	}
	return at.progress.CommonEnd()
}

// isPastCommonEnd reports whether continuing at an offset from before a failover or a restore could
// skip new records. That decides if compaction or retention has left no record to compare.
func (at *place) isPastCommonEnd(next int64) bool {
	end, isKnown := at.commonEnd()
	return isKnown && at.progress.Epoch == nil && next > end
}

// verify is the function Verify of the sink's task.
func (l *ledger) verify(ctx context.Context, own connect.Checkpoints) error {
	matches, err := l.compareOwn(ctx, own)
	if err != nil {
		return err
	}
	return l.refuseOwn(ctx, own, matches)
}

// compareOwn compares the offsets in the other system that are past the committed ones.
func (l *ledger) compareOwn(ctx context.Context, own connect.Checkpoints) (map[connect.Partition]match, error) {
	wanted := map[connect.Partition]state.Last{}
	for p, c := range own {
		if at := l.places[p]; at != nil && c.Next > at.progress.Next {
			wanted[p] = state.Last{Offset: c.Next - 1, Checksum: c.Checksum}
		}
	}
	return l.compare(ctx, wanted)
}

func (l *ledger) refuseOwn(ctx context.Context, own connect.Checkpoints, matches map[connect.Partition]match) error {
	for p, m := range matches {
		switch at := l.places[p]; {
		case m != matchCompacted:
		case at.isPastCommonEnd(own[p].Next):
			matches[p] = matchOther
		default:
			l.noteGap(p, state.Gap{Cause: causeUnproven, From: at.progress.Next})
		}
	}
	return l.refuseReplaced(ctx, matches, causeAhead) // the log has the last committed record
}

// refuseReplaced commits a gap for each log that has another record, and then fails. The gap keeps
// the task failed when retention has removed that record. cause applies without a common end.
func (l *ledger) refuseReplaced(ctx context.Context, matches map[connect.Partition]match, cause string) error {
	var replaced []connect.Partition
	for p, m := range matches {
		if m == matchOther {
			replaced = append(replaced, p)
		}
	}
	if len(replaced) == 0 {
		return nil
	}
	for p, at := range l.places {
		end, isKnown := at.commonEnd()
		switch from := min(at.progress.Next, at.end); {
		case matches[p] != matchOther && (at.read <= at.end || !at.isPastCommonEnd(at.read)):
		case isKnown && cause == causeAhead:
			l.noteGap(p, state.Gap{Cause: causeAhead, From: end})
		case isKnown, at.progress.Gap.Cause == causeWentBack:
			l.noteGap(p, state.Gap{Cause: causeAhead, From: min(from, at.progress.Gap.From)})
		default:
			l.noteGap(p, state.Gap{Cause: cause, From: from})
		}
	}
	if err := l.commit(ctx, nil); err != nil {
		return err
	}
	return l.replacedError(replaced[0])
}

func (l *ledger) replacedError(p connect.Partition) error {
	progress := l.places[p].progress
	remedy := "set its offsets with: " + l.seekCommand()
	if progress.Gap.Cause != causeAhead {
		remedy = fmt.Sprintf("set its offset to where the log ended then (the last commit has %d) with: "+
			"troupe group seek %s %s:%d=OFFSET", progress.Next, text.Quote(l.plan.Group), p.Topic, p.Number)
	}
	return fmt.Errorf("%s lacks records that the sink has read, as after a restore of the brokers or a failover, "+
		"so new ones would be skipped: %s", p, remedy)
}

func strayError(group string, p connect.Partition, offset int64) error {
	return fmt.Errorf("%s is another topic than the sink has read last, but it or its group has the offset %d there, "+
		"as after the restore or undelete of an earlier topic. Continuing can write older records over newer ones. "+
		"To do so, stop the connector and run: troupe group seek %s %s:%d=%[2]d",
		p, offset, text.Quote(group), p.Topic, p.Number)
}

// interruptions counts the failed requests of a consumer. After one, it may read from brokers that
// were restored meanwhile.
type interruptions struct{ atomic.Int64 }

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (n *interruptions) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, e kgo.BrokerE2E) {
	if e.Err() != nil {
		n.Add(1)
	}
}

// checkAfterInterruption compares the logs that have sent records, if the consumer has been
// interrupted since their last comparison. before is the count before the poll: the records can be
// older than a later interruption, which therefore needs a further comparison.
func (s *sinkRun) checkAfterInterruption(fetches kgo.Fetches, before int64) error {
	now := s.interruptions.Load()
	if now == 0 {
		return nil
	}
	wanted := map[connect.Partition]state.Last{}
	fetches.EachPartition(func(fetched kgo.FetchTopicPartition) {
		p := connect.Partition{Topic: fetched.Topic, Number: fetched.Partition}
		if at := s.places[p]; at != nil && len(fetched.Records) > 0 && at.comparedAt != now {
			at.comparedAt = before
			if r := s.merges.lastWaiting(p); r != nil {
				wanted[p] = state.Last{Offset: r.Offset, Checksum: checksumOf(r)}
			} else if at.progress.Last.Checksum != 0 {
				wanted[p] = at.progress.Last
			}
		}
	})
	matches, err := s.compare(s.work, wanted)
	if err != nil {
		return err
	}
	return s.refuseReplaced(s.work, matches, causeReplaced)
}
