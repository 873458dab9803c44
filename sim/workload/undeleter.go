package workload

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// DeletedRetention is the deleted.topic.retention.ms of a world with an Undeleter.
const DeletedRetention = 4 * time.Second

// decoysMax is how often an undeleter gives the name of its deleted topic to a new topic.
const decoysMax = 2

// undeleter deletes its topic and brings it back, under the same name or another. Each transaction
// writes a number and commits it as an offset, and may still be open at the deletion. So the last
// number in the topic must always equal the group's offset.
//
//	undelete ─▶ check ─▶ write, commit the offset ─▶ delete, end the transaction ─▶ pause ─▶ undelete
type undeleter struct {
	copier
	// topic is zero until it is created, and after a purge.
	topic message.TopicID
	// public is the id by which clients know the topic, and former the one before it; zero: none.
	public, former message.TopicID
	// mayHaveOtherID is set after the topic was found under an earlier name.
	mayHaveOtherID bool
	// names counts the names so far. The client uses none that another topic may have.
	names, decoys int
	// existedAt is a time at or after which the topic was not deleted.
	existedAt time.Duration
	// unanswered counts the deletions that may yet take effect.
	unanswered int
	number     int64
	committed  []int64
	isDone     bool
	// lacksController is set after such a refusal. Like the SDK, the client then tries other nodes.
	lacksController bool
}

func newUndeleter(w World, h *check.History, s Spec) *undeleter {
	u := new(undeleter)
	u.chainClient = newChainClient(w, h, s)
	u.id = s.Name
	u.generation = -1
	u.start = u.undelete
	u.takeNextName()
	return u
}

func (u *undeleter) takeNextName() {
	u.names++
	u.former = u.public
	u.chain = &check.Chain{Name: fmt.Sprint(u.spec.Group, "-", u.names), Partitions: 1}
}

// findTopic calls then with the stored id of the topic with the present name; zero: none.
func (u *undeleter) findTopic(then func(message.TopicID)) {
	sendRequest(&u.chainClient, u.anyNode(), metadataRequest(), func(r *kmsg.MetadataResponse) {
		u.noteLeaders(r)
		var id message.TopicID
		for _, t := range r.Topics {
			stored := t.TopicID
			if other, _ := protocol.Field(&t.UnknownTags, protocol.StoredIDTag); other != nil {
				stored = message.TopicID(other)
			}
			if stored == u.topic {
				u.public = t.TopicID
			}
			if t.Topic != nil && *t.Topic == u.input(0).topic {
				id = stored
			}
		}
		then(id)
	})
}

func (u *undeleter) create(id message.TopicID) {
	switch {
	case u.healing:
		u.isDone = true
	case id.IsZero():
		u.createNamed(u.input(0).topic)
	default:
		u.topic = id
		u.public = id
		u.existedAt = u.world.Now()
		u.committed = nil
		u.takeNextName() // a late request may create the first name again
		u.restart()
	}
}

func (u *undeleter) undelete() {
	if u.topic.IsZero() {
		u.findTopic(u.create)
		return
	}
	query := protocol.DeletedQuery{Undelete: &protocol.Undelete{ID: u.topic.String(), Name: u.input(0).topic}}
	sent, req := u.world.Now(), taggedQuery(protocol.DeletedTopicsTag, query)
	node := u.anyNode
	if u.lacksController {
		node = u.randomNode
	}
	sendRequest(&u.chainClient, node(), req, func(r *kmsg.DescribeClusterResponse) {
		var reply protocol.DeletedReply
		if !taggedReply(r, protocol.DeletedTopicsTag, &reply) {
			u.restart()
			return
		}
		u.world.Note("%s undeletes %s: code %d", u.name, u.input(0).topic, reply.Code)
		u.lacksController = message.Code(reply.Code) == message.NotController
		switch message.Code(reply.Code) {
		case message.OK:
			u.existedAt = sent
			u.mayHaveOtherID = false
			u.findTopic(u.connect)
		case message.InvalidRequest: // it has an earlier name
			u.deleteEarlier()
		case message.UnknownTopicID:
			u.purged()
		default:
			u.restart()
		}
	})
}

// deleteEarlier deletes the topic, which has an earlier name. If that has failed before, a late
// undelete may have given it the id of yet another name.
func (u *undeleter) deleteEarlier() {
	if u.mayHaveOtherID {
		u.findTopic(func(message.TopicID) { u.delete(u.restart) })
		return
	}
	u.mayHaveOtherID = true
	u.delete(u.restart)
}

func (u *undeleter) purged() {
	if kept := u.world.Now() - u.existedAt; kept < DeletedRetention && !u.spec.FullDisks {
		u.history.Fail(check.DeletedTopicsReturn, "%s was purged within %v.", u.input(0).topic, kept)
	}
	u.topic = message.TopicID{}
	u.public = message.TopicID{}
	u.takeNextName()
	u.restart()
}

func (u *undeleter) connect(id message.TopicID) {
	if id != u.topic || u.leaders[u.input(0)] == 0 {
		u.restart()
		return
	}
	u.findCoordinators(map[string]int8{u.id: 1, u.spec.Group: 0}, func() { u.initProducerID(u.checkOffset) })
}

