package sharegroup

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// A share group is kept in Kafka's records:
//
//	10 group, member    rack, client, host, topics
//	11 group            group epoch, hash of the topics; in a tag of Troupe's, its time
//	14 group, member    member epoch, the previous one, state, partitions
//	15 group            topics that are being initialized (the awaited ones), that have state
//	                    (both with their old partitions), and that are being deleted (none)
//
// Kafka's records 12 and 13 have the target assignment, which is computed here and not stored.
const (
	subscriptionKey = 10
	// EpochKey is the type of the record whose tombstone ends the group.
	EpochKey       = 11
	assignmentKey  = 14
	stateTopicsKey = 15
)

// HasRecord reports whether share groups have records of a type.
func HasRecord(kind int16) bool {
	return kind == subscriptionKey || kind == EpochKey || kind == assignmentKey || kind == stateTopicsKey
}

func (g *Group) writeEpoch(e membership.Env) {
	v := kbin.AppendInt32(membership.NewValue(), g.epoch)
	v = kbin.AppendInt64(v, g.topicsHash)
	var millis []byte
	if e.Image.Level() >= message.Level8 {
		millis = membership.EncodeInt64(g.changedAt.UnixMilli())
	}
	e.Write(membership.GroupKey(EpochKey, g.name), membership.AppendTag(v, millis))
}

func (s subscription) encode() []byte {
	v := membership.AppendNullable(membership.NewValue(), s.rack)
	v = protocol.AppendCompactString(v, s.clientID)
	v = protocol.AppendCompactString(v, s.host)
	return membership.AppendTag(membership.AppendStrings(v, s.topics), nil)
}

// writeAssignment writes a member's epoch and partitions. If they are too many, it writes a
// tombstone: the next coordinator then fences the member, which joins again.
func (g *Group) writeAssignment(e membership.Env, m *member) {
	key := membership.MemberKey(assignmentKey, g.name, m.id)
	v := kbin.AppendInt32(membership.NewValue(), m.epoch)
	v = kbin.AppendInt32(v, m.previousEpoch)
	v = kbin.AppendInt8(v, 0) // stable
	v = membership.AppendTag(membership.AppendPartitions(v, m.assigned, nil), nil)
	if !e.Fits(key, v) {
		v = nil
	}
	e.Write(key, v)
}

// writeTopics writes the group's topics. The oldest awaited ones give way if they are too many.
func (g *Group) writeTopics(e membership.Env) {
	g.planVisit(e)
	g.awaited = g.awaited[max(0, len(g.awaited)-max(0, message.ShareTopicsMax-len(g.stateTopics))):]
	key, value := membership.GroupKey(stateTopicsKey, g.name), encodeTopics(g.awaited, g.stateTopics)
	for len(g.awaited) > 0 && !e.Fits(key, value) {
		g.awaited = g.awaited[(len(g.awaited)+1)/2:]
		value = encodeTopics(g.awaited, g.stateTopics)
	}
	e.Write(key, value)
}

func encodeTopics(awaited, withState []stateTopic) []byte {
	v := appendTopics(appendTopics(membership.NewValue(), awaited), withState)
	return membership.AppendTag(kbin.AppendCompactArrayLen(v, 0), nil)
}

func appendTopics(v []byte, all []stateTopic) []byte {
	return membership.AppendArray(v, all, func(to []byte, t stateTopic) []byte {
		to = protocol.AppendCompactString(kbin.AppendUuid(to, t.id), t.name)
		to = kbin.AppendCompactArrayLen(to, int(t.partitions))
		for index := range t.partitions {
			to = kbin.AppendInt32(to, index)
		}
		return membership.AppendTag(to, nil)
	})
}

// Remove implements membership.Group.
func (g *Group) Remove(e membership.Env) {
	g.announce(e, nil)
	e.Write(membership.GroupKey(stateTopicsKey, g.name), nil)
	e.Write(membership.GroupKey(EpochKey, g.name), nil)
}

// Replay implements membership.Group. Compaction may have changed the order of a member's records,
// so that either of them creates it.
func (g *Group) Replay(kind int16, id string, d *membership.Decoder) error {
	if d == nil {
		g.replayTombstone(kind, id)
		return nil
	}
	apply := g.decode(kind, id, d)
	var changedAt time.Time
	if kind == EpochKey {
		d.Tags(func(field *membership.Decoder) { changedAt = time.UnixMilli(field.Int64()) })
	} else {
		d.Tags(nil)
	}
	if err := d.End(); err != nil {
		return err
	}
	apply()
	if kind == EpochKey {
		g.changedAt = changedAt
	}
	return nil
}

// decode reads a value up to its tagged fields, and returns the change to apply.
func (g *Group) decode(kind int16, id string, d *membership.Decoder) (apply func()) {
	switch kind {
	case EpochKey:
		epoch, hash := d.Int32(), d.Int64()
		return func() {
			g.epoch = epoch
			g.topicsHash = hash
		}
	case subscriptionKey:
		s := subscription{rack: d.Nullable(), clientID: d.CompactString(), host: d.CompactString(), topics: d.Strings()}
		return func() {
			m := g.getOrAdd(id)
			m.subscription = s
			m.subscribed = true
		}
	case assignmentKey:
		epoch, previous, _ := d.Int32(), d.Int32(), d.Int8()
		assigned, _ := d.Partitions()
		return func() {
			m := g.getOrAdd(id)
			m.epoch = epoch
			m.previousEpoch = previous
			m.assigned = assigned
		}
	}
	awaited := readStateTopics(d, true)
	topics := slices.Concat(readStateTopics(d, true), readStateTopics(d, false))
	return func() {
		g.awaited = awaited
		g.stateTopics = topics
	}
}

func readStateTopics(d *membership.Decoder, withPartitions bool) []stateTopic {
	return membership.ReadArray(d, func() stateTopic {
		t := stateTopic{id: d.Uuid(), name: d.CompactString()}
		if withPartitions {
			t.partitions = int32(len(membership.ReadArray(d, d.Int32)))
		}
		d.Tags(nil)
		return t
	})
}

func (g *Group) replayTombstone(kind int16, id string) {
	switch i, found := g.memberIndex(id); {
	case kind == stateTopicsKey:
		g.awaited = nil
		g.stateTopics = nil
	case kind == subscriptionKey && found:
		g.members = slices.Delete(g.members, i, i+1)
	case kind == assignmentKey && found:
		m := g.members[i]
		*m = member{id: id, subscription: m.subscription, subscribed: m.subscribed}
	}
}
