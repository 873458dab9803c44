package kafka

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// restoreStepTimeout is how long a partition or a coordinator may take for a query.
const restoreStepTimeout = 10 * time.Second

// notYetRestored refuses readers of a topic that is being restored. All clients try again after it.
const notYetRestored = message.ReplicaNotAvailable

// restoreQuery is a DescribeCluster that has a restoring.Query.
type restoreQuery struct {
	*Request
	envelope *envelope
}

func refuseRestore(c stage.Context, q ownRequest, p message.Problem) {
	restoreQuery(q).reply(c, restoring.Reply{Problem: p})
}

func (q restoreQuery) reply(c stage.Context, reply restoring.Reply) {
	encoded, _ := json.Marshal(reply) // it has only texts, numbers and truth values
	q.envelope.respond(c, q.Request, encoded)
}

func (q restoreQuery) refuse(c stage.Context, code message.Code, format string, values ...any) {
	q.reply(c, restoring.Reply{Problem: message.Problem{Code: code, Message: fmt.Sprintf(format, values...)}})
}

// findRestoring returns a topic that is being restored from a source. Otherwise it refuses the
// query and returns nil.
func (q restoreQuery) findRestoring(c stage.Context, name, source string, partition int32) *image.Topic {
	switch t := q.Image.Topic(name); {
	// The image may be behind.
	case t == nil || t.RestoredFrom != source || t.Partition(partition) == nil:
		q.refuse(c, message.UnknownTopicOrPartition, "No topic of this name is from this backup and has a partition %d.", partition)
	case !t.Restoring:
		q.refuse(c, message.PolicyViolation, "The topic %s is not being restored.", t.Name)
	default:
		return t
	}
	return nil
}

func (q restoreQuery) append(c stage.Context, query *restoring.Query) {
	a := query.Append
	t := q.findRestoring(c, a.Topic, a.Source, a.Partition)
	if t == nil {
		return
	}
	if !t.Partition(a.Partition).IsLeader(q.Node()) {
		q.refuse(c, message.NotLeaderOrFollower, "This node does not lead the partition.")
		return
	}
	batches, _ := protocol.Field(q.envelope.fields, protocol.RestoreBatchesTag)
	ask := &message.RestoreBatches{From: a.From, Batches: bytes.Clone(batches), Last: a.Last}
	if err := restoring.Adopt(ask.Batches); err != nil {
		q.refuse(c, message.InvalidRecord, "%s", err)
		return
	}
	q.Ask(c, message.PartitionAt(q.Node(), t.PartitionID(a.Partition)), ask, restoreStepTimeout, func(c stage.Context, answer any) {
		if m, ok := answer.(*message.Appended); ok {
			q.reply(c, restoring.Reply{Problem: message.Problem{Code: m.Code, Message: m.Message}, End: m.BaseOffset})
			return
		}
		q.reply(c, restoring.Reply{Problem: noAnswerProblem(answer)})
	})
}

// saveState stores values as the stream's leader would. There is none during a restore.
func (q restoreQuery) saveState(c stage.Context, query *restoring.Query) {
	s := query.State
	t := q.findRestoring(c, s.Topic, s.Source, s.Partition)
	if t == nil {
		return
	}
	if _, has := s.Values[""]; has {
		q.refuse(c, message.InvalidRequest, "A value of a stream's state needs a name.")
		return
	}
	var entries []message.StateEntry
	for _, name := range slices.Sorted(maps.Keys(s.Values)) {
		entries = append(entries, message.StateEntry{Name: name, Value: string(s.Values[name])})
	}
	q.saveEntries(c, q.Image.NewStreamStateTopic(q.Node()), t, s.Partition, entries)
}

// saveShare registers a topic with a share group and stores values, as the topic's leader would.
func (q restoreQuery) saveShare(c stage.Context, query *restoring.Query) {
	s := query.Share
	t := q.findRestoring(c, s.Topic, s.Source, s.Partition)
	if t == nil {
		return
	}
	var entries []message.StateEntry
	for _, v := range s.Values {
		entries = append(entries, message.StateEntry{Name: string(v.Name), Value: string(v.Value)})
	}
	if s.Group == "" || len(s.Group) > message.ShareGroupBytesMax || slices.ContainsFunc(entries, func(e message.StateEntry) bool { return e.Name == "" }) {
		q.refuse(c, message.InvalidRequest, "A share group and each value of its state need a valid name.")
		return
	}
	at, ok := q.findStateCoordinator(c, *coordinatorTopic(q.Request, coordinatorOfGroup), s.Group)
	if !ok {
		return
	}
	askCoordinator(c, q.Request, at, &message.RegisterShareTopic{Group: s.Group, Topic: t.ID}, restoreStepTimeout, message.CoordinatorNotAvailable,
		func(c stage.Context, registered *message.ShareTopicRegistered, code message.Code) {
			if code := cmp.Or(code, registered.Code); code != message.OK {
				q.reply(c, restoring.Reply{Problem: message.Problem{Code: code, Message: registered.Message}})
				return
			}
			q.saveEntries(c, q.Image.NewShareStateTopic(q.Layers()), t, s.Partition, entries)
		})
}

// stateCoordinator returns the coordinator of a key in an internal topic. It has a missing topic
// created.
func (r *Request) stateCoordinator(c stage.Context, in message.NewTopic, key string) (at message.Address, p message.Problem) {
	r.createIfMissing(c, &in)
	id, leader, code := coordinatorPartition(r.Image, in.Name, key)
	if code != message.OK || leader == message.NoNode {
		return at, message.Problem{Code: message.CoordinatorNotAvailable, Message: fmt.Sprintf("The topic %s has no leader yet.", in.Name)}
	}
	return message.CoordinatorAt(leader, id), p
}

// findStateCoordinator is stateCoordinator that refuses the query if there is none.
func (q restoreQuery) findStateCoordinator(c stage.Context, in message.NewTopic, key string) (at message.Address, ok bool) {
	at, p := q.stateCoordinator(c, in, key)
	if p.Code != message.OK {
		q.reply(c, restoring.Reply{Problem: p})
	}
	return at, p.Code == message.OK
}

// saveEntries stores values of a partition in an internal topic, and replies.
func (q restoreQuery) saveEntries(c stage.Context, in message.NewTopic, t *image.Topic, partition int32, entries []message.StateEntry) {
	ask := &message.SaveStreamState{Partition: t.PartitionID(partition), LeaderEpoch: t.Partition(partition).LeaderEpoch, Entries: entries}
	at, ok := q.findStateCoordinator(c, in, ask.Partition.String())
	if !ok {
		return
	}
	askCoordinator(c, q.Request, at, ask, restoreStepTimeout, message.CoordinatorNotAvailable,
		func(c stage.Context, saved *message.StreamStateSaved, code message.Code) {
			q.reply(c, restoring.Reply{Problem: message.Problem{Code: cmp.Or(code, saved.Code)}})
		})
}
