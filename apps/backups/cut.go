package backups

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// snapshot is a cluster at a cut: each transaction has its commit marker below the ends of all its
// partitions, or of none.
type snapshot struct {
	time     time.Time
	metadata *cut.Metadata
	sources  []*source
	lease    *lease
	// paused is how long commits have waited at most.
	paused time.Duration
}

// nodes are those that lead partitions.
type nodes struct {
	client *kgo.Client
	ids    []message.NodeID
	// origins are the further rounds of the stage Records: see originRounds.
	origins []map[string]bool
}

func leadersOf(client *kgo.Client, m *cut.Metadata) (nodes, error) {
	leaders := map[message.NodeID]bool{}
	for _, t := range m.Topics {
		for i, p := range t.Partitions {
			if p.Leader == message.NoNode {
				return nodes{}, transientf("%s/%d has no leader: see 'troupe doctor'", t.Name, i)
			}
			leaders[p.Leader] = true
		}
	}
	return nodes{client: client, ids: slices.Sorted(maps.Keys(leaders))}, nil
}

// ask sends a query to all nodes at once, and joins their replies.
func (n nodes) ask(ctx context.Context, q cut.Query) (joined cut.Reply, err error) {
	var mu sync.Mutex
	var g errgroup.Group
	for _, id := range n.ids {
		g.Go(func() error {
			reply, err := ask(ctx, n.client.Broker(int(id)), q)
			mu.Lock()
			defer mu.Unlock()
			joined.Bounds = append(joined.Bounds, reply.Bounds...)
			joined.Coordinators = append(joined.Coordinators, reply.Coordinators...)
			return err
		})
	}
	err = g.Wait()
	return joined, err
}

// bounds returns those of all stages, by the text of the partition's id. With the token of a lease,
// its holds keep the logs as the bounds show them.
func (n nodes) bounds(ctx context.Context, token uint64) (map[string]cut.Bounds, error) {
	all := map[string]cut.Bounds{}
	for stage := cut.Progress; stage <= cut.Schemas; stage++ {
		rounds := []map[string]bool{nil}
		if stage == cut.Records {
			rounds = append(rounds, n.origins...)
		}
		for _, only := range rounds {
			reply, err := n.ask(ctx, cut.Query{Bounds: stage, Cut: token})
			if err != nil {
				return nil, err
			}
			for id := range only {
				delete(all, id)
			}
			for _, b := range reply.Bounds { // a deposed leader may reply too
				if (only == nil || only[b.Partition]) && b.LeaderEpoch >= all[b.Partition].LeaderEpoch {
					all[b.Partition] = b
				}
			}
		}
	}
	return all, nil
}

// boundsInPause reads the bounds while commits are paused. It also returns the leader epochs of the
// coordinators that were paused all that time, by their partitions. hold is the token of a lease,
// or 0.
func (n nodes) boundsInPause(ctx context.Context, hold uint64, longest time.Duration) (bounds map[string]cut.Bounds, held map[int32]int32, err error) {
	token := cmp.Or(hold, rand.Uint64()|1)
	paused, err := n.ask(ctx, cut.Query{Pause: &cut.Pause{Token: token, For: longest}})
	if err == nil {
		bounds, err = n.bounds(ctx, hold)
	}
	resumeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), longest)
	defer cancel()
	resumed, resumeErr := n.ask(resumeCtx, cut.Query{Resume: token})
	if err == nil {
		err = resumeErr
	}
	drained := map[cut.Coordinator]bool{}
	for _, c := range paused.Coordinators {
		drained[c] = true
	}
	held = map[int32]int32{}
	for _, c := range resumed.Coordinators {
		if drained[c] {
			held[c.Partition] = max(held[c.Partition], c.LeaderEpoch)
		}
	}
	return bounds, held, err
}

// takeSnapshot tries once to find a cut. The caller releases its lease unless there is an error.
func takeSnapshot(ctx context.Context, client *kgo.Client, chosen selection, pause time.Duration) (s *snapshot, err error) {
	before, err := readMetadata(ctx, client)
	if err != nil {
		return nil, err
	}
	chosen.narrow(before)
	n, err := leadersOf(client, before)
	if err != nil {
		return nil, err
	}
	// This opens connections and idle logs, and finds a node that is down, before anybody waits.
	earlier, err := n.bounds(ctx, 0)
	if err != nil {
		return nil, err
	}
	l := newLease(client, before)
	defer func() {
		if err != nil {
			l.release(ctx)
		}
	}()
	if err := l.begin(ctx); err != nil {
		return nil, err
	}
	s, err = n.cut(ctx, before, chosen.narrow, l.token, pause)
	if s != nil {
		s.lease = l
	}
	if err != nil {
		return s, err
	}
	return s, s.checkStarts(earlier)
}

// cut pauses the commits for one cut. A snapshot with an error has only its times.
func (n nodes) cut(ctx context.Context, before *cut.Metadata, narrow func(*cut.Metadata), hold uint64,
	pause time.Duration) (*snapshot, error) {
	s := &snapshot{time: time.Now()}
	bounds, held, err := n.boundsInPause(ctx, hold, pause)
	if err != nil {
		return nil, err
	}
	s.paused = time.Since(s.time)
	s.metadata, err = readMetadata(ctx, n.client)
	if err != nil {
		return nil, err
	}
	narrow(s.metadata)
	return s, s.confirm(n.client, hold, before, bounds, held)
}

// checkStarts refuses a cut during which a log without a hold has lost records. A consumer may have
// finished them after its progress was cut.
func (s *snapshot) checkStarts(earlier map[string]cut.Bounds) error {
	for _, one := range s.sources {
		if !one.bounds.Held && one.bounds.Start != earlier[one.id.String()].Start {
			return transientf("the cluster deletes records of %s during every cut", one)
		}
	}
	return nil
}

// confirm checks that the bounds and pauses are those of the leaders in the metadata, which was
// read after them. So none of these leaders had a successor.
func (s *snapshot) confirm(client *kgo.Client, hold uint64, before *cut.Metadata, bounds map[string]cut.Bounds, held map[int32]int32) error {
	earlier := map[message.TopicID][]cut.Partition{}
	for _, t := range before.Topics {
		earlier[t.ID] = t.Partitions
	}
	for i := range s.metadata.Topics {
		t := &s.metadata.Topics[i]
		for index, p := range t.Partitions {
			one := &source{client: client, token: hold, topic: t, id: message.PartitionID{Topic: t.ID, Index: int32(index)}, Partition: p}
			if t.Name == message.TransactionStateTopic {
				if epoch, ok := held[int32(index)]; !ok || epoch != p.LeaderEpoch {
					return transientf("the coordinator of %s has not paused its commits for long enough", one)
				}
				continue
			}
			b, ok := bounds[one.id.String()]
			if !ok || b.LeaderEpoch != p.LeaderEpoch || index >= len(earlier[t.ID]) {
				return transientf("the leader of %s is new, or does not know its latest offset", one)
			}
			one.bounds = b
			one.Tier = earlier[t.ID][index].Tier // a later one may end after the cut
			s.sources = append(s.sources, one)
		}
	}
	return nil
}
