package group

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// The log of __consumer_offsets holds Kafka's records (docs/design/protocol.md, section 3.4), so
// that its tools can read them:
//
//	key   0 2 version (0, 1)  2 . group, topic, partition
//	value OffsetCommitValue version 3, or 1 with a retention of its own, or 4 with the topic's id
//
//	key   0 2 version (2)     2 . group
//	value GroupMetadataValue version 3
const (
	offsetKeyVersion    = 1
	groupKeyVersion     = 2
	offsetValueVersion  = 3
	expiresValueVersion = 1
	groupValueVersion   = 3
	topicIDValueVersion = 4
	// expiresTag has the time of expiry in version 4, which has no field for it.
	expiresTag = 10_000
	// partitionsTag has offset.partitions. protocol.StartTag, before it, has the startKind.
	partitionsTag = 10_002
)

// recordVersion is the version for the offset's value.
func (is *offset) recordVersion() int16 {
	if is.storesID {
		return topicIDValueVersion
	}
	if is.expireTime != 0 {
		return expiresValueVersion
	}
	return offsetValueVersion
}

func offsetRecord(group, topic string, partition int32, is *offset) Record {
	key := kmsg.OffsetCommitKey{Version: offsetKeyVersion, Group: group, Topic: topic, Partition: partition}
	r := Record{Key: key.AppendTo(nil)}
	if is != nil {
		value := kmsg.OffsetCommitValue{Version: is.recordVersion(), ExpireTimestamp: is.expireTime, Offset: is.offset, LeaderEpoch: is.leaderEpoch, Metadata: is.metadata, CommitTimestamp: is.commitTime}
		value.TopicID = is.topicID
		if is.storesID && is.expireTime != 0 {
			value.UnknownTags.Set(expiresTag, binary.BigEndian.AppendUint64(nil, uint64(is.expireTime)))
		}
		if is.start != noStart {
			value.UnknownTags.Set(protocol.StartTag, []byte{byte(is.start)})
		}
		if is.partitions > 0 {
			value.UnknownTags.Set(partitionsTag, binary.BigEndian.AppendUint32(nil, uint32(is.partitions)))
		}
		r.Value = protocol.Append(nil, &value)
	}
	return r
}

func groupKey(name string) []byte {
	key := kmsg.GroupMetadataKey{Version: groupKeyVersion, Group: name}
	return key.AppendTo(nil)
}

// metadataRecord is the record of a classic group's generation.
func (o *Group) metadataRecord() Record {
	v := kmsg.GroupMetadataValue{Version: groupValueVersion, ProtocolType: o.protocolType, Generation: o.generation, CurrentStateTimestamp: o.stateSince.UnixMilli()}
	if len(o.members) > 0 {
		v.Protocol = &o.protocol
		v.Leader = &o.leader
	}
	for _, m := range o.members {
		one := kmsg.GroupMetadataValueMember{MemberID: m.id, ClientID: m.clientID, ClientHost: m.host, RebalanceTimeoutMillis: int32(m.rebalanceTimeout.Milliseconds()),
			SessionTimeoutMillis: int32(m.sessionTimeout.Milliseconds()), Subscription: m.metadata(o.protocol), Assignment: m.assignment}
		if m.instance != "" {
			one.InstanceID = &m.instance
		}
		v.Members = append(v.Members, one)
	}
	return Record{Key: groupKey(o.name), Value: v.AppendTo(nil)}
}

// Replay applies a record of the log. After an error, which shows what is wrong with the record,
// nothing has changed.
func (g *Groups) Replay(now time.Time, r Record) error {
	if len(r.Key) < 2 {
		return errors.New("the key has no version")
	}
	switch version := binary.BigEndian.Uint16(r.Key); version {
	case 0, offsetKeyVersion:
		return g.offsets.replayOffset(now, r)
	case groupKeyVersion:
		return g.replayGroup(now, r)
	case epochKey, partitionMetadataKey, subscriptionKey, targetAssignmentEpochKey, targetAssignmentKey, currentAssignmentKey, patternKey:
		return g.replayConsumer(now, int16(version), r)
	default:
		return g.replayDelegated(now, int16(version), r)
	}
}

