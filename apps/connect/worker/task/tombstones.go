package task

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Compaction keeps a tombstone for delete.retention.ms after it has removed the key's older
// records. A sink can thus miss one only if it was behind for that long, and its log lacks an
// offset. The log does not show whether that offset had a tombstone.

const (
	// usualDeleteRetention is that of a topic whose settings the user may not see.
	usualDeleteRetention = 24 * time.Hour
	// retentionsAgeMax is how long the topics' settings are taken as unchanged.
	retentionsAgeMax = 10 * time.Second
	// caughtUpCommits is how often an idle sink commits within delete.retention.ms.
	caughtUpCommits = 16
)

// logEnds has the ends of the task's topics, which were listed after a time.
type logEnds struct {
	at   time.Time
	ends kadm.ListedOffsets
}

// backlog is what a sink knows about how long it has been behind in a partition.
type backlog struct {
	// caughtUp is the value for Progress.CaughtUp, or 0 until the sink is open.
	caughtUp int64
	// end was that of the log at endTime, which becomes caughtUp when the sink has committed end.
	end, endTime int64
	// read is that of the place when the ends were last listed.
	read int64
	// retention is the topic's delete.retention.ms.
	retention time.Duration
	// isCompacted is false if the user may not see the topic's settings.
	isCompacted bool
}

// begin sets caughtUp for a sink that reads from an offset.
func (b *backlog) begin(stored state.Progress, from int64) {
	switch {
	case from == 0 || stored.CaughtUp == 0 && from >= stored.Next:
		b.caughtUp = time.Now().UnixMilli()
	case from < stored.Next: // the other system has lost records, of an unknown age
		b.caughtUp = 1
	default:
		b.caughtUp = stored.CaughtUp
	}
	b.read = -1
}

// isDue reports whether caughtUp is worth a commit of its own.
func (b *backlog) isDue(stored state.Progress) bool {
	return b.caughtUp-stored.CaughtUp > b.retention.Milliseconds()/caughtUpCommits
}

// loadRetentions keeps the earlier values if the settings cannot be read.
func (s *sinkRun) loadRetentions() {
	s.retentionsLoaded = time.Now()
	if len(s.places) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(s.work, inspectTimeout)
	defer cancel()
	described, _ := s.env.Cluster.Admin.DescribeTopicConfigs(ctx, slices.Collect(maps.Keys(s.topics))...)
	retentions, compacted := map[string]time.Duration{}, map[string]bool{}
	for _, topic := range described {
		for _, setting := range topic.Configs {
			if setting.Key == "cleanup.policy" {
				compacted[topic.Name] = strings.Contains(setting.MaybeValue(), "compact")
			}
			if n, err := strconv.ParseInt(setting.MaybeValue(), 10, 64); setting.Key == "delete.retention.ms" && err == nil {
				retentions[topic.Name] = time.Duration(min(n, 1<<42)) * time.Millisecond
			}
		}
	}
	for p, at := range s.places {
		if retention, isKnown := retentions[p.Topic]; isKnown {
			at.backlog.retention = retention
			at.backlog.isCompacted = compacted[p.Topic]
		}
	}
}

// listEnds runs beside the task, and leaves its result for [sinkRun.noteEnds].
func (s *sinkRun) listEnds(ctx context.Context) {
	if len(s.topics) == 0 {
		return
	}
	now := time.Now()
	// noteEnds skips what is missing.
	ends, _ := s.env.Cluster.Admin.ListEndOffsets(ctx, slices.Collect(maps.Keys(s.topics))...)
	s.ends.Store(&logEnds{now, ends})
}

// noteEnds advances the times at which the sink had caught up. It also finds offsets that are
// missing at the end of a log, which no record follows.
func (s *sinkRun) noteEnds() error {
	listed := s.ends.Swap(nil)
	if listed == nil {
		return nil
	}
	for p, at := range s.places {
		end, isListed := listed.ends.Lookup(p.Topic, p.Number)
		if !isListed || end.Err != nil {
			continue
		}
		b := &at.backlog
		if at.progress.Next >= b.end {
			b.caughtUp = max(b.caughtUp, b.endTime)
			b.end = end.Offset
			b.endTime = listed.at.UnixMilli()
		}
		if at.progress.Next >= end.Offset {
			b.caughtUp = listed.at.UnixMilli()
		}
		if at.read == b.read && at.read < end.Offset {
			if err := s.checkSkipped(p, at, at.read+1); err != nil {
				return err
			}
		}
		b.read = at.read
	}
	return nil
}

// checkSkipped notes a gap if compaction has removed one of the offsets from the place up to an
// end, and could have removed a tombstone there. The consumer also skips aborted transactions.
func (s *sinkRun) checkSkipped(p connect.Partition, at *place, end int64) error {
	if at.hasCompactionGap() {
		return nil
	}
	if time.Since(s.retentionsLoaded) > retentionsAgeMax {
		s.loadRetentions()
	}
	if time.Since(time.UnixMilli(at.backlog.caughtUp)) <= at.backlog.retention {
		return nil
	}
	return s.noteRemoved(p, at.read, end, causeCompacted)
}
