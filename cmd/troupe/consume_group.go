package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/polling"
	"github.com/troupe-broker/troupe/internal/client/position"
)

// groupConsumer reads as a member of a group. It commits what it has printed: every five seconds,
// when partitions are revoked, and at the end. So after a crash records may be printed again, and
// none is left out.
type groupConsumer struct {
	*recordPrinter
	from   offsets.Spec    // for partitions without a committed offset
	bounds *offsets.Bounds // of the topic at the start, to end there; nil: there is no end
	// warnings is where a commit past the end is reported.
	warnings io.Writer

	mu          sync.Mutex
	nextOffsets map[int32]int64 // of the assigned partitions
	joined      time.Time       // when partitions were last assigned, even if there were none
}

// leaveTimeout is how long the last commit and leaving the group may take.
const leaveTimeout = 10 * time.Second

// groupFrom returns where to begin without a committed offset. It refuses flags for what the group
// decides.
func (s *consumeFlags) groupFrom() (offsets.Spec, error) {
	from, err := parseOffsetSpec("--from", s.from)
	from = position.Reconsider(from, 0) // a group takes no offset
	switch {
	case err != nil:
		return from, err
	case len(s.partitions) > 0:
		return from, usagef("--partition and --group do not go together: the group assigns partitions")
	case s.to != "" && !s.untilEnd:
		return from, usagef("--to and --group do not go together: end with --until-end or --count")
	case from.Kind == offsets.AtStart, from.Kind == offsets.AtEnd, from.Kind == offsets.AtTime:
		return from, nil
	}
	return from, usagef("--from %s: a group takes start, end, a time, or how long ago, for partitions without a committed offset; "+
		"to read from elsewhere see 'troupe group reset'", s.from)
}

// runGroup reads as a member until the end, and leaves the group.
func (s *consumeFlags) runGroup(ctx context.Context, topic string, r *recordPrinter) error {
	from, err := s.groupFrom()
	if err != nil {
		return err
	}
	m := &groupConsumer{recordPrinter: r, from: from, warnings: s.wait.out, nextOffsets: map[int32]int64{}}
	if err := s.withAdmin(ctx, func(a *kadm.Client) error { return s.checkTopic(ctx, a, topic, m) }); err != nil {
		return err
	}
	client, err := s.dialConsumer(ctx, r, kgo.ConsumerGroup(s.group), kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(clientOffset(from)), kgo.AutoCommitMarks(), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(m.assigned(s.group)), kgo.OnPartitionsRevoked(m.revoked), kgo.OnPartitionsLost(m.lost))
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	err = m.printAll(ctx, client)
	client.AllowRebalance()
	return errors.Join(err, leave(client))
}

// leave commits what is printed and leaves the group, so that the group need not wait for the
// session timeout.
func leave(client *kgo.Client) error {
	ctx, stop := context.WithTimeout(context.Background(), leaveTimeout)
	defer stop()
	if err := client.CommitMarkedOffsets(ctx); err != nil {
		return fmt.Errorf("the last printed records are not committed: %w", err)
	}
	return client.LeaveGroupContext(ctx)
}

// checkTopic checks the names of group and topic, and finds out where the topic ends now.
func (s *consumeFlags) checkTopic(ctx context.Context, a *kadm.Client, topic string, m *groupConsumer) error {
	if err := refuseMisspeltGroup(ctx, a, s.group, s.newGroup); err != nil {
		return err
	}
	topics, err := existingTopics(ctx, a, topic)
	if err != nil {
		return err
	}
	if !s.untilEnd {
		return nil
	}
	written := s.highWatermarks(ctx, a, topic, true)
	m.bounds, err = offsets.ListBounds(ctx, a, s.committed, topic, m.from)
	if err != nil {
		return err
	}
	written.Each(func(o kadm.ListedOffset) {
		if m.bounds.Problem(o.Partition) == nil {
			s.warnOfTransaction(o, m.bounds.End[topic][o.Partition].Offset)
		}
	})
	return m.bounds.Problems(topics[topic].Partitions.Numbers())
}

// assigned returns the callback for assigned partitions, which records where each is read on.
func (m *groupConsumer) assigned(name string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(ctx context.Context, client *kgo.Client, got map[string][]int32) {
		places := m.positions(ctx, kadm.NewClient(client), name, got)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.joined = time.Now()
		maps.Copy(m.nextOffsets, places)
	}
}

// endsTimeout is how long a partition without a leader delays an assignment.
const endsTimeout = 2 * time.Second