func (k *committedOffsets) replayOffset(now time.Time, r Record) error {
	var key kmsg.OffsetCommitKey
	if err := key.ReadFrom(r.Key); err != nil {
		return fmt.Errorf("offset commit key: %w", err)
	}
	o := k.byName[key.Group]
	if r.Value == nil {
		k.txns.removePartition(groupPartition{key.Group, key.Topic, key.Partition})
		if o != nil {
			o.removeOffset(key.Topic, key.Partition)
			k.removeIfEmpty(o)
		}
		return nil
	}
	var v kmsg.OffsetCommitValue
	if err := v.ReadFrom(r.Value); err != nil {
		return fmt.Errorf("offset commit value: %w", err)
	}
	epoch := v.LeaderEpoch
	if v.Version < 3 {
		epoch = -1
	}
	k.lastCommit++
	is := offset{offset: v.Offset, leaderEpoch: epoch, metadata: v.Metadata, topicID: v.TopicID,
		commitTime: v.CommitTimestamp, order: k.lastCommit}
	if v.Version == expiresValueVersion && v.ExpireTimestamp >= 0 {
		is.expireTime = v.ExpireTimestamp
	}
	is.storesID = v.Version >= topicIDValueVersion
	if expires, _ := protocol.Field(&v.UnknownTags, expiresTag); len(expires) == 8 {
		is.expireTime = int64(binary.BigEndian.Uint64(expires))
	}
	if kind, _ := protocol.Field(&v.UnknownTags, protocol.StartTag); len(kind) == 1 {
		is.start = startKind(kind[0])
	}
	if count, _ := protocol.Field(&v.UnknownTags, partitionsTag); len(count) == 4 {
		is.partitions = int32(binary.BigEndian.Uint32(count))
	}
	switch {
	case r.Txn == nil:
		k.getOrCreate(now, key.Group).setOffset(key.Topic, key.Partition, is)
	default:
		k.txns.add(*r.Txn, pendingOffset{groupPartition{key.Group, key.Topic, key.Partition}, is})
	}
	return nil
}

func (g *Groups) replayGroup(now time.Time, r Record) error {
	var key kmsg.GroupMetadataKey
	if err := key.ReadFrom(r.Key); err != nil {
		return fmt.Errorf("group metadata key: %w", err)
	}
	if r.Value == nil {
		if o := g.byName[key.Group]; o != nil {
			*o = Group{name: o.name, stateSince: now, pendingJoins: map[string]time.Time{}, offsets: o.offsets, consumerGroup: o.consumerGroup,
				delegate: o.delegate, presences: o.presences, directory: o.directory}
			g.removeIfEmpty(o)
		}
		return nil
	}
	var v kmsg.GroupMetadataValue
	if err := v.ReadFrom(r.Value); err != nil {
		return fmt.Errorf("group metadata value: %w", err)
	}
	g.getOrCreate(now, key.Group).restore(now, &v)
	return nil
}

// restore sets the generation that a record describes. The members' sessions begin when Loaded is
// called.
func (o *Group) restore(now time.Time, v *kmsg.GroupMetadataValue) {
	o.protocolType = v.ProtocolType
	o.generation = v.Generation
	o.members = nil
	o.protocol = stringOrEmpty(v.Protocol)
	o.leader = stringOrEmpty(v.Leader)
	o.state = empty
	o.stateSince = now
	if v.Version >= 2 && v.CurrentStateTimestamp >= 0 {
		o.stateSince = time.UnixMilli(v.CurrentStateTimestamp)
	}
	for _, m := range v.Members {
		one := &member{id: m.MemberID, instance: stringOrEmpty(m.InstanceID), clientID: m.ClientID, host: m.ClientHost, sessionTimeout: millis(m.SessionTimeoutMillis),
			rebalanceTimeout: millis(m.RebalanceTimeoutMillis), assignment: m.Assignment, synced: true,
			protocols: []message.GroupProtocol{{Name: o.protocol, Metadata: m.Subscription}}}
		if m.RebalanceTimeoutMillis < 0 {
			one.rebalanceTimeout = one.sessionTimeout
		}
		o.members = append(o.members, one)
		o.state = stable
	}
	o.notePresence(o.stateSince)
}

func stringOrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func millis(n int32) time.Duration { return time.Duration(n) * time.Millisecond }

// Loaded ends the replay: sessions begin, and groups by KIP-848 are brought up to date.
func (g *Groups) Loaded(now time.Time) Effects {
	g.retentionChecked = now
	g.offsets.followTopics(now, nil)
	for _, o := range g.sorted() {
		for _, m := range o.members {
			g.renewSession(now, o, m)
		}
		if o.consumerGroup != nil {
			g.finishReplay(now, o)
		}
		if o.delegate != nil {
			g.runDelegate(now, o, o.delegate.Loaded)
		}
		g.loadStarts(now, o)
		g.subscribers.markOutdated(o)
		o.notePresence(now)
	}
	return g.takeEffects(now)
}
