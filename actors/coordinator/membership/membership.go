// Package membership is the interface between the groups of a coordinator (package group) and the
// types of groups that have packages of their own: sharegroup and streamsgroup. Package group keeps
// one namespace of group ids, the committed offsets and the timers, and passes requests on.
//
// It also has the encoding that the records of these types and of consumer groups share.
package membership

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Group has the members of one group.
type Group interface {
	// Type and State are the names that ListGroups shows.
	Type() string
	State() string
	// Size is the number of members.
	Size() int
	// Replay applies a record of the group's type. value is nil for a tombstone. After an error
	// nothing has changed.
	Replay(kind int16, member string, value *Decoder) error
	// Loaded ends the replay: sessions begin, and the group is brought up to date.
	Loaded(e Env)
	// TopicsChanged reports that topics were created or deleted, or have more partitions.
	TopicsChanged(e Env)
	// FollowedTopics returns the names for which the group needs TopicsChanged, in any order. They
	// change only in a call that writes a record.
	FollowedTopics() []string
	// Due is the time of the next Expire; zero: never.
	Due() time.Time
	// Expire does everything that is due.
	Expire(e Env)
	// Remove writes tombstones for all records of a group without members.
	Remove(e Env)
}

// Env is what a group knows while it handles one request or event.
type Env struct {
	Now    time.Time
	Image  *image.Image
	Layers setting.Layers
	// RecordBytesMax is the size of the largest record that can be written.
	RecordBytesMax int
	NewUUID        func() message.TopicID
	// Records collects the records to write.
	Records *[]brain.Record
	// Asks collects the requests to send. Their answers are ignored.
	Asks *[]brain.Ask
}

// Write adds a record. A nil value is a tombstone.
func (e Env) Write(key, value []byte) {
	*e.Records = append(*e.Records, brain.Record{Key: key, Value: value})
}

// Fits reports whether a record can be written. One that cannot would fail the requests of all
// groups of the coordinator.
func (e Env) Fits(key, value []byte) bool { return len(key)+len(value) <= e.RecordBytesMax }

// Topic returns a topic's id and its number of partitions, which is 0 if it does not exist.
func (e Env) Topic(name string) (message.TopicID, int32) {
	t := e.Image.Topic(name)
	if t == nil {
		return message.TopicID{}, 0
	}
	return t.ID, int32(len(t.Partitions))
}

// HashTopics returns a hash that changes when one of the topics is replaced or its partitions
// change (KIP-1101). find is like Env.Topic.
func HashTopics(names []string, find func(name string) (message.TopicID, int32)) int64 {
	h := fnv.New64a()
	for _, name := range names {
		if id, partitions := find(name); partitions > 0 {
			h.Write([]byte(name))
			h.Write(id[:])
			h.Write(binary.BigEndian.AppendUint32(nil, uint32(partitions)))
		}
	}
	return int64(h.Sum64())
}

// Refuse returns an error code with its message.
func Refuse(code message.Code, format string, values ...any) message.Problem {
	return message.Problem{Code: code, Message: fmt.Sprintf(format, values...)}
}

// UnknownMember is the error for a member id that a group does not have.
func UnknownMember(group, member string) message.Problem {
	return Refuse(message.UnknownMemberID, "Member %s is not a member of group %s.", member, group)
}

// Earliest returns the earlier of two deadlines. The zero time is none.
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
