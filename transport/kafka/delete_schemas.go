package kafka

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// schemasEndTimeout is how long a deletion waits for the log end of _schemas.
const schemasEndTimeout = 2 * time.Second

// isSchemasTopic reports whether a name or an id is that of _schemas.
func (r *Request) isSchemasTopic(ref message.TopicRef) bool {
	t := r.Image.Topic(message.SchemasTopic)
	return ref.Name == message.SchemasTopic || (t != nil && t.ID == ref.ID)
}

// checkSchemasDeletion calls then with the refusal to delete _schemas, or with no problem.
//
// Restores and mirrors replace the topic, so it may be deleted if it has never had a record, is
// being restored, or is a copy that has stopped. Otherwise the client must declare its intent.
func (r *Request) checkSchemasDeletion(c stage.Context, refs []message.TopicRef,
	then func(stage.Context, message.Problem)) {
	t := r.Image.Topic(message.SchemasTopic)
	refusal := message.Problem{Code: message.PolicyViolation,
		Message: "The deletion is refused, because " + protocol.WhyProtected(message.SchemasTopic, nil) +
			". To replace it from a backup or a mirror, run 'troupe topic delete _schemas --discard-schemas'."}
	switch {
	case !slices.ContainsFunc(refs, r.isSchemasTopic), r.clientID == protocol.AdminClientID:
		then(c, message.Problem{})
	case t == nil: // the controller may know it already
		then(c, message.Problem{Code: message.UnknownTopicOrPartition,
			Message: "This server does not host this topic-partition."})
	case t.Restoring, t.IsMirrored() && t.Mirror.Stopped != "":
		then(c, message.Problem{})
	case len(t.Partitions) != 1, t.Partitions[0].Leader == message.NoNode:
		then(c, refusal)
	default:
		// The next leader epoch would start at the log end.
		p := t.Partition(0)
		ask := &message.FindEpochStart{Epoch: p.LeaderEpoch + 1, LeaderEpoch: p.LeaderEpoch}
		leader := message.PartitionAt(p.Leader, t.PartitionID(0))
		r.Ask(c, leader, ask, schemasEndTimeout, func(c stage.Context, answer any) {
			if end, ok := answer.(*message.EpochStartFound); !ok || end.Code != message.OK {
				refusal.Code = message.LeaderNotAvailable // a restore tries again
			} else if end.Offset == 0 {
				refusal = message.Problem{}
			}
			then(c, refusal)
		})
	}
}
