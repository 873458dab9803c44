package mirror

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// How often a conductor asks the source.
const (
	topicsInterval   = 2 * time.Second
	groupsInterval   = time.Second
	settingsInterval = 10 * time.Second
	watchInterval    = 2 * time.Second
	cutPollInterval  = 100 * time.Millisecond
	// progressTimeout is how long a node may take to report its progress.
	progressTimeout = time.Second
)

const topicsProblem = "topics and their settings are not followed"

// link is what all parts of a conductor share.
type link struct {
	node *Node
	*definition
	local, source *cluster
	adopter       *adopter
	problems      problems
	rights        rightsSync
}

// conductor does the work of a mirror that only one node may do. Each part has its own goroutine
// and lock, and jobs call the parts too.
type conductor struct {
	*link
	topics   *topicSync
	groups   *groupSync
	cuts     *cutSync
	watcher  *watcher
	failover *failover
	// ended is closed when the conductor no longer runs.
	ended chan struct{}
}

func newLink(node *Node, d *definition) *link {
	l := &link{node: node, definition: d, local: node.connect(), source: node.connectSource(d.Source, d.sourceCluster)}
	l.adopter = newAdopter(l)
	l.source.listsShares = d.hasCuts
	l.rights = rightsSync{link: l, turn: newTurn()}
	return l
}

func (l *link) close() {
	l.local.close()
	l.source.close()
}

func newConductor(node *Node, d *definition) *conductor {
	c := &conductor{link: newLink(node, d), ended: make(chan struct{})}
	c.groups = newGroupSync(c.link)
	c.topics = newTopicSync(c.link, c.groups)
	c.cuts = newCutSync(c.link, c.topics, c.groups)
	c.watcher = newWatcher(c.link, c.topics, c.groups, c.cuts)
	c.failover = &failover{link: c.link, groups: c.groups, watcher: c.watcher, turn: newTurn()}
	return c
}

func (c *conductor) run(ctx context.Context) {
	defer c.close()
	defer close(c.ended)
	var parts sync.WaitGroup
	defer parts.Wait()
	every := func(pause time.Duration, wake chan struct{}, what string, step func(context.Context, *image.Mirror) error) {
		parts.Go(func() {
			repeat(ctx, pause, wake, func(ctx context.Context) {
				if _, m := c.mirror(); m != nil {
					c.report(ctx, what, step(ctx, m))
				}
			})
		})
	}
	parts.Go(func() { c.sealStoredLogin(ctx) })
	every(watchInterval, c.watcher.wake, "the progress is not saved", c.watcher.watch)
	every(topicsInterval, c.topics.wake, topicsProblem, func(ctx context.Context, m *image.Mirror) error {
		switch m.State {
		case message.MirrorRunning:
			return c.topics.sync(ctx, false)
		case message.MirrorFailedOver:
			return c.failover.resume(ctx)
		case message.MirrorPromoted:
			return c.topics.findLate(ctx)
		}
		return nil
	})
	every(groupsInterval, nil, "the offsets of groups are not copied", func(ctx context.Context, m *image.Mirror) error {
		if m.State != message.MirrorRunning && m.State != message.MirrorPromoted {
			return nil
		}
		return c.groups.sync(ctx, false)
	})
	parts.Go(func() {
		repeat(ctx, settingsInterval, c.watcher.standby.wake, func(ctx context.Context) {
			_ = c.watcher.standby.readSource(ctx, false) // the gaps have the error
		})
	})
	if c.hasCuts {
		every(cutPollInterval, nil, "readers get no new records", c.cuts.sync)
	}
}

// mirror returns the node's metadata with this mirror; nil if it has none.
func (l *link) mirror() (*image.Image, *image.Mirror) {
	img := l.node.Image()
	if m := img.Mirror(l.name); m != nil && m.ID == l.id {
		return img, m
	}
	return img, nil
}

var errDeleted = errors.New("the mirror was deleted")

