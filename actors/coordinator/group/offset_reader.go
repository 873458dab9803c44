package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// watchTimeout is how long a FetchOffsets waits for a leader's watch or log start.
const watchTimeout = time.Second

// tenureOf returns a number other than 0 for a member's assignment in a generation or an epoch.
func tenureOf(member string, generation int32) int32 {
	return (int32(message.NewClientKey(member, "")) + generation*2) | 1
}

// offsetReader is the sender of a FetchOffsets, who may be a member. Most requests name no member,
// so it is recognized by its client.
type offsetReader struct {
	*committedOffsets
	group   *Group
	request *message.FetchOffsets
	// tenures has the partitions that the client owns in a classic group. This field and the next
	// two are set at their first use.
	tenures    map[message.TopicPartition]int32
	hasCommits bool
	// firstYoung has the first young partition of the topics that were looked at.
	firstYoung map[string]int32
}

// tenure returns the reader's tenure of a partition; 0 if it is not the owner.
func (r *offsetReader) tenure(topic string, partition int32) int32 {
	o, m := r.group, r.request
	if m.All || m.Client == 0 || !r.keepsStarts() {
		return 0
	}
	if r.tenures == nil {
		r.load()
	}
	if o.consumerGroup == nil {
		return r.tenures[message.TopicPartition{Topic: topic, Index: partition}]
	}
	id, _ := r.cluster.Partition(topic, partition)
	c := o.consumerGroup.owners[id]
	switch {
	case c == nil, m.Member != "" && m.Member != c.id:
		return 0
	case m.Member == "" && message.NewClientKey(c.host, c.clientID) != m.Client:
		return 0
	}
	return tenureOf(c.id, c.assignedEpochs[id])
}

func (r *offsetReader) load() {
	o := r.group
	r.hasCommits = o.hasCommits()
	r.tenures = map[message.TopicPartition]int32{}
	r.firstYoung = map[string]int32{}
	for _, m := range o.members {
		if message.NewClientKey(m.host, m.clientID) != r.request.Client {
			continue
		}
		tenure := tenureOf(m.id, o.generation)
		for _, t := range o.assignedTopics(m) {
			for _, p := range t.Partitions {
				r.tenures[message.TopicPartition{Topic: t.Topic, Index: p}] = tenure
			}
		}
	}
}

// sees reports whether the reader gets a stored offset.
func (r *offsetReader) sees(topic string, partition int32, is *offset) bool {
	if is.start == noStart {
		return true
	}
	tenure := r.tenure(topic, partition)
	isLater := r.hasCommits && is.tenure != tenure
	return tenure != 0 && (is.start == youngPartition || isLater)
}

// ownsYoung reports whether the reader owns a young partition whose start is not stored yet. Its
// member may have newer metadata than this coordinator has followed.
func (r *offsetReader) ownsYoung(topic string, partition int32) bool {
	if r.tenure(topic, partition) == 0 {
		return false
	}
	if _, isKnown := r.firstYoung[topic]; !isKnown {
		r.firstYoung[topic] = r.group.firstAdded(topic)
		t := r.image.Topic(topic)
		if len(r.group.offsets[topic]) == 0 && (t == nil || t.IsNew()) && r.group.hasReadFormer(r.image, topic) {
			r.firstYoung[topic] = 0
		}
	}
	return partition >= r.firstYoung[topic]
}

// firstFetchWatch refers to a WatchFirstFetches. The member gets its offsets after the answer, so
// its first fetch follows the watch.
type firstFetchWatch struct{ fetch *heldFetch }

// watchFirstFetches asks the leaders where the reader will begin in those of its partitions for
// which the answer has no offset.
func (r *offsetReader) watchFirstFetches(fetch *heldFetch, answer *message.OffsetsFetched) {
	watches := map[message.NodeID]*message.WatchFirstFetches{}
	for _, t := range answer.Topics {
		for _, f := range t.Offsets {
			if f.Offset >= 0 || f.Code != message.OK {
				continue
			}
			tenure := r.tenure(t.Topic, f.Partition)
			if tenure == 0 || r.group.offsets[t.Topic][f.Partition].tenure == tenure {
				continue
			}
			id, p := r.cluster.Partition(t.Topic, f.Partition)
			if p == nil || p.Leader == message.NoNode {
				continue
			}
			if watches[p.Leader] == nil {
				watches[p.Leader] = &message.WatchFirstFetches{Group: r.group.name, Client: r.request.Client}
				fetch.unanswered++
				r.effects.Asks = append(r.effects.Asks, brain.Ask{Ref: firstFetchWatch{fetch},
					To: message.BrokerAt(p.Leader), Message: watches[p.Leader], Timeout: watchTimeout})
			}
			watches[p.Leader].Partitions = append(watches[p.Leader].Partitions,
				message.ReadPosition{Partition: id, LeaderEpoch: p.LeaderEpoch, Tenure: tenure})
		}
	}
}

// logStartAsk refers to the request for the log start of a partition in which a group has a start.
type logStartAsk struct {
	fetch *heldFetch
	at    groupPartition
	// order identifies the start.
	order int64
}

// findLogStarts asks the leaders where those partitions begin for which the reader gets a start.
// Below the log start, a client would go to the end.
func (r *offsetReader) findLogStarts(fetch *heldFetch, answer *message.OffsetsFetched) {
	for _, t := range answer.Topics {
		for _, f := range t.Offsets {
			is := r.group.offsets[t.Topic][f.Partition]
			if f.Offset < 0 || is.start == noStart {
				continue
			}
			id, p := r.cluster.Partition(t.Topic, f.Partition)
			if p == nil || p.Leader == message.NoNode {
				continue
			}
			fetch.unanswered++
			r.effects.Asks = append(r.effects.Asks, brain.Ask{To: message.PartitionAt(p.Leader, id),
				Ref:     logStartAsk{fetch, groupPartition{r.group.name, t.Topic, f.Partition}, is.order},
				Message: &message.FindEpochStart{Epoch: message.BeforeAllEpochs, LeaderEpoch: p.LeaderEpoch},
				Timeout: watchTimeout})
		}
	}
}

// logStartFound moves a start up to the log start. That is not stored: every fetch asks again.
func (k *committedOffsets) logStartFound(ask logStartAsk, answer any) {
	m, _ := answer.(*message.EpochStartFound)
	if o, at := k.byName[ask.at.group], ask.at; o != nil && m != nil && m.Code == message.OK {
		if is := o.offsets[at.topic][at.partition]; is.start != noStart && is.order == ask.order {
			is.offset = max(is.offset, m.Offset)
			o.setOffset(at.topic, at.partition, is)
		}
	}
	k.continueFetch(ask.fetch)
}
