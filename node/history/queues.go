package history

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Limits of [History.CurrentQueues].
const (
	// queuesMax is the most pairs of a group and a topic, and queuePartitionsMax their partitions.
	queuesMax          = 1000
	queuePartitionsMax = 10_000
	// queueTimeout bounds the answer of a leader, which may have to read a backlog first.
	queueTimeout = 4 * time.Second
)

// Queues are the share groups that a node coordinates.
type Queues struct {
	// Members has the number of each group that is in Topics.
	Members map[string]int
	Paused  map[string]bool
	Topics  map[GroupTopic]*Queue
	// Unmeasured counts the partitions whose leaders have not answered, or that exceed a limit.
	Unmeasured int
}

// Queue has the sums of a share group's partitions in a topic.
type Queue struct {
	Ready, Delayed, Blocked, InFlight, DeadPending int64
	Totals                                         message.ShareTotals
	// Oldest is how long the first record that is ready or in flight has been due.
	Oldest      time.Duration
	FullIndexes int
	// HeldBytes is the size of the logs that only unfinished records keep from retention.
	HeldBytes int64
	// IsPartial is set if a leader has not answered.
	IsPartial bool
}

func (q *Queue) add(now time.Time, d *message.ShareDescribed) {
	q.Ready += d.Ready
	q.Delayed += d.Delayed
	q.Blocked += d.Blocked
	q.InFlight += d.InFlight
	q.DeadPending += d.DeadPending
	q.Totals.Rejected += d.Totals.Rejected
	q.Totals.Exhausted += d.Totals.Exhausted
	q.Totals.Expired += d.Totals.Expired
	q.Totals.Deleted += d.Totals.Deleted
	q.Totals.Malformed += d.Totals.Malformed
	q.Totals.Cancelled += d.Totals.Cancelled
	q.Totals.Unschedulable += d.Totals.Unschedulable
	q.Totals.Evicted += d.Totals.Evicted
	q.HeldBytes += d.HeldBytes
	if d.OldestMillis >= 0 {
		q.Oldest = max(q.Oldest, now.Sub(time.UnixMilli(d.OldestMillis)))
	}
	if d.IndexFull {
		q.FullIndexes++
	}
}

// CurrentQueues asks the leaders for the records of the share groups that this node coordinates. It
// returns nil if there are none, and asks nothing in a cluster that never had one.
func (h *History) CurrentQueues() *Queues {
	img := h.sources.image()
	if img == nil || img.Topic(message.ShareStateTopic) == nil || img.Topic(message.OffsetsTopic) == nil {
		return nil
	}
	groups := h.sources.listShareGroups(img)
	if len(groups) == 0 {
		return nil
	}
	all := &Queues{Members: map[string]int{}, Paused: map[string]bool{}, Topics: map[GroupTopic]*Queue{}}
	h.sources.askAll(all.plan(img, groups), queueTimeout)
	return all
}

// listShareGroups returns those of this node's coordinators by name, those with members first.
func (s *Sources) listShareGroups(img *image.Image) (groups []message.ListedShareGroup) {
	var asks []request
	node, t := s.Stage.Node(), img.Topic(message.OffsetsTopic)
	for i := range int32(len(t.Partitions)) {
		if !t.Partitions[i].IsLeader(node) {
			continue
		}
		asks = append(asks, request{message.CoordinatorAt(node, t.PartitionID(i)), &message.ListShareGroups{}, func(answer any) {
			if listed, ok := answer.(*message.ShareGroupsListed); ok {
				groups = append(groups, listed.Groups...)
			}
		}})
	}
	s.askAll(asks, scrapeTimeout)
	slices.SortFunc(groups, func(a, b message.ListedShareGroup) int {
		return cmp.Or(cmp.Compare(min(b.Members, 1), min(a.Members, 1)), cmp.Compare(a.Group, b.Group))
	})
	return groups
}

// plan adds the topics of groups up to the limits, and returns the requests that fill them.
func (all *Queues) plan(img *image.Image, groups []message.ListedShareGroup) (asks []request) {
	for _, g := range groups {
		for _, id := range g.Topics {
			t := img.TopicByID(id)
			if t == nil || t.IsMirrored() && g.Members == 0 { // its workers are at the source
				continue
			}
			// A label must be UTF-8.
			if len(all.Topics) >= queuesMax || len(asks)+len(t.Partitions) > queuePartitionsMax || !utf8.ValidString(g.Group) {
				all.Unmeasured += len(t.Partitions)
				continue
			}
			q := &Queue{}
			all.Members[g.Group] = g.Members
			paused := img.Config(message.ResourceGroup, g.Group)[protocol.QueuePaused]
			all.Paused[g.Group] = strings.EqualFold(strings.TrimSpace(paused), "true")
			all.Topics[GroupTopic{g.Group, t.Name}] = q
			add := func(answer any) {
				if d, ok := answer.(*message.ShareDescribed); ok {
					q.add(time.Now(), d)
					return
				}
				q.IsPartial = true
				all.Unmeasured++
			}
			for i, p := range t.Partitions {
				if p.Leader == message.NoNode {
					add(nil)
					continue
				}
				ask := &message.DescribeShare{Partition: t.PartitionID(int32(i)), Group: g.Group, Inspect: true}
				asks = append(asks, request{message.SharesAt(p.Leader), ask, add})
			}
		}
	}
	return asks
}
