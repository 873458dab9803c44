package workload

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// latecomerPartitionsMax is how far a latecomer lets its topic grow.
const latecomerPartitionsMax = 4

// latecomer is the only member of a classic group, and has auto.offset.reset=latest: without an
// offset it would skip records. It also adds partitions to its topic, and creates the topic again
// behind its own back. It commits only the first partition, with the number of the topic's life.
//
//	join ─▶ check the offsets ─▶ commit ─▶ add a partition, or recreate and commit again ─▶ join
type latecomer struct {
	classicGroupCopier
	topic message.TopicID
	// life counts the topics that have had the name, and retired are the IDs of the earlier ones.
	life       int64
	retired    map[message.TopicID]bool
	partitions int32
	// deletedAt is when it first asked to delete the present topic, or its predecessor; 0: never.
	deletedAt  time.Duration
	isDeleting bool
	// growths counts the requests for partitions that may yet take effect.
	growths int
	isDone  bool
}

func newLatecomer(w World, h *check.History, s Spec) *latecomer {
	l := &latecomer{retired: map[message.TopicID]bool{}}
	l.copier = new(copier)
	l.chainClient = newChainClient(w, h, s)
	l.chain = &check.Chain{Name: s.Group, Partitions: 1}
	l.start = l.findTopic
	return l
}

func (l *latecomer) findTopic() {
	sendRequest(&l.chainClient, l.anyNode(), metadataRequest(), func(r *kmsg.MetadataResponse) {
		for _, t := range r.Topics {
			if t.Topic != nil && *t.Topic == l.input(0).topic && !l.retired[t.TopicID] {
				l.topicFound(t.TopicID, int32(len(t.Partitions)))
				return
			}
		}
		l.createNamed(l.input(0).topic)
	})
}

func (l *latecomer) topicFound(id message.TopicID, partitions int32) {
	l.partitions = partitions
	if id == l.topic && l.isDeleting {
		l.delete()
		return
	}
	l.findCoordinators(map[string]int8{l.spec.Group: 0}, func() {
		if id == l.topic {
			l.joinWith(l.assign)
			return
		}
		// Like most clients, it commits its old position before it notices the new topic.
		old := l.life
		l.retired[l.topic] = true
		l.topic = id
		l.life++
		l.isDeleting = false
		l.commit(old, func(message.Code) { l.restart() })
	})
}

func (l *latecomer) indexes() (all []int32) {
	for i := range l.partitions {
		all = append(all, i)
	}
	return all
}

func (l *latecomer) assign(j *kmsg.JoinGroupResponse) {
	all := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{
		{Topic: l.input(0).topic, Partitions: l.indexes()}}}
	req := &kmsg.SyncGroupRequest{Version: 3, Group: l.spec.Group, MemberID: l.member, Generation: l.generation,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{
			{MemberID: l.member, MemberAssignment: all.AppendTo(nil)}}}
	sendRequestWithin(&l.chainClient, l.groupCoordinator(), req, joinTimeout, func(r *kmsg.SyncGroupResponse) {
		if r.ErrorCode != 0 || len(r.MemberAssignment) == 0 || j.LeaderID != l.member {
			l.membershipLost(message.Code(r.ErrorCode))
			return
		}
		l.fetchOffsets()
	})
}

func (l *latecomer) fetchOffsets() {
	req := &kmsg.OffsetFetchRequest{Version: 7, Group: l.spec.Group,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: l.input(0).topic, Partitions: l.indexes()}}}
	sendRequest(&l.chainClient, l.groupCoordinator(), req, func(r *kmsg.OffsetFetchResponse) {
		if r.ErrorCode != 0 {
			l.restart()
			return
		}
		// The offsets count if it was a member all the while, which only the commit shows.
		mayBePurged := l.spec.FullDisks || l.world.Now()-l.deletedAt >= DeletedRetention
		l.commit(l.life, func(code message.Code) {
			if code != message.OK {
				l.membershipLost(code)
				return
			}
			for _, p := range r.Topics[0].Partitions {
				l.checkOffset(p.Partition, p.Offset, mayBePurged)
			}
			l.isDone = l.healing
			l.schedule(l.spec.PaceMillis, l.changeTopic)
		})
	})
}

func (l *latecomer) checkOffset(partition int32, offset int64, mayBePurged bool) {
	isReplacement := l.life > 1 && !mayBePurged
	switch {
	case offset < 0 && (partition > 0 || isReplacement):
		l.history.Fail(check.GroupsSkipNothing, "Life %d of %s/%d has no offset, so its records are skipped.",
			l.life, l.input(0).topic, partition)
	case offset > 0 && offset != l.life && isReplacement:
		l.history.Fail(check.GroupsSkipNothing, "Life %d of %s/%d has the position of life %d.",
			l.life, l.input(0).topic, partition, offset)
	}
}

func (l *latecomer) commit(at int64, then func(message.Code)) {
	req := &kmsg.OffsetCommitRequest{Version: 7, Group: l.spec.Group, MemberID: l.member, Generation: l.generation,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: l.input(0).topic,
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: at, LeaderEpoch: -1}}}}}
	sendRequest(&l.chainClient, l.groupCoordinator(), req, func(r *kmsg.OffsetCommitResponse) {
		then(message.Code(r.Topics[0].Partitions[0].ErrorCode))
	})
}

func (l *latecomer) changeTopic() {
	switch {
	case l.healing && l.isDone:
	case l.partitions < latecomerPartitionsMax && l.oneIn(2):
		l.grow()
	case l.growths == 0 && l.oneIn(2): // a late request would add partitions before the first commit
		l.deletedAt = l.world.Now()
		l.isDeleting = true
		l.delete()
	default:
		l.restart()
	}
}

func (l *latecomer) grow() {
	req := &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: int32(l.spec.PatienceMillis),
		Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: l.input(0).topic, Count: l.partitions + 1}}}
	l.growths++
	sendRequest(&l.chainClient, l.anyNode(), req, func(r *kmsg.CreatePartitionsResponse) {
		if r.Topics[0].ErrorCode == 0 {
			l.growths--
		}
		l.restart()
	})
}

func (l *latecomer) delete() {
	req := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: int32(l.spec.PatienceMillis),
		Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: l.topic}}}
	sendRequest(&l.chainClient, l.anyNode(), req, func(*kmsg.DeleteTopicsResponse) { l.restart() })
}

// Waiting is part of Client.
func (l *latecomer) Waiting() string {
	if l.isDone {
		return ""
	}
	return "the offsets of the group " + l.spec.Group
}
