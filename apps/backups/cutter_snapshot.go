package backups

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// A Cutter leaves out the topics that have a partition without a leader. A commit that waits for
// such a partition lets no pause begin, so after some attempts the cuts are taken without one.
const (
	pauseFailuresMax = 3
	// pauseRetryInterval is how often a pause is tried from then on.
	pauseRetryInterval = 30 * time.Second
)

// unheldSnapshot is a snapshot without a lease.
type unheldSnapshot struct {
	*snapshot
	// earlier are the bounds from before the cut.
	earlier map[string]cut.Bounds
	// leaderless are the topics that it lacks.
	leaderless []cut.Topic
	isUnpaused bool
}

// pauseFailures counts the cuts that have failed in a row while topics were left out.
type pauseFailures struct {
	count  int
	lastAt time.Time
}

// takeSnapshot tries once to find a cut.
func (c *Cutter) takeSnapshot(ctx context.Context) (s unheldSnapshot, err error) {
	before, err := readMetadata(ctx, c.client)
	if err != nil {
		return s, err
	}
	omitted := map[string]bool{}
	lacksLeader := func(p cut.Partition) bool { return p.Leader == message.NoNode }
	for _, t := range before.Topics {
		if slices.ContainsFunc(t.Partitions, lacksLeader) && cut.StageOf(t.Name) >= cut.Records {
			s.leaderless = append(s.leaderless, t)
			omitted[t.Name] = true
		}
	}
	s.isUnpaused = len(omitted) > 0 && c.failures.count >= pauseFailuresMax &&
		time.Since(c.failures.lastAt) < pauseRetryInterval
	omitted[message.TransactionStateTopic] = s.isUnpaused
	narrow := func(m *cut.Metadata) {
		m.Topics = slices.DeleteFunc(m.Topics, func(t cut.Topic) bool { return omitted[t.Name] })
	}
	narrow(before)
	n, err := leadersOf(c.client, before)
	if err != nil {
		return s, err
	}
	s.earlier, err = n.bounds(ctx, 0)
	if err != nil {
		return s, err
	}
	n.origins = originRounds(before)
	if s.isUnpaused {
		s.snapshot, err = n.cutUnpaused(ctx, before, narrow)
		return s, err
	}
	s.snapshot, err = n.cut(ctx, before, narrow, 0, cutterPause)
	c.failures = pauseFailures{count: c.failures.count + 1, lastAt: time.Now()}
	if err == nil || len(s.leaderless) == 0 {
		c.failures = pauseFailures{}
	}
	return s, err
}

// cutUnpaused reads the stages in their order while commits go on.
func (n nodes) cutUnpaused(ctx context.Context, before *cut.Metadata, narrow func(*cut.Metadata)) (*snapshot, error) {
	s := &snapshot{time: time.Now()}
	bounds, err := n.bounds(ctx, 0)
	if err != nil {
		return nil, err
	}
	s.metadata, err = readMetadata(ctx, n.client)
	if err != nil {
		return nil, err
	}
	narrow(s.metadata)
	return s, s.confirm(n.client, 0, before, bounds, nil)
}