// copyOf returns the topic of a name if this mirror copies it or has promoted it; else nil.
func (l *link) copyOf(img *image.Image, name string) *image.Topic {
	if t := img.Topic(name); t != nil && t.Mirror != nil && t.Mirror.Mirror == l.name {
		return t
	}
	return nil
}

// change replaces the mirror in the metadata, unless edit returns false. edit gets a copy whose
// slices it must not change in place, and may be called again.
func (l *link) change(ctx context.Context, edit func(*message.SetMirror) bool) error {
	for failures := 1; ; failures++ {
		_, m := l.mirror()
		if m == nil {
			return errDeleted
		}
		q := &message.SetMirror{Mirror: m.Mirror}
		q.Mirror.Version++
		if !edit(q) {
			return nil
		}
		err := l.local.decideOne(ctx, mirroring.Query{Set: q})
		if err == nil {
			return await(ctx, func() bool {
				_, m := l.mirror()
				return m == nil || m.Version >= q.Mirror.Version
			})
		}
		if failures == 5 || !errors.Is(err, kerr.InvalidUpdateVersion) && !kerr.IsRetriable(err) || !retries.Wait(ctx, failures) {
			return err
		}
	}
}

func (l *link) setState(ctx context.Context, state message.MirrorState) error {
	return l.change(ctx, func(q *message.SetMirror) bool {
		was := q.Mirror.State
		q.Mirror.State = state
		if state >= message.MirrorFailedOver {
			q.Mirror.PromotedTopics = nil
		}
		return was != state
	})
}

// progress has that of the partitions whose leaders have reported it.
type progress map[message.PartitionID]mirroring.Progress

// readProgress asks all nodes. Only the report of a partition's present leader counts.
func (l *link) readProgress(ctx context.Context, img *image.Image, withCommits bool) progress {
	return l.readReports(ctx, img, withCommits, func(from message.NodeID, r mirroring.Progress) bool {
		_, p := img.Partition(r.Partition)
		return p != nil && p.LeaderEpoch == r.LeaderEpoch && p.Leader == from
	})
}

func (l *link) readReports(ctx context.Context, img *image.Image, withCommits bool, counts func(message.NodeID, mirroring.Progress) bool) progress {
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	var mu sync.Mutex
	var nodes sync.WaitGroup
	all, query := progress{}, mirroring.Query{Progress: &mirroring.ProgressQuery{Mirror: l.name, Commits: withCommits}}
	for b := range img.LiveBrokers() {
		nodes.Go(func() {
			reply, _ := step(ctx, l.local.kafka.Broker(int(b.ID)), query) // its partitions are missing then
			mu.Lock()
			defer mu.Unlock()
			for _, r := range reply.Progress {
				if counts(b.ID, r) {
					all[r.Partition] = r
				}
			}
		})
	}
	nodes.Wait()
	return all
}

// readableEnd returns how far clients can read what was copied of a partition; false if that is not
// known.
func (all progress) readableEnd(t *image.Topic, index int32) (int64, bool) {
	p := t.Partition(index)
	if p == nil || p.Mirror == nil { // it was added after the promotion
		return 0, false
	}
	if p.IsLimited() || t.Mirror.Promoted {
		return p.Mirror.End, true
	}
	r, known := all[t.PartitionID(index)]
	return max(r.End, 0), known && r.End >= 0
}

// beyondCut counts the records of a copy that readers cannot see yet.
func (all progress) beyondCut(t *image.Topic) (records int64) {
	for i := range int32(len(t.Partitions)) {
		if p := &t.Partitions[i]; p.IsLimited() {
			records += max(all[t.PartitionID(i)].End-p.Mirror.End, 0)
		}
	}
	return records
}

// insist repeats a call that may fail during an election.
func insist(ctx context.Context, call func() error) error {
	err := call()
	for began, failures := time.Now(), 1; err != nil && time.Since(began) < requestTimeout && insistence.Wait(ctx, failures); failures++ {
		err = call()
	}
	return err
}

var insistence = delay.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