// positions returns the offsets at which partitions are read on, -1 if it cannot be found out. They
// show deleted records, and an end: a partition that was read to its end already returns no record.
func (m *groupConsumer) positions(ctx context.Context, a *kadm.Client, name string, got map[string][]int32) map[int32]int64 {
	places := map[int32]int64{}
	committed, err := offsets.Committed(ctx, a, name)
	listing, cancel := context.WithTimeout(ctx, endsTimeout)
	defer cancel()
	ends, _ := a.ListEndOffsets(listing, m.export.Topic) // without an end, a commit is trusted
	for _, p := range got[m.export.Topic] {
		o, ok := committed.Lookup(m.export.Topic, p)
		hasOffset := ok && o.At >= 0
		end, isListed := ends.Lookup(m.export.Topic, p)
		if hasOffset && o.LeaderEpoch < 0 && isListed && end.Err == nil && o.At > end.Offset {
			printEscaped(m.warnings, "troupe: warning: the group has committed offset %d of %s/%d, which ends at %d: "+
				"--from decides where it continues\n", o.At, m.export.Topic, p, end.Offset)
			hasOffset = false
		}
		switch {
		case err != nil, ok && o.Err != nil, !hasOffset && m.bounds == nil:
			places[p] = -1
		case !hasOffset:
			places[p] = m.bounds.Offset(p, m.from)
		case m.bounds == nil || o.At >= m.bounds.In(m.bounds.Start, p):
			places[p] = o.At
		default:
			m.export.WarnOfDeleted(logscan.Span{Partition: p, Start: o.At, End: m.bounds.In(m.bounds.Start, p)})
			places[p] = m.bounds.Offset(p, m.from)
		}
	}
	return places
}

// revoked commits what is printed, and forgets revoked partitions.
func (m *groupConsumer) revoked(ctx context.Context, client *kgo.Client, removed map[string][]int32) {
	_ = client.CommitMarkedOffsets(ctx) // if it fails, their next owner reads these records again
	m.lost(ctx, client, removed)
}

// lost forgets partitions.
func (m *groupConsumer) lost(_ context.Context, _ *kgo.Client, removed map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, partitions := range removed {
		for _, p := range partitions {
			delete(m.nextOffsets, p)
		}
	}
}

// unassignedTimeout is how long a member that is to end waits for partitions if it has none.
const unassignedTimeout = 10 * time.Second

// done reports whether enough records are printed, or every assigned partition is read to its end.
func (m *groupConsumer) done() bool {
	if m.limited && m.remaining == 0 {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bounds == nil || m.joined.IsZero() || len(m.nextOffsets) == 0 && time.Since(m.joined) < unassignedTimeout {
		return false
	}
	for p, at := range m.nextOffsets {
		if at < m.bounds.In(m.bounds.End, p) {
			return false
		}
	}
	return true
}

// pollTimeout is how long to wait for records before checking for the end again.
const pollTimeout = 200 * time.Millisecond

func (m *groupConsumer) printAll(ctx context.Context, client *kgo.Client) error {
	for !m.done() {
		most := 0
		if m.limited {
			most = int(min(m.remaining, 1<<16))
		}
		limited, stop := context.WithTimeout(ctx, pollTimeout)
		fetches := m.poller.Poll(limited, most)
		stop()
		if ctx.Err() != nil || fetches.IsClientClosed() {
			return nil // an interrupt is a normal end
		}
		if err := m.write(client, fetches); err != nil {
			return err
		}
		if fetches.NumRecords() == 0 && m.bounds != nil {
			m.passExhausted(ctx, client)
		}
		client.AllowRebalance()
		if err := fetchError(fetches); err != nil {
			return err
		}
	}
	return nil
}

// passExhausted moves to the end of the partitions whose remaining records are gone.
func (m *groupConsumer) passExhausted(ctx context.Context, client *kgo.Client) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var unread []logscan.Span
	for p, next := range m.nextOffsets {
		unread = append(unread, logscan.Span{Partition: p, Start: next, End: m.bounds.In(m.bounds.End, p)})
	}
	for _, p := range m.export.Exhausted(ctx, client, unread) {
		m.nextOffsets[p] = m.bounds.In(m.bounds.End, p)
	}
}

// write prints records, and then marks them for the next commit.
func (m *groupConsumer) write(client *kgo.Client, fetches kgo.Fetches) error {
	for _, e := range fetches.Errors() {
		if session, ok := errors.AsType[*kgo.ErrGroupSession](e.Err); ok && !polling.IsOutage(e.Err) {
			return fmt.Errorf("group %s: %w", client.OptValue(kgo.ConsumerGroup), session.Err)
		}
	}
	m.mu.Lock()
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if next, ours := m.nextOffsets[p.Partition]; ours {
			m.export.Fetched(p.FetchPartition, next, -1)
		}
	})
	m.mu.Unlock()
	records := fetches.Records()
	for _, record := range records {
		if err := m.printAndAdvance(record); err != nil {
			return err
		}
	}
	if err := m.out.Flush(); err != nil {
		return err
	}
	client.MarkCommitRecords(records...)
	return nil
}

func (m *groupConsumer) printAndAdvance(record *kgo.Record) error {
	m.mu.Lock()
	if _, ours := m.nextOffsets[record.Partition]; ours {
		m.nextOffsets[record.Partition] = record.Offset + 1
	}
	m.mu.Unlock()
	return m.printMatching(record)
}