func (u *undeleter) checkOffset() {
	u.fetchStableOffset(func(offset int64) {
		switch {
		case len(u.committed) == 0 || offset >= slices.Max(u.committed):
			u.checkRecords(offset, 0, nil)
		case offset < 0 && u.unanswered > 0:
			u.restart()
		default:
			u.history.Fail(check.DeletedTopicsReturn, "%s has returned with the offset %d after the commits %v.",
				u.input(0).topic, offset, u.committed)
		}
	}, u.checkOffset)
}

// checkRecords reads the topic up to the number that is the group's offset. A new leader shows
// the last records late, so records that stay away keep the client waiting.
func (u *undeleter) checkRecords(offset, from int64, read []int64) {
	u.fetchCommitted(u.input(0), from, func(f committedRecords) {
		read = append(read, f.numbers...)
		last := slices.Max(append([]int64{-1}, read...))
		isLost := func(n int64) bool { return !slices.Contains(read, n) }
		switch {
		case f.hasBacklog:
			u.checkRecords(offset, f.next, read)
		case !f.atEnd || last < offset, last > offset && u.unanswered > 0 && offset < 0:
			u.restart()
		case last > offset || slices.ContainsFunc(u.committed, isLost):
			u.history.Fail(check.DeletedTopicsReturn, "%s has returned with %v and the offset %d after the commits %v.",
				u.input(0).topic, read, offset, u.committed)
		case u.healing:
			u.isDone = true
		default:
			u.writeByFormerID(u.write)
		}
	})
}

// writeByFormerID is a producer that has kept the id of the topic's last name.
// The leader has just served the present name, which only a late deletion could take away.
func (u *undeleter) writeByFormerID(then func()) {
	if !u.spec.KeepsIDs || u.former.IsZero() || u.unanswered > 0 {
		then()
		return
	}
	b := record.NewBuilder(0)
	b.Add(u.world.Millis(), nil, binary.BigEndian.AppendUint64(nil, math.MaxUint64)) // it reads as -1
	batch, err := b.Build(nil)
	if err != nil {
		panic("workload: " + err.Error())
	}
	req := u.produceRequest(u.input(0), batch)
	req.Version = produceByID
	req.Topics[0].TopicID = u.former
	sendRequest(&u.chainClient, u.connectionTo(u.leaders[u.input(0)]), req, func(r *kmsg.ProduceResponse) {
		if produceCode(r) == message.OK {
			u.history.Fail(check.IDsKeepTheirNames, "A record for an earlier name was written to %s.", u.input(0).topic)
		}
		then()
	})
}

func (u *undeleter) write() {
	if u.spec.KeepsIDs {
		u.producesTo = u.public
	}
	u.number++
	end := func(then func()) {
		commits := !u.oneIn(4)
		u.endTxn(commits, func() {
			if commits {
				u.committed = append(u.committed, u.number)
			}
			then()
		})
	}
	first, second := end, u.delete
	if u.oneIn(2) {
		first, second = second, first
	}
	u.addPartitions([]chainPartition{u.input(0)}, func() {
		u.writeNumbers(u.input(0), []int64{u.number}, func() {
			u.addOffsets(func() {
				u.commitOffset(u.number, func() { first(func() { second(u.pause) }) })
			})
		})
	})
}

func (u *undeleter) delete(then func()) {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 6
	req.TimeoutMillis = int32(u.spec.PatienceMillis)
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: u.public}}
	u.unanswered++
	sendRequest(&u.chainClient, u.anyNode(), req, func(r *kmsg.DeleteTopicsResponse) {
		if r.Topics[0].ErrorCode == 0 {
			u.unanswered--
		}
		then()
	})
}

// pause leaves the topic deleted for a while, at times until it expires.
func (u *undeleter) pause() {
	switch former := u.input(0).topic; {
	case u.decoys < decoysMax && u.oneIn(4):
		u.decoys++
		u.takeNextName()
		u.createNamed(former)
	case u.oneIn(6) && !u.healing:
		u.scheduleIn(DeletedRetention/2+time.Duration(u.chance.Int64N(int64(DeletedRetention))), u.restart)
	case u.spec.MovesDeleted && u.world.Nodes() > u.replicationFactor && u.oneIn(2):
		u.move(protocol.TopicAlias(former, u.topic.String()))
	default:
		u.schedule(u.spec.PaceMillis, u.restart)
	}
}

func (u *undeleter) move(alias string) {
	var to kmsg.AlterPartitionAssignmentsRequestTopicPartition
	for _, i := range u.chance.Perm(u.world.Nodes())[:u.replicationFactor] {
		to.Replicas = append(to.Replicas, int32(firstNode)+int32(i))
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = int32(u.spec.PatienceMillis)
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: alias, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{to}}}
	sendRequest(&u.chainClient, u.anyNode(), req, func(kmsg.Response) { u.schedule(u.spec.PaceMillis, u.restart) })
}

// Waiting is part of Client.
func (u *undeleter) Waiting() string {
	if u.isDone {
		return ""
	}
	return "the return of " + u.input(0).topic + " with its records and its offset"
}
